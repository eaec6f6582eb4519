//! `ipmitool` or `ssh` as a child process. Each gets the BMC's password in its environment.

use std::{
    fs::{self, DirBuilder, Permissions},
    io,
    os::unix::fs::{DirBuilderExt as _, PermissionsExt as _},
    path::Path,
    process::Stdio,
    time::Duration,
};

use bmc::{Access, ConsolePort, ConsoleProtocol};
use proto::MachineId;
use rustix::process::{Pid, Signal, kill_process};
use tokio::{
    io::{AsyncBufReadExt as _, AsyncReadExt as _, AsyncWriteExt as _, BufReader, Take},
    process::{Child, ChildStderr, ChildStdin, ChildStdout, Command},
    time::timeout,
};

use super::text::Tildes;

const CONNECT_LIMIT: Duration = Duration::from_secs(30);
const WRITE_LIMIT: Duration = Duration::from_secs(10);
const CLOSE_LIMIT: Duration = Duration::from_secs(3);
const MAX_MESSAGE_BYTES: u64 = 16 << 10;
/// SHA-256 first. Asking the BMC for its suites can take ten seconds.
const CIPHER_SUITES: [&str; 2] = ["17", "3"];
/// `ipmitool` keeps its own first line in a buffer, but says this on standard error when the session stands, as it has no
/// terminal. `ssh` is told to say the same.
const CONNECTED: &str = "tcgetattr";
const BANNER: &[u8] = b"[SOL Session operational.  Use ~? for help]\n";
const TAKEN: &str = "already active on another session";
const ASKPASS: &str = "#!/bin/sh\nprintf '%s\\n' \"$BMC_PASSWORD\"\n";

/// Why a console cannot be opened.
#[derive(Debug, thiserror::Error)]
pub(super) enum ProgramError {
    #[error("the controller's machine has no `{0}`: install the package {1}")]
    Missing(&'static str, &'static str),
    #[error("IPMI over LAN is turned off at the BMC")]
    Off,
    #[error("somebody else has the BMC's session: `sitectl host console --take-over` ends it")]
    Taken,
    #[error("the BMC's SSH key has changed: if that is expected, run `ssh-keygen -f {0} -R {1}`")]
    KeyChanged(String, MachineId),
    #[error("{0}")]
    Failed(String),
    #[error("{0}")]
    Io(#[from] io::Error),
}

/// Where a console is, and with which login.
pub(super) struct Target<'a> {
    pub(super) host: &'a MachineId,
    pub(super) access: &'a Access,
    pub(super) port: ConsolePort,
    pub(super) directory: &'a Path,
}

/// A program that has a console open.
pub(super) struct Program {
    child: Child,
    stdin: ChildStdin,
    stdout: ChildStdout,
    stderr: BufReader<Take<ChildStderr>>,
    /// `None` for `ssh`, which has no escape character.
    tildes: Option<Tildes>,
    has_output: bool,
}

fn command(program: &str) -> Command {
    let mut command = Command::new(program);
    command.env_clear().envs(std::env::var_os("PATH").map(|path| ("PATH", path))).process_group(0).kill_on_drop(true);
    command.stdin(Stdio::piped()).stdout(Stdio::piped()).stderr(Stdio::piped());
    command
}

impl Target<'_> {
    fn ipmitool(&self, suite: &str, verb: &str) -> Command {
        let mut ipmitool = command("ipmitool");
        let port = self.port.port.to_string();
        ipmitool.args([
            "-I",
            "lanplus",
            "-H",
            &self.port.host,
            "-p",
            &port,
            "-U",
            &self.access.username,
            "-E",
            "-C",
            suite,
        ]);
        ipmitool.args(["sol", verb]).env("IPMI_PASSWORD", &self.access.password);
        ipmitool
    }

    /// Tries each cipher suite in turn. If all fail, the error is that of the last.
    async fn ipmi(&self, take_over: bool) -> Result<Program, ProgramError> {
        if self.port.is_off {
            return Err(ProgramError::Off);
        }
        let mut last = ProgramError::Off;
        for suite in CIPHER_SUITES {
            let open = || Program::start(self.ipmitool(suite, "activate"), ("ipmitool", "ipmitool"));
            last = match open().await {
                Err(ProgramError::Taken) if take_over => {
                    let _ = timeout(CONNECT_LIMIT, self.ipmitool(suite, "deactivate").output()).await;
                    return open().await;
                }
                Err(failed @ ProgramError::Failed(_)) => failed,
                other => return other,
            };
        }
        Err(last)
    }

    /// The BMC's key is remembered at first contact.
    async fn ssh(&self) -> Result<Program, ProgramError> {
        let askpass = self.directory.join("askpass");
        let keys = self.directory.join("known_hosts");
        let prepare = || {
            DirBuilder::new().recursive(true).mode(0o700).create(self.directory)?;
            if !fs::read_to_string(&askpass).is_ok_and(|text| text == ASKPASS) {
                fs::write(&askpass, ASKPASS)?;
            }
            fs::set_permissions(&askpass, Permissions::from_mode(0o700))
        };
        prepare().map_err(|error| {
            ProgramError::Failed(format!("consoles.directory: {}: {error}", self.directory.display()))
        })?;
        let mut ssh = command("ssh");
        ssh.args(["-F", "none", "-tt", "-e", "none", "-p", &self.port.port.to_string(), "-l", &self.access.username]);
        for option in [
            "StrictHostKeyChecking=accept-new",
            "PreferredAuthentications=password,keyboard-interactive",
            "NumberOfPasswordPrompts=1",
            "ServerAliveInterval=15",
            "LogLevel=ERROR",
            "PermitLocalCommand=yes",
            &format!("LocalCommand=echo {CONNECTED} >&2"),
            &format!("UserKnownHostsFile=\"{}\"", keys.display()),
            &format!("HostKeyAlias={}", self.host),
        ] {
            ssh.args(["-o", option]);
        }
        ssh.args(["--", &self.port.host]).envs([
            ("SHELL", "/bin/sh"),
            ("TERM", "vt100"),
            ("SSH_ASKPASS_REQUIRE", "force"),
        ]);
        ssh.env("SSH_ASKPASS", askpass).env("BMC_PASSWORD", &self.access.password);
        match Program::start(ssh, ("ssh", "openssh-client")).await {
            Err(ProgramError::Failed(why)) if why.contains("Host key verification failed") => {
                Err(ProgramError::KeyChanged(keys.display().to_string(), self.host.clone()))
            }
            started => started.map(|program| Program { tildes: None, ..program }),
        }
    }

    /// With `take_over`, another session at the BMC is ended.
    pub(super) async fn open(&self, take_over: bool) -> Result<Program, ProgramError> {
        if self.port.protocol == ConsoleProtocol::Ssh { self.ssh().await } else { self.ipmi(take_over).await }
    }
}

impl Program {
    async fn start(mut command: Command, (name, package): (&'static str, &'static str)) -> Result<Self, ProgramError> {
        let mut child = command.spawn().map_err(|error| match error.kind() {
            io::ErrorKind::NotFound => ProgramError::Missing(name, package),
            _ => error.into(),
        })?;
        let (Some(stdin), Some(stdout), Some(stderr)) = (child.stdin.take(), child.stdout.take(), child.stderr.take())
        else {
            return Err(io::Error::other("it has no pipes").into());
        };
        let stderr = BufReader::new(stderr.take(MAX_MESSAGE_BYTES));
        let mut program = Self { child, stdin, stdout, stderr, tildes: Some(Tildes::default()), has_output: false };
        match timeout(CONNECT_LIMIT, program.last_message()).await {
            Ok(line) if line.starts_with(CONNECTED) => Ok(program),
            Ok(line) if line.contains(TAKEN) => Err(ProgramError::Taken),
            Ok(line) => Err(ProgramError::Failed(format!("{name}: {line}"))),
            Err(_) => Err(ProgramError::Failed(format!("{name}: no answer within {} s", CONNECT_LIMIT.as_secs()))),
        }
    }

    /// Its last line on standard error, once it has ended or is connected.
    async fn last_message(&mut self) -> String {
        let (mut last, mut line) = (String::new(), Vec::new());
        while !last.starts_with(CONNECTED)
            && self.stderr.read_until(b'\n', &mut line).await.is_ok_and(|count| count > 0)
        {
            let text = types::one_line(String::from_utf8_lossy(&std::mem::take(&mut line)).trim());
            last = if text.is_empty() { last } else { types::first_chars(&text, 200) };
        }
        last
    }

    /// The host's next output; `None` once the program has ended. It can be cancelled.
    pub(super) async fn read(&mut self) -> Option<Vec<u8>> {
        let mut buffer = vec![0; 4 << 10];
        let count = self.stdout.read(&mut buffer).await.ok().filter(|count| *count > 0)?;
        buffer.truncate(count);
        if !std::mem::replace(&mut self.has_output, true) && buffer.starts_with(BANNER) {
            buffer.drain(..BANNER.len());
        }
        Some(buffer)
    }

    pub(super) async fn write(&mut self, typed: Vec<u8>) -> io::Result<()> {
        let sent = self.tildes.as_mut().map(|tildes| tildes.doubled(&typed)).unwrap_or(typed);
        timeout(WRITE_LIMIT, self.stdin.write_all(&sent)).await?
    }

    /// Ends it, and returns its last message. After SIGTERM, `ipmitool` would leave the BMC's session taken.
    pub(super) async fn close(mut self) -> String {
        if let Some(pid) = self.child.id().and_then(|id| Pid::from_raw(id.try_into().ok()?)) {
            let _ = kill_process(pid, Signal::INT);
        }
        let ended = async { (self.last_message().await, self.child.wait().await).0 };
        timeout(CLOSE_LIMIT, ended).await.unwrap_or_default()
    }
}
