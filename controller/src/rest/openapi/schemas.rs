//! JSON schemas of messages, by the canonical JSON mapping of Protocol Buffers with 64-bit integers as numbers.

use prost_reflect::{FieldDescriptor, Kind, MessageDescriptor};
use serde_json::{Map, Value, json};

use super::{comments::Comments, options};

/// Collects the named schemas that are referred to.
pub(super) struct Schemas<'a> {
    pub(super) comments: &'a Comments,
    pub(super) named: Map<String, Value>,
}

pub(super) fn reference(name: &str) -> Value {
    json!({ "$ref": format!("#/components/schemas/{name}") })
}

impl Schemas<'_> {
    /// A reference to the schema `name`, which has the fields of a message except some.
    pub(super) fn object(&mut self, name: &str, message: &MessageDescriptor, except: &[&FieldDescriptor]) -> Value {
        if !self.named.contains_key(name) {
            // Messages may be recursive.
            self.named.insert(name.to_owned(), Value::Null);
            let (mut properties, mut required) = (Map::new(), Vec::new());
            for field in message.fields().filter(|field| !except.contains(&field)) {
                let schema = self.field(&field);
                let schema = self.comments.describe(schema, &field.parent_file(), field.path());
                properties.insert(field.name().to_owned(), schema);
                required.extend(options::is_required(&field).then(|| field.name().to_owned()));
            }
            let mut object = json!({ "type": "object", "properties": properties, "additionalProperties": false });
            if !required.is_empty() {
                object["required"] = required.into();
            }
            let mut object = self.comments.describe(object, &message.parent_file(), message.path());
            for choice in message.oneofs().filter(|choice| choice.fields().len() > 1) {
                let names: Vec<_> = choice.fields().map(|field| format!("`{}`", field.name())).collect();
                let before = object["description"].as_str().unwrap_or_default();
                let description = format!("{before} At most one of {}.", names.join(", "));
                object["description"] = description.trim_start().into();
            }
            self.named.insert(name.to_owned(), object);
        }
        reference(name)
    }

    pub(super) fn field(&mut self, field: &FieldDescriptor) -> Value {
        match field.kind() {
            Kind::Message(entry) if field.is_map() => {
                json!({ "type": "object", "additionalProperties": self.value(&entry.map_entry_value_field().kind()) })
            }
            kind if field.is_list() => json!({ "type": "array", "items": self.value(&kind) }),
            kind => {
                options::values(field).map_or_else(|| self.value(&kind), |all| json!({ "type": "string", "enum": all }))
            }
        }
    }

    fn value(&mut self, kind: &Kind) -> Value {
        match kind {
            Kind::String => json!({ "type": "string" }),
            Kind::Bytes => json!({ "type": "string", "format": "byte" }),
            Kind::Bool => json!({ "type": "boolean" }),
            Kind::Float | Kind::Double => json!({ "type": "number" }),
            Kind::Int32 | Kind::Sint32 | Kind::Sfixed32 => json!({ "type": "integer", "format": "int32" }),
            Kind::Int64 | Kind::Sint64 | Kind::Sfixed64 => json!({ "type": "integer", "format": "int64" }),
            Kind::Uint32 | Kind::Fixed32 => {
                json!({ "type": "integer", "format": "int64", "minimum": 0, "maximum": u32::MAX })
            }
            Kind::Uint64 | Kind::Fixed64 => json!({ "type": "integer", "format": "uint64", "minimum": 0 }),
            Kind::Message(message) if message.full_name() == "google.protobuf.Timestamp" => {
                json!({ "type": "string", "format": "date-time" })
            }
            Kind::Message(message) => self.object(message.full_name(), message, &[]),
            Kind::Enum(values) => {
                let names: Vec<_> = values.values().map(|value| value.name().to_owned()).collect();
                let schema = json!({ "type": "string", "enum": names });
                let schema = self.comments.describe(schema, &values.parent_file(), values.path());
                self.named.insert(values.full_name().to_owned(), schema);
                reference(values.full_name())
            }
        }
    }
}
