//! An operator who runs the real `sitectl` against a controller in the test's process.

use std::{
    io::{Read as _, Write as _},
    process::{Command, Stdio},
};

use proto::{forge::forge_server::ForgeServer, site::site_server::SiteServer};
use serde_json::Value;
use testbed::TestDir;
use tokio::task::{block_in_place, spawn_blocking};
use tonic::transport::{Server, server::TcpIncoming};

use super::{Daemon, ManagedSite, config_of, start};

const SITECTL: &str = env!("CARGO_BIN_EXE_sitectl");

/// A controller, and an operator at it. The controller is the whole daemon, or only the services of a [`ManagedSite`].
pub(crate) struct Desk<C = Daemon> {
    pub(crate) url: String,
    pub(crate) controller: C,
    /// The directory for the operator's files. A daemon has its own files there, too.
    pub(crate) dir: TestDir,
}

/// How a command has ended.
#[derive(Debug)]
pub(crate) struct Ended {
    pub(crate) code: i32,
    pub(crate) stdout: String,
    pub(crate) stderr: String,
}

impl Ended {
    /// Returns all that the command has printed.
    pub(crate) fn text(&self) -> String {
        format!("{}{}", self.stdout, self.stderr)
    }
}

/// Runs `sitectl` as a script does. Blanks separate the arguments, and `''` is an empty one.
pub(crate) async fn sitectl(url: &str, line: &str) -> Ended {
    let arguments = line.split_whitespace().map(|word| if word == "''" { "" } else { word });
    let mut command = Command::new(SITECTL);
    command.env("SITECTL_CONTROLLER", url).env("NO_COLOR", "1").args(arguments);
    let output = spawn_blocking(move || command.output().unwrap()).await.unwrap();
    let [stdout, stderr] = [output.stdout, output.stderr].map(|bytes| String::from_utf8(bytes).unwrap());
    Ended { code: output.status.code().unwrap(), stdout, stderr }
}

impl Desk {
    /// Starts a daemon with two hosts, whose BMCs nobody answers for.
    pub(crate) async fn start() -> Self {
        let dir = testbed::test_dir();
        let daemon = start(dir.path(), config_of(dir.path(), 2, "")).await;
        Self::at(daemon, dir)
    }

    /// Takes a daemon that runs in `dir`.
    pub(crate) fn at(daemon: Daemon, dir: TestDir) -> Self {
        Self { url: daemon.url(), controller: daemon, dir }
    }
}

impl Desk<ManagedSite> {
    /// Serves a site on which no rules run, so each request stays where a test can see it.
    pub(crate) async fn serving(site: ManagedSite) -> Self {
        let listener = tokio::net::TcpListener::bind("127.0.0.1:0").await.unwrap();
        let url = format!("http://{}", listener.local_addr().unwrap());
        let server = Server::builder()
            .add_service(SiteServer::new(site.operators.clone()))
            .add_service(ForgeServer::new(site.forge.clone()));
        tokio::spawn(server.serve_with_incoming(TcpIncoming::from(listener)));
        Self { url, controller: site, dir: testbed::test_dir() }
    }
}

impl<C> Desk<C> {
    pub(crate) async fn run(&self, line: &str) -> Ended {
        sitectl(&self.url, line).await
    }

    /// Runs a command that has to succeed.
    pub(crate) async fn succeed(&self, line: &str) -> Ended {
        let ended = self.run(line).await;
        assert_eq!(ended.code, 0, "{line}: {ended:?}");
        ended
    }

    /// Returns the answer of a command that has to succeed, without its last line break.
    pub(crate) async fn printed(&self, line: &str) -> String {
        self.succeed(line).await.stdout.trim_end().to_owned()
    }

    /// Returns the answer of a command that has to succeed, as JSON.
    pub(crate) async fn json(&self, line: &str) -> Value {
        serde_json::from_str(&self.printed(&format!("{line} --output json")).await).unwrap()
    }

    /// Runs each line, which has to end with its exit code and say its words.
    pub(crate) async fn expect(&self, lines: &[(&str, i32, &str)]) {
        for (line, code, words) in lines {
            let ended = self.run(line).await;
            assert!(ended.code == *code && ended.text().contains(words), "{line}: {}", ended.text());
        }
    }

    /// Returns what a terminal with colours and 80 columns shows of a command, at which `typed` is entered at once.
    pub(crate) async fn on_terminal(&self, line: &str, typed: &str) -> String {
        let mut command = Command::new("sh");
        command.args(["-c", r#"echo "$TYPED" | script -qec "stty cols 80 rows 24; $LINE" /dev/null"#]);
        command.env("LINE", format!("{SITECTL} {line}")).env("TYPED", typed);
        command.env("SITECTL_CONTROLLER", &self.url).env("TERM", "xterm").env_remove("NO_COLOR");
        let output = spawn_blocking(move || command.output().unwrap()).await.unwrap();
        String::from_utf8([output.stdout, output.stderr].concat()).unwrap()
    }

    /// Runs a command on a plain terminal. If it asks, `answer` is called while it waits, and its result is typed. Returns
    /// the exit code and what the terminal has shown.
    pub(crate) async fn answering(&self, line: &str, answer: impl AsyncFnOnce() -> &'static str) -> (i32, String) {
        const PROMPT: &[u8] = b" to go on: ";
        let mut command = Command::new("script");
        command.args(["-qec", &format!("{SITECTL} {line}"), "/dev/null"]);
        command.env("SITECTL_CONTROLLER", &self.url).env("NO_COLOR", "1");
        let mut child = command.stdin(Stdio::piped()).stdout(Stdio::piped()).spawn().unwrap();
        let (mut keys, mut screen) = (child.stdin.take().unwrap(), child.stdout.take().unwrap());
        let (mut shown, mut byte) = (Vec::new(), [0]);
        block_in_place(|| {
            while !shown.ends_with(PROMPT) && screen.read_exact(&mut byte).is_ok() {
                shown.extend(byte);
            }
        });
        if shown.ends_with(PROMPT) {
            let typed = answer().await;
            writeln!(keys, "{typed}").unwrap();
        }
        let status = block_in_place(|| screen.read_to_end(&mut shown).and_then(|_| child.wait())).unwrap();
        (status.code().unwrap(), String::from_utf8(shown).unwrap())
    }
}
