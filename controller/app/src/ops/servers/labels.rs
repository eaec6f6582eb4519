//! The reserved labels in which an instance remembers the request for servers that created it.
//!
//! The calls on servers neither accept these labels nor return them among a server's labels. Otherwise a client that
//! edits labels could remove them, and its repeated request would no longer be recognised.
//!
//! The calls on instances can change any label, so a label never decides who owns a server. `Instance::tenant` does.

use fleet::Instance;
use proto::forge;

use crate::ops::fields::RESERVED_LABEL_PREFIX;
pub(super) use crate::ops::instances::reserved_labels::{IMAGE_NAME, KEY_NAME_PREFIX, PROTECTED, digest};

/// This label holds the name in the request: `web` for the servers `web-1` and `web-2`.
pub(super) const REQUEST_NAME: &str = Instance::SERVER_LABEL;
/// This label holds the digest of the request.
pub(super) const REQUEST_DIGEST: &str = "rackgate/request";
/// This label holds the request's `same`.
pub(super) const SAME: &str = "rackgate/same";
/// This label holds the request's `beside`.
pub(super) const BESIDE: &str = "rackgate/beside";
/// This label holds the request's `placement_group`.
pub(super) const PLACEMENT_GROUP: &str = Instance::PLACEMENT_GROUP_LABEL;
/// This label holds the stated size of its placement group.
pub(super) const PLACEMENT_GROUP_SIZE: &str = "rackgate/placement-group-size";
/// A server has this label if its request has described the interfaces in full.
pub(super) const GIVEN_NETWORK: &str = "rackgate/network";
/// Returns the value of an instance's label. A label without a value reads as empty.
pub(super) fn label<'a>(instance: &'a Instance, key: &str) -> Option<&'a str> {
    let found = instance.metadata.labels.iter().find(|label| label.key == key)?;
    Some(found.value.as_deref().unwrap_or_default())
}

/// Returns the size that an instance states of its placement group, if it states one.
pub(super) fn placement_group_size(instance: &Instance) -> Option<u32> {
    label(instance, PLACEMENT_GROUP_SIZE)?.parse().ok()
}

pub(super) fn new_label(key: &str, value: &str) -> forge::Label {
    forge::Label { key: key.to_owned(), value: Some(value.to_owned()) }
}

/// Sets a label. One that exists keeps its place, so that setting the same value changes nothing.
pub(super) fn set_label(labels: &mut Vec<forge::Label>, key: &str, value: &str) {
    if labels.iter().all(|label| label.key != key) {
        labels.push(new_label(key, value));
    }
    for label in labels.iter_mut().filter(|label| label.key == key && label.value() != value) {
        label.value = Some(value.to_owned());
    }
}

pub(super) fn is_reserved(key: &str) -> bool {
    key.starts_with(RESERVED_LABEL_PREFIX)
}
