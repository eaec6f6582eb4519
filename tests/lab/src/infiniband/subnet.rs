//! A fabric in `ibsim` under the real OpenSM, which is also the judge of who reaches whom.

use std::{
    fmt::Write as _,
    fs::{self, File},
    io::Write as _,
    path::{Path, PathBuf},
    process::{Child, Command, Output, Stdio},
    time::Duration,
};

use anyhow::{Context as _, Result};
use testbed::Process;

use crate::{netns, wait::until};

const PER_LEAF: usize = 32;
const PAUSE: Duration = Duration::from_millis(20);
/// Invented keys, other than the defaults.
pub(super) const KEYS: [(&str, &str); 3] =
    [("m_key", "0x4d4d4d4d4d4d4d4d"), ("sm_key", "0x5151515151515151"), ("sa_key", "0x5a5a5a5a5a5a5a5a")];
/// This option makes the first OpenSM the master whenever it runs.
pub(super) const PRIORITY: &str = "sm_priority 9";
/// With this option, a standby takes over about five seconds after the master's end.
const POLLING: &str = "sminfo_polling_timeout 1000";
pub(super) const DEFAULT_PARTITION: &str = "Default=0x7fff : ALL=limited, SELF=full ;\n";

/// OpenSM's files.
#[derive(Clone)]
pub(super) struct Files(pub(super) PathBuf);

impl Files {
    pub(super) fn partitions(&self) -> PathBuf {
        self.0.join("partitions.conf")
    }

    pub(super) fn config(&self) -> PathBuf {
        self.0.join("opensm.conf")
    }

    /// How often OpenSM has programmed the whole fabric.
    pub(super) fn sweeps(&self) -> usize {
        fs::read_to_string(self.0.join("opensm.log")).unwrap_or_default().matches("SUBNET UP").count()
    }

    fn no_sweep_since(&self, sweeps: usize) -> Vec<String> {
        Vec::from_iter((self.sweeps() == sweeps).then(|| "OpenSM sweeps".to_owned()))
    }

    fn swept(&self, cause: impl FnOnce() -> Result<()>) -> Result<()> {
        let before = self.sweeps();
        cause()?;
        until(PAUSE, || Ok(self.no_sweep_since(before)))
    }

    /// Replaces or deletes the file of partitions, and waits until OpenSM has read it, or a later one.
    pub(super) fn load(&self, text: Option<&str>) -> Result<()> {
        let new = self.0.join("partitions.new");
        match text {
            Some(text) => fs::write(&new, text).and_then(|()| fs::rename(new, self.partitions()))?,
            None => fs::remove_file(self.partitions())?,
        }
        self.swept(|| netns::run("pkill -HUP --exact opensm", "").map(drop))
    }
}

pub(super) struct Subnet {
    pub(super) files: Files,
    /// The words that put a program on the subnet manager's node.
    pub(super) prefix: Vec<String>,
    ibsim: Child,
    opensm: Process,
}

/// A core switch with two subnet managers' servers and the leaves, and an adapter of one port for each GUID.
fn topology(guids: &[u64]) -> Result<String> {
    let mut text = String::from("Hca 1 \"sm\"\n[1] \"core\"[36]\n\nHca 1 \"standby\"\n[1] \"core\"[35]\n\n");
    text += "Switch 36 \"core\"\n[36] \"sm\"[1]\n[35] \"standby\"[1]\n";
    for leaf in 0..guids.len().div_ceil(PER_LEAF) {
        writeln!(text, "[{}] \"leaf{leaf}\"[36]", leaf + 1)?;
    }
    for (leaf, guids) in guids.chunks(PER_LEAF).enumerate() {
        writeln!(text, "\nSwitch 36 \"leaf{leaf}\"\n[36] \"core\"[{}]", leaf + 1)?;
        for (place, guid) in guids.iter().enumerate() {
            writeln!(text, "[{}] \"h{guid:x}\"[1]", place + 1)?;
        }
        for (place, guid) in guids.iter().enumerate() {
            // A port's GUID is its node's plus its number.
            writeln!(text, "\ncaguid={:#x}\nHca 1 \"h{guid:x}\"\n[1] \"leaf{leaf}\"[{}]", guid - 1, place + 1)?;
        }
    }
    Ok(text)
}

fn preloaded_library() -> Result<PathBuf> {
    let mut candidates = fs::read_dir("/usr/lib")?.flatten().map(|entry| entry.path().join("umad2sim/libumad2sim.so"));
    candidates.find(|path| path.exists()).context("libumad2sim0 is missing; run tests/lab/install")
}

impl Subnet {
    pub(super) fn start(guids: &[u64]) -> Result<Self> {
        let files = Files(Path::new(netns::STATE).join("subnet"));
        let (directory, log) = (&files.0, files.0.join("ibsim.log"));
        fs::create_dir(directory)?;
        fs::write(directory.join("net"), topology(guids)?)?;
        fs::write(files.partitions(), DEFAULT_PARTITION)?;
        let keys = String::from_iter(KEYS.map(|(name, key)| format!("{name} {key}\n")));
        fs::write(
            files.config(),
            format!(
                "{keys}m_key_protection_level 2\n{PRIORITY}\n{POLLING}\nforce_log_flush TRUE\ndump_files_dir {}\n",
                directory.display()
            ),
        )?;
        let switches = guids.len() / PER_LEAF + 4;
        let sizes = [("-N", guids.len() + switches + 1), ("-S", switches), ("-P", 2 * guids.len() + 40 * switches)];
        let mut ibsim = Command::new("ibsim");
        ibsim.arg("-s").args(sizes.map(|(option, size)| [option.to_owned(), size.to_string()]).concat()).arg("net");
        let output = File::create(&log)?;
        let ibsim =
            ibsim.current_dir(directory).stdin(Stdio::piped()).stdout(output.try_clone()?).stderr(output).spawn();
        let ibsim = ibsim.context("start ibsim; run tests/lab/install")?;
        until(PAUSE, || {
            Ok(Vec::from_iter((!fs::read_to_string(&log)?.contains("sim>")).then(|| "ibsim starts".to_owned())))
        })?;
        let prefix = ["env", &format!("LD_PRELOAD={}", preloaded_library()?.display()), "SIM_HOST=sm"]
            .map(String::from)
            .to_vec();
        // A slow start, in which SIGHUP ends the process `opensm`, as it does in the real one's first milliseconds.
        std::os::unix::fs::symlink("/bin/sh", directory.join("opensm"))?;
        let mut opensm = Command::new(directory.join("opensm"));
        opensm.args(["-c", r#"sleep 0.5; exec "$@""#, "sh"]).args(&prefix);
        opensm.args(["opensm", "-F", "opensm.conf", "-P", "partitions.conf", "-f", "opensm.log"]);
        opensm.env("OSM_CACHE_DIR", directory).env("OSM_TMP_DIR", directory).current_dir(directory);
        let opensm = Process::new("opensm", opensm, directory.join("opensm.out"));
        let mut subnet = Self { files, prefix, ibsim, opensm };
        subnet.start_manager()?;
        Ok(subnet)
    }

    pub(super) fn start_manager(&mut self) -> Result<()> {
        let before = self.files.sweeps();
        self.opensm.start()?;
        until(PAUSE, || {
            if let Some(ending) = self.opensm.ending() {
                anyhow::bail!("OpenSM has ended at its start ({ending})");
            }
            Ok(self.files.no_sweep_since(before))
        })
    }

    pub(super) fn stop_manager(&mut self) -> Result<()> {
        self.opensm.kill();
        // `ibsim` notices the end only when a request is lost, which would otherwise be one for the next OpenSM.
        anyhow::ensure!(!self.ask("sm", &["sminfo", "-t", "50"])?.status.success(), "a killed OpenSM answers");
        Ok(())
    }

    pub(super) fn set_link(&mut self, guid: u64, is_up: bool) -> Result<()> {
        self.change_links(&format!("{} \"h{guid:x}\"[1]", if is_up { "ReLink" } else { "Unlink" }))
    }

    /// Types commands at the console of `ibsim`, and waits for the sweep that they cause.
    pub(super) fn change_links(&mut self, commands: &str) -> Result<()> {
        let console = self.ibsim.stdin.as_mut().context("ibsim has no console")?;
        self.files.swept(|| Ok(writeln!(console, "{commands}")?))
    }

    /// Runs a program of infiniband-diags on a node of the fabric.
    pub(super) fn ask(&self, node: &str, words: &[&str]) -> Result<Output> {
        let mut query = Command::new("env");
        query.args(&self.prefix[1..]).arg(format!("SIM_HOST={node}")).current_dir(&self.files.0);
        Ok(query.args(words).output()?)
    }

    /// Whether OpenSM gives the first port a path to the second.
    pub(super) fn has_path(&self, from: u64, to: u64) -> Result<bool> {
        let gid = |guid: u64| std::net::Ipv6Addr::from(0xfe80 << 112 | u128::from(guid));
        let ends = format!("{}-{}", gid(from), gid(to));
        let answer = self.ask(&format!("h{from:x}"), &["saquery", "--sgid-to-dgid", &ends])?;
        let said = String::from_utf8_lossy(&answer.stderr);
        anyhow::ensure!(answer.status.success() || said.contains("NO_RECORDS"), "OpenSM does not answer: {said}");
        Ok(String::from_utf8_lossy(&answer.stdout).contains("PathRecord"))
    }
}
