//! Bodies as people write them, which the JSON mapping of Protocol Buffers refuses: a port as a number, a plain list of
//! keys, and the response of a GET that is sent back by PUT.

use hyper::Method;
use prost_reflect::MessageDescriptor;
use serde_json::{Map, Value, json};

use super::bindings::Binding;

/// Larger bodies have to be strict: this reads all of one into memory.
const MAX_BYTES: usize = 256 << 10;

/// The body in the form of that mapping, if that differs.
pub(super) fn strictly(binding: &Binding, json: &[u8]) -> Option<Vec<u8>> {
    let given: Map<String, Value> = serde_json::from_slice(Some(json).filter(|json| json.len() <= MAX_BYTES)?).ok()?;
    let (mut body, input, output) = (given.clone(), binding.rpc.input(), binding.rpc.output());
    // Only a whole response has a version that is read, so a single field that cannot be written is still refused.
    if let Some(field) = binding.version_field().filter(|_| binding.method == Method::PUT)
        && let Some(version) = body.remove("config_version")
    {
        body.retain(|name, _| input.get_field_by_name(name).is_some() || output.get_field_by_name(name).is_none());
        body.entry(field.name).or_insert(version);
    }
    convert(&input, &mut body);
    (body != given).then(|| Value::Object(body).to_string().into_bytes())
}

fn convert(message: &MessageDescriptor, object: &mut Map<String, Value>) {
    for (name, value) in object {
        let Some(field) = message.get_field_by_name(name).or_else(|| message.get_field_by_json_name(name)) else {
            continue;
        };
        match (field.kind().as_message(), &mut *value) {
            (None, Value::Number(port)) if field.name().ends_with("_ports") => *value = port.to_string().into(),
            (Some(list), Value::Array(items)) if list.full_name() == "common.StringList" => {
                *value = json!({ "items": items })
            }
            (Some(inner), Value::Array(entries)) => {
                entries.iter_mut().filter_map(Value::as_object_mut).for_each(|entry| convert(inner, entry));
            }
            (Some(inner), Value::Object(fields)) if !field.is_map() => convert(inner, fields),
            _ => {}
        }
    }
}
