//! A host whose programs are the real ones, but for those that would reach this machine's firmware or kernel.

use std::{
    cell::Cell,
    fs::{self, File},
    io::{self, BufRead, BufReader, Write},
    net::TcpListener,
    path::Path,
    process::Command,
    thread,
    time::{Duration, SystemTime},
};

use data_encoding::HEXLOWER;
use sha2::{Digest, Sha256};
use types::installer::{Install, Setup};

use crate::{
    blocking::finish,
    fake::{Host, prints},
    install::{self, Failure, Job, MEBIBYTE, Outcome},
    machine::{Machine, Output, System},
};

pub(super) const DISK_BYTES: u64 = 128 * MEBIBYTE;
/// It is only reached in the namespace of `boot-system`.
pub(super) const METADATA: &str = "http://127.0.0.1:8080/flat/TOKEN";
pub(super) const LOADER: &str =
    if cfg!(target_arch = "aarch64") { "debian/shimaa64.efi" } else { "debian/shimx64.efi" };
const CRATE: &str = env!("CARGO_MANIFEST_DIR");

struct Programs;

impl System for Programs {
    fn run(&self, program: &str, arguments: &[&str]) -> io::Result<Output> {
        if matches!(program, "efibootmgr" | "modprobe" | "blockdev") {
            return Ok(prints("BootOrder: 0001\nBoot0001* Rackgate instance\tHD(15,GPT)\n"));
        }
        if program == "umount" && arguments[0].ends_with("run/target") {
            // The namespace of another test may have a copy of the mount, which would keep it from being flushed.
            command("mount").args(["-o", "remount,ro", arguments[0]]).output()?;
        }
        let output = command(program).args(arguments).output()?;
        let stderr = String::from_utf8_lossy(&output.stderr).into_owned();
        Ok(Output { status: output.status.code(), stdout: output.stdout, stderr })
    }

    fn pause(&self, _: Duration) {}
}

fn command(program: &str) -> Command {
    let mut command = Command::new(program);
    command.env("PATH", format!("{}:/usr/sbin:/sbin", std::env::var("PATH").unwrap())).env("no_proxy", "*");
    command
}

pub(super) struct Real {
    pub(super) host: Host,
    pub(super) machine: Machine,
}

impl Real {
    /// With the blank disks `sda` and `sdb`, whose serials are `A` and `B`.
    pub(super) fn new() -> Self {
        let host = Host::new();
        host.write("proc/meminfo", "MemAvailable: 229376 kB");
        for (name, serial) in [("sda", "A"), ("sdb", "B")] {
            host.sata(name, serial);
            host.write(&format!("sys/block/{name}/size"), (DISK_BYTES / 512).to_string());
            File::create(host.path(&format!("dev/{name}"))).unwrap().set_len(DISK_BYTES).unwrap();
        }
        Self { machine: Machine::new(host.path(""), Box::new(Programs)), host }
    }

    /// Runs a script in the host's directory. `$TESTS` has the scripts of the tests, and `$ROOT` cloud-init;
    /// `SITE_TEST_CLOUD_INIT` names another root than that of `tests/install`.
    pub(super) fn shell(&self, script: &str) -> String {
        let usual = Path::new(CRATE).join("../../target/real-parts/cloud-init");
        let root = std::env::var_os("SITE_TEST_CLOUD_INIT").map_or(usual, Into::into);
        let mut shell = command("bash");
        // With that option, sfdisk does not flush all file systems of this machine.
        let script = format!(r#"sfdisk() {{ command sfdisk --no-tell-kernel "$@"; }}; {script}"#);
        shell.args(["-euo", "pipefail", "-c", &script]).current_dir(self.host.path(""));
        let output = shell.env("TESTS", format!("{CRATE}/tests")).env("ROOT", root).output().unwrap();
        let [stdout, stderr] = [output.stdout, output.stderr].map(|bytes| String::from_utf8_lossy(&bytes).into_owned());
        assert!(output.status.success(), "{script}\n{stdout}\n{stderr}");
        stdout
    }

    /// Makes the file `image`, whose root has cloud-init and what the directory `tree` has so far.
    pub(super) fn make_image(&self, has_lvm: bool) {
        self.shell(&format!(
            r#"mkdir -p tree/etc/cloud tree/usr/bin; cp "$ROOT/usr/bin/cloud-init" tree/usr/bin/
               rm -f image; "$TESTS/make-image" image tree {LOADER} {}"#,
            if has_lvm { r#""$ROOT""# } else { "" }
        ));
    }

    /// Installs a file of the host's directory.
    pub(super) fn install(&self, file: &str, setup: Option<&Setup>) -> Result<Outcome, Failure> {
        let content = fs::read(self.host.path(file)).unwrap();
        let sha256 = HEXLOWER.encode(&Sha256::digest(&content));
        self.install_from(&serve(move |_| response("200 OK", content.len(), &content)), &sha256, setup)
    }

    pub(super) fn install_from(&self, url: &str, sha256: &str, setup: Option<&Setup>) -> Result<Outcome, Failure> {
        let task = Install { attempt: 1, url: url.to_owned(), sha256: sha256.to_owned() };
        let mac = "02:00:5e:00:00:01".parse().unwrap();
        let job = Job { task: &task, setup, metadata: METADATA, mac, unit_bytes: MEBIBYTE };
        let before = self.last_writes();
        let announced = Cell::new(false);
        let result = finish(install::run(&self.machine, &job, |_, disk| {
            announced.set(announced.get() || disk.is_some());
            async { true }
        }));
        assert!(announced.get() || self.last_writes() == before, "a disk was written unannounced");
        assert!(result.is_ok() || !announced.get(), "{result:?} comes after the first write");
        let said = format!("{result:?} {}", self.log());
        assert!(!said.contains("TOKEN") && !said.contains("secret"), "{said}");
        result
    }

    pub(super) fn log(&self) -> String {
        self.machine.unsent_log.oldest(usize::MAX).0.join("\n")
    }

    pub(super) fn last_writes(&self) -> [Option<SystemTime>; 2] {
        ["dev/sda", "dev/sdb"].map(|disk| fs::metadata(self.host.path(disk)).and_then(|file| file.modified()).ok())
    }
}

/// That of an instance's first installation.
pub(super) fn first_setup() -> Setup {
    let mut setup = Setup::default();
    setup.is_first = true;
    setup.seed.instance_id = "4f0c1f6e-0000-4000-8000-000000000001".into();
    setup
}

/// Answers requests on loopback until the tests end. `respond` gets the start of the range, if there is one.
pub(super) fn serve(mut respond: impl FnMut(Option<usize>) -> Vec<u8> + Send + 'static) -> String {
    let listener = TcpListener::bind("127.0.0.1:0").unwrap();
    let url = format!("http://{}/disk?signature=secret", listener.local_addr().unwrap());
    thread::spawn(move || {
        for mut stream in listener.incoming().map(Result::unwrap) {
            let lines = BufReader::new(&stream).lines().map_while(Result::ok).take_while(|line| !line.is_empty());
            let start = lines.filter_map(|line| line.strip_prefix("Range: bytes=")?.trim_end_matches('-').parse().ok());
            let response = respond(start.last());
            stream.write_all(&response).ok();
        }
    });
    url
}

/// `status` may have further headers after it. The body may be shorter than `length`.
pub(super) fn response(status: &str, length: usize, body: &[u8]) -> Vec<u8> {
    [format!("HTTP/1.1 {status}\r\nContent-Length: {length}\r\nConnection: close\r\n\r\n").as_bytes(), body].concat()
}
