//! A server with OpenSM, and what that makes of its `partitions.conf`. The syntax and the default are those of opensm(8).

use std::{
    collections::BTreeSet,
    fs, io,
    path::{Path, PathBuf},
};

use anyhow::{Context as _, Result, bail};
use types::infiniband::FULL;

/// OpenSM assumes this if it has no file, so that all ports reach each other.
const WITHOUT_FILE: &str = "Default=0x7fff : ALL=full ;\n";
/// These are the settings that docs/infiniband.md asks for.
const SETTINGS: &str = "m_key 0x11\nsm_key 0x12\nsa_key 0x13\nm_key_protection_level 2\npart_enforce both\n";

/// The keys of a port, each with its bit for full membership.
pub(super) type KeyTable = BTreeSet<u16>;

/// The subnet managers, from the highest priority to the lowest.
#[derive(Debug, Clone, Copy, PartialEq, Eq, PartialOrd, Ord)]
pub(crate) enum Role {
    Master,
    Standby,
}

impl Role {
    /// Returns the LID of its server's port, which lies above those of the hosts.
    pub(super) fn lid(self) -> u64 {
        match self {
            Self::Master => 0x5001,
            Self::Standby => 0x5002,
        }
    }

    /// Returns the GUID of that port, as programs print it.
    pub(crate) fn guid(self) -> String {
        format!("{:#018x}", self.lid())
    }
}

pub(crate) struct OpenSm {
    pub(super) dir: PathBuf,
    pub(crate) is_running: bool,
}

impl OpenSm {
    /// Sets up a new server in a directory. It has the site's settings, but no partitions.
    pub(super) fn install(dir: &Path) -> Result<Self> {
        if dir.exists() {
            fs::remove_dir_all(dir)?;
        }
        fs::create_dir_all(dir)?;
        fs::write(dir.join("opensm.conf"), SETTINGS)?;
        Ok(Self { dir: dir.to_owned(), is_running: true })
    }

    pub(super) fn has_partitions(&self) -> bool {
        self.dir.join("partitions.conf").exists()
    }

    pub(super) fn read_partitions(&self) -> Result<Partitions> {
        match fs::read_to_string(self.dir.join("partitions.conf")) {
            Err(error) if error.kind() == io::ErrorKind::NotFound => Partitions::parse(WITHOUT_FILE),
            text => Partitions::parse(&text?),
        }
    }
}

struct Member {
    /// `None` stands for all ports.
    guid: Option<u64>,
    entry: u16,
}

/// The content of `partitions.conf`. It is not read with the agent's own parser, whose mistakes would go unseen.
pub(super) struct Partitions(Vec<Member>);

impl Partitions {
    fn parse(text: &str) -> Result<Self> {
        let mut members = Vec::new();
        for line in text.lines().filter(|line| !line.is_empty() && !line.starts_with('#')) {
            members.extend(statement(line).with_context(|| format!("OpenSM cannot read `{line}`"))?);
        }
        Ok(Self(members))
    }

    pub(super) fn table_of(&self, guid: u64) -> KeyTable {
        let mut table = KeyTable::new();
        for member in self.0.iter().filter(|member| member.guid.is_none_or(|own| own == guid)) {
            // A later membership in a partition replaces an earlier one.
            table.remove(&(member.entry ^ FULL));
            table.insert(member.entry);
        }
        table
    }
}

/// Reads a line like `p100=0x100, indx0, ipoib : 0x0002c90300000001=full ;`.
fn statement(line: &str) -> Result<Vec<Member>> {
    let line = line.strip_suffix(';').context("it has no end")?;
    let (definition, list) = line.split_once(':').context("it has no members")?;
    let key = definition.split(['=', ',']).nth(1).context("it has no key")?;
    let key = u16::try_from(hexadecimal(key)?)?;
    let mut members = Vec::new();
    for member in list.split(',') {
        let (ports, entry) = match member.trim().split_once('=') {
            Some((ports, "full")) => (ports, key | FULL),
            Some((ports, "limited")) => (ports, key),
            _ => bail!("`{member}` is neither full nor limited"),
        };
        match ports {
            "SELF" => {}
            "ALL" => members.push(Member { guid: None, entry }),
            guid => members.push(Member { guid: Some(hexadecimal(guid)?), entry }),
        }
    }
    Ok(members)
}

pub(super) fn hexadecimal(text: &str) -> Result<u64> {
    let digits = text.trim().strip_prefix("0x").with_context(|| format!("`{text}` does not begin with 0x"))?;
    Ok(u64::from_str_radix(digits, 16)?)
}
