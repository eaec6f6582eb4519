//! An instance's operating system in allocations and updates: what is valid, and which hosts can install it.

use std::collections::BTreeSet;

use fleet::{FindingId, HostRecord, ImageUrl, InstallSource, Installation, Instance, OthersFulfil};
use proto::forge::{self, instance_operating_system_config::Variant};
use store::Tx;
use types::{Timestamp, installer::DiskChoice};

use super::{features::check_features, install_setup::disk_choice};
use crate::{
    facts,
    input::{
        ca_certificates::ca_certificates,
        checksum::{Sum, SumError},
        ssh_key, user_data,
    },
    ops::{
        bounds::MAX_KEYS,
        context::Operations,
        detailed_error::{DetailedError, field_error, invalid_field},
        error::OpError,
    },
};

/// What a site with a boot service fulfils itself, on hosts with DPUs.
const WITH_BOOT_SERVICE: [OthersFulfil; 6] = [
    OthersFulfil::Image,
    OthersFulfil::Ipxe,
    OthersFulfil::EveryBoot,
    OthersFulfil::UserData,
    OthersFulfil::SshKeys,
    OthersFulfil::PhoneHome,
];

/// Why nothing can be installed behind a DPU, for tenants.
pub(super) const NO_RELAY: &str = "the host's DPU does not relay boot requests: the site's operators have to upgrade \
                                   its agent or turn on its metadata service";

/// Checks the image, the SSH keys and the user data of a config, and writes them in their usual form. User
/// data that an update leaves as it was `before` stays as it is.
pub(super) fn normalize_os(
    config: &mut forge::InstanceConfig,
    before: Option<&forge::InstanceConfig>,
) -> Result<(), DetailedError> {
    let Some(os) = &mut config.os else { return Ok(()) };
    if let Some(Variant::Image(image)) = &mut os.variant {
        normalize_image(image, "config.os.image.")?;
    }
    if let Some(keys) = &mut os.ssh_keys {
        let mut all = Vec::new();
        for (index, item) in keys.items.iter().enumerate() {
            let several = |error| ssh_key::read_keys(item.trim_start_matches('\u{feff}')).map_err(|_| error);
            let read = ssh_key::check_key(item.trim_start_matches('\u{feff}')).map(|key| vec![key]).or_else(several);
            all.extend(read.map_err(|error| invalid_field(&format!("config.os.ssh_keys[{index}]"), error))?);
            if all.len() > MAX_KEYS {
                return Err(invalid_field("config.os.ssh_keys", format_args!("more than {MAX_KEYS} keys")));
            }
        }
        keys.items = all;
    }
    if before.and_then(|before| before.os.as_ref()).is_none_or(|before| before.user_data != os.user_data) {
        os.user_data = os.user_data.as_deref().map(user_data::cleaned);
    }
    os.ssh_keys.take_if(|keys| keys.items.is_empty());
    Ok(())
}

/// `parent` is the beginning of the fields' names in errors.
pub(in crate::ops) fn normalize_image(image: &mut forge::DiskImage, parent: &str) -> Result<(), DetailedError> {
    let at = |field: &str| format!("{parent}{field}");
    let url = ImageUrl::parse(&image.url).map_err(|error| invalid_field(&at("url"), error))?;
    url.expose().clone_into(&mut image.url);
    let (field, sum, kind, digits) = match (image.sha256.as_str(), image.sha512.as_str()) {
        (_, "") => (at("sha256"), &mut image.sha256, Sum::Sha256, 64),
        ("", _) => (at("sha512"), &mut image.sha512, Sum::Sha512, 128),
        _ => {
            return Err(invalid_field(
                parent.strip_suffix('.').unwrap_or("image"),
                "has both `sha256` and `sha512`: give one",
            ));
        }
    };
    let wrong = |error: SumError| match error {
        SumError::Missing { .. } | SumError::OtherKind { .. } => {
            invalid_field(&field, format!("must be {digits} hex digits"))
        }
        _ => invalid_field(&field, error),
    };
    *sum = kind.find(sum, url.expose()).map_err(wrong)?;
    if !image.ca_pem.is_empty() {
        image.ca_pem = ca_certificates(&image.ca_pem).map_err(|error| invalid_field(&at("ca_pem"), error))?;
    }
    if !image.disk.is_empty() {
        let choice = image.disk.parse::<DiskChoice>().map_err(|error| invalid_field(&at("disk"), error))?;
        image.disk = choice.to_string();
    }
    Ok(())
}

/// Completes an update with what its sender cannot repeat: the masked parts of the image's URL, and the fields that
/// clients of the deployed protocol do not know.
pub(super) fn keep_unsent_os(config: &mut forge::InstanceConfig, stored: &Instance) {
    let keys = stored.config.os.as_ref().and_then(|os| os.ssh_keys.as_ref());
    if keys.is_none() && stored.image().is_none() {
        return;
    }
    let os = config.os.get_or_insert_default();
    os.ssh_keys = os.ssh_keys.take().or_else(|| keys.cloned());
    match (&mut os.variant, stored.image()) {
        (variant @ None, Some(image)) => *variant = Some(Variant::Image(image.clone())),
        (Some(Variant::Image(sent)), Some(image))
            if [ImageUrl::masked(&image.url), ImageUrl::outline(&image.url)].contains(&sent.url) =>
        {
            sent.url.clone_from(&image.url);
        }
        _ => {}
    }
}

impl Operations {
    /// Whether the controller decides what hosts boot.
    pub(in crate::ops) fn has_boot_service(&self) -> bool {
        self.queries.switches().boot_service
    }

    /// Refuses a config with a feature that neither the controller nor another system on the site fulfils.
    pub(super) fn check_fulfilled(
        &self,
        config: &forge::InstanceConfig,
        before: Option<&forge::InstanceConfig>,
    ) -> Result<(), DetailedError> {
        let has_dpus = config.network.as_ref().is_none_or(|network| !network.auto);
        // Without a DPU there is no metadata service, and only an image gets a config drive.
        let has_image = matches!(config.os.as_ref().and_then(|os| os.variant.as_ref()), Some(Variant::Image(_)));
        let is_served = |feature: &OthersFulfil| {
            has_dpus
                || self.queries.switches().boot_without_dpus
                    && (has_image || !matches!(feature, OthersFulfil::UserData | OthersFulfil::SshKeys))
        };
        let own = WITH_BOOT_SERVICE.into_iter().filter(|feature| self.has_boot_service() && is_served(feature));
        let fulfilled: BTreeSet<_> = self.settings.delegated.iter().copied().chain(own).collect();
        check_features(config, before, &fulfilled)
    }

    /// Whether the boot service installs this instance's operating system.
    pub(super) fn installs(&self, instance: &Instance) -> bool {
        let is_served = !instance.interfaces.is_empty() || self.queries.switches().boot_without_dpus;
        self.has_boot_service() && is_served && InstallSource::of(&instance.config).is_some()
    }

    /// Refuses a host on which the boot service could not install the instance.
    pub(super) fn check_installable(&self, record: &HostRecord, instance: &Instance) -> Result<(), DetailedError> {
        let field = if instance.image().is_some() { "config.os.image" } else { "config.os.ipxe" };
        check_lost_disk_is_named(record, instance)?;
        let is_direct = facts::boots_without_dpus(record, self.queries.switches());
        let why = if !is_direct && !instance.target_interfaces().iter().any(facts::is_boot_interface) {
            return Err(invalid_field(field, "needs IPv4 on the physical function of the primary DPU"));
        } else if !self.queries.declares_boots(record) {
            "the site's rules do not say what hosts boot: its operators have to run `sitectl rules upgrade`"
        } else if is_direct && record.host.mac.is_empty() {
            "the site does not know the MAC address that the host boots from"
        } else if !is_direct && !facts::agent_relays_boots(record) {
            NO_RELAY
        } else {
            return Ok(());
        };
        Err(field_error(OpError::FailedPrecondition, field, why))
    }

    /// The installation that a new instance begins with, if any.
    pub(super) async fn first_installation(
        &self,
        tx: &mut Tx,
        record: &HostRecord,
        instance: &Instance,
    ) -> Result<Option<Installation>, DetailedError> {
        if self.installs(instance) {
            self.check_installable(record, instance)?;
            check_disk(tx, record, instance).await?;
            return Ok(Installation::requested(instance, instance.created_at));
        }
        self.check_keys_served(record, instance, None).map(|()| None)
    }

    /// Refuses new SSH keys that the host's metadata service would not serve.
    pub(super) fn check_keys_served(
        &self,
        record: &HostRecord,
        instance: &Instance,
        before: Option<&Instance>,
    ) -> Result<(), DetailedError> {
        let keys = |instance: &Instance| instance.config.os.as_ref().and_then(|os| os.ssh_keys.clone());
        let are_new = keys(instance).is_some() && keys(instance) != before.and_then(keys);
        let are_served =
            facts::agent_relays_boots(record) || facts::boots_without_dpus(record, self.queries.switches());
        if are_new && !self.settings.delegated.contains(&OthersFulfil::SshKeys) && !are_served {
            return Err(field_error(OpError::FailedPrecondition, "config.os.ssh_keys", NO_RELAY));
        }
        Ok(())
    }
}

/// Refuses an installation that does not say which disk it may overwrite, if a restore has lost where the system is.
fn check_lost_disk_is_named(record: &HostRecord, instance: &Instance) -> Result<(), DetailedError> {
    let has_lost_disk = fleet::SYSTEM_DISK_LOST.is_set(record) && record.system_disk().is_none();
    let is_present = record.instance.as_ref().is_some_and(|present| present.id == instance.id);
    let lacks_serial = |image: &forge::DiskImage| !matches!(image.disk.parse(), Ok(DiskChoice::Serial(_)));
    if is_present && has_lost_disk && instance.image().is_some_and(lacks_serial) {
        let why = "the site has lost which disk has this instance's system: name the one to overwrite, as `lsblk -o \
                   NAME,SERIAL` shows it (sitectl: --disk serial=…)";
        return Err(field_error(OpError::FailedPrecondition, "config.os.image.disk", why));
    }
    Ok(())
}

/// Refuses a host whose inventory has no disk of the kind that is named for the system.
async fn check_disk(tx: &mut Tx, record: &HostRecord, instance: &Instance) -> Result<(), DetailedError> {
    let refusal = |why: String| field_error(OpError::FailedPrecondition, "config.os.image.disk", why);
    let Some(image) = instance.image() else { return Ok(()) };
    let Some(choice) = disk_choice(record, image).map_err(refusal)? else { return Ok(()) };
    let inventory = tx.hardware(&record.host.id).await?.and_then(|stored| stored.inventory);
    let disks = inventory.map(|inventory| inventory.disks);
    if let Some(disks) =
        disks.filter(|disks| !disks.iter().any(|disk| choice.matches(&disk.serial, &disk.model, disk.size_bytes)))
    {
        let named = disks
            .iter()
            .take(8)
            .map(|disk| format!("{} ({}, {} GB)", disk.serial, disk.model, disk.size_bytes / 1_000_000_000));
        let has = Vec::from_iter(named).join(", ");
        let by = if image.disk.is_empty() { ", which its label names" } else { "" };
        return Err(refusal(format!("the host has no disk with {choice}{by}; it has {has}")));
    }
    Ok(())
}

/// After an update of an instance: an unfinished installation starts over with the new image or script. A finished one
/// stays, because only a request to reinstall may overwrite the disk.
pub(super) async fn follow_update(tx: &mut Tx, before: &Instance, now: Timestamp) -> Result<(), DetailedError> {
    let record = tx.host_record(&before.host).await?;
    super::installed_system::remember_installed_system(tx, &record, before, now).await?;
    if let Some(instance) = &record.instance
        && instance.config.os.as_ref().is_some_and(|os| os.run_provisioning_instructions_on_every_boot)
    {
        check_lost_disk_is_named(&record, instance)?;
    }
    let (Some(instance), Some(installation)) = (&record.instance, record.installation()) else { return Ok(()) };
    let variant = |instance: &Instance| instance.config.os.as_ref().and_then(|os| os.variant.clone());
    if instance.image().map(|image| &image.disk) != before.image().map(|image| &image.disk) {
        check_disk(tx, &record, instance).await?;
    }
    if !installation.is_unfinished() || variant(instance) == variant(before) {
        return Ok(());
    }
    match Installation::requested(instance, now) {
        Some(next) => tx.begin_or_end_installation(&record, &next, now).await?,
        None => {
            tx.remove_finding(&before.host, FindingId::OS_INSTALLATION).await?;
            tx.remove_finding(&before.host, FindingId::NO_SYSTEM_YET).await?;
            super::pending_update::renew_host_network(tx, &before.host, now).await?;
        }
    }
    Ok(())
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn an_update_cleans_only_user_data_that_it_changes() {
        let with = |text: &str| {
            let os = forge::InstanceOperatingSystemConfig { user_data: Some(text.to_owned()), ..Default::default() };
            forge::InstanceConfig { os: Some(os), ..Default::default() }
        };
        let stored = with("#!/bin/sh\r\na\r\n");
        for (mut sent, expected) in
            [(stored.clone(), stored.clone()), (with("#!/bin/sh\r\nb\r\n"), with("#!/bin/sh\nb\n"))]
        {
            normalize_os(&mut sent, Some(&stored)).unwrap();
            assert_eq!(sent, expected);
        }
    }
}
