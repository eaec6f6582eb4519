//! Servers: instances that are asked for and shown by names, several at once.
//!
//! A server is an ordinary instance. Its labels remember the request that it came from, which is how a repeated request
//! is recognised, also after a restart.

mod change;
mod create;
mod list;
mod placement;
mod power;
mod request;

use fleet::Instance;
use proto::forge;

use super::error::{OpError, invalid};

/// How the keys of the labels begin that tenants do not set and do not see.
const RESERVED: &str = "rackgate/";
/// The name in the request.
const ORDER: &str = "rackgate/order";
/// A digest of the request.
const REQUEST: &str = "rackgate/request";
const IMAGE: &str = "rackgate/image";

fn label<'a>(instance: &'a Instance, key: &str) -> Option<&'a str> {
    let found = instance.metadata.labels.iter().find(|label| label.key == key)?;
    Some(found.value.as_deref().unwrap_or_default())
}

fn new_label(key: &str, value: &str) -> forge::Label {
    forge::Label { key: key.to_owned(), value: Some(value.to_owned()) }
}

fn check_unreserved<'a>(field: &str, mut keys: impl Iterator<Item = &'a String>) -> Result<(), OpError> {
    if keys.any(|key| key.starts_with(RESERVED)) {
        return Err(invalid(field, format_args!("keys that begin with `{RESERVED}` are reserved")));
    }
    Ok(())
}

/// A refusal that names a field of an instance, with the server's field instead.
fn flattened(error: OpError) -> OpError {
    const FIELDS: [(&str, &str); 8] = [
        ("config.os.image", "image"),
        ("config.os.ssh_keys", "ssh_keys"),
        ("config.os.user_data", "user_data"),
        ("config.infiniband", "partition"),
        ("config.network_security_group_id", "security_group"),
        ("config.network", "vpc"),
        ("metadata.labels", "labels"),
        ("config", "user_data"),
    ];
    let flat = |text: String| {
        let renamed = text.split_once(": ").and_then(|(field, why)| {
            FIELDS.iter().find(|(nested, _)| field.starts_with(nested)).map(|(_, flat)| format!("{flat}: {why}"))
        });
        renamed.unwrap_or(text)
    };
    match error {
        OpError::InBatch { error, .. } => flattened(*error),
        OpError::InvalidArgument(text) => OpError::InvalidArgument(flat(text)),
        OpError::FailedPrecondition(text) => OpError::FailedPrecondition(flat(text)),
        error => error,
    }
}
