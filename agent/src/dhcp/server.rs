//! The server's process: it opens its socket, gives up its rights, and answers by its file as that is at the moment.

use std::{
    fs,
    io::{self, Write as _},
    os::unix::{fs::MetadataExt as _, net::UnixListener},
    path::{Path, PathBuf},
    time::{Duration, Instant},
};

use nix::unistd::{Gid, Uid, chroot, setgid, setgroups, setuid};

use super::{
    packet::reply,
    shares::{Share, Shares},
    socket::{Memberships, PacketSocket, Sender},
};
use crate::{
    config::{LogSection, builtin_dhcp::SOCKET},
    parse::DhcpFile,
};

/// The server looks at its program and its ports this often.
const TICK: Duration = Duration::from_secs(1);
/// This is the user and the group `nobody`.
const NOBODY: u32 = 65_534;
/// A host that floods the server must not slow the routing daemons down.
const NICENESS: i32 = 10;
const LOG_LINES_A_MINUTE: u32 = 30;
const LONGEST_REQUEST: usize = 1500;

/// Why the built-in DHCP server cannot run.
#[derive(Debug, thiserror::Error)]
#[non_exhaustive]
pub enum DhcpServerFault {
    /// The packet socket fails.
    #[error("cannot use a packet socket, which takes root's rights")]
    Socket(#[source] io::Error),
    /// The socket on which it answers the agent cannot be made.
    #[error("cannot make a socket beside its file")]
    Greeting(#[source] io::Error),
    /// The server does not run as root.
    #[error("cannot give up root's rights in the directory of {0}")]
    Rights(PathBuf, #[source] io::Error),
    /// Its file is there, and cannot be used.
    #[error("its file {0} is not usable: {1}")]
    File(PathBuf, String),
}

/// Answers hosts as `file` says, and nobody while there is no such file. The process must have no other thread.
///
/// It returns once its program, if that lies beside the file, has been replaced or removed. Its supervisor then starts
/// the new one.
///
/// # Errors
/// Fails if the server cannot start, or if the file becomes unusable.
pub fn serve_dhcp(file: &Path) -> Result<(), DhcpServerFault> {
    // A server without a log is better than none.
    let _ = LogSection::default().start();
    let mut server = Server::start(file)?;
    // Only root can make a socket there.
    let listener = listen().map_err(DhcpServerFault::Greeting)?;
    server.give_up_rights()?;
    server.follow_file()?;
    std::thread::spawn(move || greet(&listener));
    tracing::info!("the DHCP server of dpu-agent {} runs", env!("CARGO_PKG_VERSION"));
    while server.program.as_ref().is_none_or(WatchedFile::is_unchanged) {
        server.follow_file()?;
        server.memberships.follow(server.answers.iter().flat_map(|answers| answers.ipv6.keys()));
        server.serve_one_tick()?;
    }
    tracing::info!("the server ends, because its program has been replaced");
    Ok(())
}

/// Starts as the server does, and answers nobody. The process has no rights afterwards.
///
/// # Errors
/// Fails if the server could not start with this file.
pub fn check_dhcp_server(file: &Path) -> Result<(), DhcpServerFault> {
    let mut server = Server::start(file)?;
    server.give_up_rights()?;
    server.follow_file()
}

fn listen() -> io::Result<UnixListener> {
    // A socket that cannot be removed makes the next step fail.
    let _ = fs::remove_file(SOCKET);
    UnixListener::bind(SOCKET)
}

/// Shows the agent that this server runs.
fn greet(listener: &UnixListener) {
    for mut agent in listener.incoming().flatten() {
        // The agent may have stopped waiting.
        let _ = agent.write_all(b"+");
    }
}

struct Server {
    socket: PacketSocket,
    shares: Shares,
    memberships: Memberships,
    /// The file has this path outside the server's own root.
    named: PathBuf,
    file: WatchedFile,
    answers: Option<DhcpFile>,
    program: Option<WatchedFile>,
    log: LogLimit,
}

impl Server {
    fn start(file: &Path) -> Result<Self, DhcpServerFault> {
        let socket = PacketSocket::open(TICK).map_err(DhcpServerFault::Socket)?;
        let inside = |path: &Path| Path::new("/").join(path.file_name().unwrap_or_default());
        let own_path = std::env::current_exe().unwrap_or_default();
        let own_stamp = Stamp::of(Path::new("/proc/self/exe"));
        enter_directory(file).map_err(|error| DhcpServerFault::Rights(file.to_owned(), error))?;
        let program = WatchedFile { path: inside(&own_path), stamp: own_stamp };
        Ok(Self {
            socket,
            shares: Shares::default(),
            memberships: Memberships::default(),
            named: file.to_owned(),
            file: WatchedFile { path: inside(file), stamp: None },
            answers: None,
            program: Some(program).filter(WatchedFile::is_unchanged),
            log: LogLimit::new(Instant::now()),
        })
    }

    fn give_up_rights(&self) -> Result<(), DhcpServerFault> {
        become_nobody().map_err(|error| DhcpServerFault::Rights(self.named.clone(), error))
    }

    /// Reads the file if it has changed.
    fn follow_file(&mut self) -> Result<(), DhcpServerFault> {
        let stamp = Stamp::of(&self.file.path);
        if stamp.is_some() && stamp == self.file.stamp {
            return Ok(());
        }
        let unusable = |why: String| DhcpServerFault::File(self.named.clone(), why);
        self.answers = match types::read_text(&self.file.path, crate::MAX_FILE_BYTES) {
            Ok(text) => Some(DhcpFile::parse(&text).map_err(|error| unusable(error.to_string()))?),
            Err(error) if error.kind() == io::ErrorKind::NotFound => None,
            Err(error) => return Err(unusable(error.to_string())),
        };
        self.file.stamp = stamp;
        Ok(())
    }

    /// All ports share the socket's queue, so the kernel has to drop a flood before it gets there.
    fn serve_one_tick(&mut self) -> Result<(), DhcpServerFault> {
        let mut buffer = [0; LONGEST_REQUEST];
        if self.shares.next_tick() {
            self.ignore_floods()?;
        }
        let began = Instant::now();
        while began.elapsed() < TICK {
            let Some((request, sender)) = self.socket.receive(&mut buffer).map_err(DhcpServerFault::Socket)? else {
                continue;
            };
            match self.shares.take(sender.interface_index()) {
                Share::Left => self.answer(request, &sender)?,
                Share::JustUsedUp => {
                    self.ignore_floods()?;
                    self.tell_of_flood(&sender);
                }
                Share::UsedUp => {}
            }
        }
        Ok(())
    }

    fn ignore_floods(&self) -> Result<(), DhcpServerFault> {
        self.socket.ignore(&self.shares.flooded()).map_err(DhcpServerFault::Socket)
    }

    fn tell_of_flood(&mut self, sender: &Sender) {
        if let Some(port) = sender.interface()
            && self.log.admits(Instant::now())
        {
            tracing::warn!("{port}: the host floods the server, so its requests are dropped until its next turn");
        }
    }

    /// The agent acknowledges a configuration as soon as it has written the file, so each request looks at that first.
    fn answer(&mut self, request: &[u8], sender: &Sender) -> Result<(), DhcpServerFault> {
        self.follow_file()?;
        let Some((answers, port)) = self.answers.as_ref().zip(sender.interface()) else { return Ok(()) };
        let Some(reply) = reply(request, &port, answers) else { return Ok(()) };
        let sent = self.socket.send(&reply.packet, sender);
        if self.log.admits(Instant::now()) {
            match sent {
                Ok(()) => tracing::info!("{port}: {}", reply.summary),
                Err(error) => tracing::warn!("{port}: {} cannot be sent: {error}", reply.summary),
            }
        }
        Ok(())
    }
}

/// Lets the process see only the directory of its file.
fn enter_directory(file: &Path) -> io::Result<()> {
    let absolute = std::path::absolute(file)?;
    chroot(absolute.parent().unwrap_or(&absolute))?;
    std::env::set_current_dir("/")
}

/// There is no way back from this.
fn become_nobody() -> io::Result<()> {
    rustix::process::nice(NICENESS)?;
    setgroups(&[])?;
    setgid(Gid::from_raw(NOBODY))?;
    setuid(Uid::from_raw(NOBODY))?;
    Ok(rustix::thread::set_no_new_privs(true)?)
}

/// A file as it was when it was last read.
struct WatchedFile {
    path: PathBuf,
    stamp: Option<Stamp>,
}

impl WatchedFile {
    fn is_unchanged(&self) -> bool {
        self.stamp.is_some() && Stamp::of(&self.path) == self.stamp
    }
}

/// What changes when a file is written or replaced.
#[derive(PartialEq, Eq)]
struct Stamp {
    inode: u64,
    length: u64,
    changed_at: (i64, i64),
}

impl Stamp {
    fn of(path: &Path) -> Option<Self> {
        let file = fs::metadata(path).ok()?;
        Some(Self { inode: file.ino(), length: file.len(), changed_at: (file.ctime(), file.ctime_nsec()) })
    }
}

/// Keeps a host from filling the log.
struct LogLimit {
    minute_began: Instant,
    lines: u32,
}

impl LogLimit {
    fn new(now: Instant) -> Self {
        Self { minute_began: now, lines: 0 }
    }

    fn admits(&mut self, now: Instant) -> bool {
        if now.duration_since(self.minute_began) >= Duration::from_secs(60) {
            *self = Self::new(now);
        }
        self.lines = self.lines.saturating_add(1);
        if self.lines == LOG_LINES_A_MINUTE + 1 {
            tracing::warn!("the host asks very often, so this minute's further answers are not logged");
        }
        self.lines <= LOG_LINES_A_MINUTE
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn a_flood_gets_the_same_few_lines_in_each_minute() {
        let start = Instant::now();
        let mut log = LogLimit::new(start);
        let mut logged = |secs| (0..1_000).filter(|_| log.admits(start + Duration::from_secs(secs))).count();
        assert_eq!([0, 59, 60].map(&mut logged), [30, 0, 30]);
    }
}
