//! The reserved labels in which an instance remembers the request for servers that created it.
//!
//! The calls on servers neither accept these labels nor return them among a server's labels. Otherwise a client that
//! edits labels could remove them, and its repeated request would no longer be recognised. `request` writes them once,
//! and `create`, `find`, `list` and `view` read them.
//!
//! The calls on instances can change any label, so a label never decides who owns a server. `Instance::tenant` does.

use fleet::Instance;
use proto::forge;

use crate::ops::detailed_error::{DetailedError, invalid_field};

/// The key of every reserved label begins with this.
const RESERVED_PREFIX: &str = "rackgate/";
/// This label holds the name in the request: `web` for the servers `web-1` and `web-2`.
pub(super) const REQUEST_NAME: &str = "rackgate/order";
/// This label holds the digest of the request.
pub(super) const REQUEST_DIGEST: &str = "rackgate/request";
/// This label holds the name of the image, of which the config has only the URL and the checksum.
pub(super) const IMAGE_NAME: &str = "rackgate/image";

/// Returns the value of an instance's label. A label without a value reads as empty.
pub(super) fn label<'a>(instance: &'a Instance, key: &str) -> Option<&'a str> {
    let found = instance.metadata.labels.iter().find(|label| label.key == key)?;
    Some(found.value.as_deref().unwrap_or_default())
}

pub(super) fn new_label(key: &str, value: &str) -> forge::Label {
    forge::Label { key: key.to_owned(), value: Some(value.to_owned()) }
}

pub(super) fn is_reserved(key: &str) -> bool {
    key.starts_with(RESERVED_PREFIX)
}

/// Refuses a request whose `field` has a reserved key.
pub(super) fn check_unreserved<'a>(
    field: &str,
    mut keys: impl Iterator<Item = &'a String>,
) -> Result<(), DetailedError> {
    if keys.any(|key| is_reserved(key)) {
        return Err(invalid_field(field, format_args!("keys that begin with `{RESERVED_PREFIX}` are reserved")));
    }
    Ok(())
}
