//! Runs the lab apart from the machine: in namespaces of its own for network, mounts and processes, and in user-mode
//! Linux if it needs VRFs that the kernel lacks.
//!
//! No interface leads out, so no packet can leave. When this program ends, however it does, the kernel ends every process
//! of the lab and removes its namespaces.

use std::{
    env,
    fs::{self, File, Permissions},
    io::{self, Write as _},
    os::unix::fs::PermissionsExt as _,
    path::{Path, PathBuf},
    process::{Command, Stdio},
    thread,
};

use anyhow::{Context as _, Result, bail, ensure};
use rustix::thread::sched_getcpu;

use crate::{netns, options::Options, scenario::Kind};

const PATH: &str = "/usr/sbin:/usr/bin:/sbin:/bin";
const UML: &str = "/usr/bin/linux.uml";
/// Set inside, where the commands that change networks may run.
const FILES: &str = "LAB_FILES";

/// The directory whose files outlast the lab; `None` unless this process runs in a sandbox.
pub(crate) fn files() -> Option<PathBuf> {
    env::var_os(FILES).filter(|_| Path::new(netns::STATE).is_dir()).map(PathBuf::from)
}

/// What to run in a sandbox.
pub(crate) struct Run {
    /// Names its directory of files.
    pub(crate) name: &'static str,
    /// This program's arguments inside.
    pub(crate) arguments: Vec<String>,
    /// It runs in user-mode Linux.
    pub(crate) emulated: bool,
    /// It reads the terminal.
    pub(crate) interactive: bool,
}

impl Run {
    /// The scenario for one kind of VPC.
    pub(crate) fn scenario(kind: Kind, options: &Options) -> Result<Self> {
        let emulated = kind == Kind::Routed && !has_vrfs();
        let mut arguments = vec!["inside".into(), kind.name().into()];
        arguments.extend(emulated.then(|| "--slow".into()));
        arguments.extend(options.keep.iter().map(|step| format!("--keep={step}")));
        if let Some(templates) = &options.templates {
            let found = templates.canonicalize().with_context(|| format!("find {}", templates.display()))?;
            arguments.push(format!("--templates={}", text(&found)?));
        }
        Ok(Self { name: kind.name(), arguments, emulated, interactive: options.keep.is_some() })
    }
}

/// True if everything is as it should be.
pub(crate) fn run(Run { name, arguments, emulated, interactive }: Run, programs: &Path, files: &Path) -> Result<bool> {
    fs::create_dir_all(files).with_context(|| format!("create {}", files.display()))?;
    let lock = File::create(files.join(format!("{name}.lock")))?;
    ensure!(lock.try_lock().is_ok(), "another lab uses {}; give this one other --files", files.display());
    let files = files.canonicalize()?.join(name);
    if files.exists() {
        ensure!(files.join("sandbox").exists(), "{} is not from an earlier run; move it away", files.display());
        fs::remove_dir_all(&files)?;
    }
    fs::create_dir(&files)?;
    let environment = [("PATH", PATH.to_owned()), ("SITE_BIN_DIR", text(programs)?), (FILES, text(&files)?)];
    write_script(&files.join("sandbox"), include_str!("sandbox.sh"))?;
    let mut words = vec!["sh".into(), text(&files.join("sandbox"))?, text(&env::current_exe()?)?];
    words.extend(arguments);
    let mut command = Command::new("setpriv");
    command.args(["--pdeathsig", "KILL", "unshare", "--net", "--pid", "--mount-proc", "--kill-child"]);
    command.env_clear().envs(environment.clone());
    if emulated {
        let exports: String =
            environment.iter().map(|(name, value)| format!("export {name}={}\n", quoted(value))).collect();
        let arguments: Vec<_> = words.iter().map(|word| quoted(word)).collect();
        let init = format!("#!/bin/sh\n{exports}set -- {}\n{}", arguments.join(" "), include_str!("guest.sh"));
        write_script(&files.join("init"), &init)?;
        emulate(command, &text(&files)?, interactive)?;
    } else {
        command.args(words).status().context("run setpriv; tests/lab/install installs what the lab needs")?;
    }
    match fs::read_to_string(files.join("status")).unwrap_or_default().trim() {
        "0" => Ok(true),
        "1" => {
            eprintln!("The {name} lab has wrong results; its logs are in {}", files.display());
            Ok(false)
        }
        "" => bail!("the {name} lab did not run to its end; `tests/lab/install --check` says what it lacks"),
        _ => bail!("the {name} lab has failed; its logs are in {}", files.display()),
    }
}

fn text(path: &Path) -> Result<String> {
    path.to_str().map(str::to_owned).with_context(|| format!("{path:?} is not UTF-8"))
}

fn has_vrfs() -> bool {
    let mut trial = Command::new("unshare");
    trial.args(["--net", "ip", "link", "add", "trial", "type", "vrf", "table", "1"]).env("PATH", PATH);
    trial.stderr(Stdio::null()).status().is_ok_and(|status| status.success())
}

/// Boots user-mode Linux into `init` in `files`. Its console is a pair of pipes, because it would change a terminal.
fn emulate(mut sandbox: Command, files: &str, interactive: bool) -> Result<()> {
    ensure!(Path::new(UML).exists(), "this kernel has no VRFs, and {UML} is missing; run tests/lab/install");
    ensure!(!files.contains([' ', ',']), "user-mode Linux cannot use {files}; give other --files");
    // It signals its whole process group when it ends, and as process 1 it would not get its own signals.
    sandbox.args(["sh", "-c", "setsid --wait \"$@\"; exit", "sh"]);
    // It runs one process at a time, and switches between them much faster on one CPU.
    sandbox.args(["taskset", "--cpu-list", &sched_getcpu().to_string(), UML]);
    sandbox.args(["mem=2G", "rootfstype=hostfs", "rootflags=/", "ro", "quiet"]);
    sandbox.args(["con=null", "con0=null,fd:2", "con1=fd:0,fd:1"]);
    sandbox.args([format!("init={files}/init"), format!("uml_dir={files}")]).env("HOME", files);
    sandbox.stdin(Stdio::piped()).stdout(Stdio::piped()).stderr(File::create(format!("{files}/kernel.log"))?);
    let mut guest = sandbox.spawn().context("start user-mode Linux")?;
    let (mut input, mut output) = guest.stdin.take().zip(guest.stdout.take()).context("no console")?;
    let _open = if interactive {
        thread::spawn(move || {
            let _ = io::copy(&mut io::stdin(), &mut input).and_then(|_| input.write_all(b"\nexit\n"));
            // The guest hangs up its console when the pipe closes.
            loop {
                thread::park();
            }
        });
        None
    } else {
        Some(input)
    };
    let mut buffer = [0; 4096];
    while let length @ 1.. = io::Read::read(&mut output, &mut buffer)? {
        io::stdout().write_all(&buffer[..length])?;
        io::stdout().flush()?;
    }
    Ok(guest.wait().map(drop)?)
}

pub(crate) fn write_script(file: &Path, text: &str) -> Result<()> {
    fs::write(file, text)?;
    Ok(fs::set_permissions(file, Permissions::from_mode(0o755))?)
}

fn quoted(word: &str) -> String {
    format!("'{}'", word.replace('\'', r"'\''"))
}
