//! A fabric in memory, for the development site.

use std::{
    collections::{BTreeMap, BTreeSet},
    path::PathBuf,
};

use proto::fabric::PortReading;
use types::infiniband::{DEFAULT_KEY, Guid, PKey};

use super::{
    manager::{FabricFault, Manager, Survey, with_tables},
    wanted::{Members, Wanted},
};

pub(super) struct Simulated {
    /// Has a file for each port that is down.
    down: PathBuf,
    lids: BTreeMap<Guid, u16>,
    members: Members,
}

impl Simulated {
    pub(super) fn new(down: PathBuf) -> Self {
        Self { down, lids: BTreeMap::new(), members: Members::new() }
    }
}

impl Manager for Simulated {
    fn configured(&self) -> Option<&Members> {
        Some(&self.members)
    }

    async fn apply(&mut self, wanted: &Wanted, _: bool) -> Result<(), FabricFault> {
        for guid in wanted.ports.keys() {
            let next = u16::try_from(self.lids.len() + 2).unwrap_or(u16::MAX);
            self.lids.entry(*guid).or_insert(next);
        }
        self.members = wanted.members(&self.members);
        Ok(())
    }

    async fn survey(&mut self) -> Result<Survey, FabricFault> {
        let files = std::fs::read_dir(&self.down).into_iter().flatten().flatten();
        let down: BTreeSet<Guid> = files.filter_map(|file| file.file_name().to_str()?.parse().ok()).collect();
        let ports =
            self.lids.iter().filter(|(guid, _)| !down.contains(guid)).map(|(guid, lid)| (*guid, *lid)).collect();
        Ok(Survey { ports, ..Survey::default() })
    }

    async fn read(&mut self, ports: &[Guid]) -> Result<Vec<PortReading>, FabricFault> {
        let keys: BTreeMap<Guid, PKey> = self.members.iter().map(|(key, guid)| (*guid, *key)).collect();
        let read = |guid: &Guid| {
            let table = Vec::from_iter(keys.get(guid).map(|key| key.full()).into_iter().chain([DEFAULT_KEY]));
            Some(with_tables(*guid, *self.lids.get(guid)?, &table, &table))
        };
        Ok(ports.iter().filter_map(read).collect())
    }
}
