//! Finds the processes that may be sent SIGHUP. One that is still starting has no handler, and the signal would end it.

use std::fs;

/// SIGHUP in a mask of signals.
const HANGUP: u64 = 1;

/// The IDs of the processes of this name that catch SIGHUP.
pub(super) fn catchers(name: &str) -> Vec<String> {
    let entries = fs::read_dir("/proc").into_iter().flatten().flatten();
    let ids = entries.filter_map(|entry| entry.file_name().into_string().ok()).filter(|id| id.parse::<u32>().is_ok());
    ids.filter(|id| fs::read_to_string(format!("/proc/{id}/status")).is_ok_and(|status| is_catcher(&status, name)))
        .collect()
}

fn is_catcher(status: &str, name: &str) -> bool {
    let field = |label: &str| status.lines().find_map(|line| line.strip_prefix(label)).map(str::trim);
    let caught = field("SigCgt:").and_then(|mask| u64::from_str_radix(mask, 16).ok());
    field("Name:") == Some(name) && caught.is_some_and(|mask| mask & HANGUP != 0)
}

#[cfg(test)]
mod tests {
    use std::{
        io::{BufRead as _, BufReader, Write as _},
        process::{Command, Stdio},
    };

    use super::*;

    #[test]
    fn a_process_is_found_only_once_it_catches_the_signal() {
        let (directory, name) = (tempfile::tempdir().unwrap(), format!("sm-{}", std::process::id()));
        let program = directory.path().join(&name);
        std::os::unix::fs::symlink("/bin/sh", &program).unwrap();
        let mut command = Command::new(program);
        command.args(["-c", "echo starts; read -r line; trap : HUP; echo runs; read -r line"]);
        let mut child = command.stdin(Stdio::piped()).stdout(Stdio::piped()).spawn().unwrap();
        let mut said = BufReader::new(child.stdout.take().unwrap()).lines().map(Result::unwrap);
        assert_eq!(said.next().unwrap(), "starts");
        assert_eq!(catchers(&name), [""; 0]);

        writeln!(child.stdin.as_mut().unwrap()).unwrap();
        assert_eq!(said.next().unwrap(), "runs");
        assert_eq!(catchers(&name), [child.id().to_string()]);
        assert_eq!(catchers("sm-"), [""; 0]);

        child.wait().unwrap();
        assert_eq!(catchers(&name), [""; 0]);
    }
}
