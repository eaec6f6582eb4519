//! Asks the built-in DHCP server whether it serves. supervisord cannot tell: it also shows a process that hangs as running.

use std::{fs::File, io, os::fd::AsRawFd as _, time::Duration};

use tokio::{io::AsyncReadExt as _, net::UnixStream};

use super::last_request::end_of;
use crate::{
    config::{
        HbnSection,
        builtin_dhcp::{DIRECTORY, SOCKET, log_file},
        under,
    },
    parse::excerpt,
};

const PATIENCE: Duration = Duration::from_secs(10);

/// Fails with the reason, and the last line of the server's log.
pub(crate) async fn dhcp_server_answers(hbn: &HbnSection) -> Result<(), String> {
    let why = match tokio::time::timeout(PATIENCE.min(hbn.command_timeout), greet(hbn)).await {
        Ok(Ok(())) => return Ok(()),
        Ok(Err(error)) => format!("it cannot be reached ({})", error.kind()),
        Err(_) => "it does not answer".to_owned(),
    };
    Err(with_dhcp_log(why, hbn))
}

/// Adds the last line of the server's log to the reason of a failure.
pub(crate) fn with_dhcp_log(why: String, hbn: &HbnSection) -> String {
    let log = end_of(&under(&hbn.root_dir, &log_file())).unwrap_or_default();
    match log.lines().next_back() {
        Some(line) => format!("{why}; its log ends with: {}", excerpt(line)),
        None => why,
    }
}

async fn greet(hbn: &HbnSection) -> io::Result<()> {
    // A socket's path has to be short, whatever HBN's root is called.
    let directory = File::open(under(&hbn.root_dir, DIRECTORY.as_ref()))?;
    let mut server = UnixStream::connect(format!("/proc/self/fd/{}/{SOCKET}", directory.as_raw_fd())).await?;
    server.read_u8().await.map(drop)
}
