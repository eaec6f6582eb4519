//! The connection to one host's serial port.

use std::{io, sync::Arc};

use tokio::io::{AsyncReadExt as _, AsyncWriteExt as _, DuplexStream};

use super::program::Program;

const READ_BYTES: usize = 4 << 10;

/// Opens the serial port behind the simulated BMC with this URL.
pub type SimulatedPorts = Arc<dyn Fn(&str) -> Option<DuplexStream> + Send + Sync>;

pub(super) enum Line {
    Program(Box<Program>),
    /// The host is simulated in this process.
    Simulated(DuplexStream),
}

impl Line {
    /// Returns the host's next output, or `None` once the line has ended. The call can be cancelled.
    pub(super) async fn read(&mut self) -> Option<Vec<u8>> {
        match self {
            Self::Program(program) => program.read().await,
            Self::Simulated(port) => {
                let mut output = Vec::with_capacity(READ_BYTES);
                port.read_buf(&mut output).await.ok()?;
                if output.is_empty() { None } else { Some(output) }
            }
        }
    }

    pub(super) async fn write(&mut self, typed: Vec<u8>) -> io::Result<()> {
        match self {
            Self::Program(program) => program.write(typed).await,
            Self::Simulated(port) => port.write_all(&typed).await,
        }
    }

    /// Ends the line, and returns its last message.
    pub(super) async fn close(self) -> String {
        match self {
            Self::Program(program) => program.close().await,
            Self::Simulated(_) => String::new(),
        }
    }
}
