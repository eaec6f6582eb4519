//! The five orders. Each can be repeated after any of its steps.

use std::net::SocketAddr;

use kube::{ResourceExt as _, api::DynamicObject};
use proto::site::{ReportedFact, WorkMachine, WorkOrder};
use serde_json::{Map, Value, json};
use tonic::transport::Uri;

use crate::{
    cluster::{Cluster, Fault, Objects},
    objects::{HOLD, MACHINE, ORDER, OWNER, REBOOT, REPLACED, annotation, device_name, devices_of, node_name},
    settings::Settings,
};

/// One order for one host.
pub(crate) struct Job<'a> {
    pub(crate) cluster: &'a Cluster,
    pub(crate) settings: &'a Settings,
    pub(crate) order: &'a WorkOrder,
    pub(crate) host: &'a WorkMachine,
    pub(crate) dpus: &'a [WorkMachine],
}

impl Job<'_> {
    /// Does it, and returns the facts that it may tell.
    pub(crate) async fn run(&self) -> Result<Vec<ReportedFact>, Fault> {
        let fact = |name: &str, value: &str, dpu: &str| ReportedFact {
            name: name.into(),
            value: value.into(),
            dpu: dpu.into(),
        };
        let mut facts =
            vec![fact("host.dpf_registration", "yes", ""), fact("host.dpf_node_labels_current", "true", "")];
        match self.order.action.as_str() {
            "dpf.register" => self.register().await?,
            "dpf.reprovision" => self.reprovision().await?,
            "dpf.release_hold" => self.release_hold().await?,
            "dpf.acknowledge_reboot" => self.acknowledge_reboot().await?,
            "dpf.delete" => {
                self.delete().await?;
                return Ok(self.meant().map(|dpu| fact("dpu.dpf_phase", "missing", &dpu.machine_id)).collect());
            }
            other => return Err(Fault::Refused(format!("this worker does not know `{other}`"))),
        }
        facts.extend(self.cluster.observe(&node_name(self.host)).await?.into_iter().flat_map(|(_, facts)| facts));
        let is_meant = |fact: &ReportedFact| fact.dpu.is_empty() || self.meant().any(|dpu| dpu.machine_id == fact.dpu);
        facts.retain(|fact| self.order.tells.contains(&fact.name) && is_meant(fact));
        Ok(facts)
    }

    /// The DPUs that the order is for.
    fn meant(&self) -> impl Iterator<Item = &WorkMachine> {
        self.dpus.iter().filter(|dpu| self.order.dpus.is_empty() || self.order.dpus.contains(&dpu.name))
    }

    async fn node(&self) -> Result<DynamicObject, Fault> {
        let node = self.cluster.nodes.own(&node_name(self.host), &self.host.machine_id).await?;
        node.ok_or_else(|| Fault::Refused(format!("{} is not registered with DPF", self.host.name)))
    }

    async fn register(&self) -> Result<(), Fault> {
        for dpu in self.dpus {
            if dpu.serial.is_empty() {
                return Err(Fault::Refused(format!("DPF needs the `serial` of {} in the site file", dpu.name)));
            }
            let (bmc, functions) = (bmc_address(dpu).await?, self.settings.physical_functions.unwrap_or(1));
            let spec = json!({ "serialNumber": dpu.serial, "bmcIp": bmc.ip(), "bmcPort": bmc.port(), "numberOfPFs": functions });
            put(&self.cluster.devices, &device_name(dpu), dpu, json!({}), spec).await?;
        }
        let dpus: Vec<_> = self.dpus.iter().map(|dpu| json!({ "name": device_name(dpu) })).collect();
        let spec = json!({ "dpus": dpus, "nodeRebootMethod": { "external": {} } });
        put(&self.cluster.nodes, &node_name(self.host), self.host, json!(self.settings.node_labels), spec).await
    }

    /// The device names the object that goes before it is deleted, so a repeat spares its successor.
    async fn reprovision(&self) -> Result<(), Fault> {
        let node = self.node().await?.name_any();
        for meant in self.meant() {
            let device = self.cluster.devices.own(&device_name(meant), &meant.machine_id).await?;
            let device = device.ok_or_else(|| Fault::Refused(format!("{} is not registered with DPF", meant.name)))?;
            let dpu = self.cluster.dpu(&node, &device.name_any()).await?;
            let mut replaced = annotation(&device, REPLACED).map(str::to_owned);
            if annotation(&device, ORDER) != Some(&self.order.id) {
                replaced = dpu.as_ref().and_then(DynamicObject::uid);
                let marks = json!({ "metadata": { "annotations": { ORDER: self.order.id, REPLACED: replaced } } });
                self.cluster.devices.patch(&device, marks).await?;
            }
            if let Some(dpu) = dpu.filter(|dpu| dpu.uid() == replaced) {
                self.cluster.dpus.delete(&dpu).await?;
            }
        }
        Ok(())
    }

    async fn release_hold(&self) -> Result<(), Fault> {
        let Some(hold) = self.cluster.hold(&self.node().await?.name_any()).await? else { return Ok(()) };
        self.cluster.holds.patch(&hold, json!({ "metadata": { "annotations": { HOLD: "false" } } })).await
    }

    /// A repeat must not take DPF's next request for this one.
    async fn acknowledge_reboot(&self) -> Result<(), Fault> {
        let node = self.node().await?;
        if annotation(&node, ORDER) == Some(&self.order.id) {
            return Ok(());
        }
        self.cluster
            .nodes
            .patch(&node, json!({ "metadata": { "annotations": { ORDER: self.order.id, REBOOT: null } } }))
            .await
    }

    /// Done when nothing is left. Without its labels, no deployment makes new DPU objects for the node meanwhile.
    async fn delete(&self) -> Result<(), Fault> {
        let (Cluster { nodes, devices, dpus, .. }, name) = (self.cluster, node_name(self.host));
        let mut names: Vec<_> = self.dpus.iter().map(device_name).collect();
        if let Some(node) = nodes.own(&name, &self.host.machine_id).await? {
            let labels: Map<_, _> = self.settings.node_labels.keys().map(|key| (key.clone(), Value::Null)).collect();
            names.extend(devices_of(&node).map(str::to_owned));
            nodes.patch(&node, json!({ "metadata": { "labels": labels } })).await?;
            nodes.delete(&node).await?;
        }
        for dpu in self.dpus {
            if let Some(device) = devices.own(&device_name(dpu), &dpu.machine_id).await? {
                devices.delete(&device).await?;
            }
        }
        names.sort();
        names.dedup();
        let mut left = Vec::from_iter(nodes.get(&name).await?);
        for device in names {
            left.extend(dpus.get(&format!("{name}-{device}")).await?);
            left.extend(devices.get(&device).await?.filter(|device| device.metadata.deletion_timestamp.is_some()));
        }
        let held = |object: &DynamicObject| format!("{} [{}]", object.name_any(), object.finalizers().join(", "));
        match left.iter().map(held).collect::<Vec<_>>().join(", ") {
            left if left.is_empty() => Ok(()),
            left => Err(Fault::Pending(format!("DPF still has, with these finalizers: {left}"))),
        }
    }
}

/// Creates an object of the worker's, or brings it up to date.
async fn put(
    objects: &Objects,
    name: &str,
    machine: &WorkMachine,
    mut labels: Value,
    spec: Value,
) -> Result<(), Fault> {
    labels[OWNER.0] = OWNER.1.into();
    let metadata = json!({ "name": name, "labels": labels, "annotations": { MACHINE: machine.machine_id } });
    match objects.own(name, &machine.machine_id).await? {
        None => objects.create(metadata, spec).await,
        Some(old) if old.metadata.deletion_timestamp.is_some() => {
            Err(Fault::Pending(format!("{name} is still being deleted")))
        }
        Some(old) => objects.patch(&old, json!({ "metadata": metadata, "spec": spec })).await,
    }
}

/// DPF takes only IPv4 addresses.
async fn bmc_address(dpu: &WorkMachine) -> Result<SocketAddr, Fault> {
    let refused = |why: &str| Fault::Refused(format!("DPF needs an IPv4 address for the BMC of {}: {why}", dpu.name));
    let url: Uri = dpu.bmc_url.parse().map_err(|_| refused("it has no URL"))?;
    let port = url.port_u16().unwrap_or(if url.scheme_str() == Some("http") { 80 } else { 443 });
    let host = url.host().unwrap_or_default();
    let mut found =
        tokio::net::lookup_host(format!("{host}:{port}")).await.map_err(|error| refused(&error.to_string()))?;
    found.find(SocketAddr::is_ipv4).ok_or_else(|| refused(&format!("{host} has none")))
}

#[cfg(test)]
#[allow(clippy::unwrap_used, reason = "tests")]
mod tests {
    use super::*;

    #[tokio::test]
    async fn a_bmc_is_resolved_to_ipv4_or_refused_with_the_reason() {
        let of = async |url: &str| {
            let dpu = WorkMachine { name: "d".into(), bmc_url: url.into(), ..Default::default() };
            bmc_address(&dpu).await.map_or_else(|fault| fault.to_string(), |address| address.to_string())
        };
        assert_eq!(of("https://localhost").await, "127.0.0.1:443");
        assert_eq!(of("http://127.0.0.2:8000/bmc").await, "127.0.0.2:8000");
        assert_eq!(of("https://[::1]").await, "DPF needs an IPv4 address for the BMC of d: [::1] has none");
        assert!(of("").await.ends_with("it has no URL"));
    }
}
