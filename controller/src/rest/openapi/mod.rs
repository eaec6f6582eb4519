//! The OpenAPI document of the HTTP API.

mod comments;
mod options;
mod schemas;

use std::sync::OnceLock;

use hyper::{Method, StatusCode};
use serde_json::{Map, Value, json};

use self::{
    comments::Comments,
    schemas::{Schemas, reference},
};
use super::{
    bindings::{Binding, Bindings},
    failure::Failure,
    fields::FieldPath,
    headers,
};

/// Where the document is served, to any client that can connect.
pub(super) const PATH: &str = "/api/v1/openapi.json";

/// Status, name and description of the errors that any operation can have.
const ERRORS: [(u16, &str, &str); 13] = [
    (400, "BadRequest", "A parameter or a field is invalid or unknown."),
    (401, "Unauthorized", "The credentials are missing or invalid."),
    (403, "Forbidden", "The caller's role does not permit this, or a web page has sent the request."),
    (404, "NotFound", "The resource does not exist."),
    (408, "RequestTimeout", "The body has not arrived in time."),
    (409, "Conflict", "The resource exists already, has changed, or is in a state that does not allow this."),
    (413, "ContentTooLarge", "The body is too large."),
    (415, "UnsupportedMediaType", "The body is not `application/json`."),
    (429, "TooManyRequests", "A limit is reached, or a pool is exhausted."),
    (500, "InternalServerError", "The controller or its database has failed."),
    (501, "NotImplemented", "This controller does not support the operation."),
    (503, "ServiceUnavailable", "The controller is a standby, or cannot reach its database. Retry later."),
    (504, "GatewayTimeout", "The operation has taken too long. It may have had its effect."),
];

/// The document as JSON.
pub(super) fn document() -> Result<&'static str, Failure> {
    static DOCUMENT: OnceLock<String> = OnceLock::new();
    let bindings = Bindings::get()?;
    Ok(DOCUMENT.get_or_init(|| format!("{:#}\n", build(bindings))))
}

fn build(bindings: &Bindings) -> Value {
    let comments = Comments::of(&bindings.pool);
    let mut schemas = Schemas { comments: &comments, named: Map::new() };
    let mut paths = json!({});
    for binding in &bindings.all {
        paths[binding.path.as_str()][binding.method.as_str().to_lowercase()] = operation(binding, &mut schemas);
    }
    schemas.named.insert("Error".to_owned(), error_schema());
    let error = |(_, name, description): (u16, &str, &str)| {
        (name.to_owned(), json!({ "description": description, "content": json_content(reference("Error")) }))
    };
    let errors: Map<String, Value> = ERRORS.into_iter().map(error).collect();
    json!({
        "openapi": "3.1.0",
        "info": {
            "title": "Rackgate",
            "version": env!("CARGO_PKG_VERSION"),
            "description": "The API of a site controller for operators, tenants, observers and services.",
        },
        "servers": [{ "url": "/" }],
        // A site without client certificates needs no credentials.
        "security": [{ "token": [] }, { "certificate": [] }, {}],
        "paths": paths,
        "components": {
            "schemas": schemas.named,
            "responses": errors,
            "parameters": {
                "Reason": header(headers::REASON, "Why the change is made, for its audit event. A site can require it."),
                "Author": header(headers::AUTHOR, "The caller's name. It counts only where clients need no credentials."),
                "RequestId": header(proto::REQUEST_ID, "For the log and the audit event: up to 64 letters, digits and `-`."),
            },
            "securitySchemes": {
                "token": { "type": "http", "scheme": "bearer", "description": "An API token, or a token of the site's OIDC issuer." },
                "certificate": { "type": "mutualTLS", "description": "A client certificate, whose names have a role." },
            },
        },
    })
}

fn operation(binding: &Binding, schemas: &mut Schemas<'_>) -> Value {
    let rpc = &binding.rpc;
    let mut parameters = Vec::new();
    for (name, field) in &binding.variables {
        let parameter =
            json!({ "name": name, "in": "path", "required": true, "schema": { "type": "string", "minLength": 1 } });
        parameters.push(described(parameter, field, schemas.comments));
    }
    for field in &binding.query {
        let parameter = json!({ "name": field.name, "in": "query", "schema": schemas.field(&field.leaf) });
        parameters.push(described(parameter, field, schemas.comments));
    }
    if binding.method != Method::GET {
        let headers = ["Reason", "Author", "RequestId"];
        parameters.extend(headers.map(|name| json!({ "$ref": format!("#/components/parameters/{name}") })));
    }
    if rpc.name() == "AllocateInstance" {
        parameters.push(header(proto::IDEMPOTENCY_KEY, "A repeat with this text returns the same instance."));
    }
    if ["AllocateInstances", "CreateVpc", "CreateIBPartition"].contains(&rpc.name()) {
        parameters.push(header(
            proto::IDEMPOTENCY_KEY,
            "A repeat with this text returns what the first request has created.",
        ));
    }
    if ["PutSecurityGroup", "PutImage", "PutSshKey"].contains(&rpc.name()) {
        parameters.push(header("if-none-match", "With `*`, the request only creates: a name in use is refused."));
    }
    if ["RestartServer", "ReinstallServer"].contains(&rpc.name()) {
        parameters.push(header(proto::IDEMPOTENCY_KEY, "A repeat with this text does nothing."));
    }
    if [Method::PUT, Method::PATCH].contains(&binding.method) && binding.version_field().is_some() {
        parameters.push(header("if-match", "The version that was read. A change is refused at any other."));
    }
    let mut responses = json!({});
    responses[binding.success().as_str()] = success(binding, schemas);
    for (status, name, _) in ERRORS {
        responses[status.to_string()] = json!({ "$ref": format!("#/components/responses/{name}") });
    }
    let id = if binding.item.is_some() { format!("Get{}", binding.output().name()) } else { rpc.name().to_owned() };
    let collection = binding.path.split('/').nth(3);
    let mut operation =
        json!({ "operationId": id, "tags": [collection], "parameters": parameters, "responses": responses });
    if binding.has_body {
        let in_path: Vec<_> = binding.variables.iter().filter_map(|(_, field)| field.whole_field()).collect();
        let input = rpc.input();
        let name = if in_path.is_empty() { input.full_name().to_owned() } else { format!("{id}Body") };
        let mut content = json_content(schemas.object(&name, &input, &in_path));
        content["application/json"]["example"] = options::example(rpc).unwrap_or_default();
        operation["requestBody"] = json!({ "required": binding.needs_body(), "content": content });
    }
    if binding.item.is_some() {
        operation["description"] = format!("One result of {}.", rpc.name()).into();
        return operation;
    }
    schemas.comments.describe(operation, &rpc.parent_file(), rpc.path())
}

fn success(binding: &Binding, schemas: &mut Schemas<'_>) -> Value {
    if binding.success() == StatusCode::NO_CONTENT {
        return json!({ "description": "Done." });
    }
    let output = binding.output();
    let schema = schemas.object(output.full_name(), &output, &[]);
    if !binding.rpc.is_server_streaming() {
        return json!({ "description": "The result.", "content": json_content(schema) });
    }
    let description = format!(
        "Server-sent events, each with a `{}` as its data. An event `error` has an `Error`, and is the last one.",
        output.full_name()
    );
    json!({ "description": description, "content": { "text/event-stream": { "schema": { "type": "string" } } } })
}

fn described(parameter: Value, field: &FieldPath, comments: &Comments) -> Value {
    let declared = field.whole_field().unwrap_or(&field.leaf);
    comments.describe(parameter, &declared.parent_file(), declared.path())
}

fn header(name: &str, description: &str) -> Value {
    json!({ "name": name, "in": "header", "description": description, "schema": { "type": "string" } })
}

fn json_content(schema: Value) -> Value {
    json!({ "application/json": { "schema": schema } })
}

fn error_schema() -> Value {
    json!({
        "type": "object",
        "required": ["code", "message", "reason"],
        "properties": {
            "code": { "type": "string", "description": "The name of a gRPC status code, e.g. `NOT_FOUND`." },
            "message": { "type": "string", "description": "The cause, for people." },
            "reason": { "type": "string", "description": "The cause, for programs: a word that stays, e.g. `no_capacity`." },
            "field": { "type": "string", "description": "The field that has caused it, if the operation names one." },
        },
        "additionalProperties": false,
    })
}

#[cfg(test)]
mod tests {
    use std::collections::BTreeSet;

    use super::*;

    #[test]
    fn each_operation_has_an_id_and_a_description_and_each_reference_a_target() {
        let text = document().unwrap();
        let document: Value = serde_json::from_str(text).unwrap();
        let paths = document["paths"].as_object().unwrap().values();
        let mut ids = BTreeSet::new();
        for operation in paths.flat_map(|path| path.as_object().unwrap().values()) {
            let id = operation["operationId"].as_str().unwrap();
            assert!(ids.insert(id), "{id} is there twice");
            assert!(operation["description"].is_string(), "{id} needs a comment in its .proto file");
        }
        assert_eq!(ids.len(), Bindings::get().unwrap().all.len());
        for rest in text.split("\"$ref\": \"#").skip(1) {
            let target = rest.split('"').next().unwrap();
            assert!(document.pointer(target).is_some_and(Value::is_object), "{target}");
        }
        let dpus_ready = &document["components"]["schemas"]["site.HostSummary"]["properties"]["dpus_ready"];
        assert_eq!(dpus_ready["description"], "DPUs whose last report is healthy and current.");
    }

    #[test]
    fn each_body_has_an_example_that_is_accepted_and_has_the_required_fields() {
        for binding in Bindings::get().unwrap().all.iter().filter(|binding| binding.has_body) {
            let (name, input) = (binding.rpc.name(), binding.rpc.input());
            let example = options::example(&binding.rpc).unwrap_or_else(|| panic!("{name} needs `options.example`"));
            let read = crate::rest::json::Message::from_json(input.clone(), example.to_string().as_bytes());
            assert_eq!(read.err().map(|failure| failure.message), None, "{name}");
            let lacking = input.fields().find(|field| options::is_required(field) && example[field.name()].is_null());
            assert_eq!(lacking, None, "{name}");
        }
        let document: Value = serde_json::from_str(document().unwrap()).unwrap();
        let rule = &document["components"]["schemas"]["site.SecurityRule"];
        assert_eq!(rule["required"], json!(["direction", "action", "protocol"]));
        assert_eq!(rule["properties"]["action"]["enum"], json!(["permit", "deny"]));
    }
}
