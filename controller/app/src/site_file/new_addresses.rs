//! Addresses of machines that are well-formed, but cannot work. Only those that the site does not have yet are
//! refused, so that it still starts.

use fleet::{DPU_MAC, MachineAddress, NewHost, SiteCache, addresses_of, addresses_of_host, network::SiteNetwork};

use super::{bmc_url::has_odd_address, host_spec::SpecFault};

/// Refuses new MAC addresses that no port can have, and new BMCs at addresses that the site gives to hosts and DPUs.
///
/// # Errors
/// All of them.
pub fn check_new_addresses(
    hosts: &[NewHost],
    network: Option<&SiteNetwork>,
    known: &SiteCache,
) -> Result<(), Vec<SpecFault>> {
    let (pools, mut faults) = (network.map(SiteNetwork::address_pools).unwrap_or_default(), Vec::new());
    let cause = |address: &MachineAddress| match address {
        MachineAddress::Mac(mac) => (!is_of_one_port(mac))
            .then(|| format!("`{mac}` is a multicast, broadcast or all-zero address, which no port has")),
        MachineAddress::Bmc(_) => {
            let address = address.ip()?;
            let (field, pool) = pools.iter().find(|(_, pool)| pool.contains(&address))?;
            Some(format!("{address} is in network.{field} {pool}, so a host or DPU would get it, too"))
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

/// The lowest bit of the first byte marks a group address.
fn is_of_one_port(mac: &str) -> bool {
    let first = mac.get(..2).and_then(|byte| u8::from_str_radix(byte, 16).ok());
    first.is_some_and(|byte| byte & 1 == 0) && mac != "00:00:00:00:00:00"
}
