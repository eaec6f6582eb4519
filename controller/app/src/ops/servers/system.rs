//! A server's image, SSH keys and user data, by the names that its tenant has given.
//!
//! The config gets what a name stands for at that moment, and a label keeps the name. So a server still shows `ada`
//! after the stored key of that name was replaced, and a client sees no reason to reinstall it.

use fleet::{Instance, ItemContent, SiteCache};
use proto::{
    forge::{self, instance_operating_system_config::Variant},
    tenants::{InstallOptions, ServerSystem},
};

use super::labels::{IMAGE_NAME, KEY_NAME_PREFIX, REQUEST_DIGEST, digest, set_label};
pub(super) use crate::ops::instances::installed_system::{public_keys, user_data_of};
use crate::{
    input::{ssh_key, user_data},
    ops::{
        bounds::{MAX_CONFIG_BYTES, check_key_count},
        detailed_error::{DetailedError, invalid_field},
        instances::{named_items::content_of, os::normalize_image},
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
    /// Changes what `system` names, and leaves the rest.
    pub(super) fn change(&mut self, system: &ServerSystem) -> Result<(), DetailedError> {
        check_key_count(system.ssh_keys.len())?;
        self.set_image(&system.image)?;
        if let Some(install) = &system.install {
            check_one_source(&system.image, install)?;
            self.set_install_options(install)?;
        }
        if system.remove_ssh_keys || !system.ssh_keys.is_empty() {
            self.set_keys(&system.ssh_keys)?;
        }
        match system.user_data.as_deref() {
            Some("") => self.os.user_data = None,
            Some(text) => self.os.user_data = Some(user_data::cleaned(text)),
            None => {}
        }
        Ok(())
    }

    fn set_install_options(&mut self, install: &InstallOptions) -> Result<(), DetailedError> {
        if !install.ipxe_script.is_empty() {
            self.os.variant = Some(Variant::Ipxe(forge::InlineIpxe { ipxe_script: install.ipxe_script.clone() }));
            self.labels.retain(|label| label.key != IMAGE_NAME);
        } else if describes_image(install) {
            let former = match &self.os.variant {
                Some(Variant::Image(image)) => image.clone(),
                _ => forge::DiskImage::default(),
            };
            let image = changed_image(former.clone(), install)?;
            // An image stays the same one with another disk, CA or URL.
            if image.sha256 != former.sha256 || image.sha512 != former.sha512 {
                self.labels.retain(|label| label.key != IMAGE_NAME);
            }
            self.os.variant = Some(Variant::Image(image));
        }
        if let Some(phone_home) = install.phone_home {
            self.os.phone_home_enabled = phone_home;
        }
        if let Some(every_boot) = install.every_boot {
            self.os.run_provisioning_instructions_on_every_boot = every_boot;
        }
        Ok(())
    }

    /// An empty name changes nothing.
    fn set_image(&mut self, name: &str) -> Result<(), DetailedError> {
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

fn describes_image(install: &InstallOptions) -> bool {
    let InstallOptions { url, sha256, sha512, ca_pem, disk, .. } = install;
    [url, sha256, sha512].iter().any(|text| !text.is_empty()) || ca_pem.is_some() || disk.is_some()
}

fn check_one_source(image: &str, install: &InstallOptions) -> Result<(), DetailedError> {
    if !image.is_empty() && !install.url.is_empty() {
        return Err(invalid_field("install.url", "cannot be given together with `image`"));
    }
    if !install.ipxe_script.is_empty() && (!image.is_empty() || describes_image(install)) {
        return Err(invalid_field("install.ipxe_script", "cannot be given together with an image"));
    }
    Ok(())
}

fn changed_image(mut image: forge::DiskImage, install: &InstallOptions) -> Result<forge::DiskImage, DetailedError> {
    if !install.url.is_empty() {
        image.url.clone_from(&install.url);
    }
    if image.url.is_empty() {
        return Err(invalid_field("image", "is missing, but a checksum, a CA or a disk is given for one"));
    }
    if !install.sha256.is_empty() || !install.sha512.is_empty() {
        image.sha256.clone_from(&install.sha256);
        image.sha512.clone_from(&install.sha512);
    }
    image.ca_pem = install.ca_pem.clone().unwrap_or(image.ca_pem);
    image.disk = install.disk.clone().unwrap_or(image.disk);
    normalize_image(&mut image, "install.")?;
    Ok(image)
}

/// Returns an instance with the image, the keys and the user data that `system` names.
pub(super) fn with_system(
    cache: &SiteCache,
    before: &Instance,
    system: &ServerSystem,
) -> Result<Instance, DetailedError> {
    let mut wanted = before.clone();
    let tenant = TenantName::new(&before.tenant);
    let os = wanted.config.os.get_or_insert_default();
    SystemEditor { cache, tenant: &tenant, os, labels: &mut wanted.metadata.labels }.change(system)?;
    if wanted.config != before.config {
        // The request that has created the server no longer describes it, so it must not pass as a repeat.
        wanted.metadata.labels.retain(|label| label.key != REQUEST_DIGEST);
    }
    Ok(wanted)
}

/// Returns the options that would install an instance's system, apart from an image that it has by `image_name`.
pub(super) fn install_options_of(instance: &Instance, image_name: &str) -> Option<InstallOptions> {
    let os = instance.config.os.as_ref()?;
    let mut install = InstallOptions {
        phone_home: Some(os.phone_home_enabled),
        every_boot: Some(os.run_provisioning_instructions_on_every_boot),
        ..Default::default()
    };
    match os.variant.clone() {
        Some(Variant::Ipxe(inline)) => install.ipxe_script = inline.ipxe_script,
        Some(Variant::Image(image)) if image_name.is_empty() => {
            let forge::DiskImage { url, sha256, sha512, ca_pem, disk } = image;
            install = InstallOptions { url, sha256, sha512, ca_pem: Some(ca_pem), disk: Some(disk), ..install };
        }
        Some(Variant::Image(image)) if !image.disk.is_empty() => install.disk = Some(image.disk),
        _ => {}
    }
    Some(install)
}

/// Returns a public key as it is stored. Any other text stays as it is, and is checked with the whole config.
pub(super) fn usual_form(key: &str) -> String {
    ssh_key::check_key(key).unwrap_or_else(|_| key.to_owned())
}

pub(super) fn script_of(instance: &Instance) -> &str {
    match instance.config.os.as_ref().and_then(|os| os.variant.as_ref()) {
        Some(Variant::Ipxe(inline)) => &inline.ipxe_script,
        _ => "",
    }
}
