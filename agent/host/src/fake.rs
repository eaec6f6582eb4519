//! A host for tests: a temporary directory for its files and disks, and a closure for its programs.

use std::{
    fs, io,
    os::unix::fs::symlink,
    path::{Path, PathBuf},
    sync::{Arc, Mutex},
    thread,
    time::Duration,
};

use tempfile::TempDir;

use crate::machine::{Machine, Output, System};
pub(crate) use crate::machine::{fails, prints};

pub(crate) const ID: &str = "fm100hs0123456789abcdefghijklmnopqrstuv0123456789abcdefghij";
/// Not a whole number of blocks of 4 KiB.
pub(crate) const DISK_BYTES: u64 = (1 << 20) + 512;
const OLD_DATA: &[u8; 8] = b"TENANT!!";

/// Its clones share the directory.
#[derive(Clone)]
pub(crate) struct Host {
    root: Arc<TempDir>,
    commands: Arc<Mutex<Vec<String>>>,
    hanging: Arc<Mutex<Option<String>>>,
}

struct Programs<F> {
    host: Host,
    respond: Mutex<F>,
}

impl<F: FnMut(&str) -> Output + Send> System for Programs<F> {
    fn run(&self, program: &str, arguments: &[&str]) -> io::Result<Output> {
        let line = format!("{program} {}", arguments.join(" ")).replace(self.host.root.path().to_str().unwrap(), "");
        self.host.commands.lock().unwrap().push(line.clone());
        while self.host.hanging.lock().unwrap().as_ref().is_some_and(|part| line.contains(part)) {
            thread::park();
        }
        let mut respond = self.respond.lock().unwrap();
        Ok((*respond)(&line))
    }

    fn pause(&self, _: Duration) {}

    /// So that only a test that fails shows it.
    fn log(&self, message: &str) {
        println!("{message}");
    }
}

impl Host {
    pub(crate) fn new() -> Self {
        let host = Self { root: Arc::new(TempDir::new().unwrap()), commands: Arc::default(), hanging: Arc::default() };
        fs::create_dir(host.path("run")).unwrap();
        host
    }

    /// `respond` gets each command line, with paths as on a real host.
    pub(crate) fn machine(&self, respond: impl FnMut(&str) -> Output + Send + 'static) -> Machine {
        Machine::new(self.path(""), Box::new(Programs { host: self.clone(), respond: Mutex::new(respond) }))
    }

    /// A command line that contains `part` never ends, as with a process that cannot be killed.
    pub(crate) fn hang_at(&self, part: &str) {
        *self.hanging.lock().unwrap() = Some(part.to_owned());
    }

    /// The command lines so far that contain `part`.
    pub(crate) fn ran(&self, part: &str) -> Vec<String> {
        self.commands.lock().unwrap().iter().filter(|line| line.contains(part)).cloned().collect()
    }

    pub(crate) fn path(&self, relative: &str) -> PathBuf {
        self.root.path().join(relative)
    }

    pub(crate) fn write(&self, relative: &str, content: impl AsRef<[u8]>) {
        let path = self.path(relative);
        fs::create_dir_all(path.parent().unwrap()).unwrap();
        fs::write(path, content).unwrap();
    }

    pub(crate) fn pci(&self, address: &str, class: &str, vendor: &str, device: &str) {
        for (file, value) in [("class", class), ("vendor", vendor), ("device", device)] {
            self.write(&format!("sys/bus/pci/devices/{address}/{file}"), value);
        }
    }

    /// A block device full of old data, whose parent is `parent` below `/sys/devices`.
    pub(crate) fn volume(&self, name: &str, parent: &str) {
        self.write(&format!("dev/{name}"), OLD_DATA.repeat(DISK_BYTES as usize / OLD_DATA.len()));
        self.write(&format!("sys/block/{name}/size"), (DISK_BYTES / 512).to_string());
        self.write(&format!("sys/block/{name}/queue/logical_block_size"), "512");
        fs::create_dir_all(self.path("sys/devices").join(parent)).unwrap();
        symlink(Path::new("../../devices").join(parent), self.path(&format!("sys/block/{name}/device"))).unwrap();
    }

    pub(crate) fn scsi(&self, name: &str, serial: &str) {
        self.volume(name, name);
        self.write(
            &format!("sys/devices/{name}/vpd_pg80"),
            [&[0_u8, 0x80, 0, 20][..], b"  ", serial.as_bytes()].concat(),
        );
    }

    pub(crate) fn sata(&self, name: &str, serial: &str) {
        self.scsi(name, serial);
        self.write(&format!("sys/devices/{name}/vendor"), "ATA     \n");
    }

    pub(crate) fn nvme(&self, controller: &str, serial: &str, namespaces: &[&str]) {
        self.write(&format!("sys/class/nvme/{controller}/transport"), "pcie");
        self.write(&format!("sys/class/nvme/{controller}/serial"), serial);
        self.write(&format!("sys/devices/{serial}/serial"), serial);
        for name in namespaces {
            self.volume(name, serial);
        }
    }

    /// Erases a block device as a new key does: what is read afterwards is not zero.
    pub(crate) fn scramble(&self, name: &str) -> Output {
        self.write(&format!("dev/{name}"), vec![0xa7_u8; DISK_BYTES as usize]);
        prints("")
    }

    pub(crate) fn has_old_data(&self, name: &str) -> bool {
        fs::read(self.path(&format!("dev/{name}"))).unwrap().chunks(OLD_DATA.len()).any(|chunk| chunk == OLD_DATA)
    }
}
