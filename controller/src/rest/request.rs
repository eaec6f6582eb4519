//! Turns the path, query, body and `If-Match` of a request into the message of its call.

use std::collections::BTreeSet;

use hyper::{Method, StatusCode, header, http::request::Parts};
use percent_encoding::percent_decode_str;

use super::{bindings::Binding, failure::Failure, json::Message, loose};

/// `variables` are those of the binding's path, still percent-encoded.
pub(super) fn message(binding: &Binding, head: &Parts, variables: &[String], body: &[u8]) -> Result<Message, Failure> {
    let mut message = match body {
        [] if binding.needs_body() => return Err(Failure::invalid("this request needs a JSON body")),
        [] => Message::empty(binding.rpc.input()),
        _ if !binding.has_body => return Err(Failure::invalid("this request takes no body")),
        _ if !is_json(head) => {
            let failure = Failure::invalid("the body needs the header `Content-Type: application/json`");
            return Err(failure.with_status(StatusCode::UNSUPPORTED_MEDIA_TYPE));
        }
        json => {
            Message::from_json(binding.rpc.input(), json).or_else(|refusal| match loose::strictly(binding, json) {
                Some(strict) => Message::from_json(binding.rpc.input(), &strict),
                None => Err(refusal),
            })?
        }
    };
    for ((name, field), text) in binding.variables.iter().zip(variables) {
        let text = percent_decode_str(text).decode_utf8();
        field.set(&mut message.fields, &text.map_err(|_| Failure::invalid_at(name, "expected UTF-8"))?)?;
    }
    if let Some(version) =
        head.headers.get(header::IF_MATCH).and_then(|value| value.to_str().ok()).filter(|it| *it != "*")
        && let Some(field) = binding.version_field()
        && [Method::PUT, Method::PATCH].contains(&binding.method)
    {
        field.set(&mut message.fields, version.trim_matches('"'))?;
    }
    let mut seen = BTreeSet::new();
    for (name, text) in form_urlencoded::parse(head.uri.query().unwrap_or_default().as_bytes()) {
        let field = binding.query.iter().find(|field| field.name == name);
        let field = field.ok_or_else(|| unknown_parameter(binding, &name))?;
        if !seen.insert(&field.name) && !field.leaf.is_list() {
            return Err(Failure::invalid_at(&name, "given more than once"));
        }
        field.set(&mut message.fields, &text)?;
    }
    Ok(message)
}

fn is_json(head: &Parts) -> bool {
    let media_type = head.headers.get(header::CONTENT_TYPE).and_then(|value| value.to_str().ok()?.split(';').next());
    media_type.is_some_and(|media_type| media_type.trim().eq_ignore_ascii_case("application/json"))
}

fn unknown_parameter(binding: &Binding, name: &str) -> Failure {
    let known: Vec<_> = binding.query.iter().map(|field| field.name.as_str()).collect();
    let hint = match known.as_slice() {
        [] if binding.has_body => "takes its fields in the body".to_owned(),
        [] => "takes none".to_owned(),
        known => format!("takes {}", known.join(", ")),
    };
    Failure::invalid(format!("unknown query parameter `{name}`: this request {hint}"))
}
