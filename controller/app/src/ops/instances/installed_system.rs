//! Tells the system that an instance runs from one that is only stored for its next installation.

use data_encoding::HEXLOWER;
use fleet::{HostRecord, INSTALLED_SYSTEM, Instance};
use proto::{forge, tenants::InstalledSystem};
use sha2::{Digest as _, Sha256};
use store::{StoreError, Tx};
use types::Timestamp;

use super::reserved_labels::{IMAGE_NAME, KEY_NAME_PREFIX, digest, image_checksum};

/// Returns the system that an instance's next installation would write.
pub(in crate::ops) fn stored_system(instance: &Instance) -> InstalledSystem {
    let image = instance.metadata.labels.iter().find(|label| label.key == IMAGE_NAME);
    let user_data = user_data_of(instance);
    InstalledSystem {
        image: image.map(|label| label.value().to_owned()).unwrap_or_default(),
        image_checksum: image_checksum(&instance.config).unwrap_or_default().to_owned(),
        ssh_keys: key_names(instance),
        user_data_sha256: if user_data.is_empty() {
            String::new()
        } else {
            HEXLOWER.encode(&Sha256::digest(user_data))
        },
    }
}

/// Returns the system that the host's instance runs, unless that is the stored one.
pub(in crate::ops) fn other_installed_system(record: &HostRecord) -> Option<InstalledSystem> {
    let installed = INSTALLED_SYSTEM.of(record)?.value;
    if installed == stored_system(record.instance.as_ref()?) { None } else { Some(installed) }
}

/// Returns the parts of its system that the host's instance has only stored: `image`, `ssh_keys` and `user_data`.
#[must_use]
pub fn parts_not_installed(record: &HostRecord) -> Vec<String> {
    let (Some(installed), Some(instance)) = (other_installed_system(record), &record.instance) else {
        return Vec::new();
    };
    let stored = stored_system(instance);
    let parts = [
        ("image", installed.image != stored.image || installed.image_checksum != stored.image_checksum),
        ("ssh_keys", installed.ssh_keys != stored.ssh_keys),
        ("user_data", installed.user_data_sha256 != stored.user_data_sha256),
    ];
    parts.into_iter().filter(|(_, differs)| *differs).map(|(part, _)| part.to_owned()).collect()
}

/// Remembers the system that an instance had `before` a change of its config, unless an earlier change has done that, or
/// an installation is under way and takes the new one.
pub(super) async fn remember_installed_system(
    tx: &mut Tx,
    record: &HostRecord,
    before: &Instance,
    now: Timestamp,
) -> Result<(), StoreError> {
    let is_being_installed = record.installation().is_some_and(|installation| installation.is_unfinished());
    if is_being_installed || INSTALLED_SYSTEM.of(record).is_some() {
        return Ok(());
    }
    tx.put_finding(&before.host, &INSTALLED_SYSTEM.finding(&stored_system(before), now)).await
}

pub(in crate::ops) fn public_keys(os: Option<&forge::InstanceOperatingSystemConfig>) -> &[String] {
    os.and_then(|os| os.ssh_keys.as_ref()).map(|keys| keys.items.as_slice()).unwrap_or_default()
}

/// Returns each of an instance's keys by its name, or as itself if it was not given by a name.
pub(in crate::ops) fn key_names(instance: &Instance) -> Vec<String> {
    let mut shown = public_keys(instance.config.os.as_ref()).to_vec();
    let mut digests: Vec<String> = shown.iter().map(|key| digest(key)).collect();
    for label in &instance.metadata.labels {
        let Some(name) = label.key.strip_prefix(KEY_NAME_PREFIX) else { continue };
        if let Some((key, digest)) =
            shown.iter_mut().zip(&mut digests).find(|(_, digest)| digest.as_str() == label.value())
        {
            name.clone_into(key);
            // A second name for the same key belongs to its next occurrence.
            digest.clear();
        }
    }
    shown
}

pub(in crate::ops) fn user_data_of(instance: &Instance) -> &str {
    instance.config.os.as_ref().map_or("", |os| os.user_data())
}
