//! Compares a description of many hosts with what the site knows.

use std::{collections::HashSet, sync::Arc};

use fleet::{NewDpu, NewHost, SiteCache};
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

    /// The error of adding a host, with both machine ids if one of its DPUs is in the place of another.
    pub(super) fn explain(&self, new: &NewHost, error: StoreError) -> StoreError {
        let (StoreError::Taken { id: name, .. }, Some(known)) = (&error, self.site.host(&new.id)) else { return error };
        let is_refused = |dpu: &NewDpu| dpu.name == *name && known.dpu(&dpu.id).is_none();
        let replaced = (0_u32..).zip(&new.dpus).find(|(_, dpu)| is_refused(dpu)).and_then(|(position, dpu)| {
            let stored = known.dpu_in_place(position, &dpu.name)?;
            Some(StoreError::OtherDpu {
                dpu: stored.name.clone(),
                stored: stored.id.to_string(),
                described: dpu.id.to_string(),
            })
        });
        replaced.unwrap_or(error)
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
