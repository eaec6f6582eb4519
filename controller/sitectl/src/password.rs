//! Reads a BMC's password from a file or from the terminal.

use std::{
    io::{self, Write as _},
    path::Path,
};

use rustix::termios::{LocalModes, OptionalActions, tcgetattr, tcsetattr};

use crate::{failure::Failure, terminal};

const MAX_FILE_BYTES: u64 = 1 << 20;

/// Returns the one line of a file.
pub(crate) fn from_file(file: &Path) -> Result<String, Failure> {
    let path = file.display();
    let password = types::read_secret(file, MAX_FILE_BYTES)
        .map_err(|error| Failure::Usage(format!("cannot read {path}: {error}")))?;
    if password.is_empty() || password.contains(['\r', '\n']) {
        return Err(Failure::Usage(format!("{path}: the password is empty, or has more than one line")));
    }
    if password.trim() != password {
        terminal::warn(&format!("{path}: the white space around the password is taken as a part of it"));
    }
    Ok(password)
}

/// Asks for a user's password, and does not show what is typed.
pub(crate) fn from_terminal(user: &str) -> Result<String, Failure> {
    let line = read_unseen(&format!("Password of {}: ", types::one_line(user)))
        .map_err(|error| Failure::Usage(format!("cannot ask for the password: {error}")))?;
    match line.trim_end_matches(['\r', '\n']) {
        "" => Err(Failure::Usage("no password was typed".to_owned())),
        password => Ok(password.to_owned()),
    }
}

fn read_unseen(prompt: &str) -> io::Result<String> {
    let original = tcgetattr(io::stdin())?;
    let mut silent = original.clone();
    silent.local_modes.remove(LocalModes::ECHO);
    silent.local_modes.insert(LocalModes::ECHONL);
    tcsetattr(io::stdin(), OptionalActions::Now, &silent)?;
    let mut line = String::new();
    let read = write!(io::stderr(), "{prompt}").and_then(|()| io::stdin().read_line(&mut line));
    tcsetattr(io::stdin(), OptionalActions::Now, &original)?;
    read?;
    Ok(line)
}
