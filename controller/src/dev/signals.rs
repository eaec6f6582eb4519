//! What signals ask of a development site.

use std::io::{self, IsTerminal as _};

use anyhow::{Context as _, Result};
use tokio::signal::unix::{Signal, SignalKind, signal};

/// What a signal asks for.
#[derive(Debug, Clone, Copy, PartialEq, Eq)]
pub(super) enum Request {
    End,
    StopController,
    StartController,
}

/// The handlers. From their installation on, no such signal ends the process before it has cleaned up.
pub(super) struct Signals {
    interrupt: Signal,
    terminate: Signal,
    hangup: Signal,
    first_user: Signal,
    second_user: Signal,
    had_terminal: bool,
}

impl Signals {
    pub(super) fn install() -> Result<Self> {
        let install = |kind| signal(kind).context("cannot wait for signals");
        Ok(Self {
            interrupt: install(SignalKind::interrupt())?,
            terminate: install(SignalKind::terminate())?,
            hangup: install(SignalKind::hangup())?,
            first_user: install(SignalKind::user_defined1())?,
            second_user: install(SignalKind::user_defined2())?,
            had_terminal: io::stdout().is_terminal(),
        })
    }

    pub(super) async fn next(&mut self) -> Request {
        self.wait(true).await
    }

    async fn wait(&mut self, takes_user_signals: bool) -> Request {
        loop {
            tokio::select! {
                biased;
                _ = self.interrupt.recv() => return Request::End,
                _ = self.terminate.recv() => return Request::End,
                _ = self.first_user.recv(), if takes_user_signals => return Request::StopController,
                _ = self.second_user.recv(), if takes_user_signals => return Request::StartController,
                // The controller reloads its rules then. But if the terminal was closed, nobody can press Ctrl-C.
                _ = self.hangup.recv() => if self.had_terminal && !io::stdout().is_terminal() {
                    return Request::End;
                },
            }
        }
    }

    /// Waits for a request to end, and leaves others for [`Self::next`].
    pub(super) async fn end(&mut self) {
        self.wait(false).await;
    }
}
