//! Brings about in a check's transaction what its [`Outlook`] takes for granted. That transaction is never committed.

use std::net::Ipv4Addr;

use fleet::{HostRecord, InstanceInterface, PortFunction, TenantName, Vpc, VpcId, VpcPrefixId};
use proto::MachineId;
use store::Tx;
use types::Timestamp;

use crate::{
    network::count_free_addresses,
    ops::{
        context::{Change, Operations},
        detailed_error::{DetailedError, field_error},
        error::OpError,
        free_hosts::outlook::Outlook,
        held_release::will_release_end,
        tenants::capacity::hosts_of,
        vacancies::Horizon,
    },
    rule_packs::{Availability, is_reserved_against},
};

impl Operations {
    /// Releases a tenant's instances as the outlook has it. One whose release will be held up gives up only its name and
    /// its part of the quota.
    pub(super) async fn suppose_releases(
        &self,
        tx: &mut Change<'_>,
        tenant: &str,
        outlook: &Outlook,
    ) -> Result<(), OpError> {
        let site = self.cached_now().ok_or_else(being_read)?;
        let now = Timestamp::now();
        for stored in hosts_of(&site, &TenantName::new(tenant)) {
            if stored.instance.as_ref().is_none_or(|instance| outlook.keeps(instance)) {
                continue;
            }
            let record = tx.host_record(&stored.host.id).await?;
            let Some(mut instance) = record.instance.clone().filter(|one| one.tenant == tenant) else { continue };
            if will_release_end(&record, &self.queries, now) {
                tx.suppose_released(&instance).await?;
            } else if instance.deletion_requested_at.is_none() {
                instance.deletion_requested_at = Some(now);
                tx.store_instance(&instance, instance.config_version, instance.desired_instance_version).await?;
            }
        }
        Ok(())
    }

    /// Returns a host's record as it will be, if the outlook has the host as free and it is not free yet.
    pub(super) async fn suppose_free(
        &self,
        tx: &mut Change<'_>,
        host: &MachineId,
        tenant: &TenantName,
        outlook: &Outlook,
    ) -> Result<Option<HostRecord>, OpError> {
        if outlook.horizon == Horizon::Now {
            return Ok(None);
        }
        let Some(record) = self.cached_now().ok_or_else(being_read)?.current(host) else { return Ok(None) };
        let availability = self.queries.availability_for(&record, Some(tenant), false);
        if availability == Availability::Free
            || is_reserved_against(&record, tenant)
            || !self.is_coming(&record, &availability, outlook)
        {
            return Ok(None);
        }
        if let Some(instance) = &record.instance {
            tx.suppose_released(instance).await?;
        }
        Ok(Some(HostRecord { instance: None, ..record }))
    }
}

fn being_read() -> OpError {
    OpError::Unavailable("the site is being read from its database".to_owned())
}

/// Returns the interface that a server gets in a VPC which does not exist yet.
pub(super) fn stand_in_interface() -> InstanceInterface {
    InstanceInterface {
        dpu_position: 0,
        function: PortFunction::Physical,
        vpc: VpcId::random(),
        prefix: VpcPrefixId::random(),
        address: Ipv4Addr::UNSPECIFIED.into(),
        ipv6: None,
        vrf_loopback: None,
        in_added_segment: false,
        vlan: None,
        anycast_prefixes: Default::default(),
        internal_uuid: uuid::Uuid::nil(),
        device: Default::default(),
        device_instance: Default::default(),
    }
}

/// Refuses a VPC that has no addresses for so many further servers.
pub(super) async fn check_addresses_left(tx: &mut Tx, vpc: &Vpc, servers: usize) -> Result<(), DetailedError> {
    let free = count_free_addresses(tx, vpc, servers).await?;
    if free < servers {
        let why = format!("has addresses for only {free} of the {servers} other new instances");
        return Err(field_error(OpError::Exhausted, "config.network.interfaces", why));
    }
    Ok(())
}
