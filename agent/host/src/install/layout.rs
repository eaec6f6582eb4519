//! What is on a disk or in an image: partitions, logical volumes, and their file systems. Nothing is mounted for it.

use anyhow::{Context, Result, bail};
use serde::Deserialize;

use super::{
    job::MEBIBYTE,
    lvm::{self, Group},
    medium::{Extent, Medium},
};
use crate::machine::{QUERY_SECS, shortened};

const ESP_TYPE: &str = "C12A7328-F81F-11D2-BA4B-00A0C93EC93B";
pub(super) const CONFIG_DRIVE_LABEL: &str = "CIDATA";

#[derive(Debug, Clone, Default)]
pub(super) struct Layout {
    pub(super) areas: Vec<Area>,
    pub(super) groups: Vec<Group>,
}

/// A partition, a logical volume, or a whole disk with a signature.
#[derive(Debug, Clone, Default)]
pub(super) struct Area {
    pub(super) extent: Extent,
    pub(super) partition: Option<Partition>,
    /// As blkid names it; empty if it finds nothing. So are the next two.
    pub(super) kind: String,
    pub(super) uuid: String,
    pub(super) label: String,
}

#[derive(Debug, Clone, Default)]
pub(super) struct Partition {
    pub(super) number: u32,
    pub(super) uuid: String,
    pub(super) is_esp: bool,
}

/// A partition table as sfdisk prints it.
#[derive(Deserialize)]
pub(super) struct Table {
    pub(super) label: String,
    sectorsize: u64,
    #[serde(default)]
    partitions: Vec<Entry>,
}

#[derive(Deserialize)]
struct Entry {
    node: String,
    start: u64,
    size: u64,
    #[serde(rename = "type")]
    kind: String,
    #[serde(default)]
    uuid: String,
}

impl Table {
    pub(super) fn read(medium: &Medium<'_>, options: &[&str]) -> Result<Self> {
        #[derive(Deserialize)]
        struct Listing {
            partitiontable: Table,
        }
        let text = medium.machine.run("sfdisk", &[&["--json"], options, &[&medium.path]].concat())?;
        // Remarks on the table can come first.
        let json = text.get(text.find('{').unwrap_or(0)..).unwrap_or_default();
        Ok(serde_json::from_str::<Listing>(json).context("sfdisk prints no partition table")?.partitiontable)
    }

    /// Where the last partition ends.
    pub(super) fn end(&self) -> u64 {
        self.partitions.iter().map(|entry| self.extent(entry).end()).max().unwrap_or(0)
    }

    fn extent(&self, entry: &Entry) -> Extent {
        Extent::new(entry.start.saturating_mul(self.sectorsize), entry.size.saturating_mul(self.sectorsize))
    }
}

impl Area {
    pub(super) fn is_esp(&self) -> bool {
        self.partition.as_ref().is_some_and(|partition| partition.is_esp)
    }

    pub(super) fn is_config_drive(&self) -> bool {
        self.label.eq_ignore_ascii_case(CONFIG_DRIVE_LABEL)
    }
}

impl Layout {
    /// Adds all that is on a disk of so many bytes. Tells whether it has any signature.
    pub(super) fn add_disk(&mut self, medium: &Medium<'_>, bytes: u64) -> Result<bool> {
        let whole = Extent::new(0, bytes);
        let tags = probe(medium, whole)?;
        if !tag(&tags, "TYPE").is_empty() {
            self.add(medium, whole, None, &tags)?;
        }
        if matches!(tag(&tags, "PTTYPE").as_str(), "gpt" | "dos" | "PMBR") {
            self.add_partitions(medium, &Table::read(medium, &[])?, bytes)?;
        }
        Ok(!tags.is_empty())
    }

    /// Adds the partitions of a table, as far as they are on a medium of so many bytes.
    pub(super) fn add_partitions(&mut self, medium: &Medium<'_>, table: &Table, bytes: u64) -> Result<()> {
        for entry in &table.partitions {
            let extent = table.extent(entry);
            let extent = extent.head(bytes.saturating_sub(extent.start));
            let number = entry.node.rsplit(|letter: char| !letter.is_ascii_digit()).next().unwrap_or_default();
            let partition = Partition {
                number: number.parse().context("sfdisk prints a partition without a number")?,
                uuid: entry.uuid.to_lowercase(),
                is_esp: entry.kind.eq_ignore_ascii_case(ESP_TYPE),
            };
            if extent.bytes > 0 {
                self.add(medium, extent, Some(partition), &probe(medium, extent)?)?;
            }
        }
        Ok(())
    }

    fn add(&mut self, medium: &Medium<'_>, extent: Extent, partition: Option<Partition>, tags: &str) -> Result<()> {
        let area = |extent, partition, tags: &str| {
            let [kind, uuid, label] = ["TYPE", "UUID", "LABEL"].map(|name| tag(tags, name));
            Area { extent, partition, kind, uuid, label }
        };
        self.areas.push(area(extent, partition, tags));
        if tag(tags, "TYPE") == lvm::SIGNATURE {
            let group = Group::read(medium, extent)?;
            for volume in &group.volumes {
                self.areas.push(area(*volume, None, &probe(medium, *volume)?));
            }
            self.groups.push(group);
        }
        Ok(())
    }

    /// What another disk has that would let a system with this layout take it for its own.
    pub(super) fn shared_with(&self, other: &Self) -> Option<String> {
        let own = self.names();
        let shared = other.names().into_iter().find(|name| own.contains(name));
        let config_drive = other.areas.iter().any(Area::is_config_drive);
        shared
            .map(|(kind, name)| format!("the image's {kind} {}", shortened(name, 64)))
            .or_else(|| config_drive.then(|| format!("a config drive ({CONFIG_DRIVE_LABEL})")))
    }

    fn names(&self) -> Vec<(&'static str, &str)> {
        let mut names: Vec<_> = self.groups.iter().map(|group| ("LVM volume group", group.name.as_str())).collect();
        for area in &self.areas {
            names.extend(area.partition.iter().map(|partition| ("partition UUID", partition.uuid.as_str())));
            names.extend([("file system UUID", area.uuid.as_str()), ("label", &area.label)]);
        }
        names.retain(|(_, name)| !name.is_empty());
        names
    }
}

/// blkid's lines about a range; none if it has no signature.
fn probe(medium: &Medium<'_>, extent: Extent) -> Result<String> {
    medium.load(extent.head(2 * MEBIBYTE))?;
    let [start, bytes] = [extent.start, extent.bytes].map(|number| number.to_string());
    let arguments = ["--probe", "--output", "export", "--offset", &start, "--size", &bytes, &medium.path];
    let output = medium.machine.output_within(QUERY_SECS, "blkid", &arguments)?;
    match output.status {
        Some(0) => Ok(String::from_utf8_lossy(&output.stdout).into_owned()),
        Some(2) if output.stderr.is_empty() => Ok(String::new()),
        Some(8) if output.stderr.contains("ambivalent") => {
            medium.machine.log(format_args!("blkid: {}", output.stderr.trim()));
            Ok("TYPE=ambivalent".to_owned())
        }
        status => bail!("blkid ended with status {}: {}", status.unwrap_or(-1), shortened(&output.stderr, 200)),
    }
}

fn tag(tags: &str, name: &str) -> String {
    tags.lines().find_map(|line| line.strip_prefix(name)?.strip_prefix('=')).unwrap_or_default().to_owned()
}
