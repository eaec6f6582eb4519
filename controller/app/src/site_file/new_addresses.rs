//! Addresses of machines that are well-formed, but cannot work. Only those that the site does not have yet are
//! refused, so that it still starts.

use std::cell::LazyCell;

use fleet::{
    DPU_MAC, MachineAddress, NewHost, SiteCache, addresses_of, addresses_of_host,
    network::{Claim, Claims, Holder, SiteNetwork},
};

use super::{bmc_url::has_odd_address, host_spec::SpecFault};

/// Refuses new MAC addresses that no port can have, and new BMCs at addresses that have another holder. `others` are
/// the claims that the cache does not know of. A BMC among them is not new.
///
/// # Errors
/// All of them.
pub fn check_new_addresses_beside(
    hosts: &[NewHost],
    network: Option<&SiteNetwork>,
    known: &SiteCache,
    others: &[Claim],
) -> Result<(), Vec<SpecFault>> {
    let claims = LazyCell::new(|| Claims::of_site(network, known, others));
    let mut faults = Vec::new();
    let cause = |address: &MachineAddress| match address {
        MachineAddress::Mac(mac) => (!is_of_one_port(mac))
            .then(|| format!("`{mac}` is a multicast, broadcast or all-zero address, which no port has")),
        MachineAddress::Bmc(_) => {
            let address = address.ip().filter(|address| !address.is_loopback())?;
            why_taken(&claims, &Claim::new(address, Holder::Bmc { machine: String::new() }))
        }
    };
    for (place, host) in hosts.iter().enumerate() {
        let of_dpus = host.dpus.iter().enumerate().map(|(at, dpu)| (Some(at), &dpu.bmc));
        for (dpu, bmc) in [(None, &host.bmc)].into_iter().chain(of_dpus).filter(|(_, bmc)| has_odd_address(&bmc.url)) {
            let is_new = |address: &MachineAddress| {
                matches!(address, MachineAddress::Bmc(_)) && known.owner_of(address, |_| true).is_none()
            };
            if addresses_of(std::iter::empty(), bmc).iter().any(|(_, address)| is_new(address)) {
                let machine = dpu.map(|at| format!("dpus[{at}].")).unwrap_or_default();
                let fault = "is not an IPv4 address of four decimal numbers".to_owned();
                faults.push(SpecFault { field: format!("hosts[{place}].{machine}bmc.url"), fault, other: None });
            }
        }
        let own = (String::new(), addresses_of_host(&host.mac, host.oob_macs.as_ref(), &host.bmc));
        let of_dpus = host.dpus.iter().enumerate();
        let of_dpus = of_dpus
            .map(|(at, dpu)| (format!("dpus[{at}]."), addresses_of([(DPU_MAC, dpu.oob_mac.as_str())], &dpu.bmc)));
        for (machine, addresses) in [own].into_iter().chain(of_dpus) {
            for (field, address) in addresses {
                if let Some(fault) = cause(&address).filter(|_| known.owner_of(&address, |_| true).is_none()) {
                    faults.push(SpecFault { field: format!("hosts[{place}].{machine}{field}"), fault, other: None });
                }
            }
        }
    }
    if faults.is_empty() { Ok(()) } else { Err(faults) }
}

/// Says why a BMC cannot have its address, unless the site has stored a BMC there.
fn why_taken(claims: &Claims, bmc: &Claim) -> Option<String> {
    let address = bmc.resource;
    let rival = claims.rival_of(bmc)?;
    if claims.on(address).any(|claim| matches!(claim.holder, Holder::Bmc { .. })) {
        return None;
    }
    Some(match rival.holder {
        Holder::Pool { .. } => format!("{address} is in network.{rival}, so a host or DPU would get it, too"),
        _ => format!("{address} is in {rival}, so a tenant's host could have it, too"),
    })
}

/// The lowest bit of the first byte marks a group address.
fn is_of_one_port(mac: &str) -> bool {
    let first = mac.get(..2).and_then(|byte| u8::from_str_radix(byte, 16).ok());
    first.is_some_and(|byte| byte & 1 == 0) && mac != "00:00:00:00:00:00"
}
