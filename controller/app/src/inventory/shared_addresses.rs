//! Refuses machines with an address that another one has.

use std::collections::HashSet;

use fleet::{DPU_MAC, NewHost, SiteCache, addresses_of, addresses_of_host};
use store::StoreError;

/// Refuses hosts with an address that a machine has which is not among them.
pub(super) fn refuse_shared(site: &SiteCache, hosts: &[&NewHost]) -> Result<(), StoreError> {
    let dpus = hosts.iter().flat_map(|host| &host.dpus);
    let described: HashSet<_> = hosts.iter().map(|host| &host.id).chain(dpus.map(|dpu| &dpu.id)).collect();
    for host in hosts {
        let own = (&host.name, addresses_of_host(&host.mac, host.oob_macs.as_ref(), &host.bmc));
        let dpus = host.dpus.iter().map(|dpu| (&dpu.name, addresses_of([(DPU_MAC, dpu.oob_mac.as_str())], &dpu.bmc)));
        for (machine, addresses) in std::iter::once(own).chain(dpus) {
            for (field, address) in addresses {
                if let Some(owner) = site.owner_of(&address, |machine| !described.contains(machine)) {
                    let machine = format!("{machine} ({field})");
                    return Err(StoreError::Shared { address: address.to_string(), machine, owner });
                }
            }
        }
    }
    Ok(())
}
