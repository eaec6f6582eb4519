//! Boot order, and what to boot once. For [`crate::service`].

use std::collections::BTreeSet;

use serde_json::{Value, json};

use crate::{
    BmcError, Class, idrac,
    lenovo_nics::NicOrder,
    machine::Machine,
    transport::{Answer, Resource, id_of},
};

/// A Redfish boot option.
#[derive(Debug, Clone, PartialEq, Eq)]
struct BootOption {
    reference: String,
    display: String,
    path: String,
    /// Where to enable it, if it is disabled: the machine skips it then.
    disabled_at: Option<String>,
}

/// Maximum number of boot options to read. Real machines have fewer.
const MAX_OPTIONS: usize = 64;

async fn option_paths(machine: &Machine<'_>, system: &Resource) -> Result<Vec<String>, BmcError> {
    let Some(collection) = system.link("Boot/BootOptions") else { return Ok(Vec::new()) };
    Ok(machine.call.members(&collection).await?.into_iter().take(MAX_OPTIONS).collect())
}

/// None if it is listed, but gone.
async fn option(machine: &Machine<'_>, path: &str) -> Result<Option<BootOption>, BmcError> {
    Ok(machine.call.find(path).await?.map(|option| {
        let text = |name: &str| option.body[name].as_str().unwrap_or_default().to_owned();
        BootOption {
            reference: text("BootOptionReference"),
            display: format!("{} {}", text("DisplayName"), text("Alias")),
            path: text("UefiDevicePath"),
            disabled_at: (option.body["BootOptionEnabled"] == false).then(|| Machine::settings_path(&option)),
        }
    }))
}

/// Reads options until one is wanted: machines have thirty, and each is a request.
async fn find(
    machine: &Machine<'_>,
    paths: &[String],
    wanted: impl Fn(&BootOption) -> bool,
) -> Result<Option<BootOption>, BmcError> {
    for path in paths {
        if let Some(found) = option(machine, path).await?.filter(&wanted) {
            return Ok(Some(found));
        }
    }
    Ok(None)
}

async fn options(machine: &Machine<'_>, system: &Resource) -> Result<Vec<BootOption>, BmcError> {
    let mut options = Vec::new();
    for path in option_paths(machine, system).await? {
        options.extend(option(machine, &path).await?);
    }
    Ok(options)
}

/// A boot option whose device path names a network port.
pub(crate) struct NetworkOption {
    /// In lower case.
    pub(crate) mac: String,
    pub(crate) is_http: bool,
    /// A server's only USB port with a MAC address is its link to the BMC.
    pub(crate) is_usb: bool,
}

pub(crate) async fn network_options(machine: &Machine<'_>, system: &Resource) -> Result<Vec<NetworkOption>, BmcError> {
    let of_network = |option: &BootOption| {
        let (_, digits) = option.path.split_once("MAC(")?;
        let bytes: Option<Vec<&str>> = (0..6).map(|byte| digits.get(2 * byte..2 * byte + 2)).collect();
        let mac = bytes?.join(":").to_ascii_lowercase();
        let is_usb = option.path.to_ascii_uppercase().contains("/USB(");
        Some(NetworkOption { is_http: boots_over(machine.class, option, &mac), is_usb, mac })
    };
    Ok(options(machine, system).await?.iter().filter_map(of_network).collect())
}

/// MACs in the device paths of the boot options, in lower case, each once.
pub(crate) async fn macs(machine: &Machine<'_>, system: &Resource) -> Result<Vec<String>, BmcError> {
    let macs: BTreeSet<String> = network_options(machine, system).await?.into_iter().map(|option| option.mac).collect();
    Ok(macs.into_iter().collect())
}

/// Whether the option boots over HTTP and IPv4 from the NIC with this MAC.
fn boots_over(class: Class, option: &BootOption, mac: &str) -> bool {
    let (display, path) = (option.display.to_uppercase(), option.path.to_uppercase());
    let spellings = [":", "", "_", "-"].map(|separator| mac.to_uppercase().replace(':', separator));
    match class {
        // An iDRAC only names the device; a BIOS setting says which NIC that is.
        Class::Dell => display.starts_with("HTTP DEVICE 1"),
        Class::BlueField => display.starts_with("UEFI HTTPV4") || display.contains("NET-OOB-IPV4-HTTP"),
        _ => {
            let of_nic = spellings.iter().any(|mac| display.contains(mac) || path.contains(mac));
            let http = display.contains("HTTP") || path.contains("URI(");
            let ipv4 = display.contains("IPV4") || display.contains("HTTPV4") || path.contains("IPV4(");
            of_nic && http && ipv4
        }
    }
}

/// Whether the machine boots from the NIC with this MAC first.
pub(crate) async fn is_first(machine: &Machine<'_>, mac: Option<&str>) -> Result<bool, BmcError> {
    let system = machine.system().await?;
    let paths = option_paths(machine, &system).await?;
    if paths.is_empty() && machine.class == Class::Generic {
        machine.known_class("what it boots first")?;
        // Without boot options, no order can be wrong.
        return Ok(true);
    }
    let mac = mac.ok_or_else(|| no_mac(machine))?;
    let unread = || machine.call.unexpected(format!("{} does not show what boots first", system.path));
    // An XCC's order can begin with an entry that is none of its options, and so is not the network.
    let is_unlisted = |first: &&str| !paths.is_empty() && !paths.iter().any(|path| first.ends_with(id_of(path)));
    let begins_unlisted = machine.class == Class::LenovoXcc && order_of(&system).first().is_some_and(is_unlisted);
    let first = first_of(machine, &system, paths).await?;
    if begins_unlisted && first.is_none() {
        return Ok(false);
    }
    if machine.class == Class::Supermicro
        && !first.as_ref().is_some_and(|first| boots_over(machine.class, first, mac))
        && let Some(fixed) = fixed_order(machine, &system).await?
    {
        let front = |name: &str| fixed.body[name][0].as_str().unwrap_or_default();
        return Ok(is_network(front("FixedBootOrder")) && is_of_nic(front("UEFINetwork"), mac));
    }
    let first = &first.ok_or_else(unread)?;
    match machine.class {
        _ if first.disabled_at.is_some() => Ok(false),
        Class::LenovoXcc if !first.display.contains("Network") => Ok(false),
        Class::LenovoXcc => Ok(NicOrder::read(machine, &system).await?.first().is_some_and(|nic| is_of_nic(nic, mac))),
        class => Ok(boots_over(class, first, mac)),
    }
}

fn no_mac(machine: &Machine<'_>) -> BmcError {
    machine.call.unexpected("the boot NIC is unknown: name it with `sitectl host update HOST --mac MAC`".into())
}

/// The first option in the boot order. Some BMCs have no usable `BootOrder`, but list the options in that order.
async fn first_of(
    machine: &Machine<'_>,
    system: &Resource,
    mut paths: Vec<String>,
) -> Result<Option<BootOption>, BmcError> {
    let first_listed: Vec<String> = paths.iter().take(1).cloned().collect();
    if let Some(first) = order_of(system).first().copied() {
        // Most BMCs give `Boot001A` that id, or `001A`.
        paths.sort_by_key(|path| !first.ends_with(id_of(path)));
        let found = find(machine, &paths, |option| option.reference == first).await?;
        if found.is_some() || machine.class == Class::LenovoXcc {
            return Ok(found);
        }
    }
    match machine.class {
        Class::Dell | Class::LenovoXcc | Class::Supermicro => find(machine, &first_listed, |_| true).await,
        _ => Ok(None),
    }
}

/// The references in a system's `BootOrder`.
fn order_of(system: &Resource) -> Vec<&str> {
    system.body["Boot"]["BootOrder"].as_array().into_iter().flatten().filter_map(Value::as_str).collect()
}

/// The boot order with this option first.
fn with_first<'a>(order: Vec<&'a str>, option: &'a BootOption) -> Vec<&'a str> {
    let others = order.into_iter().filter(|reference| **reference != option.reference);
    std::iter::once(&*option.reference).chain(others).collect()
}

/// Enables an option that is disabled. Returns the job, if there is one.
async fn enable(machine: &Machine<'_>, option: &BootOption) -> Result<Option<String>, BmcError> {
    let Some(path) = &option.disabled_at else { return Ok(None) };
    let answer = machine.patch(path, &json!({ "BootOptionEnabled": true })).await?;
    Ok(answer.task(&machine.call).map(|task| job_id(&task)))
}

/// [`boots_over`] for an entry of a vendor's own list of NICs.
fn is_of_nic(entry: &str, mac: &str) -> bool {
    let option =
        BootOption { reference: String::new(), display: entry.to_owned(), path: String::new(), disabled_at: None };
    boots_over(Class::Generic, &option, mac)
}

/// Whether an entry of a Supermicro's kinds of devices is the network.
fn is_network(kind: &str) -> bool {
    kind.starts_with("UEFI Network")
}

pub(crate) fn no_option(machine: &Machine<'_>, mac: &str) -> BmcError {
    machine.call.unexpected(format!("no boot option over HTTP and IPv4 from the NIC {mac} yet"))
}

/// Makes the machine boot from the NIC with this MAC first, unless it already does. Returns the job, if there is one.
pub(crate) async fn put_first(machine: &Machine<'_>, mac: Option<&str>) -> Result<Option<String>, BmcError> {
    match is_first(machine, mac).await {
        Ok(true) => return Ok(None),
        // If the order cannot be read, setting it may still work.
        Ok(false) | Err(BmcError::Unexpected { .. }) => {}
        Err(error) => return Err(error),
    }
    let mac = mac.ok_or_else(|| no_mac(machine))?;
    let system = machine.system().await?;
    if machine.class == Class::LenovoXcc {
        return lenovo_first(machine, &system, mac).await.map(|()| None);
    }
    let paths = option_paths(machine, &system).await?;
    let Some(wanted) = find(machine, &paths, |option| boots_over(machine.class, option, mac)).await? else {
        return fixed_first(machine, &system, mac, no_option(machine, mac)).await;
    };
    let job = enable(machine, &wanted).await?;
    // An iDRAC's pending job blocks further changes, so the order is left to the try after it.
    let is_blocked = machine.class == Class::Dell && job.is_some();
    if is_blocked || wanted.disabled_at.is_some() && order_of(&system).first() == Some(&wanted.reference.as_str()) {
        return Ok(job);
    }
    let order = with_first(if machine.class == Class::Dell { Vec::new() } else { order_of(&system) }, &wanted);
    let at_settings = !matches!(machine.class, Class::Dell | Class::Hpe | Class::Supermicro);
    match patch(machine, &system, at_settings, &json!({ "BootOrder": order })).await {
        Ok(answer) => Ok(answer.task(&machine.call).map(|task| job_id(&task))),
        Err(error @ BmcError::Refused { status: 400, .. }) => fixed_first(machine, &system, mac, error).await,
        Err(error) => Err(error),
    }
}

/// For Supermicros without `BootOrder`: they order kinds of devices, and then the network devices.
async fn fixed_order(machine: &Machine<'_>, system: &Resource) -> Result<Option<Resource>, BmcError> {
    match machine.class {
        Class::Supermicro => machine.call.find(&system.below("Oem/Supermicro/FixedBootOrder")).await,
        _ => Ok(None),
    }
}

/// Puts the NIC first in that order, which needs no job. `otherwise` is the error of a machine without such an order.
async fn fixed_first(
    machine: &Machine<'_>,
    system: &Resource,
    mac: &str,
    otherwise: BmcError,
) -> Result<Option<String>, BmcError> {
    let Resource { path, body: present, .. } = fixed_order(machine, system).await?.ok_or(otherwise)?;
    let first = |name: &str, wanted: &dyn Fn(&str) -> bool| -> Vec<String> {
        let all: Vec<String> =
            present[name].as_array().into_iter().flatten().filter_map(Value::as_str).map(str::to_owned).collect();
        let (front, back): (Vec<_>, Vec<_>) = all.into_iter().partition(|entry| wanted(entry));
        front.into_iter().chain(back).collect()
    };
    let nics = first("UEFINetwork", &|entry| is_of_nic(entry, mac));
    if !nics.first().is_some_and(|entry| is_of_nic(entry, mac)) {
        return Err(no_option(machine, mac));
    }
    let body = json!({ "FixedBootOrder": first("FixedBootOrder", &is_network), "UEFINetwork": nics });
    machine.patch(&path, &body).await.map(|_| None)
}

/// A Lenovo orders kinds of devices, and then the NICs. Each order is written only if it is wrong.
async fn lenovo_first(machine: &Machine<'_>, system: &Resource, mac: &str) -> Result<(), BmcError> {
    let nics = NicOrder::read(machine, system).await?;
    let options = options(machine, system).await?;
    let network = options.iter().find(|option| option.display.contains("Network"));
    let network = network.ok_or_else(|| no_option(machine, mac))?;
    if !nics.first().is_some_and(|nic| is_of_nic(nic, mac)) {
        let (path, body) = nics.with_first(|nic| is_of_nic(nic, mac)).ok_or_else(|| no_option(machine, mac))?;
        machine.patch(&path, &body).await?;
    }
    enable(machine, network).await?;
    let mut order = order_of(system);
    if order.first() == Some(&network.reference.as_str()) {
        return Ok(());
    }
    if order.is_empty() {
        order = options.iter().map(|option| &*option.reference).collect();
    }
    let body = json!({ "Boot": { "BootOrder": with_first(order, network) } });
    machine.patch(&Machine::settings_path(system), &body).await.map(drop)
}

/// Changes boot settings at the system or at its settings object: some BMCs accept that at only one of them.
async fn patch(machine: &Machine<'_>, system: &Resource, at_settings: bool, boot: &Value) -> Result<Answer, BmcError> {
    let mut places = vec![system.path.clone(), Machine::settings_path(system)];
    places.dedup();
    if at_settings {
        places.reverse();
    }
    let mut refused = None;
    for place in places {
        match machine.patch(&place, &json!({ "Boot": boot })).await {
            Err(error @ BmcError::Refused { status: 400 | 404 | 405, .. }) => drop(refused.get_or_insert(error)),
            done => return done,
        }
    }
    Err(refused.unwrap_or_else(|| machine.call.unsupported("boot settings")))
}

/// Sets the boot order, by the boot options' references.
pub(crate) async fn put_in_order(machine: &Machine<'_>, order: &[String]) -> Result<(), BmcError> {
    patch(machine, &machine.system().await?, true, &json!({ "BootOrder": order })).await.map(drop)
}

/// Puts NICs first in an iLO's order of kinds of devices, if its BIOS has one.
pub(crate) async fn hpe_network_first(machine: &Machine<'_>, bios: &Resource) -> Result<(), BmcError> {
    const ORDER: &str = "PersistentBootConfigOrder";
    if bios.body["Oem"]["Hpe"].is_null() {
        return Ok(());
    }
    let path = bios.link("Oem/Hpe/Links/Boot").unwrap_or_else(|| bios.below("oem/hpe/boot"));
    let Some(boot) = machine.call.find(&path).await? else { return Ok(()) };
    let mut order: Vec<&str> = boot.body[ORDER].as_array().into_iter().flatten().filter_map(Value::as_str).collect();
    let is_other = |entry: &str| !entry.to_ascii_lowercase().contains("nic.");
    if order.is_sorted_by_key(|entry| is_other(entry)) {
        return Ok(());
    }
    order.sort_by_key(|entry| is_other(entry));
    let settings = boot.link("@Redfish.Settings/SettingsObject").unwrap_or_else(|| boot.below("settings"));
    machine.patch(&settings, &json!({ ORDER: order })).await.map(drop)
}

/// Ends a lasting override of the boot source, which would count more than the boot order.
pub(crate) async fn end_override(machine: &Machine<'_>) -> Result<(), BmcError> {
    let system = machine.system().await?;
    let boot = &system.body["Boot"];
    if boot["BootSourceOverrideEnabled"] != "Continuous" || boot["BootSourceOverrideTarget"] == "None" {
        return Ok(());
    }
    let ended = json!({ "BootSourceOverrideTarget": "None", "BootSourceOverrideEnabled": "Disabled" });
    patch(machine, &system, overrides_at_settings(machine.class), &ended).await.map(drop)
}

fn overrides_at_settings(class: Class) -> bool {
    matches!(class, Class::BlueField | Class::Grace | Class::Viking | Class::Generic)
}

/// Makes only the next boot a UEFI HTTP boot. The mode is included if the BMC shows one, and left out if it refuses
/// that.
pub(crate) async fn once_over_http(machine: &Machine<'_>) -> Result<(), BmcError> {
    let system = machine.system().await?;
    if machine.class == Class::Dell {
        return idrac::boot_once_over_http(machine, &system).await;
    }
    let at_settings = overrides_at_settings(machine.class);
    let boot = json!({ "BootSourceOverrideTarget": "UefiHttp", "BootSourceOverrideEnabled": "Once" });
    let shows_mode = !system.body["Boot"]["BootSourceOverrideMode"].is_null();
    if shows_mode && machine.class != Class::Grace {
        let mut with_mode = boot.clone();
        with_mode["BootSourceOverrideMode"] = "UEFI".into();
        match patch(machine, &system, at_settings, &with_mode).await {
            Err(BmcError::Refused { status: 400, .. }) => {}
            done => return done.map(drop),
        }
    }
    patch(machine, &system, at_settings, &boot).await.map(drop)
}

/// The id of a job from its path.
pub(crate) fn job_id(path: &str) -> String {
    id_of(path).to_owned()
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn the_option_of_a_nic_is_found_however_a_vendor_writes_it() {
        let mac = "9c:63:c0:a1:b2:c3";
        for (class, display, path, found) in [
            (Class::Hpe, "Slot 5 : NVIDIA - HTTP(S) (IPv4) 9C:63:C0:A1:B2:C3", "", true),
            (Class::Ami, "UEFI: HTTP IPv4 Nvidia NIC (9C63C0A1B2C3)", "", true),
            (Class::Grace, "UEFI HTTPv4 (MAC:9C63C0A1B2C3)", "", true),
            (Class::Grace, "entry 7", "PciRoot(0x6)/MAC(9C63C0A1B2C3,0x1)/IPv4(0.0.0.0)/Uri()", true),
            (Class::Grace, "UEFI HTTPv6 (MAC:9C63C0A1B2C3)", "", false),
            (Class::Hpe, "PXE (IPv4) 9C:63:C0:A1:B2:C3", "", false),
            (Class::Hpe, "HTTP(S) (IPv4) 9C:63:C0:A1:B2:FF", "", false),
            (Class::Dell, "HTTP Device 1: NVIDIA Network Adapter", "", true),
            (Class::BlueField, "UEFI HTTPv4 (MAC:AABB)", "", true),
        ] {
            let option = BootOption {
                reference: "Boot0001".into(),
                display: display.into(),
                path: path.into(),
                disabled_at: None,
            };
            assert_eq!(boots_over(class, &option, mac), found, "{class:?} {display} {path}");
        }
    }
}
