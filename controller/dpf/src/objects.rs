//! DPF's objects for a host: their names, their marks, and the facts that they show. Pure.

use kube::{ResourceExt as _, api::DynamicObject};
use proto::site::{ReportedFact, WorkMachine};

/// The label of all that the worker has made.
pub(crate) const OWNER: (&str, &str) = ("app.kubernetes.io/managed-by", "rackgate");
/// Annotations of the worker, which keeps nothing elsewhere: whose object it is, the last order that has changed it, and
/// the uid of the DPU object which that order has deleted.
pub(crate) const MACHINE: &str = "rackgate/machine";
pub(crate) const ORDER: &str = "rackgate/order";
pub(crate) const REPLACED: &str = "rackgate/replaced";
/// Annotations of DPF.
pub(crate) const REBOOT: &str = "provisioning.dpu.nvidia.com/dpunode-external-reboot-required";
pub(crate) const HOLD: &str = "provisioning.dpu.nvidia.com/wait-for-external-nodeeffect";

pub(crate) fn node_name(host: &WorkMachine) -> String {
    types::dpf::node_name(&host.machine_id)
}

pub(crate) fn device_name(dpu: &WorkMachine) -> String {
    types::dpf::device_name(&dpu.machine_id)
}

pub(crate) fn annotation<'a>(object: &'a DynamicObject, key: &str) -> Option<&'a str> {
    object.annotations().get(key).map(String::as_str)
}

/// The machine of an object that the worker has made.
pub(crate) fn machine_of(object: &DynamicObject) -> Option<&str> {
    annotation(object, MACHINE).filter(|_| object.labels().get(OWNER.0).is_some_and(|owner| owner == OWNER.1))
}

/// The names of a node's devices.
pub(crate) fn devices_of(node: &DynamicObject) -> impl Iterator<Item = &str> {
    node.data["spec"]["dpus"].as_array().into_iter().flatten().filter_map(|dpu| dpu["name"].as_str())
}

/// What DPF says of one DPU. An object that is being replaced says nothing.
pub(crate) fn facts(
    node: &DynamicObject,
    hold: Option<&DynamicObject>,
    device: &DynamicObject,
    dpu: Option<&DynamicObject>,
) -> Vec<ReportedFact> {
    let dpu = dpu.filter(|dpu| {
        dpu.metadata.deletion_timestamp.is_none() && dpu.uid().as_deref() != annotation(device, REPLACED)
    });
    let status = dpu.map(|dpu| &dpu.data["status"]);
    let phase = status.and_then(|status| status["phase"].as_str()).unwrap_or("DPF has not made the DPU yet");
    let conditions = status.and_then(|status| status["conditions"].as_array()).into_iter().flatten();
    let messages = conditions.filter(|one| one["status"] != "True").filter_map(|one| one["message"].as_str());
    let detail = [phase].into_iter().chain(messages.filter(|text| !text.is_empty())).collect::<Vec<_>>().join(": ");
    let word = match phase {
        "Ready" => "ready",
        "Error" => "error",
        _ => "provisioning",
    };
    let is_held = phase == "Node Effect" && hold.is_some_and(|hold| annotation(hold, HOLD) != Some("false"));
    // The phase is last, so that rules which act on it have the others.
    let all = [
        ("dpu.dpf_detail", format!("{:.250}", types::one_line(&detail))),
        ("dpu.dpf_held", is_held.to_string()),
        ("dpu.dpf_reboot_wanted", annotation(node, REBOOT).is_some().to_string()),
        ("dpu.dpf_phase", word.to_owned()),
    ];
    let dpu = machine_of(device).unwrap_or_default();
    all.into_iter().map(|(name, value)| ReportedFact { name: name.to_owned(), value, dpu: dpu.to_owned() }).collect()
}
