//! Reads passwords from the output of a command, so that any secret store can be used. The output is never shown.

use std::{
    io::Read as _,
    os::unix::process::CommandExt as _,
    path::Path,
    process::{Child, Command, ExitStatus, Stdio},
    sync::mpsc,
    thread,
    time::{Duration, Instant},
};

use rustix::process::{Pid, Signal, kill_process_group};

/// Maximum size of a password in bytes.
const MAX_BYTES: u64 = 4 << 10;

/// Time limit for a command.
const TIMEOUT: Duration = Duration::from_secs(30);

/// Why a command did not return a password.
#[derive(Debug, Clone, PartialEq, Eq, thiserror::Error)]
pub enum CommandFault {
    /// The command is empty.
    #[error("is empty: expected [program, argument, …]")]
    Nothing,
    /// It could not be started.
    #[error("`{program}` cannot be started: {fault}")]
    Start {
        /// The program without its arguments, which may contain secrets.
        program: String,
        /// The system's error.
        fault: String,
    },
    /// It did not end in time.
    #[error("`{program}` did not end within {seconds} s")]
    Late {
        /// Its name or path, without the arguments.
        program: String,
        /// The time limit.
        seconds: u64,
    },
    /// Its exit code was not 0.
    #[error("`{program}` ended with {status}; what it wrote is not shown, since it can hold a secret")]
    Failed {
        /// Its name or path, without the arguments.
        program: String,
        /// Exit code or signal.
        status: String,
    },
    /// Its output is not a password.
    #[error("`{program}` wrote {what} instead of a password")]
    Unusable {
        /// Its name or path, without the arguments.
        program: String,
        /// What it wrote instead.
        what: &'static str,
    },
}

/// The output of a command, trimmed. It runs without a shell: the first word is the program, relative to `base`, and
/// the others are its arguments.
///
/// # Errors
/// If it fails or takes too long, or if its output is empty, too long or not text.
pub fn password_from(command: &[String], base: &Path) -> Result<String, CommandFault> {
    within(TIMEOUT, command, base)
}

fn within(limit: Duration, command: &[String], base: &Path) -> Result<String, CommandFault> {
    let [program, arguments @ ..] = command else { return Err(CommandFault::Nothing) };
    let path = if program.contains('/') { base.join(program) } else { program.into() };
    let program = program.clone();
    let start_fault =
        |error: std::io::Error| CommandFault::Start { program: program.clone(), fault: error.to_string() };
    let mut child = Command::new(path)
        .args(arguments)
        .stdin(Stdio::null())
        .stdout(Stdio::piped())
        .stderr(Stdio::null())
        .process_group(0)
        .spawn()
        .map_err(start_fault)?;
    let ended = output(&mut child, Instant::now() + limit);
    let Some((written, status)) = ended else {
        // Together with its child processes.
        if let Some(group) = i32::try_from(child.id()).ok().and_then(Pid::from_raw) {
            let _ = kill_process_group(group, Signal::KILL);
        }
        let _ = child.wait();
        return Err(CommandFault::Late { program, seconds: limit.as_secs() });
    };
    let unusable = |what| CommandFault::Unusable { program: program.clone(), what };
    // Checked before the status: a command also fails if its output is not read to the end.
    if written.len() as u64 > MAX_BYTES {
        return Err(unusable("more than 4 KiB"));
    }
    if !status.success() {
        return Err(CommandFault::Failed { program, status: status.to_string() });
    }
    match std::str::from_utf8(&written).map(|text| text.trim_start_matches('\u{feff}').trim()) {
        Err(_) => Err(unusable("what is not text")),
        Ok("") => Err(unusable("nothing")),
        Ok(password) => Ok(password.to_owned()),
    }
}

/// The output and exit status of a command; `None` if it did not end in time.
fn output(child: &mut Child, deadline: Instant) -> Option<(Vec<u8>, ExitStatus)> {
    let stdout = child.stdout.take()?;
    let (sender, receiver) = mpsc::channel();
    thread::spawn(move || {
        let mut written = Vec::new();
        let read = stdout.take(MAX_BYTES + 1).read_to_end(&mut written);
        let _ = sender.send(read.map(|_| written).unwrap_or_default());
    });
    let written = receiver.recv_timeout(deadline.saturating_duration_since(Instant::now())).ok()?;
    loop {
        match child.try_wait() {
            Ok(Some(status)) => return Some((written, status)),
            _ if Instant::now() >= deadline => return None,
            _ => thread::sleep(Duration::from_millis(5)),
        }
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn what_a_command_writes_is_the_password_or_never_shown() {
        for (script, told) in [
            ("printf '  s3cret word \\n\\n'", Ok("s3cret word")),
            ("echo s3cret; echo s3cret >&2; exit 3", Err("`sh` ended with exit status: 3; what it wrote is not shown")),
            ("true", Err("`sh` wrote nothing instead of a password")),
            ("printf '\\377'", Err("`sh` wrote what is not text instead of a password")),
            ("head -c 5000 /dev/zero", Err("`sh` wrote more than 4 KiB instead of a password")),
            ("echo s3cret; sleep 60", Err("`sh` did not end within 1 s")),
            ("sleep 60 & echo s3cret", Err("`sh` did not end within 1 s")),
        ] {
            let command = ["sh", "-c", script].map(str::to_owned);
            match (within(Duration::from_secs(1), &command, Path::new("")), told) {
                (Ok(password), Ok(right)) => assert_eq!(password, right, "{script}"),
                (Err(fault), Err(words)) => {
                    let fault = fault.to_string();
                    assert!(fault.starts_with(words) && !fault.contains("s3cret"), "{script}: {fault}");
                }
                (found, _) => panic!("{script}: {found:?}"),
            }
        }
        let missing = password_from(&["./none".to_owned()], Path::new("/etc")).unwrap_err();
        assert_eq!(missing.to_string(), "`./none` cannot be started: No such file or directory (os error 2)");
        assert_eq!(password_from(&[], Path::new("")), Err(CommandFault::Nothing));
    }
}
