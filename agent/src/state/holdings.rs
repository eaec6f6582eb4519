//! Lists the addresses and numbers that this DPU uses, for a controller whose database may have lost them.

use std::path::Path;

use prost::Message as _;
use proto::forge::{DpuFilters, DpuHoldings, ManagedHostNetworkConfigResponse};

use super::intent::IntentFile;

/// A larger configuration is not reported, because the controller could refuse the whole report for its size.
const MAX_CONFIG_BYTES: usize = 1 << 20;

/// Keeps the last intent before the quarantine of a fenced DPU replaces it, since no database may have its instance. Any
/// other configuration ends that.
pub(crate) fn keep_evidence(state_dir: &Path, is_fenced: bool) {
    let evidence = IntentFile::before_quarantine(state_dir);
    if !is_fenced && evidence.exists() {
        evidence.discard();
    }
    if is_fenced
        && !evidence.exists()
        && let Ok(Some(intent)) = IntentFile::new(state_dir).read()
        && let Err(error) = evidence.write(&intent)
    {
        tracing::error!("the configuration from before the quarantine cannot be kept in the state directory: {error}");
    }
}

/// Returns true while [`keep_evidence`] keeps an intent.
pub(crate) fn has_evidence(state_dir: &Path) -> bool {
    IntentFile::before_quarantine(state_dir).exists()
}

/// Returns what the stored configurations use, or `None` if the DPU has none. The lists can repeat an entry.
pub(crate) fn holdings(state_dir: &Path) -> Option<DpuHoldings> {
    let last = IntentFile::new(state_dir).last_config()?;
    let mut holdings = DpuHoldings { unchanged_since: last.unchanged_since, ..DpuHoldings::default() };
    // If NVUE has refused the last configuration, an earlier one still runs.
    let running = IntentFile::of_running(state_dir).last_config();
    if let Some(running) = &running {
        add(&mut holdings, &running.config);
    }
    add(&mut holdings, &last.config);
    let mut filters = filters(&last.config, running.as_ref().map(|running| &running.config));
    let mut config = last.config;
    if let Some(before) = IntentFile::before_quarantine(state_dir).last_config() {
        add(&mut holdings, &before.config);
        filters.interfaces.clone_from(&before.config.tenant_interfaces);
        config = before.config;
    }
    holdings.filters = Some(filters);
    holdings.config = for_adoption(config);
    Some(holdings)
}

/// Encodes what the controller needs to make a lost instance again.
fn for_adoption(last: ManagedHostNetworkConfigResponse) -> Vec<u8> {
    let config = ManagedHostNetworkConfigResponse {
        software: None,
        bgp_leaf_session_password: None,
        dpu_extension_services: Vec::new(),
        ..last
    };
    if config.instance.is_some() && config.encoded_len() <= MAX_CONFIG_BYTES {
        config.encode_to_vec()
    } else {
        Vec::new()
    }
}

/// A restored database can send a quarantine, with its own outdated groups. The tenant's last word came before that.
fn filters(last: &ManagedHostNetworkConfigResponse, running: Option<&ManagedHostNetworkConfigResponse>) -> DpuFilters {
    let is_quarantined = last.managed_host_config.as_ref().is_some_and(|managed| managed.quarantine_state.is_some());
    let source = match running {
        Some(running) if is_quarantined && running.instance_id == last.instance_id => running,
        _ => last,
    };
    DpuFilters { is_quarantined, interfaces: source.tenant_interfaces.clone() }
}

fn add(holdings: &mut DpuHoldings, config: &ManagedHostNetworkConfigResponse) {
    holdings.asn = config.asn;
    if let Some(tenant) = config.instance.as_ref().and_then(|instance| instance.config.as_ref()?.tenant.as_ref()) {
        holdings.tenant.clone_from(&tenant.tenant_organization_id);
    }
    let mut add_address = |address: Option<&String>| {
        if let Some(address) = address
            && !address.is_empty()
        {
            holdings.addresses.push(address.clone());
        }
    };
    add_address(config.managed_host_config.as_ref().map(|managed| &managed.loopback_ip));
    add_address(config.admin_interface.as_ref().map(|admin| &admin.ip));
    add_address(
        config.traffic_intercept_config.as_ref().and_then(|intercept| intercept.additional_overlay_vtep_ip.as_ref()),
    );
    for interface in &config.tenant_interfaces {
        add_address(Some(&interface.ip));
        add_address(interface.ipv6_interface_config.as_ref().map(|ipv6| &ipv6.ip));
        add_address(interface.tenant_vrf_loopback_ip.as_ref());
        holdings.vnis.extend_from_slice(&[interface.vni, interface.vpc_vni]);
        holdings.prefixes.extend_from_slice(&interface.vpc_prefixes);
        holdings.public_addresses.extend_from_slice(&interface.public_addresses);
        holdings.peer_vnis.extend_from_slice(&interface.vpc_peer_vnis);
        holdings.peer_prefixes.extend_from_slice(&interface.vpc_peer_prefixes);
    }
}

#[cfg(test)]
mod tests {
    use proto::{common::InstanceId, forge::ManagedHostNetworkConfig};

    use super::{super::intent::Intent, *};

    #[test]
    fn only_a_rented_hosts_configuration_is_reported_and_without_the_sites_password() {
        let bgp_leaf_session_password = Some("secret".to_owned());
        let rented = ManagedHostNetworkConfigResponse { instance: Some(Default::default()), ..Default::default() };
        let sent = for_adoption(ManagedHostNetworkConfigResponse { bgp_leaf_session_password, ..rented.clone() });
        assert_eq!(ManagedHostNetworkConfigResponse::decode(sent.as_slice()).unwrap(), rented);
        assert!(for_adoption(ManagedHostNetworkConfigResponse { asn: 7, ..Default::default() }).is_empty());
        let vni_device = "x".repeat(MAX_CONFIG_BYTES);
        assert!(for_adoption(ManagedHostNetworkConfigResponse { vni_device, ..rented }).is_empty());
    }

    #[test]
    fn a_fenced_dpu_reports_its_instance_from_before_a_quarantine_until_it_is_no_longer_fenced() {
        let directory = tempfile::tempdir().unwrap();
        let follow = |config: &ManagedHostNetworkConfigResponse, is_fenced| {
            keep_evidence(directory.path(), is_fenced);
            IntentFile::new(directory.path()).write(&Intent::config(Box::new(config.clone()))).unwrap();
            let reported = holdings(directory.path()).unwrap();
            (!reported.config.is_empty(), reported.filters.unwrap().is_quarantined)
        };
        let rented = ManagedHostNetworkConfigResponse { instance: Some(Default::default()), ..Default::default() };
        let blocked = ManagedHostNetworkConfig { quarantine_state: Some(Default::default()), ..Default::default() };
        let quarantine = ManagedHostNetworkConfigResponse { managed_host_config: Some(blocked), ..Default::default() };
        assert_eq!(follow(&rented, false), (true, false));
        assert_eq!([true, true, false].map(|is_fenced| follow(&quarantine, is_fenced).0), [true, true, false]);
        assert!(follow(&quarantine, true).1);
    }

    #[test]
    fn a_tenant_or_a_quarantine_that_has_come_and_gone_still_shows() {
        let directory = tempfile::tempdir().unwrap();
        assert_eq!(holdings(directory.path()), None);
        let free = ManagedHostNetworkConfigResponse::default();
        let rolled_out = ManagedHostNetworkConfigResponse { asn: 7, ..free.clone() };
        let rented = ManagedHostNetworkConfigResponse { instance_id: Some(InstanceId::default()), ..free.clone() };
        let blocked = ManagedHostNetworkConfig { quarantine_state: Some(Default::default()), ..Default::default() };
        let quarantined = ManagedHostNetworkConfigResponse { managed_host_config: Some(blocked), ..free.clone() };
        for (version, config, unchanged_since) in [
            ("V1", &free, "V1"),
            ("V2", &rolled_out, "V1"),
            ("V3", &rented, "V3"),
            ("V4", &free, "V4"),
            ("V5", &rolled_out, "V4"),
            ("V6", &quarantined, "V6"),
        ] {
            let config =
                ManagedHostNetworkConfigResponse { managed_host_config_version: version.into(), ..config.clone() };
            IntentFile::new(directory.path()).write(&Intent::config(Box::new(config))).unwrap();
            assert_eq!(holdings(directory.path()).unwrap().unchanged_since, unchanged_since, "{version}");
        }
    }
}
