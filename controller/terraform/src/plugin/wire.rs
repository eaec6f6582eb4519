//! The messages of the plugin protocol, and their conversion from and to the provider's types.

use serde_json::{Value as Json, json};

use self::provider::{Block, Diagnostic, Encoded, NestedBlock, Schema, diagnostic::Severity, nested_block::Nesting};
use crate::{
    error::{Error, Result, with_causes},
    object::Object,
    plan::Warning,
    schema::{Attribute, Mode, Type},
};

#[allow(unreachable_pub, reason = "the code is generated")]
pub(super) mod provider {
    tonic::include_proto!("tfplugin6");
}

#[allow(unreachable_pub, reason = "the code is generated")]
pub(super) mod process {
    tonic::include_proto!("plugin");
}

pub(super) fn decode(encoded: Option<Encoded>) -> Result<Option<Object>> {
    Object::decode(&encoded.unwrap_or_default().msgpack)
}

pub(super) fn encode(object: Option<&Object>) -> Option<Encoded> {
    Some(Encoded { msgpack: Object::encode(object) })
}

/// Returns the diagnostics of a failure. `attempt` continues the word "Cannot".
pub(super) fn failure(attempt: &str, error: &Error) -> Vec<Diagnostic> {
    let mut detail = with_causes(error);
    if error.has_reason("name_taken") {
        detail.push_str(
            "\n\nChoose another name, or import what has this one. If another resource of this file gives the name up, \
             apply that first. With `create_before_destroy`, a successor needs another name.",
        );
    }
    if error.has_reason("in_use") && attempt.starts_with("delete") {
        detail.push_str(
            "\n\nOpenTofu deletes before it updates. If this run also changes what uses it, apply that first, with \
             `-target` and the address of that resource. A VPC that is replaced needs a new name, so that its servers \
             are replaced with it.",
        );
    }
    vec![Diagnostic { severity: Severity::Error.into(), summary: format!("Cannot {attempt}"), detail }]
}

pub(super) fn warning(warning: Warning) -> Diagnostic {
    Diagnostic { severity: Severity::Warning.into(), summary: warning.summary, detail: warning.detail }
}

pub(super) fn schema(attributes: &[Attribute]) -> Schema {
    Schema { block: Some(block(attributes)) }
}

fn block(attributes: &[Attribute]) -> Block {
    let mut outer = Block::default();
    for attribute in attributes {
        let name = attribute.name.to_owned();
        if let Type::Blocks(inner) = attribute.value_type {
            outer.blocks.push(NestedBlock { name, block: Some(block(inner)), nesting: Nesting::List.into() });
            continue;
        }
        outer.attributes.push(provider::Attribute {
            name,
            type_json: type_json(attribute.value_type).to_string().into_bytes(),
            description: attribute.description.to_owned(),
            required: attribute.mode == Mode::Required,
            optional: !matches!(attribute.mode, Mode::Required | Mode::Output | Mode::Status),
            computed: !matches!(attribute.mode, Mode::Required | Mode::Optional),
            sensitive: attribute.is_sensitive,
        });
    }
    outer
}

fn type_json(value_type: Type) -> Json {
    let object = |fields: &[Attribute]| {
        let types: Json = fields.iter().map(|field| (field.name, type_json(field.value_type))).collect();
        json!(["object", types])
    };
    match value_type {
        Type::Text => json!("string"),
        Type::Number => json!("number"),
        Type::Bool => json!("bool"),
        Type::TextList => json!(["list", "string"]),
        Type::TextSet => json!(["set", "string"]),
        Type::TextMap => json!(["map", "string"]),
        Type::ObjectMap(fields) => json!(["map", object(fields)]),
        Type::Blocks(fields) => json!(["list", object(fields)]),
    }
}
