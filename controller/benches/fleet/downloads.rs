//! Many hosts fetch their boot image at once, while DPUs poll.

use std::{
    fs::{self, File},
    io::{self, Write as _},
    net::{Ipv4Addr, SocketAddr},
    path::Path,
    time::{Duration, Instant},
};

use anyhow::{Context as _, Result, ensure};
use tokio::{net::TcpSocket, task::JoinSet};

use crate::{
    agents::{Fleet, Latencies},
    daemon::Daemon,
    table::Figures,
};

const MEGABYTE: usize = 1_000_000;
/// Memory is read, and the end of the downloads is noticed, this often.
const SLICE: Duration = Duration::from_secs(1);

/// Writes an image, so that controllers in that directory have a boot service.
pub(crate) fn write_image(dir: &Path, megabytes: usize) -> Result<()> {
    fs::create_dir_all(dir.join("boot/x86_64"))?;
    let (mut file, content) = (File::create(dir.join("boot/x86_64/initrd.img"))?, vec![0x5a; MEGABYTE]);
    for _ in 0..megabytes {
        file.write_all(&content)?;
    }
    Ok(file.sync_all()?)
}

/// What is downloaded, and how the DPUs poll meanwhile.
pub(crate) struct Load {
    pub(crate) clients: u32,
    pub(crate) megabytes: usize,
    /// Interval in which each DPU polls and reports.
    pub(crate) every: Duration,
    /// How long that is measured without downloads.
    pub(crate) baseline: Duration,
}

/// Compares polls and memory during the downloads with those before them.
pub(crate) async fn measure(daemon: &Daemon, fleet: &Fleet, load: Load, figures: &mut Figures) -> Result<()> {
    let poll_until = async |is_over: &dyn Fn() -> bool| {
        let (mut slices, mut peak_kib) = (Vec::new(), 0);
        while slices.is_empty() || !is_over() {
            slices.push(fleet.at_its_pace(load.every, SLICE).await?);
            peak_kib = daemon.resident_kib()?.max(peak_kib);
        }
        anyhow::Ok((Latencies::new(slices), peak_kib as f64))
    };
    let began = Instant::now();
    let (alone, kib_before) = poll_until(&|| began.elapsed() > load.baseline).await?;

    let (server, clients, bytes) = (daemon.boot_address(), load.clients, load.megabytes * MEGABYTE);
    let downloads = std::thread::spawn(move || download_all(server, clients, bytes));
    let (beside, peak_kib) = poll_until(&|| downloads.is_finished()).await?;
    let seconds = downloads.join().ok().context("the downloads' thread has panicked")??.as_secs_f64();

    figures.add("downloads: all complete after", "s", seconds);
    figures.add("downloads: together", "MB a second", f64::from(clients) * load.megabytes as f64 / seconds);
    figures.add("downloads: memory for each", "KiB", (peak_kib - kib_before) / f64::from(clients));
    figures.add("downloads: peak memory / memory before", "", peak_kib / kib_before);
    figures.add("polls alone: p99", "ms", alone.quantile(0.99));
    figures.add("polls beside downloads: p99", "ms", beside.quantile(0.99));
    figures.add("polls beside downloads: p99 / p99 alone", "", beside.quantile(0.99) / alone.quantile(0.99));
    figures.add("polls beside downloads: failed", "calls", beside.failed as f64);
    Ok(())
}

/// Downloads the image with all clients at once, and returns how long that took.
fn download_all(server: SocketAddr, clients: u32, bytes: usize) -> Result<Duration> {
    // Real hosts take no time from the controller's cores.
    #[cfg(target_os = "linux")]
    rustix::process::nice(10)?;
    tokio::runtime::Builder::new_current_thread().enable_all().build()?.block_on(async {
        let (began, mut tasks) = (Instant::now(), JoinSet::new());
        for client in 0..clients {
            tasks.spawn(download(server, Ipv4Addr::from_bits(0x7f40_0001 + client)));
        }
        while let Some(received) = tasks.join_next().await {
            let received = received??;
            // With the response's head.
            ensure!(received > bytes, "a download ended after {received} of {bytes} bytes");
        }
        Ok(began.elapsed())
    })
}

/// The number of bytes that a client at a loopback address receives.
async fn download(server: SocketAddr, from: Ipv4Addr) -> io::Result<usize> {
    let socket = TcpSocket::new_v4()?;
    socket.bind((from, 0).into())?;
    let stream = socket.connect(server).await?;
    stream.writable().await?;
    stream.try_write(b"GET /public/blobs/internal/x86_64/initrd.img HTTP/1.0\r\n\r\n")?;
    let (mut buffer, mut received) = (vec![0; 64 << 10], 0);
    loop {
        stream.readable().await?;
        match stream.try_read(&mut buffer) {
            Ok(0) => return Ok(received),
            Ok(read) => received += read,
            Err(error) if error.kind() == io::ErrorKind::WouldBlock => {}
            Err(error) => return Err(error),
        }
        tokio::task::yield_now().await;
    }
}
