//! Finds what would keep a controller from starting, without changing anything. It can run beside a controller.

use std::{fs, io, net::SocketAddr, path::Path};

use app::{
    RulePacks,
    rule_packs::{Baseline, prove_for_start, turn_unset_switches_off},
};
use fleet::{Config, config::without_passwords};
use rustix::fs::{Access, access};
use store::{Inspected, LeaderLease, Replica, Store};

use super::{
    boot_service, check_addresses, check_logins, check_rule_settings,
    checked::Checked,
    error::ServeError,
    first_release, fit, identities, inputs, management_dhcp, missing_services,
    new_site::{self, NewSiteError},
    own_address, rehearsal, services,
    site_input::SiteInput,
    sockets::cannot_listen,
    standby,
    this_machine::ThisMachine,
};
use crate::{access::Gatekeeper, listen::TlsFiles};

/// What the caller of a check reads.
#[derive(Clone, Copy, PartialEq, Eq)]
pub(super) enum Wanted {
    Everything,
    /// The proofs of the active pack are left out, because they take long and can only warn.
    Faults,
}

/// Checks each part of a configuration, with all files that it names. The start is rehearsed in memory, on a copy of
/// the database.
pub async fn check_config(config: &Config) -> Vec<(&'static str, Checked)> {
    match inputs::read_site_file(config).await {
        Ok(file) => match Box::pin(own_address::with_own_address(config)).await {
            Ok(config) => check_with(&config, Ok(file.as_ref()), Wanted::Everything).await,
            Err(error) => vec![("boot", Checked::Wrong(error))],
        },
        Err(error) => check_with(config, Err(error), Wanted::Everything).await,
    }
}

/// The same with the result of reading the site file.
pub(super) async fn check_with(
    config: &Config,
    file: Result<Option<&SiteInput>, ServeError>,
    wanted: Wanted,
) -> Vec<(&'static str, Checked)> {
    let mut found: Vec<_> = addresses(config).map(|(key, address)| (key, listening(address))).collect();
    found.extend(shared_ports(config));
    found.extend(config.address_file.as_deref().map(|file| ("address_file", has_directory(file).into())));
    let gatekeeper = keep(&mut found, "clients", clients(config), |(_, who)| who.clone());
    let invalid = gatekeeper.iter().flat_map(|(gatekeeper, _)| gatekeeper.invalid_revocations());
    found.extend(invalid.map(|warning| ("access.refused", Checked::Warning(warning))));
    // Invalid files are a fault of `clients`.
    let ending = identities::tls_files(config).ok().flatten().map(|tls| tls.warnings(types::Timestamp::now()));
    found.extend(ending.into_iter().flatten().map(|warning| ("certificates", Checked::Warning(warning))));
    let bmc = inputs::redfish(config, LeaderLease::default()).map(|_| match &config.bmc.ca {
        Some(_) => "certificates of BMCs are checked".to_owned(),
        None => "TLS keys of BMCs are remembered at first contact".to_owned(),
    });
    found.push(("bmc", bmc.into()));
    // An invalid file is a fault of `bmc`.
    if let Some(path) = config.bmc.vendor_tables.as_deref()
        && let Ok(tables) = bmc::VendorTables::read(path)
    {
        let models = format!("{} describes {} models", shown(Some(path)), tables.names().count());
        found.push(("bmc.vendor_tables", Ok::<_, ServeError>(models).into()));
    }
    found.push(match (&config.firmware.catalogue, inputs::read_firmware(config)) {
        (None, Ok(_)) => ("firmware", Checked::Skipped("there is no catalogue")),
        (path, read) => ("firmware", read.map(|_| shown(path.as_deref())).into()),
    });
    found.extend(missing_for_new_hosts(config));
    let of_firmware = config.firmware.catalogue.as_deref().and_then(app::Catalogue::ambiguities);
    found.extend(as_warnings("firmware", of_firmware.as_ref()));
    let file = keep(&mut found, "site_file", file, |file| match file {
        Some(file) => format!("{} describes {} hosts", shown(config.site_file.as_deref()), file.hosts.len()),
        None => "there is none".to_owned(),
    });
    let warnings = file.flatten().into_iter().flat_map(|file| file.warnings());
    found.extend(warnings.map(|warning| ("site_file", Checked::Warning(warning))));
    found.extend(as_warnings("site_file", file.flatten().and_then(|file| file.ambiguities.as_ref())));
    if file.flatten().is_some_and(|file| file.network.is_none()) {
        let warning = format!("{} has no `network`: DPUs get no configuration", shown(config.site_file.as_deref()));
        found.push(("site_file", Checked::Warning(warning)));
    }
    let network = file.flatten().and_then(|file| file.network.as_ref());
    found.extend(
        boot_service::check(config, file.flatten().map(|input| &input.file))
            .into_iter()
            .map(|checked| ("boot", checked)),
    );
    let servers = file.flatten().map(|file| file.servers.clone()).unwrap_or_default();
    found.extend(fit::check(config, &servers));
    let of_addresses = check_addresses::check(config, &servers, network, ThisMachine::read().as_ref());
    found.extend(of_addresses.into_iter().map(|checked| ("addresses", checked)));
    found.extend(services::check(config).await);
    found.extend(management_dhcp::check(config, file.flatten().and_then(|file| file.network.as_ref())).await);
    let inspected = database(config, file.flatten()).await;
    let inspected = keep(&mut found, "database", inspected, |inspected| describe(config, inspected.as_ref()));
    let generation = inspected.iter().flatten().map(|inspected| inspected.login_generation).next();
    found.extend(check_logins::check(config, generation).into_iter().map(|checked| ("login_file", checked)));
    let inspected = inspected.flatten();
    let (exists, is_from_first_release) =
        (inspected.is_some(), inspected.as_ref().is_some_and(|found| found.is_from_first_release));
    let kept = is_from_first_release.then(|| first_release::keep_defaults(&mut config.clone())).flatten();
    found.extend(kept.map(|warning| ("bmc", Checked::Warning(warning.to_owned()))));
    let active = inspected.and_then(|inspected| inspected.active_pack);
    let needs_proofs = active.is_none() || wanted == Wanted::Everything;
    let baseline = if active.is_some() { Baseline::Itself } else { Baseline::FirstStart };
    let rules = RulePacks::check(active, &inputs::rule_settings(config)).map_err(ServeError::Rules);
    let rules = keep(&mut found, "rules", rules, |(rules, _)| format!("{:.12} loads", rules.hash()));
    let Some((rules, warnings)) = rules else {
        found.push(("hosts", Checked::Skipped(NO_REHEARSAL)));
        return found;
    };
    found.extend(warnings.into_iter().map(|warning| ("rules", Checked::Warning(warning))));
    if needs_proofs {
        match prove_for_start(&rules, baseline, config.rules.as_deref(), &config.interlocks.exempt_rules) {
            Ok(unproved) => {
                found.extend(unproved.iter().map(|warning| ("rules", Checked::Warning(warning.to_string()))))
            }
            Err(refusal) => found.push(("rules", Checked::Wrong(refusal.into()))),
        }
    }
    found.extend(check_rule_settings::failing_guards(config, &rules).map(|fault| (check_rule_settings::PART, fault)));
    let mut switches = config.site.clone();
    file.flatten().inspect(|file| file.describe_to(&mut switches));
    let turned_off = is_from_first_release.then(|| turn_unset_switches_off(&mut switches)).flatten();
    let unset = rules.site_warnings(&switches);
    let is_served = |work: &str| gatekeeper.as_ref().is_none_or(|(gatekeeper, _)| gatekeeper.is_served(work));
    let unserved = missing_services::warnings(&rules, &switches, is_served);
    found
        .extend(turned_off.into_iter().chain(unset).chain(unserved).map(|warning| ("site", Checked::Warning(warning))));
    // A login file with a fault cannot be copied, and was named already.
    let has_logins = !found.iter().any(|(part, checked)| *part == "login_file" && matches!(checked, Checked::Wrong(_)));
    let rehearsed = match file {
        Some(file) if exists && has_logins => rehearsal::on_copy(config, file).await,
        Some(Some(file)) => rehearsal::on_empty_site(config, file, rules).await.map(|()| Default::default()),
        _ => {
            found.push(("hosts", Checked::Skipped(NO_REHEARSAL)));
            return found;
        }
    };
    let rehearsed = keep(&mut found, "hosts", rehearsed, |_| "they fit the rules and each other".to_owned());
    let rehearsal::Rehearsed { warnings, network, refused_rules, rule_settings } = rehearsed.unwrap_or_default();
    found.extend(refused_rules.map(|warning| ("rules", Checked::Warning(warning))));
    found.extend(rule_settings.map(|preview| (check_rule_settings::PART, preview)));
    found.extend(warnings.into_iter().map(|warning| ("hosts", Checked::Warning(warning))));
    found.extend(network.into_iter().map(|checked| ("network", checked)));
    found
}

/// Warnings about settings without which a new host does not become ready.
fn missing_for_new_hosts(config: &Config) -> impl Iterator<Item = (&'static str, Checked)> {
    const FIRMWARE: &str = "new DPUs wait until `firmware.dpu_bmc` is set, or `dpus` in `firmware.catalogue`";
    const PASSWORD: &str =
        "new Dell, Lenovo and NVIDIA hosts wait until `bmc.uefi_password_file` or `bmc.uefi_password_command` is set";
    let lacks_firmware = inputs::read_firmware(config).is_ok_and(|catalogue| catalogue.dpus.is_empty());
    let lacks_password = config.bmc.uefi_password_file.is_none() && config.bmc.uefi_password_command.is_empty();
    let missing = [("firmware", lacks_firmware, FIRMWARE), ("bmc", lacks_password, PASSWORD)].into_iter();
    missing.filter(|(_, lacks, _)| *lacks).map(|(part, _, warning)| (part, Checked::Warning(warning.to_owned())))
}

fn as_warnings(part: &'static str, ambiguities: Option<&app::SiteFileError>) -> Vec<(&'static str, Checked)> {
    let text = ambiguities.map(ToString::to_string).unwrap_or_default();
    text.lines().map(|line| (part, Checked::Warning(line.to_owned()))).collect()
}

const NO_REHEARSAL: &str = "needs the site file and the rules";

/// Refuses now what would fail only after a step that cannot be repeated or undone: `--new-site`, or a migration.
pub(super) fn before_writing(config: &Config) -> Result<(), ServeError> {
    // A standby listens already.
    for (_, address) in addresses(config).filter(|_| !config.standby) {
        std::net::TcpListener::bind(address).map_err(|error| cannot_listen(address, &error))?;
    }
    config.address_file.as_deref().map(has_directory).transpose()?;
    inputs::redfish(config, LeaderLease::default()).map(drop)
}

/// Records the result for a part, and returns what other checks need of it.
fn keep<T>(
    found: &mut Vec<(&'static str, Checked)>,
    part: &'static str,
    result: Result<T, ServeError>,
    describe: impl FnOnce(&T) -> String,
) -> Option<T> {
    let (checked, value) = match result {
        Ok(value) => (Checked::Fine(describe(&value)), Some(value)),
        Err(error) => (Checked::Wrong(error), None),
    };
    found.push((part, checked));
    value
}

/// All addresses that the controller listens on, with their keys.
fn addresses(config: &Config) -> impl Iterator<Item = (&'static str, SocketAddr)> {
    let all =
        [("listen", Some(config.listen)), ("metrics_listen", config.metrics_listen), ("ui_listen", config.ui_listen)];
    let boot = ("boot.listen", config.boot.as_ref().map(|boot| boot.listen));
    all.into_iter().chain([boot]).filter_map(|(key, address)| Some((key, address?)))
}

/// The addresses whose port an earlier one has already.
fn shared_ports(config: &Config) -> impl Iterator<Item = (&'static str, Checked)> {
    addresses(config).enumerate().filter_map(|(place, (key, address))| {
        let overlaps = |other: SocketAddr| {
            let is_same_ip = other.ip() == address.ip() || other.ip().is_unspecified() || address.ip().is_unspecified();
            address.port() != 0 && other.port() == address.port() && other.is_ipv4() == address.is_ipv4() && is_same_ip
        };
        let (first, _) = addresses(config).take(place).find(|(_, other)| overlaps(*other))?;
        Some((key, Checked::Wrong(ServeError::Listen { address, fault: format!("`{first}` has that port") })))
    })
}

fn listening(address: SocketAddr) -> Checked {
    match std::net::TcpListener::bind(address) {
        Ok(_) => Checked::Fine(address.to_string()),
        Err(error) if error.kind() == io::ErrorKind::AddrInUse => {
            Checked::Warning(format!("{address} is in use, which is right only if the controller runs"))
        }
        Err(error) => Checked::Wrong(cannot_listen(address, &error)),
    }
}

/// Whether this user can create a file: its directory exists and is writable.
fn has_directory(file: &Path) -> Result<String, ServeError> {
    let directory = file.parent().filter(|parent| !parent.as_os_str().is_empty()).unwrap_or(Path::new("."));
    let fault = |error: io::Error| ServeError::File { path: shown(Some(directory)), fault: error.to_string() };
    fs::read_dir(directory).map_err(fault)?;
    let refused = |error| fault(io::Error::other(format!("it has to be writable: {}", io::Error::from(error))));
    access(directory, Access::WRITE_OK | Access::EXEC_OK).map(|()| shown(Some(file))).map_err(refused)
}

fn clients(config: &Config) -> Result<(Gatekeeper, String), ServeError> {
    let (gatekeeper, issuer) = identities::open(config)?;
    identities::key_reader(config, identities::verifier(config).as_ref())?;
    config.tls.as_ref().map(|tls| TlsFiles::open(tls)?.check_expiry()).transpose()?;
    let who = match (&config.tls, issuer) {
        (_, Some(_)) => "TLS; clients need certificates, and DPUs get theirs here",
        (Some(tls), None) if tls.client_ca.is_some() => "TLS; clients need certificates, and none are signed here",
        (Some(_), None) => "TLS; anybody may do everything",
        (None, None) => "no TLS; anybody may do everything",
    };
    Ok((gatekeeper, who.to_owned()))
}

async fn database(config: &Config, file: Option<&SiteInput>) -> Result<Option<Inspected>, ServeError> {
    if config.standby {
        standby::needs_server(config)?;
    }
    config.read_replica.as_ref().map(|url| Replica::of(&config.database, url)).transpose()?;
    if let Some(path) = config.database.strip_prefix("sqlite:").filter(|path| *path != ":memory:") {
        has_directory(Path::new(path))?;
    }
    config.bmc.login_file.as_deref().map(has_directory).transpose()?;
    let (inspected, url) = (Store::inspect(&config.database).await?, without_passwords(&config.database));
    Store::check_primary(&config.database).await?;
    match &inspected {
        Some(inspected) if inspected.hosts > 0 && config.new_site => Err(NewSiteError::NotNew(url).into()),
        None if new_site::has_hosts(file) && !config.new_site => Err(NewSiteError::NotSaid(url).into()),
        _ => Ok(inspected),
    }
}

fn describe(config: &Config, inspected: Option<&Inspected>) -> String {
    let url = without_passwords(&config.database);
    match inspected {
        None => format!("{url} will be created"),
        Some(Inspected { hosts, migrations_due: 0, .. }) => format!("{url} has {hosts} hosts"),
        Some(Inspected { hosts, .. }) => {
            format!("{url} has {hosts} hosts; the next start migrates it, and older releases cannot use it then")
        }
    }
}

fn shown(path: Option<&Path>) -> String {
    path.map(|path| path.display().to_string()).unwrap_or_default()
}
