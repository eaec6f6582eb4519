//! Compares a description of many hosts with what the site knows.

use std::{collections::HashSet, sync::Arc};

use fleet::{NewHost, SiteCache};
use store::{StoreError, Tx};

/// Machines that the site knows, and those that were compared before.
pub(super) struct KnownMachines {
    site: Arc<SiteCache>,
    /// Names of new machines.
    names: HashSet<String>,
    /// Ids of machines that the site knew once.
    former: HashSet<String>,
}

/// What has to be done for a host that is not known as it is described.
#[derive(Debug, Clone, Copy, PartialEq, Eq)]
pub(super) enum ToDo {
    /// The site has never known it or its DPUs.
    Add,
    /// It is known, was known, or has the name of another one, which is refused.
    Compare,
}

impl KnownMachines {
    pub(super) async fn new(site: Arc<SiteCache>, tx: &mut Tx) -> Result<Self, StoreError> {
        Ok(Self { site, names: HashSet::new(), former: tx.former_owners().await? })
    }

    /// Compares one host with what is known, and with those that were compared before.
    pub(super) fn compare(&mut self, new: &NewHost) -> ToDo {
        if self.site.host(&new.id).is_some() {
            return ToDo::Compare;
        }
        let mut ids = std::iter::once(&new.id).chain(new.dpus.iter().map(|dpu| &dpu.id));
        if ids.any(|id| self.site.host_of_dpu(id).is_some() || self.former.contains(id.as_str())) {
            return ToDo::Compare;
        }
        let names = || std::iter::once(&new.name).chain(new.dpus.iter().map(|dpu| &dpu.name));
        if names().any(|name| self.site.has_name(name) || self.names.contains(name)) {
            return ToDo::Compare;
        }
        self.names.extend(names().cloned());
        ToDo::Add
    }
}
