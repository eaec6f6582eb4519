//! What a host without DPUs asks of the boot service. Only the lease of its address says who it is.

use std::net::IpAddr;

use fleet::{HostRecord, MachineAddress, SiteCache};

use crate::{
    facts::boots_without_dpus,
    ops::{
        caller::{Caller, Role},
        context::Operations,
        error::OpError,
    },
};

impl Operations {
    /// The task of the image on the host at an address, as JSON.
    pub async fn installer_task_by_address(&self, from: IpAddr) -> Result<String, OpError> {
        self.installer_task(&nobody(), None, &self.rented_at(from).await?).await
    }

    /// Takes in a report of that image.
    ///
    /// # Errors
    /// [`OpError::Conflict`] if it does not belong to the host's current task.
    pub async fn installer_report_by_address(&self, from: IpAddr, json: &[u8]) -> Result<(), OpError> {
        self.installer_report(&nobody(), &self.rented_at(from).await?, json).await
    }

    /// The system on the host at an address is up. Only its first call after an installation is stored.
    pub async fn phone_home_by_address(&self, from: IpAddr) -> Result<(), OpError> {
        self.note_first_call_home(&nobody(), &self.rented_at(from).await?).await
    }

    /// The host without DPUs whose boot port has leased an address, if the site boots such hosts.
    pub(super) fn host_without_dpus_at(&self, site: &SiteCache, from: IpAddr) -> Option<HostRecord> {
        let mac = self.management().mac_at(from)?;
        let record = site.current(&site.host_with(&MachineAddress::Mac(mac.to_string()))?.host.id)?;
        (boots_without_dpus(&record, self.queries.switches()) && record.host.mac.parse() == Ok(mac)).then_some(record)
    }

    /// Whether an address may be such a host's, and its lease has not been read yet.
    pub(super) fn awaits_lease(&self, from: IpAddr) -> bool {
        let IpAddr::V4(address) = from else { return false };
        self.queries.switches().boot_without_dpus
            && self.management().dhcp().is_none_or(|dhcp| dhcp.subnet_of(address).is_some())
            && self.management().mac_at(from).is_none()
    }

    async fn rented_at(&self, from: IpAddr) -> Result<HostRecord, OpError> {
        let (site, from) = (self.store.cached().await?, from.to_canonical());
        match self.host_without_dpus_at(&site, from).filter(|record| record.instance.is_some()) {
            Some(record) => Ok(record),
            None if self.awaits_lease(from) => {
                Err(OpError::Unavailable("no lease of this address is known yet".into()))
            }
            None => Err(OpError::NotFound("no rented host without DPUs has this address".to_owned())),
        }
    }
}

pub(in crate::ops) fn nobody() -> Caller {
    Caller::new(Role::Nobody, None)
}
