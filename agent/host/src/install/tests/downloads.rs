//! Servers as they are. curl's exit statuses in the first test are those of its manual.

use std::{
    fs,
    io::{BufRead, BufReader},
    process::{Command, Stdio},
    sync::mpsc,
};

use data_encoding::HEXLOWER;
use sha2::{Digest, Sha256, Sha512};
use types::installer::{Checksum, FailureCause};

use super::real::{Real, first_setup, response, serve};
use crate::{
    fake::{Host, fails},
    install::{download, workspace},
    machine::Output,
};

/// What follows a right checksum, for a file that is no image.
const VERIFIED: &str = "it is not a raw or qcow2 image";

#[test]
fn a_failed_download_is_explained_and_repeated_only_if_that_can_help() {
    const URL: &str = "https://user:secret@images.example/disk?signature=secret";
    for (status, http, detail, tries) in [
        (22, "404", "the server responds with HTTP 404", 1),
        (22, "503", "the server responds with HTTP 503", 5),
        (7, "000", "the server cannot be reached", 5),
        (63, "200", "larger than the host's free memory of 1024 MiB", 1),
    ] {
        let host = Host::new();
        host.write(workspace::IMAGE, "");
        let machine =
            host.machine(move |_| Output { stdout: http.into(), ..fails(status, &format!("curl: at {URL}")) });
        let failure = download::fetch(&machine, URL, None, 1 << 30).unwrap_err();
        assert!(failure.cause == FailureCause::Download && failure.detail.contains(detail), "{failure:?}");
        let log = machine.unsent_log.oldest(usize::MAX).0.concat();
        assert!(log.contains("curl: at") && !log.contains("secret"), "{log}");
        assert_eq!((host.ran("curl ").len(), host.ran("secret").len()), (tries, 0), "{detail}");
    }
}

#[test]
#[ignore = "needs root and the programs of tests/install"]
fn needs_cloud_init_a_download_goes_on_where_it_has_ended() {
    const PART: usize = 100_000;
    let file: Vec<u8> = (0..8 * PART).map(|index| (index % 251) as u8).collect();
    let sha256 = HEXLOWER.encode(&Sha256::digest(&file));
    // Whether it takes ranges, how many responses end early, what the first is from, and the starts that it is asked for.
    for (has_ranges, cuts, old, detail, expected) in [
        (true, 99, None, VERIFIED, vec![0, 1, 2, 3, 4, 5, 6, 7]),
        (false, 3, None, VERIFIED, vec![0, 1, 0, 0]),
        (false, 99, None, "closed before the end", vec![0, 1, 0, 0, 0, 0, 0]),
        (true, 1, Some(vec![7; 8 * PART]), VERIFIED, vec![0, 1, 0]),
    ] {
        let (file, mut old, mut count, (sender, starts)) = (file.clone(), old, 0, mpsc::channel());
        let url = serve(move |start| {
            sender.send(start.unwrap_or(0) / PART).unwrap();
            count += 1;
            let (file, start) = (old.take().unwrap_or_else(|| file.clone()), start.filter(|_| has_ranges));
            let status = start.map_or("200 OK".to_owned(), |start| {
                format!("206 Partial Content\r\nContent-Range: bytes {start}-{}/{}", file.len() - 1, file.len())
            });
            let rest = &file[start.unwrap_or(0)..];
            response(&status, rest.len(), if count <= cuts { &rest[..PART] } else { rest })
        });
        let failure = Real::new().install_from(&url, &sha256, None).unwrap_err();
        assert!(failure.detail.contains(detail), "{failure:?}");
        assert_eq!(starts.try_iter().collect::<Vec<_>>(), expected);
    }
}

#[test]
#[ignore = "needs root and the programs of tests/install"]
fn needs_cloud_init_a_private_ca_and_a_sha512_are_used() {
    let real = Real::new();
    real.shell(
        "openssl req -x509 -newkey ec -pkeyopt ec_paramgen_curve:P-256 -nodes -keyout key -out ca -subj /CN=images \
         -addext subjectAltName=IP:127.0.0.1; printf content >file",
    );
    let arguments = ["s_server", "-WWW", "-accept", "127.0.0.1:0", "-cert", "ca", "-key", "key"];
    let mut server = Command::new("openssl");
    let mut server = server.args(arguments).current_dir(real.host.path("")).stdout(Stdio::piped()).spawn().unwrap();
    let mut lines = BufReader::new(server.stdout.as_mut().unwrap()).lines();
    let url = lines.find_map(|line| Some(format!("https://{}/file", line.ok()?.strip_prefix("ACCEPT ")?))).unwrap();
    let ca = fs::read_to_string(real.host.path("ca")).unwrap();
    let cases = [
        (None, "content", "not from a public CA"),
        (Some(&ca), "content", VERIFIED),
        (Some(&ca), "other", "SHA-512 is"),
    ];
    let results = cases.map(|(ca, content, detail)| {
        let mut setup = first_setup();
        setup.ca_pem = ca.cloned();
        setup.checksum = Some(Checksum::Sha512(HEXLOWER.encode(&Sha512::digest(content))));
        (real.install_from(&url, "", Some(&setup)), detail)
    });
    server.kill().and_then(|()| server.wait()).unwrap();
    for (result, detail) in results {
        assert!(result.as_ref().is_err_and(|failure| failure.detail.contains(detail)), "{result:?}, not {detail}");
    }
}
