//! What the scenario of claims needs: changes that have to be refused, and hosts that announce addresses.

use std::{
    fs,
    net::{IpAddr, Ipv4Addr},
};

use anyhow::{Context as _, Result};
use serde_json::{Value, json};

use crate::{
    frr,
    model::Routing,
    scenario::Refusal,
    site::{Product, merge},
    table::Row,
};

/// The `tenant_host_asn` of `site.example.yaml`.
const HOST_ASN: u32 = 65100;

impl Refusal {
    /// Tries the change. If it is accepted, it takes its effect, so that the step's probes show the harm.
    pub(crate) fn run(&self, product: &Product) -> Result<Row> {
        let line = match &self.network {
            Some(changes) => command_to_roll_out(product, changes)?,
            None => self.sitectl.clone().context("a refusal needs `network` or `sitectl`")?,
        };
        let complaint = product.complaint_about(&line)?;
        Ok(Row {
            what: Vec::from_iter(line.split(' ').take(2)).join(" "),
            should: "refused".into(),
            seen: if complaint.is_some() { "refused" } else { "accepted" }.into(),
            agrees: complaint.is_some_and(|said| said.contains(&self.because)),
            why: self.because.clone(),
            ..Row::default()
        })
    }
}

/// Writes the site file with these changes to its networks, and returns the command that rolls it out.
pub(crate) fn command_to_roll_out(product: &Product, changes: &Value) -> Result<String> {
    let mut site: Value = serde_yaml::from_str(&fs::read_to_string(product.directory().join("site.yaml"))?)?;
    merge(&mut site, &json!({ "network": changes }));
    let file = product.directory().join("edited.yaml");
    fs::write(&file, serde_yaml::to_string(&site)?)?;
    Ok(format!("rollout apply --wait --allow-openings --site-file {}", file.display()))
}

/// Starts a router on a host, which announces these addresses to its gateway until the lab ends.
pub(crate) fn announce(host: &str, gateway: IpAddr, addresses: &[Ipv4Addr]) -> Result<()> {
    let mut bgpd = vec![
        format!("router bgp {HOST_ASN}"),
        "no bgp network import-check".to_owned(),
        format!("neighbor {gateway} remote-as external"),
        format!("neighbor {gateway} timers connect 1"),
        "address-family ipv4 unicast".to_owned(),
    ];
    bgpd.extend(addresses.iter().map(|address| format!("network {address}/32")));
    frr::start(host, &Routing { zebra: Vec::new(), staticd: Vec::new(), bgpd })
}
