//! The boot service gives hosts their scripts, however many downloads stall.

use std::{fs, net::SocketAddr, process::Command};

use tokio::{
    io::{AsyncReadExt as _, AsyncWriteExt as _},
    net::{TcpSocket, TcpStream},
};

use crate::support::{config, eventually};

/// Sends a request from 127.0.1.`host`, and reads the response's status.
async fn get(server: SocketAddr, host: u8, path: &str) -> (u16, TcpStream) {
    let socket = TcpSocket::new_v4().unwrap();
    socket.set_recv_buffer_size(4 << 10).unwrap();
    socket.bind(([127, 0, 1, host], 0).into()).unwrap();
    let (mut stream, mut start) = (socket.connect(server).await.unwrap(), [0; 12]);
    stream.write_all(format!("GET {path} HTTP/1.1\r\nHost: boot\r\n\r\n").as_bytes()).await.unwrap();
    stream.read_exact(&mut start).await.unwrap();
    (String::from_utf8_lossy(&start[9..]).parse().unwrap(), stream)
}

#[tokio::test]
async fn a_script_is_served_beside_stalled_downloads_and_silent_connections() {
    const IMAGE: &str = "/public/blobs/internal/x86_64/initrd.img";
    let (dir, server) = (testbed::test_dir(), testbed::reserved_address().unwrap());
    let files = dir.path().join("boot/x86_64");
    fs::create_dir_all(&files).unwrap();
    for name in ["ipxe.efi", "vmlinuz", "initrd.img"] {
        fs::File::create(files.join(name)).unwrap().set_len(64 << 20).unwrap();
    }
    let boot = "url = 'http://10.180.61.80:8080'\ndirectory = 'boot'\nexternal_dpu_install = true";
    config(dir.path(), &format!("[boot]\nlisten = '{server}'\n{boot}\n"));
    // The service then has 64 slots.
    let mut command = Command::new("sh");
    command.args(["-c", r#"ulimit -n 256 && exec "$0" "$@""#, env!("CARGO_BIN_EXE_site-controller")]);
    command.args(["--new-site", "--config"]).arg(dir.path().join("config.toml"));
    let mut controller = testbed::Process::new("controller", command, dir.path().join("log"));
    controller.start().unwrap();
    eventually("the controller to serve", async || dir.path().join("address").exists()).await;

    let mut stalled = Vec::new();
    for number in 0..80 {
        let (status, stream) = get(server, 1 + number / 4, IMAGE).await;
        assert!(status == 200 || (status == 503 && number >= 64), "{number}: {status}");
        stalled.push(stream);
    }
    for _ in 0..40 {
        stalled.push(TcpStream::connect(server).await.unwrap());
    }
    // Also to an address that has its share of the downloads.
    for (host, path) in [(200, "/boot"), (1, "/boot"), (201, "/public/blobs/internal/x86_64/autoexec.ipxe")] {
        assert_eq!(get(server, host, path).await.0, 200, "{path}: {}", controller.log());
    }
    assert_eq!(get(server, 16, IMAGE).await.0, 503, "downloads stay limited");
}
