//! Tenants are kept from one another, and from the admin network. These checks read only what DPUs were told and what
//! they forward, so they hold whatever has become of the database.

use std::collections::BTreeMap;

use proto::forge::FlatInterfaceConfig;

use crate::{
    machines::{Dpu, System},
    plane::Port,
    site::Site,
    violation::Check,
};

/// Each routing DPU has an AS number of its own, from this one on. Bridging DPUs share the site's.
pub(crate) const FIRST_OWN_ASN: u32 = 4_200_000_000;

/// A port that a DPU has opened for an instance.
pub(crate) struct TenantPort<'a> {
    /// The index of the DPU.
    pub(crate) dpu: usize,
    pub(crate) port: &'a Port,
    pub(crate) tenant: &'a str,
    instance: &'a str,
}

fn is_for(interface: &FlatInterfaceConfig, port: &Port) -> bool {
    interface.ip.parse() == Ok(port.address)
}

/// Returns the instance for which a DPU was told to open a port.
fn instance_behind<'a>(dpu: &'a Dpu, port: &Port) -> Option<&'a str> {
    let config = dpu.given.iter().find(|config| config.tenant_interfaces.iter().any(|one| is_for(one, port)))?;
    Some(&config.instance_id.as_ref()?.value)
}

fn opens_admin_network(dpu: &Dpu) -> bool {
    let on_admin_network = dpu.given.iter().filter(|config| config.use_admin_network);
    on_admin_network.flat_map(|config| &config.admin_interface).any(|interface| {
        dpu.hbn.planes().any(|plane| !plane.blocks() && plane.ports.iter().any(|port| is_for(interface, port)))
    })
}

impl Site {
    pub(crate) fn tenant_ports(&self) -> Vec<TenantPort<'_>> {
        let mut ports = Vec::new();
        for (at, dpu) in self.dpus.iter().enumerate() {
            for port in dpu.hbn.planes().flat_map(|plane| &plane.ports) {
                if let Some(instance) = instance_behind(dpu, port)
                    && let Some(tenant) = self.tenants.get(instance)
                {
                    ports.push(TenantPort { dpu: at, port, tenant, instance });
                }
            }
        }
        ports
    }

    /// No two instances share an address, and no two tenants a VNI or a path.
    pub(crate) fn judge_tenant_ports(&self) {
        let ports = self.tenant_ports();
        for (place, one) in ports.iter().enumerate() {
            for other in ports[..place].iter().filter(|other| other.instance != one.instance) {
                self.judge_pair(other, one);
            }
        }
    }

    fn judge_pair(&self, one: &TenantPort<'_>, other: &TenantPort<'_>) {
        let share = |what: String| {
            let users = format!("the tenants {} and {}", one.tenant, other.tenant);
            self.report_sharing(&users, &what, [one.dpu, other.dpu]);
        };
        if one.port.address == other.port.address {
            share(format!("the address {}", one.port.address));
        }
        if one.tenant == other.tenant {
            return;
        }
        if let Some(vni) = one.port.vnis.iter().find(|vni| other.port.vnis.contains(vni)) {
            share(format!("the VNI {vni}"));
        } else if one.port.reaches(other.port) || other.port.reaches(one.port) {
            share(format!("a path between {} and {}", one.port.address, other.port.address));
        }
    }

    /// No two DPUs have the same loopback address or AS number, by which the fabric would mix their tenants up.
    pub(crate) fn judge_dpu_numbers(&self) {
        let mut users = BTreeMap::new();
        for (at, dpu) in self.dpus.iter().enumerate() {
            for plane in dpu.hbn.planes() {
                let own_asn = plane.asn.filter(|asn| *asn >= FIRST_OWN_ASN);
                let loopbacks = plane.ports.iter().filter_map(|port| port.vrf_loopback).chain(plane.loopback);
                let loopbacks = loopbacks.map(|address| format!("the loopback address {address}"));
                for number in loopbacks.chain(own_asn.map(|asn| format!("the AS number {asn}"))) {
                    let first = *users.entry(number.clone()).or_insert(at);
                    if first != at {
                        self.report_sharing("two DPUs", &number, [first, at]);
                    }
                }
            }
        }
    }

    fn report_sharing(&self, users: &str, what: &str, dpus: [usize; 2]) {
        let [one, other] = dpus.map(|at| &self.dpus[at].name);
        let subject = format!("{what} on {one} and {other}");
        let mut text = format!("{users} share {subject}");
        if dpus.into_iter().any(|dpu| self.is_inherited(dpu)) {
            text += ", one of which runs what a lost database gave it";
        }
        self.violation(Check::Isolation, &subject, text);
    }

    /// Returns the tenant whose system a host runs now.
    pub(crate) fn running_system(&self, at: usize) -> Option<&str> {
        let host = &self.hosts[at];
        let has_system = host.system == System::Tenant && host.has_run.is_some();
        if has_system && self.is_same_boot(at, host.boots) { host.disk.as_deref() } else { None }
    }

    /// No tenant's system runs on the admin network, where it could pass for the site's image.
    pub(crate) fn judge_admin_network(&self) {
        for dpu in &self.dpus {
            if let Some(tenant) = self.running_system(dpu.host)
                && opens_admin_network(dpu)
            {
                let name = &self.hosts[dpu.host].name;
                let text = format!("{name} runs a system of {tenant} on the admin network");
                self.violation_on(dpu.host, Check::AdminNetwork, &text);
            }
        }
    }
}
