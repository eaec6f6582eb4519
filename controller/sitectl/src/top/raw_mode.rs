//! The terminal's mode while `sitectl top` reads keys.

use std::io::{self, Write as _};

use rustix::{
    process::{Signal, getpgrp, kill_current_process_group},
    termios::{LocalModes, OptionalActions, SpecialCodeIndex, Termios, tcgetattr, tcgetpgrp, tcsetattr},
};

/// Switches to the alternate screen and hides the cursor, and the reverse.
const ENTER: &str = "\u{1b}[?1049h\u{1b}[?25l";
const LEAVE: &str = "\u{1b}[?25h\u{1b}[?1049l";

/// Whether standard input is a terminal that has this process in the foreground. One in the background would be stopped
/// for changing the mode.
pub(super) fn is_possible() -> bool {
    tcgetpgrp(io::stdin()).is_ok_and(|foreground| foreground == getpgrp())
}

/// Keys arrive one by one and without echo, on the alternate screen, until this is dropped.
pub(super) struct RawMode {
    original: Termios,
}

impl RawMode {
    pub(super) fn enter() -> io::Result<Self> {
        let mode = Self { original: tcgetattr(io::stdin())? };
        mode.set()?;
        Ok(mode)
    }

    /// Gives the terminal back to the shell, as Ctrl-Z does, and takes it again when the process continues.
    pub(super) fn suspend(&self) -> io::Result<()> {
        self.restore()?;
        kill_current_process_group(Signal::TSTP)?;
        self.set()
    }

    fn set(&self) -> io::Result<()> {
        let mut raw = self.original.clone();
        raw.local_modes.remove(LocalModes::ICANON | LocalModes::ECHO | LocalModes::ISIG | LocalModes::IEXTEN);
        raw.special_codes[SpecialCodeIndex::VMIN] = 1;
        raw.special_codes[SpecialCodeIndex::VTIME] = 0;
        tcsetattr(io::stdin(), OptionalActions::Now, &raw)?;
        send(ENTER)
    }

    fn restore(&self) -> io::Result<()> {
        let left = send(LEAVE);
        tcsetattr(io::stdin(), OptionalActions::Now, &self.original)?;
        left
    }
}

impl Drop for RawMode {
    fn drop(&mut self) {
        // A terminal that is gone needs nothing.
        let _ = self.restore();
    }
}

fn send(sequence: &str) -> io::Result<()> {
    io::stdout().write_all(sequence.as_bytes()).and_then(|()| io::stdout().flush())
}
