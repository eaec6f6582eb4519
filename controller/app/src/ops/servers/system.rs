//! A server's image, SSH keys and user data, by the names that its tenant has given.
//!
//! The config gets what a name stands for at that moment, and a label keeps the name. So a server still shows `ada`
//! after the stored key of that name was replaced, and a client sees no reason to reinstall it.

use fleet::{Instance, ItemContent, SiteCache};
use proto::forge::{self, instance_operating_system_config::Variant};

use super::labels::{IMAGE_NAME, KEY_NAME_PREFIX, digest, set_label};
use crate::{
    input::ssh_key,
    ops::{
        bounds::MAX_CONFIG_BYTES,
        detailed_error::{DetailedError, invalid_field},
        instances::named_items::content_of,
        tenant_name::TenantName,
    },
};

/// Changes an operating system together with the labels that name its parts.
pub(super) struct SystemEditor<'a> {
    pub(super) cache: &'a SiteCache,
    pub(super) tenant: &'a TenantName,
    pub(super) os: &'a mut forge::InstanceOperatingSystemConfig,
    pub(super) labels: &'a mut Vec<forge::Label>,
}

impl SystemEditor<'_> {
    /// An empty name changes nothing.
    pub(super) fn set_image(&mut self, name: &str) -> Result<(), DetailedError> {
        if !name.is_empty()
            && let ItemContent::Image(image) = content_of(self.cache, self.tenant, ItemContent::IMAGE, "image", name)?
        {
            self.os.variant = Some(Variant::Image(image));
            set_label(self.labels, IMAGE_NAME, name);
        }
        Ok(())
    }

    pub(super) fn set_keys(&mut self, keys_or_names: &[String]) -> Result<(), DetailedError> {
        self.os.ssh_keys = None;
        self.labels.retain(|label| !label.key.starts_with(KEY_NAME_PREFIX));
        for given in keys_or_names {
            // A public key has a space, and the name of a stored key has none.
            if given.contains(' ') {
                self.os.ssh_keys.get_or_insert_default().items.push(usual_form(given));
            } else if let ItemContent::SshKey(key) =
                content_of(self.cache, self.tenant, ItemContent::SSH_KEY, "ssh_keys", given)?
            {
                set_label(self.labels, &format!("{KEY_NAME_PREFIX}{given}"), &digest(&key));
                self.os.ssh_keys.get_or_insert_default().items.push(key);
            }
            if public_keys(Some(self.os)).iter().map(String::len).sum::<usize>() > MAX_CONFIG_BYTES {
                return Err(invalid_field(
                    "ssh_keys",
                    format_args!("have more than {MAX_CONFIG_BYTES} bytes together"),
                ));
            }
        }
        Ok(())
    }
}

/// Returns a public key as it is stored. Any other text stays as it is, and is checked with the whole config.
pub(super) fn usual_form(key: &str) -> String {
    ssh_key::check_key(key).unwrap_or_else(|_| key.to_owned())
}

pub(super) fn public_keys(os: Option<&forge::InstanceOperatingSystemConfig>) -> &[String] {
    os.and_then(|os| os.ssh_keys.as_ref()).map(|keys| keys.items.as_slice()).unwrap_or_default()
}

/// Returns each of an instance's keys by its name, or as itself if it was not given by a name.
pub(super) fn key_names(instance: &Instance) -> Vec<String> {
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

pub(super) fn user_data_of(instance: &Instance) -> &str {
    instance.config.os.as_ref().map_or("", |os| os.user_data())
}
