//! A machine whose programs are answered from memory, and whose drives are small files.

use std::{
    collections::{BTreeMap, BTreeSet},
    fs::{self, File},
    io,
    os::unix::{fs::FileExt as _, net::UnixStream},
    path::{Path, PathBuf},
    sync::{
        Arc, Mutex, PoisonError,
        atomic::{AtomicBool, Ordering},
    },
    time::Duration,
};

use proto::machine_discovery::DiscoveryInfo;

use super::{
    fake_adapters::{self, FakeAdapter},
    fake_cards::{self, FakeCard, FakeCards},
    fake_installation,
    fake_tpm::FakeTpm,
    hardware::{self, DRIVE_BYTES, DRIVES, FIRST_GPU, LARGE_VOLUME_BYTES, VOLUME_BYTES},
};
use crate::{
    inventory,
    machine::{Channel, Machine, Output, RUN, System, fails, names_in, prints},
    measured_boot::EVENT_LOG,
};

type BootFiles = BTreeMap<&'static str, Vec<u8>>;

/// What can be wrong with a [`FakeMachine`].
#[derive(Debug, Clone, Copy, PartialEq, Eq)]
#[non_exhaustive]
pub enum Fault {
    /// The kernel does not show the first drive.
    HiddenDrive,
    /// The first drive fails every command.
    BrokenDrive,
    /// The first drive only claims to erase.
    LyingDrive,
    /// A download gives other bytes than the server has.
    CorruptDownload,
    /// The first drive is worn out. It answers, but it is read-only and fails to erase.
    WornDrive,
    /// The first drive has only a quarter of its capacity left.
    SmallDrive,
    /// The first drive's namespace has only a quarter of the drive's capacity.
    SmallNamespace,
    /// The first drive manages namespaces but does not tell its capacity, and can only be formatted.
    MuteDrive,
}

/// A server with two processors, eight GPUs and InfiniBand adapters, a DPU and two NVMe drives. Its clones are the same machine.
#[derive(Debug, Clone)]
pub struct FakeMachine {
    root: PathBuf,
    serial: String,
    files: Arc<BTreeMap<String, Vec<u8>>>,
    volume_bytes: u64,
    cards: FakeCards,
    fault: Arc<Mutex<Option<Fault>>>,
    lacks_gpu: Arc<AtomicBool>,
    /// Its TPM, and the files that tell of its boot.
    measured: Option<(Tpm, Arc<BootFiles>)>,
}

/// What answers the commands to a machine's TPM.
#[derive(Debug, Clone)]
enum Tpm {
    AtSocket(PathBuf),
    Fake,
}

impl FakeMachine {
    /// The host with the machine id `id`, which boots over the NIC `mac`. Without a `serial`, it has one that follows from
    /// its id. From its first boot on, it has files in `directory`.
    #[must_use]
    pub fn new(directory: PathBuf, id: &str, serial: &str, mac: &str) -> Self {
        let tag = id.get(id.len().saturating_sub(6)..).unwrap_or_default().to_uppercase();
        let serial = if serial.is_empty() { format!("SIM{tag}") } else { serial.to_owned() };
        let files =
            Arc::new(hardware::files(&tag, &serial, mac).into_iter().map(|(path, text)| (path, text.into())).collect());
        Self {
            root: directory,
            serial,
            files,
            volume_bytes: VOLUME_BYTES,
            cards: FakeCards::default(),
            fault: Arc::default(),
            lacks_gpu: Arc::default(),
            measured: None,
        }
    }

    /// The same machine with a TPM that listens at `socket`, such as swtpm, after a boot with this log and command line.
    #[must_use]
    pub fn with_tpm(&self, socket: PathBuf, event_log: Vec<u8>, command_line: &str) -> Self {
        let files = [(EVENT_LOG, event_log), ("proc/cmdline", command_line.into())];
        Self { measured: Some((Tpm::AtSocket(socket), Arc::new(files.into()))), ..self.clone() }
    }

    /// Returns the same machine with a TPM that can be cleared, but has no keys and quotes no boot.
    #[must_use]
    pub fn with_fake_tpm(&self) -> Self {
        Self { measured: Some((Tpm::Fake, Arc::default())), ..self.clone() }
    }

    /// The same machine with SuperNICs of these serial numbers, all open.
    #[must_use]
    pub fn with_supernics(&self, serials: &[&str]) -> Self {
        let (mut files, cards) = ((*self.files).clone(), FakeCards::default());
        for (address, own) in serials.iter().enumerate().map(|(number, serial)| fake_cards::files(number, serial)) {
            files.extend(own.map(|(name, bytes)| (format!("sys/bus/pci/devices/{address}/{name}"), bytes)));
            cards.all().insert(address, FakeCard::default());
        }
        Self { files: Arc::new(files), cards, ..self.clone() }
    }

    /// Returns the same machine with only these InfiniBand adapters, in the first of its eight slots for them. An image
    /// sees them from its next boot on.
    #[must_use]
    pub fn with_infiniband(&self, slots: &[Option<FakeAdapter>]) -> Self {
        let directories = fake_adapters::directories();
        let mut files = (*self.files).clone();
        files.retain(|path, _| !directories.iter().any(|directory| path.starts_with(directory.as_str())));
        files.extend(fake_adapters::files(slots).into_iter().map(|(path, text)| (path, text.into_bytes())));
        Self { files: Arc::new(files), ..self.clone() }
    }

    /// Returns the same machine with drives that are blank only after a real erasure. Each takes 2 MiB once it is cleaned.
    #[must_use]
    pub fn with_large_drives(&self) -> Self {
        let mut files = (*self.files).clone();
        files.extend(hardware::volume_sizes(LARGE_VOLUME_BYTES).map(|(path, text)| (path, text.into_bytes())));
        Self { files: Arc::new(files), volume_bytes: LARGE_VOLUME_BYTES, ..self.clone() }
    }

    /// Looks at its SuperNICs, or changes them.
    pub fn supernics<T>(&self, look: impl FnOnce(Vec<&mut FakeCard>) -> T) -> T {
        look(self.cards.all().values_mut().collect())
    }

    pub(super) fn has_tpm(&self) -> bool {
        self.measured.is_some()
    }

    /// What its image reports of it. That needs no boot.
    #[must_use]
    pub fn inventory(&self) -> DiscoveryInfo {
        inventory::collect(&self.machine())
    }

    /// Begins or ends a fault.
    pub fn set_fault(&self, fault: Option<Fault>) {
        *self.fault.lock().unwrap_or_else(PoisonError::into_inner) = fault;
    }

    /// Takes its first GPU off the PCI bus, or puts it back.
    pub fn set_lacks_gpu(&self, lacks_gpu: bool) {
        self.lacks_gpu.store(lacks_gpu, Ordering::Relaxed);
    }

    /// Writes somebody's data to all drives.
    ///
    /// # Errors
    /// If their files cannot be written.
    pub fn fill(&self) -> io::Result<()> {
        fs::create_dir_all(self.root.join("dev"))?;
        let data = vec![0xda; usize::try_from(VOLUME_BYTES).map_err(io::Error::other)?];
        let middle = (self.volume_bytes - VOLUME_BYTES) / 2;
        for volume in self.volumes() {
            let file = self.erase(&volume)?;
            file.write_all_at(&data, 0)?;
            file.write_all_at(&data, middle)?;
        }
        Ok(())
    }

    /// Makes a volume's file a sparse one of zeros.
    fn erase(&self, volume: &Path) -> io::Result<File> {
        let file = File::create(volume)?;
        file.set_len(self.volume_bytes)?;
        Ok(file)
    }

    /// Whether all drives are erased.
    #[must_use]
    pub fn is_blank(&self) -> bool {
        let Ok(length) = usize::try_from(self.volume_bytes) else { return false };
        let zeros = vec![0; length];
        self.volumes().all(|volume| fs::read(volume).is_ok_and(|bytes| bytes == zeros))
    }

    /// Whether a drive has a downloaded image.
    #[must_use]
    pub fn has_image(&self) -> bool {
        self.volumes().any(|volume| fs::read(volume).is_ok_and(|bytes| fake_installation::is_installed(&bytes)))
    }

    /// Empties its memory. At the first boot, its drives have a previous owner's data.
    pub(super) fn boot(&self) -> io::Result<Machine> {
        let memory = self.root.join(RUN);
        if memory.exists() { fs::remove_dir_all(&memory) } else { self.fill() }?;
        fs::create_dir(memory)?;
        Ok(self.machine())
    }

    fn machine(&self) -> Machine {
        Machine::new(self.root.clone(), Box::new(self.clone()))
    }

    fn volumes(&self) -> impl Iterator<Item = PathBuf> {
        DRIVES.iter().map(|drive| self.root.join(format!("dev/{drive}n1")))
    }

    fn has(&self, fault: Fault) -> bool {
        *self.fault.lock().unwrap_or_else(PoisonError::into_inner) == Some(fault)
    }

    /// Whether the kernel does not show the device of this name.
    fn hides(&self, name: &str) -> bool {
        if name == FIRST_GPU {
            return self.lacks_gpu.load(Ordering::Relaxed);
        }
        name.starts_with(DRIVES[0]) && self.has(Fault::HiddenDrive)
    }

    /// The key in `files` of a path; `None` for one in the file system.
    fn key<'a>(&self, path: &'a Path) -> Option<&'a str> {
        path.strip_prefix(&self.root).ok().filter(|path| !path.starts_with(RUN))?.to_str()
    }
}

impl System for FakeMachine {
    fn run(&self, program: &str, arguments: &[&str]) -> io::Result<Output> {
        let first_drive = self.root.join("dev").join(DRIVES[0]);
        let is_for_first = arguments.iter().any(|word| word.starts_with(&*first_drive.to_string_lossy()));
        match (program, arguments) {
            // To smartctl, that status means a failing disk.
            _ if is_for_first && self.has(Fault::BrokenDrive) => return Ok(fails(8, "Input/output error")),
            // OACS has only Format NVM and Namespace Management.
            ("nvme", ["id-ctrl", ..]) if is_for_first && self.has(Fault::MuteDrive) => {
                return Ok(prints([&[0; 256][..], &[0b1010], &[0; 3839]].concat()));
            }
            ("nvme", ["format", volume, ..]) => drop(self.erase(Path::new(volume))?),
            ("nvme", ["id-ctrl", ..]) => {
                let bytes = if is_for_first && self.has(Fault::SmallDrive) { DRIVE_BYTES / 4 } else { DRIVE_BYTES };
                // TNVMCAP, and SANICAP with cryptographic erase.
                return Ok(prints([&[0; 280][..], &bytes.to_le_bytes(), &[0; 40], &[1], &[0; 3767]].concat()));
            }
            ("nvme", ["security-recv", ..]) => return Ok(fails(1, "Invalid Command Opcode")),
            ("nvme", ["list-ns", ..]) => return Ok(prints(r#"{"nsid_list": [{"nsid": 1}]}"#)),
            // One LBA format, of 2^9 bytes.
            ("nvme", ["id-ns", ..]) => return Ok(prints([&[0; 130][..], &[9, 0]].concat())),
            ("nvme", ["sanitize-log", ..]) => return Ok(prints([0xff, 0xff, 1, 0])),
            ("nvme", ["sanitize", ..]) if is_for_first && self.has(Fault::LyingDrive) => {}
            ("nvme", ["sanitize", ..]) if is_for_first && self.has(Fault::WornDrive) => {
                return Ok(fails(1, "Attempted Write to Read Only Range"));
            }
            ("nvme", ["sanitize", drive, ..]) => drop(self.erase(Path::new(&format!("{drive}n1")))?),
            ("mstflint", ["-d", address, rest @ ..]) => return Ok(self.cards.mstflint(address, rest)),
            ("efibootmgr", _) => return Ok(prints("BootOrder: 0001\nBoot0001* Rackgate instance\tHD(1,GPT)\n")),
            ("blockdev" | "dmidecode" | "hwclock" | "smartctl", _) => {}
            _ => return fake_installation::run(program, arguments, self.has(Fault::CorruptDownload)),
        }
        Ok(prints(""))
    }

    fn pause(&self, _: Duration) {}

    fn nominal_bytes(&self, bytes: u64) -> u64 {
        u64::try_from(u128::from(bytes) * u128::from(DRIVE_BYTES) / u128::from(self.volume_bytes)).unwrap_or(u64::MAX)
    }

    fn is_simulated(&self) -> bool {
        true
    }

    fn read(&self, file: &Path) -> Option<Vec<u8>> {
        if let Some(bytes) = self.measured.as_ref().and_then(|(_, files)| files.get(self.key(file)?)) {
            return Some(bytes.clone());
        }
        if self.has(Fault::WornDrive) && file.ends_with(format!("sys/block/{}n1/ro", DRIVES[0])) {
            return Some(b"1".to_vec());
        }
        let is_small = self.has(Fault::SmallDrive) || self.has(Fault::SmallNamespace);
        if is_small && file.ends_with(format!("sys/block/{}n1/size", DRIVES[0])) {
            return Some((self.volume_bytes / 4 / 512).to_string().into_bytes());
        }
        self.key(file).map_or_else(|| fs::read(file).ok(), |key| self.files.get(key).cloned())
    }

    fn open(&self, _: &Path) -> io::Result<Box<dyn Channel>> {
        match &self.measured {
            Some((Tpm::AtSocket(socket), _)) => Ok(Box::new(UnixStream::connect(socket)?)),
            Some((Tpm::Fake, _)) => Ok(Box::new(FakeTpm::default())),
            None => Err(io::ErrorKind::NotFound.into()),
        }
    }

    fn list(&self, directory: &Path) -> BTreeSet<String> {
        let Some(key) = self.key(directory) else { return names_in(directory) };
        let start = format!("{key}/");
        let names =
            self.files.range(start.clone()..).map_while(|(path, _)| path.strip_prefix(&start)?.split('/').next());
        names.filter(|name| !self.hides(name)).map(str::to_owned).collect()
    }

    fn log(&self, message: &str) {
        tracing::info!(serial = self.serial, "{message}");
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn the_image_clears_a_fake_tpm_and_gets_no_keys_from_it() {
        let plain = FakeMachine::new("/nonexistent".into(), "host", "", "02:00:5e:00:00:01");
        assert_eq!(crate::tpm::clear(&plain.machine()).result, "absent");
        let machine = plain.with_fake_tpm().machine();
        assert_eq!(crate::tpm::clear(&machine).result, "cleared");
        assert!(crate::tpm::Tpm::open(&machine).and_then(crate::tpm::Attester::new).is_err());
    }
}
