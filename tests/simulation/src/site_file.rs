//! The site file of a simulation.

use anyhow::{Context as _, Result};
use controller::SiteFile;

use crate::logs::SECRET;

/// Pools so small that everything is soon given again.
pub(crate) const NETWORK: &str = "\
network:
  asn: 65001
  loopback_prefix: 10.180.62.0/28
  admin: {prefix: 10.180.60.0/28, vlan: 16}
  vni_pool: {first: 10000, last: 10015}
  vlan_pool: {first: 100, last: 105}
  route_servers: [10.180.61.5]
  site_fabric_prefixes: [10.180.0.0/16, 10.20.0.0/16]
  domain: site.example
  fnn:
    asn_pool: {first: 4200000000, last: 4200000009}
    vrf_loopback_prefix: 10.180.63.0/29
    common_internal_route_target: 65001:200
    tenant_host_asn: 65100
    leaf_session_password: leaf-SECRET
    routing_profile: {leak_default_route_from_underlay: true}
";

/// Adds hosts to the head of a site file. The user of a BMC tells for which machine a request is meant.
pub(crate) fn site_file(head: &str, hosts: usize, dpus: usize) -> Result<SiteFile> {
    let mut text = format!("{head}hosts:\n");
    for n in 1..=hosts {
        text += &format!(
            "- name: host-{n}\n  machine_id: {}\n  initial_state: Ready\n  oob_macs: []\n  mac: 02:00:00:00:{n:02x}:01\n  \
             bmc: {{url: 'http://host-{n}', username: host-{n}, password: SECRET, vendor: generic, \
             mac: '02:00:00:00:{n:02x}:02'}}\n  dpus:\n",
            testbed::host_id(n)
        );
        for index in 0..dpus {
            text += &format!(
                "  - machine_id: {}\n    bmc: {{url: 'http://host-{n}-dpu{index}', username: host-{n}-dpu{index}, \
                 password: SECRET, vendor: generic, mac: '02:00:00:01:{n:02x}:{index:02x}'}}\n    name: host-{n}-dpu{index}\n    \
                 oob_mac: 02:00:00:02:{n:02x}:{index:02x}\n",
                testbed::dpu_id(n, index)
            );
        }
    }
    SiteFile::parse("site.yaml", &text.replace("SECRET", &testbed::marked_password(SECRET))).context("the site's file")
}
