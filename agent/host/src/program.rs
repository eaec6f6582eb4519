//! Runs a real program for a limited time.

use std::{
    io::{self, Read},
    process::{Child, Command, Stdio},
    sync::mpsc::{self, Receiver},
    thread,
    time::{Duration, Instant},
};

use crate::output::Output;

/// An error of the kind `TimedOut` if the program has not ended within `limit`. It is killed then, but not awaited: one
/// that waits for a drive inside the kernel does not die.
pub(crate) fn run_within(limit: Duration, program: &str, arguments: &[&str]) -> io::Result<Output> {
    let mut command = Command::new(program);
    let mut child =
        command.args(arguments).stdin(Stdio::null()).stdout(Stdio::piped()).stderr(Stdio::piped()).spawn()?;
    if let Some(output) = collect(&mut child, limit)? {
        return Ok(output);
    }
    child.kill().ok();
    thread::spawn(move || child.wait());
    Err(io::Error::new(io::ErrorKind::TimedOut, format!("it has not ended within {} s", limit.as_secs())))
}

fn collect(child: &mut Child, limit: Duration) -> io::Result<Option<Output>> {
    let start = Instant::now();
    let pipes = [read_all(child.stdout.take()), read_all(child.stderr.take())];
    let [Ok(stdout), Ok(stderr)] = pipes.map(|pipe| pipe.recv_timeout(limit.saturating_sub(start.elapsed()))) else {
        return Ok(None);
    };
    let (stdout, stderr) = (stdout?, String::from_utf8_lossy(&stderr?).into_owned());
    while start.elapsed() < limit {
        if let Some(status) = child.try_wait()? {
            return Ok(Some(Output { status: status.code(), stdout, stderr }));
        }
        thread::sleep(Duration::from_millis(2));
    }
    Ok(None)
}

fn read_all(pipe: Option<impl Read + Send + 'static>) -> Receiver<io::Result<Vec<u8>>> {
    let (sender, receiver) = mpsc::channel();
    thread::spawn(move || {
        let mut bytes = Vec::new();
        sender.send(pipe.map_or(Ok(0), |mut pipe| pipe.read_to_end(&mut bytes)).map(|_| bytes)).ok();
    });
    receiver
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn a_program_gives_its_output_or_is_given_up() {
        let script = "head -c 200000 /dev/zero; echo oops >&2; exit 3";
        let output = run_within(Duration::from_secs(60), "sh", &["-c", script]).unwrap();
        assert_eq!((output.status, output.stdout.len(), output.stderr.as_str()), (Some(3), 200_000, "oops\n"));
        for script in ["exec sleep 60", "exec sleep 60 >&- 2>&-"] {
            let error = run_within(Duration::from_millis(50), "sh", &["-c", script]).err().unwrap();
            assert_eq!(error.kind(), io::ErrorKind::TimedOut);
        }
    }
}
