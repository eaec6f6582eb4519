//! The `network.traffic_intercept` part of the site file.

use fleet::network::{Claim, Claims, Holder, TrafficIntercept};
use traffic::limits::MAX_DEVICE_NAME;

use super::{section::Section, single::ipv4_prefix};

/// `None` if something is missing, which is recorded. `taken` are the site's other prefixes.
pub(super) fn read(section: &Section<'_>, mut taken: Claims) -> Option<TrafficIntercept> {
    let prefixes = ["vtep_prefix", "bridge_prefix"];
    let devices = ["host_bridge", "host_bridge_port", "vf_bridge", "vf_bridge_port"];
    section.only(&[&prefixes[..], &devices, &["vf_bridge_sf", "public_prefixes"]].concat());
    let [vteps, bridge_prefix] = prefixes.map(|key| {
        let prefix = ipv4_prefix(section, key)?;
        let pool = Claim::new(prefix, Holder::Pool { field: key });
        if let Some(other) = taken.rival_of(&pool).and_then(Claim::prefix) {
            section.fault(key, format_args!("overlaps with {other}"));
        }
        taken.insert(pool);
        Some(prefix)
    });
    if bridge_prefix.is_some_and(|prefix| prefix.hosts().nth(2).is_none()) {
        section.fault("bridge_prefix", "is too small for the bridge, HBN and the gateway");
    }
    let [host_bridge, vf_bridge] = ["host_bridge", "vf_bridge"].map(|key| device(section, key, MAX_DEVICE_NAME));
    // Patch ports of Open vSwitch are no devices of Linux.
    let [host_bridge_port, vf_bridge_port] = ["host_bridge_port", "vf_bridge_port"].map(|key| device(section, key, 63));
    let vf_bridge_sf = device(section, "vf_bridge_sf", MAX_DEVICE_NAME - "_if".len());
    let public_prefixes = section.list("public_prefixes");
    Some(TrafficIntercept {
        vteps: vteps?,
        bridge_prefix: bridge_prefix?,
        host_bridge: host_bridge?,
        host_bridge_port: host_bridge_port?,
        vf_bridge: vf_bridge?,
        vf_bridge_port: vf_bridge_port?,
        vf_bridge_sf: vf_bridge_sf?,
        public_prefixes,
    })
}

fn device(section: &Section<'_>, key: &str, longest: usize) -> Option<String> {
    let name: String = section.required(key)?;
    let is_plain = name.bytes().all(|byte| byte.is_ascii_alphanumeric() || b"_-.".contains(&byte));
    if !is_plain || !(1..=longest).contains(&name.len()) {
        section.fault(key, format_args!("must have 1 to {longest} letters, digits, `_`, `-` and `.`"));
    }
    Some(name)
}
