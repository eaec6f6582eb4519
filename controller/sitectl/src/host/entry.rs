//! Formats `sitectl host entry`.

use proto::{
    common::MachineId,
    site::{BmcSpec, DpuSpec, HostSpec},
};
use serde_json::{Value, json};

use crate::{failure::Failure, output::Format};

/// A part of a site file, in YAML unless JSON is asked for.
pub(super) fn text(host: &HostSpec, format: Format) -> Result<String, Failure> {
    let mut entry = given(json!({
        "name": host.name,
        "machine_id": id(host.machine_id.as_ref()),
        "serial": host.serial,
        "mac": host.mac,
        "bmc": host.bmc.as_ref().map(bmc),
        "instance_type": host.instance_type,
        "rack": host.rack,
        "labels": host.labels,
        "dpus": Vec::from_iter(host.dpus.iter().map(dpu)),
    }));
    // An empty list says that it has no such port.
    if let Some(ports) = &host.oob_macs {
        entry["oob_macs"] = json!(ports.macs);
    }
    let format = if format == Format::Json { format } else { Format::Yaml };
    format.answer(&json!({ "hosts": [entry] }), |_| String::new())
}

fn dpu(dpu: &DpuSpec) -> Value {
    given(json!({
        "name": dpu.name,
        "machine_id": id(dpu.machine_id.as_ref()),
        "serial": dpu.serial,
        "oob_mac": dpu.oob_mac,
        "bmc": dpu.bmc.as_ref().map(bmc),
    }))
}

fn bmc(BmcSpec { url, mac, system_id, vendor, never_lock, .. }: &BmcSpec) -> Value {
    given(json!({ "url": url, "mac": mac, "system_id": system_id, "vendor": vendor, "never_lock": never_lock }))
}

fn id(id: Option<&MachineId>) -> Option<&str> {
    id.map(|id| id.id.as_str())
}

/// The mapping without the keys that have their default.
fn given(mut mapping: Value) -> Value {
    let defaults = [json!(null), json!(""), json!(false), json!([]), json!({})];
    if let Some(keys) = mapping.as_object_mut() {
        keys.retain(|_, value| !defaults.contains(value));
    }
    mapping
}
