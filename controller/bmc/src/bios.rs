//! BIOS settings: set up, reset, and compared with the active ones. For [`crate::service`].

use serde_json::{Map, Value, json};

use crate::{
    BmcError, Class, bios_registry,
    bios_resource::{attributes, filled},
    bios_write::{self, BiosSetup},
    bluefield, boot, firmware, idrac, lockdown,
    machine::Machine,
    setup::{self, Bios, Difference},
    tables,
    transport::Resource,
    vendors::{self, dell},
};

/// The id of the network function with this MAC. Only for iDRACs, whose BIOS settings need it.
async fn boot_nic(machine: &Machine<'_>, bios: &Resource, mac: Option<&str>) -> Result<Option<String>, BmcError> {
    let (Class::Dell, Some(mac)) = (machine.class, mac) else { return Ok(None) };
    let present = bios.body["Attributes"]["HttpDev1Interface"].as_str().unwrap_or_default();
    idrac::nic(machine, mac, present).await.map(Some)
}

/// Writes the settings that the machine needs and lacks, for the next boot.
pub(crate) async fn set_up(machine: &Machine<'_>, mac: Option<&str>) -> Result<BiosSetup, BmcError> {
    machine.known_class("what its BIOS needs")?;
    let table = tables::of(machine).await?.bios;
    if table.is_empty() {
        return Ok(BiosSetup::default());
    }
    if lockdown::blocks_changes(machine).await? {
        return Err(machine.call.unexpected("it is locked, and accepts no settings until it is unlocked".into()));
    }
    let bios = filled(machine).await?;
    let nic = boot_nic(machine, &bios, mac).await?;
    let registry = bios_registry::read(machine, &bios).await;
    let pending = pending(machine, &bios).await;
    let state =
        Bios { class: machine.class, active: attributes(machine, &bios)?, pending: &pending, registry: &registry };
    let changes = setup::changes(&state, &table, nic.as_deref());
    if machine.class == Class::Dell {
        // A pending job blocks all further ones.
        idrac::clear_jobs(machine).await?;
    } else if machine.class != Class::BlueField {
        boot::end_override(machine).await?;
    }
    let written = bios_write::write(machine, &bios, &registry, changes).await?;
    if machine.class == Class::Dell {
        set_up_idrac(machine).await?;
    }
    if machine.class == Class::Hpe {
        boot::hpe_network_first(machine, &bios).await?;
    }
    if machine.class == Class::Grace {
        let secure_boot = machine.call.get(&machine.part_of_system("SecureBoot").await?).await?;
        if secure_boot.body["SecureBootEnable"] == true {
            machine.patch(&secure_boot.path, &json!({ "SecureBootEnable": false })).await?;
        }
    }
    if machine.class == Class::BlueField {
        bluefield::close(machine).await?;
    }
    Ok(written)
}

/// The attributes of a BIOS's settings object. Not every BMC lets that be read.
async fn pending(machine: &Machine<'_>, bios: &Resource) -> Map<String, Value> {
    let settings = machine.call.get(&Machine::settings_path(bios)).await;
    settings.ok().and_then(|settings| settings.body["Attributes"].as_object().cloned()).unwrap_or_default()
}

/// Writes the attributes that an iDRAC has and that are wrong: one that it lacks would have all of them refused.
async fn set_up_idrac(machine: &Machine<'_>) -> Result<(), BmcError> {
    let own = idrac::attributes(machine).await?;
    let is_wrong =
        |name: &str, value: &str| own.body["Attributes"].get(name).is_some_and(|is| setup::text(is) != value);
    let wrong = dell::MANAGER.iter().filter(|(name, value)| is_wrong(name, value));
    let wrong: Map<String, Value> = wrong.map(|(name, value)| ((*name).to_owned(), (*value).into())).collect();
    if wrong.is_empty() {
        return Ok(());
    }
    machine.patch(&own.path, &json!({ "Attributes": wrong })).await.map(drop)
}

/// Active settings that differ from what the class needs; an error if the BMC shows none of them.
pub(crate) async fn differences(machine: &Machine<'_>, mac: Option<&str>) -> Result<Vec<Difference>, BmcError> {
    machine.known_class("what its BIOS needs")?;
    let table = tables::of(machine).await?.bios;
    if table.is_empty() {
        return Ok(Vec::new());
    }
    let bios = filled(machine).await?;
    let known = attributes(machine, &bios)?;
    let nic = boot_nic(machine, &bios, mac).await?;
    let mut found = setup::differences(machine.class, &table, known, nic.as_deref());
    if machine.class == Class::Dell {
        let resource = idrac::attributes(machine).await?;
        found.extend(setup::manager_differences(attributes(machine, &resource)?));
    }
    if machine.class == Class::Grace {
        let secure_boot = machine.call.get(&machine.part_of_system("SecureBoot").await?).await?.body;
        found.extend(setup::not_off(&secure_boot));
    }
    if machine.class == Class::BlueField {
        found.extend(bluefield::left_open(machine).await?);
    }
    Ok(found)
}

/// An error for each attribute of a file of models that the BIOS lacks, as it may be misspelt. None if the BIOS cannot
/// be read, which [`differences`] reports.
pub(crate) async fn unknown_attributes(machine: &Machine<'_>) -> Vec<BmcError> {
    if machine.models.is_empty() {
        return Vec::new();
    }
    let Ok(tables) = tables::of(machine).await else { return Vec::new() };
    let mut wanted = tables.bios.clone();
    // Of several entries with one name, the last one counts.
    wanted.retain(|it| {
        it.is_wanted_by_file()
            && tables.bios.iter().rfind(|last| last.name == it.name).is_some_and(|last| last.is_wanted_by_file())
    });
    if wanted.is_empty() {
        return Vec::new();
    }
    let Ok(bios) = filled(machine).await else { return Vec::new() };
    let Ok(known) = attributes(machine, &bios) else { return Vec::new() };
    let mut unknown = Vec::new();
    for attribute in wanted.iter().filter(|attribute| !known.keys().any(|name| attribute.fits(name))) {
        let nearest = types::nearest(attribute.name, known.keys().map(String::as_str));
        let hint = nearest.map(|name| format!(", did you mean `{name}`?")).unwrap_or_default();
        let what = format!("the BIOS attribute `{}` of the vendor tables, which is skipped{hint}", attribute.name);
        unknown.push(machine.call.unsupported(what));
    }
    unknown
}

/// Resets all settings to their defaults, from the next boot on.
pub(crate) async fn reset(machine: &Machine<'_>) -> Result<(), BmcError> {
    if machine.class == Class::Viking {
        let service = firmware::service(machine).await?;
        let action = machine.action(&service, "NvidiaUpdateService.ClearNVRAM").await?;
        let target = machine.call.member(&service.below("FirmwareInventory"), "HostBIOS_0").await?;
        let body = json!({ "Targets": [target] });
        return machine.post(&action.target, &body).await.map(drop);
    }
    let bios = machine.bios().await?.ok_or_else(|| machine.call.unsupported("BIOS settings"))?;
    if let Some((name, value)) = vendors::defaults(machine.class) {
        let Some(present) = attributes(machine, &bios)?.get(name) else {
            return Err(machine.call.unsupported(format!("BIOS defaults: {} has no `{name}`", bios.path)));
        };
        let body = json!({ "Attributes": { name: setup::spelled(value, present) } });
        return machine.patch(&Machine::settings_path(&bios), &body).await.map(drop);
    }
    let action = match machine.action(&bios, "Bios.ResetBios").await {
        Err(BmcError::Unsupported { .. }) => {
            let settings = machine.call.get(&Machine::settings_path(&bios)).await?;
            machine.action(&settings, "Bios.ResetBios").await?
        }
        action => action?,
    };
    let body = if machine.class == Class::LenovoXcc { json!({ "ResetType": "Reset" }) } else { json!({}) };
    machine.post(&action.target, &body).await.map(drop)
}
