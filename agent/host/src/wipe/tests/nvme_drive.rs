//! A played NVMe drive behind nvme-cli, and the kernel's view of it.
//!
//! Its data follows the NVMe Base Specification, and the options are those of nvme-cli 2.13. The error messages are
//! guesses; only the exit status is read.

use std::{
    collections::{BTreeMap, VecDeque},
    fs::{self, File},
};

use crate::{
    fake::{DISK_BYTES, Host, fails, prints},
    machine::Output,
};

#[derive(Clone, Copy)]
pub(super) struct Namespace {
    pub(super) bytes: u64,
    pub(super) format: usize,
    pub(super) is_attached: bool,
    pub(super) is_protected: bool,
}

pub(super) const PLAIN: Namespace = Namespace { bytes: DISK_BYTES, format: 0, is_attached: true, is_protected: false };

/// Level 0 Discovery with the features TPer and Locking, as the TCG Storage Core Specification lays it out.
pub(super) fn discovery(locking: u8) -> Vec<u8> {
    let mut data = vec![0; 2048];
    data[3] = 76;
    data[48..53].copy_from_slice(&[0, 1, 0x10, 12, 0x11]);
    data[64..69].copy_from_slice(&[0, 2, 0x10, 12, locking]);
    data
}

#[derive(Clone)]
pub(super) struct Drive {
    pub(super) oacs: u8,
    pub(super) sanicap: u8,
    pub(super) fna: u8,
    pub(super) tnvmcap: u64,
    /// The drive makes no namespace larger than this.
    pub(super) allocatable: u64,
    /// Each LBA format has a sector size and a number of metadata bytes.
    pub(super) formats: Vec<(u64, u8)>,
    pub(super) namespaces: BTreeMap<u32, Namespace>,
    /// Command lines that contain one of these fail.
    pub(super) refuses: Vec<&'static str>,
    /// If this is set, a host holds a reservation. True means that it is this host, with another key than 1.
    pub(super) reservation: Option<bool>,
    /// These are the flags of TCG's Locking feature, if the drive has it.
    pub(super) locking: Option<u8>,
    /// The drive's erases change nothing.
    pub(super) lies: bool,
    /// The drive reports these values of SSTAT and SPROG in turn. The last pair stays.
    pub(super) sanitize_log: VecDeque<(u8, u16)>,
    /// The drive reports these values of SSTAT and SPROG after a sanitize command.
    pub(super) sanitize_course: Vec<(u8, u16)>,
}

impl Default for Drive {
    fn default() -> Self {
        Self {
            oacs: 0x0e,
            sanicap: 3,
            fna: 0,
            tnvmcap: DISK_BYTES,
            allocatable: u64::MAX,
            formats: vec![(512, 0), (4096, 0)],
            namespaces: [(1, PLAIN)].into(),
            refuses: Vec::new(),
            reservation: None,
            locking: None,
            lies: false,
            sanitize_log: [(0, 0xffff)].into(),
            sanitize_course: vec![(2, 0), (2, 0x8000), (1, 0xffff)],
        }
    }
}

impl Drive {
    /// Puts the drive into a host as `nvme0`, and returns its programs.
    pub(super) fn plug(mut self, host: &Host) -> impl FnMut(&str) -> Output + Send + 'static {
        host.nvme("nvme0", "N1", &[]);
        if self.tnvmcap == 0 {
            host.write("sys/class/nvme/nvme0/model", "QEMU NVMe Ctrl");
        }
        self.show(host);
        let host = host.clone();
        move |line| self.respond(&host, line)
    }

    /// Shows the namespaces as the kernel would, which gives a namespace with metadata no capacity.
    fn show(&self, host: &Host) {
        for id in 1..8 {
            let name = format!("nvme0n{id}");
            let directory = format!("sys/block/nvme0n{id}");
            let Some(namespace) = self.namespaces.get(&id).filter(|namespace| namespace.is_attached) else {
                fs::remove_dir_all(host.path(&directory)).ok();
                continue;
            };
            if !host.path(&directory).exists() {
                host.volume(&name, "N1");
            }
            let (sector, metadata) = self.formats[namespace.format];
            let bytes = if metadata == 0 { namespace.bytes / sector * sector } else { 0 };
            File::options()
                .write(true)
                .open(host.path(&format!("dev/{name}")))
                .unwrap()
                .set_len(namespace.bytes)
                .unwrap();
            host.write(&format!("{directory}/size"), (bytes / 512).to_string());
            host.write(&format!("{directory}/queue/logical_block_size"), sector.to_string());
            host.write(&format!("{directory}/ro"), u8::from(namespace.is_protected).to_string());
        }
    }

    fn erase(&self, host: &Host, id: u32) {
        if !self.lies {
            host.scramble(&format!("nvme0n{id}"));
            let file = File::options().write(true).open(host.path(&format!("dev/nvme0n{id}")));
            file.unwrap().set_len(self.namespaces[&id].bytes).unwrap();
        }
    }

    fn unallocated(&self) -> u64 {
        self.tnvmcap.saturating_sub(self.namespaces.values().map(|namespace| namespace.bytes).sum())
    }

    fn respond(&mut self, host: &Host, line: &str) -> Output {
        let words: Vec<&str> = line.split(' ').collect();
        let number = |name: &str| words.iter().find_map(|word| word.strip_prefix(name)?.parse::<u64>().ok());
        let of_device = words[2].strip_prefix("/dev/nvme0n").and_then(|id| id.parse().ok());
        let id = number("--namespace-id=").or(of_device).unwrap_or(0) as u32;
        let is_blocked = match self.sanitize_log[0].0 {
            2 => ["sanitize", "format", "delete-ns", "create-ns", "security-recv"].contains(&words[1]),
            3 => ["format", "delete-ns", "create-ns"].contains(&words[1]),
            _ => false,
        };
        let is_reserved = self.reservation.is_some() && ["sanitize", "format", "delete-ns"].contains(&words[1]);
        if is_blocked || is_reserved || self.refuses.iter().any(|part| line.contains(part)) {
            return fails(1, "NVMe status: Access Denied(0x4286)");
        }
        let mut data = vec![0_u8; 4096];
        match words[1] {
            "id-ctrl" => {
                (data[78], data[256], data[328], data[524], data[531]) = (7, self.oacs, self.sanicap, self.fna, 1);
                data[256] |= u8::from(self.locking.is_some());
                data[520] = u8::from(self.reservation.is_some()) << 5;
                data[280..288].copy_from_slice(&self.tnvmcap.to_le_bytes());
                data[296..304].copy_from_slice(&self.unallocated().to_le_bytes());
            }
            "id-ns" => {
                let Namespace { bytes, format, is_protected, .. } = self.namespaces[&id];
                data[..8].copy_from_slice(&(bytes / self.formats[format].0).to_le_bytes());
                (data[25], data[26], data[99]) = (self.formats.len() as u8 - 1, format as u8, is_protected.into());
                for (index, (sector, metadata)) in self.formats.iter().enumerate() {
                    (data[128 + 4 * index], data[130 + 4 * index]) = (*metadata, sector.ilog2() as u8);
                }
            }
            "list-ns" => {
                let listed = self.namespaces.iter().filter(|(_, one)| one.is_attached || line.contains("--all"));
                let list: Vec<_> = listed.map(|(id, _)| serde_json::json!({ "nsid": id })).collect();
                data = serde_json::json!({ "nsid_list": list }).to_string().into();
            }
            "sanitize-log" => {
                let (status, progress) = self.sanitize_log[0];
                data[..3].copy_from_slice(&[progress as u8, (progress >> 8) as u8, status]);
                if self.sanitize_log.len() > 1 {
                    self.sanitize_log.pop_front();
                }
            }
            "sanitize" if number("--sanact=") == Some(1) => self.sanitize_log = [(0, 0xffff)].into(),
            "sanitize" => {
                self.sanitize_log = self.sanitize_course.clone().into();
                self.namespaces.keys().for_each(|id| self.erase(host, *id));
            }
            "format" => {
                self.namespaces.get_mut(&id).unwrap().format = number("--lbaf=").unwrap() as usize;
                if number("--ses=") != Some(0) {
                    self.erase(host, id);
                }
            }
            "create-ns" => {
                let sector = number("--block-size=").unwrap();
                let bytes = number("--nsze=").unwrap() * sector;
                match self.formats.iter().position(|format| *format == (sector, 0)) {
                    Some(format) if bytes <= self.allocatable.min(self.unallocated()) => {
                        self.namespaces.insert(1, Namespace { bytes, format, is_attached: false, ..PLAIN });
                    }
                    _ => return fails(1, "NVMe status: Namespace Insufficient Capacity(0x4115)"),
                }
            }
            "delete-ns" => drop(self.namespaces.remove(&id)),
            "attach-ns" if line.ends_with("--controllers=7") => {
                self.namespaces.get_mut(&id).unwrap().is_attached = true
            }
            "set-feature" => self.namespaces.get_mut(&id).unwrap().is_protected = false,
            "resv-register" if self.reservation == Some(line.contains("--rrega=2 --iekey")) => {
                self.reservation = Some(false)
            }
            "resv-release" if self.reservation == Some(false) && line.ends_with("--rrela=1 --crkey=1") => {
                self.reservation = None
            }
            "resv-register" | "resv-release" => return fails(1, "NVMe status: Reservation Conflict(0x4083)"),
            "security-recv" if line.contains("--secp=0") => {
                data = vec![0; 2048];
                data[7..10].copy_from_slice(&[2, 0, if self.locking.is_some() { 1 } else { 0xef }]);
            }
            "security-recv" => match self.locking {
                Some(flags) => data = [&b"NVME Security Receive Command Success\n"[..], &discovery(flags)].concat(),
                None => return fails(1, "NVMe status: Invalid Command Opcode(0x4001)"),
            },
            "ns-rescan" => self.show(host),
            _ => panic!("unexpected: {line}"),
        }
        prints(data)
    }
}
