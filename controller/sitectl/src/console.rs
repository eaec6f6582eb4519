//! `sitectl host console` and `sitectl instance console`.

use std::{
    io::{self, Read as _, Write as _},
    time::Duration,
};

use proto::site::{ConsoleLog, ConsoleOutput, WriteConsoleRequest};
use rustix::termios::{OptionalActions, Termios, tcgetattr, tcsetattr};
use tokio::sync::mpsc;
use tonic::Streaming;

use crate::{connect::Controller, failure::Failure, terminal};

/// Ctrl-].
const LEAVE: u8 = 0x1d;
/// After piped input has ended, the console is left once it has been silent for so long.
const SILENCE: Duration = Duration::from_secs(2);

pub(crate) fn log(log: &ConsoleLog) -> String {
    if log.text.is_empty() {
        "nothing is recorded; that takes [consoles], and a state that the rules record".to_owned()
    } else {
        log.text.trim_end().to_owned()
    }
}

/// Every key goes to the host until this is dropped.
struct RawMode(Termios);

impl RawMode {
    /// `None` if standard input is no terminal.
    fn enter() -> Option<Self> {
        let original = tcgetattr(io::stdin()).ok()?;
        let mut raw = original.clone();
        raw.make_raw();
        tcsetattr(io::stdin(), OptionalActions::Now, &raw).ok().map(|()| Self(original))
    }
}

impl Drop for RawMode {
    fn drop(&mut self) {
        // A terminal that is gone needs nothing.
        let _ = tcsetattr(io::stdin(), OptionalActions::Now, &self.0);
        let _ = writeln!(io::stderr());
    }
}

fn keyboard() -> mpsc::Receiver<Vec<u8>> {
    let (sender, typed) = mpsc::channel(4);
    std::thread::spawn(move || {
        let mut bytes = [0; 1_024];
        while let Ok(count @ 1..) = io::stdin().read(&mut bytes)
            && sender.blocking_send(bytes[..count].to_vec()).is_ok()
        {}
    });
    typed
}

/// Shows the console and types into it, until the user leaves or it closes.
pub(crate) async fn attach(
    mut controller: Controller,
    mut output: Streaming<ConsoleOutput>,
) -> Result<String, Failure> {
    let failure = controller.failure();
    let ticket = output.message().await.map_err(&failure)?.unwrap_or_default().ticket;
    terminal::warn("the console is open; Ctrl-] leaves it");
    let (raw, mut typed, mut has_input) = (RawMode::enter(), keyboard(), true);
    loop {
        tokio::select! {
            message = output.message() => {
                let Some(ConsoleOutput { data, .. }) = message.map_err(&failure)? else { break };
                if io::stdout().write_all(&data).and_then(|()| io::stdout().flush()).is_err() {
                    break;
                }
            }
            data = typed.recv(), if has_input => match data {
                Some(data) if raw.is_some() && data.contains(&LEAVE) => break,
                Some(data) => {
                    controller.site.write_console(WriteConsoleRequest { ticket: ticket.clone(), data }).await.map_err(&failure)?;
                }
                None => has_input = false,
            },
            () = tokio::time::sleep(SILENCE), if !has_input => break,
        }
    }
    Ok(String::new())
}
