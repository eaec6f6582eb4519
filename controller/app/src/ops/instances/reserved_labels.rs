//! The reserved labels that the calls on instances heed too, above all a server's protection.
//!
//! # Invariant
//!
//! No release or reinstallation of a protected instance is accepted, from any caller. The protection ends only by a
//! request that says so. An operator's forced deletion of the host is no release, and still works.
//!
//! # The failure that it prevents
//!
//! An update of an instance replaces all its labels. A client that knows nothing of protection would end it unasked.

use data_encoding::HEXLOWER;
use fleet::Instance;
use proto::forge::{self, instance_operating_system_config::Variant};
use sha2::{Digest as _, Sha256};

use crate::ops::{error::OpError, reason::Reason};

/// This label is `true` on a protected instance. An update ends the protection by sending `false`.
pub(in crate::ops) const PROTECTED: &str = "rackgate/protected";
/// This label holds the name of the image, of which the config has only the URL and the checksum.
pub(in crate::ops) const IMAGE_NAME: &str = "rackgate/image";

/// The name of an SSH key follows this. The label holds the digest of the public key that the name stood for.
pub(in crate::ops) const KEY_NAME_PREFIX: &str = "rackgate/key/";

/// A digest keeps this many hex digits of the SHA-256 hash.
const DIGEST_DIGITS: usize = 32;

pub(in crate::ops) fn digest(text: &str) -> String {
    let mut digits = HEXLOWER.encode(&Sha256::digest(text));
    digits.truncate(DIGEST_DIGITS);
    digits
}

/// Says whether the sender of an update knows what [`IMAGE_NAME`] means.
#[derive(Clone, Copy, PartialEq, Eq)]
pub(in crate::ops) enum ImageLabel {
    MayBeOutdated,
    IsCurrent,
}

/// Returns true if the instance with this metadata can be neither deleted nor reinstalled.
#[must_use]
pub fn is_protected(metadata: &forge::Metadata) -> bool {
    metadata.labels.iter().any(|label| label.key == PROTECTED && label.value() != "false")
}

pub(super) fn check_unprotected(instance: &Instance) -> Result<(), OpError> {
    if !is_protected(&instance.metadata) {
        return Ok(());
    }
    let why = format!("instance `{}` is protected: first set its `protected` to false", instance.metadata.name);
    Err(OpError::FailedPrecondition(why).because(Reason::Protected))
}

/// Returns the metadata that an update stores. It keeps a protection that the update does not mention, and loses the
/// name of an image that the update replaces.
pub(super) fn metadata_after_update(
    before: &Instance,
    config: &forge::InstanceConfig,
    sent: Option<forge::Metadata>,
    image_label: ImageLabel,
) -> Result<forge::Metadata, OpError> {
    let mut metadata = sent.unwrap_or_else(|| before.metadata.clone());
    if metadata.labels.iter().all(|label| label.key != PROTECTED) {
        metadata.labels.extend(before.metadata.labels.iter().find(|label| label.key == PROTECTED).cloned());
    }
    if image_label == ImageLabel::MayBeOutdated && image_checksum(config) != image_checksum(&before.config) {
        metadata.labels.retain(|label| label.key != IMAGE_NAME);
    }
    if !is_protected(&metadata) {
        metadata.labels.retain(|label| label.key != PROTECTED);
    } else if config.os.as_ref().is_some_and(|os| os.run_provisioning_instructions_on_every_boot) {
        let why = "an instance cannot both be protected and be installed at every boot".to_owned();
        return Err(OpError::FailedPrecondition(why).because(Reason::Protected));
    }
    Ok(metadata)
}

/// An image stays the same one with another disk, CA or URL.
pub(super) fn image_checksum(config: &forge::InstanceConfig) -> Option<&str> {
    let Variant::Image(image) = config.os.as_ref()?.variant.as_ref()? else { return None };
    Some(if image.sha256.is_empty() { image.sha512.as_str() } else { image.sha256.as_str() })
}
