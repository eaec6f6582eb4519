//! Network namespaces and a directory for one test, in which real parts run.

use std::{
    ffi::OsStr,
    fs::Permissions,
    os::unix::fs::PermissionsExt,
    path::{Path, PathBuf},
    process::{Command, Stdio},
    sync::atomic::{AtomicU32, Ordering},
    time::Duration,
};

use tempfile::TempDir;

use super::started;
use crate::{Process, block_until, process::signal};

const PREFIX: &str = "real";
/// A killed process is gone within this time, even on a busy machine.
const KILL_LIMIT: Duration = Duration::from_secs(60);

/// Network namespaces and a directory for one test; dropping this removes both, with all their processes.
///
/// Namespaces are named after the test process, so labs of parallel tests do not collide, and the next lab removes
/// those whose process was killed.
#[derive(Debug)]
pub struct Lab {
    id: String,
    nodes: Vec<String>,
    directory: TempDir,
}

impl Lab {
    /// A lab with one namespace per node, with loopback interfaces up.
    ///
    /// # Panics
    /// If namespaces cannot be made.
    #[must_use]
    pub fn new(nodes: &[&str]) -> Self {
        static NUMBER: AtomicU32 = AtomicU32::new(0);
        sweep();
        let id = format!("{PREFIX}-{}-{}", std::process::id(), NUMBER.fetch_add(1, Ordering::Relaxed));
        // Daemons that drop root must still be able to enter the directory.
        let made_in = |place| tempfile::Builder::new().prefix(&id).tempdir_in(place);
        let directory = made_in("/tmp").or_else(|_| made_in("/var/tmp")).expect("a directory in /tmp or /var/tmp");
        std::fs::set_permissions(directory.path(), Permissions::from_mode(0o755)).expect("permissions");
        let mut lab = Self { id, nodes: Vec::new(), directory };
        for &node in nodes {
            ip(&["netns", "add", &lab.namespace(node)]);
            lab.nodes.push(node.into());
            lab.ip(node, "link set lo up");
            // Only routers send router advertisements, which unnumbered BGP needs.
            lab.run(node, "sysctl", ["-qw", "net.ipv4.ip_forward=1", "net.ipv6.conf.all.forwarding=1"]);
        }
        lab
    }

    /// The lab's directory, which every user can enter.
    #[must_use]
    pub fn path(&self) -> &Path {
        self.directory.path()
    }

    /// Creates a directory in it.
    ///
    /// # Panics
    /// If it cannot be made.
    #[must_use]
    pub fn subdirectory(&self, name: &str) -> PathBuf {
        let path = self.path().join(name);
        std::fs::create_dir_all(&path).unwrap_or_else(|error| panic!("{}: {error}", path.display()));
        path
    }

    /// Name of a node's namespace.
    #[must_use]
    pub fn namespace(&self, node: &str) -> String {
        format!("{}-{node}", self.id)
    }

    /// Links two nodes, with both ends up. Each end is a node and the name of its interface.
    ///
    /// # Panics
    /// If it cannot be created.
    pub fn link(&self, one: (&str, &str), other: (&str, &str)) {
        let (here, there) = (self.namespace(one.0), self.namespace(other.0));
        ip(&["link", "add", one.1, "netns", &here, "type", "veth", "peer", "name", other.1, "netns", &there]);
        self.ip(one.0, &format!("link set {} up", one.1));
        self.ip(other.0, &format!("link set {} up", other.1));
    }

    /// `ip ...` in a node's namespace; arguments are split at spaces. Returns its output.
    ///
    /// # Panics
    /// If `ip` fails.
    pub fn ip(&self, node: &str, arguments: &str) -> String {
        let namespace = self.namespace(node);
        let mut all = vec!["-n", &namespace];
        all.extend(arguments.split_whitespace());
        ip(&all)
    }

    /// A command in a node's namespace.
    #[must_use]
    pub fn command(&self, node: &str, program: impl AsRef<OsStr>) -> Command {
        let mut command = Command::new("ip");
        command.args(["netns", "exec", &self.namespace(node)]).arg(program);
        command
    }

    /// Runs a program in a node's namespace to its end, and returns its output.
    ///
    /// # Panics
    /// If it fails.
    pub fn run<A: AsRef<OsStr>>(&self, node: &str, program: &str, arguments: impl IntoIterator<Item = A>) -> String {
        output(self.command(node, program).args(arguments))
    }

    /// Starts a program in a node's namespace; its log is a file in the lab's directory.
    ///
    /// # Panics
    /// If it does not start.
    #[must_use]
    pub fn start(&self, node: &str, name: &str, command: Command) -> Process {
        let log = self.path().join(format!("{node}-{name}.log"));
        started(Process::new(&format!("{name} on {node}"), command, log))
    }

    /// Kills all processes of a node, and waits until they are gone. Some programs have children that outlive them.
    ///
    /// # Panics
    /// If one does not end.
    pub fn kill_all(&self, node: &str) {
        block_until(&format!("the end of all processes on {node}"), KILL_LIMIT, || {
            let killed = kill_processes(&self.namespace(node));
            if killed.is_empty() { Ok(()) } else { Err(format!("{killed:?}")) }
        });
    }
}

impl Drop for Lab {
    fn drop(&mut self) {
        for node in &self.nodes {
            remove(&self.namespace(node));
        }
    }
}

/// Kills all processes in a namespace and removes it.
fn remove(namespace: &str) {
    kill_processes(namespace);
    let _ = Command::new("ip").args(["netns", "del", namespace]).stderr(Stdio::null()).output();
}

/// Sends SIGKILL to all processes in a namespace, and returns their ids.
fn kill_processes(namespace: &str) -> Vec<u32> {
    let Ok(listed) = Command::new("ip").args(["netns", "pids", namespace]).stderr(Stdio::null()).output() else {
        return Vec::new();
    };
    let listed = String::from_utf8_lossy(&listed.stdout);
    let processes = Vec::from_iter(listed.split_whitespace().filter_map(|id| id.parse().ok()));
    for process in &processes {
        signal(*process, "KILL");
    }
    processes
}

/// Removes the namespaces of labs whose test process is gone.
fn sweep() {
    let names = std::fs::read_dir("/run/netns").into_iter().flatten().flatten();
    for name in names.filter_map(|entry| entry.file_name().into_string().ok()) {
        let owner = name.strip_prefix(PREFIX).and_then(|rest| rest.strip_prefix('-')?.split('-').next()?.parse().ok());
        if owner.is_some_and(|process: u32| !runs(process)) {
            remove(&name);
        }
    }
}

/// Zombies do not count as running.
fn runs(process: u32) -> bool {
    let status = std::fs::read_to_string(format!("/proc/{process}/status")).unwrap_or_default();
    let state = status.lines().find_map(|line| line.strip_prefix("State:")).unwrap_or_default();
    !matches!(state.trim().chars().next(), None | Some('Z' | 'X'))
}

fn ip(arguments: &[&str]) -> String {
    output(Command::new("ip").args(arguments))
}

/// Output of a command.
///
/// # Panics
/// If it fails.
fn output(command: &mut Command) -> String {
    let done = command.stdin(Stdio::null()).output().unwrap_or_else(|error| panic!("{command:?}: {error}"));
    let said = String::from_utf8_lossy(&done.stderr);
    assert!(done.status.success(), "{command:?}: {}\n{said}", done.status);
    String::from_utf8_lossy(&done.stdout).into_owned()
}
