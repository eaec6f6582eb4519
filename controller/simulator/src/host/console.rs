//! The serial port of a simulated host. It tells of each boot, and echoes what is typed. All its texts are invented.

use std::io;

use tokio::{
    io::{AsyncReadExt as _, AsyncWriteExt as _, DuplexStream},
    sync::broadcast::Receiver,
};

use super::{vendor::Vendor, vendor_bmc::VendorBmc};

/// The port holds more than the controller can have queued for typing, with its echo, so neither side blocks the other.
const BUFFER_BYTES: usize = 8 << 20;
const PROMPT: &[u8] = b"\r\nsimulated login: ";

impl Vendor {
    /// Prints a line on the host's console. The line is lost if nobody listens.
    pub(super) fn print(&self, line: &'static str) {
        let _ = self.console.send(line);
    }
}

impl VendorBmc {
    /// Opens the serial port of the host, until the result is dropped.
    #[must_use]
    pub fn open_console(&self) -> DuplexStream {
        let (outside, inside) = tokio::io::duplex(BUFFER_BYTES);
        tokio::spawn(serve(inside, self.vendor.console.subscribe()));
        outside
    }
}

async fn serve(mut port: DuplexStream, mut printed: Receiver<&'static str>) -> io::Result<()> {
    loop {
        tokio::select! {
            Ok(line) = printed.recv() => port.write_all(format!("{line}\r\n").as_bytes()).await?,
            typed = port.read_u8() => match typed? {
                b'\r' | b'\n' => port.write_all(PROMPT).await?,
                other => port.write_u8(other).await?,
            },
        }
    }
}
