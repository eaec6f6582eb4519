//! Formats `sitectl host entry`.

use proto::{
    common::MachineId,
    site::{BmcSpec, DpuSpec, HostSpec},
};
use serde_yaml::{Mapping, Value};

use crate::{failure::Failure, output::Format};

/// A part of a site file, in YAML unless JSON is asked for.
pub(super) fn text(host: &HostSpec, format: Format) -> Result<String, Failure> {
    let mut labels = Vec::from_iter(&host.labels);
    labels.sort();
    let labels: Mapping = labels.into_iter().map(|(key, value)| (text_of(key), text_of(value))).collect();
    let mut entry = given([
        ("name", text_of(&host.name)),
        ("machine_id", id(host.machine_id.as_ref())),
        ("serial", text_of(&host.serial)),
        ("mac", text_of(&host.mac)),
        ("instance_type", text_of(&host.instance_type)),
        ("rack", text_of(&host.rack)),
        ("labels", labels.into()),
        ("bmc", bmc(host.bmc.as_ref())),
        ("dpus", host.dpus.iter().map(dpu).collect()),
    ]);
    // An empty list says that it has no such port.
    if let Some(ports) = &host.oob_macs {
        entry["oob_macs"] = ports.macs.clone().into();
    }
    let format = if format == Format::Json { format } else { Format::Yaml };
    format.answer(&given([("hosts", vec![entry].into())]), |_| String::new())
}

fn dpu(dpu: &DpuSpec) -> Value {
    given([
        ("name", text_of(&dpu.name)),
        ("machine_id", id(dpu.machine_id.as_ref())),
        ("serial", text_of(&dpu.serial)),
        ("oob_mac", text_of(&dpu.oob_mac)),
        ("bmc", bmc(dpu.bmc.as_ref())),
    ])
}

fn bmc(bmc: Option<&BmcSpec>) -> Value {
    let Some(BmcSpec { url, mac, system_id, vendor, never_lock, .. }) = bmc else { return Value::Null };
    given([
        ("url", text_of(url)),
        ("mac", text_of(mac)),
        ("system_id", text_of(system_id)),
        ("vendor", text_of(vendor)),
        ("never_lock", (*never_lock).into()),
    ])
}

fn id(id: Option<&MachineId>) -> Value {
    id.map_or(Value::Null, |id| text_of(&id.id))
}

fn text_of(text: &str) -> Value {
    text.into()
}

/// A mapping in this order, without the keys that have their default.
fn given<const N: usize>(pairs: [(&str, Value); N]) -> Value {
    let defaults = [Value::Null, text_of(""), false.into(), Value::Sequence(Vec::new()), Mapping::new().into()];
    let pairs = pairs.into_iter().filter(|(_, value)| !defaults.contains(value));
    Value::Mapping(pairs.map(|(key, value)| (text_of(key), value)).collect())
}
