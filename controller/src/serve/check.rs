//! Finds what would keep a controller from starting, without changing anything. It can run beside a controller.

use std::{fs, io, net::SocketAddr, path::Path, sync::Arc};

use rules::RuleSet;
use rustix::fs::{Access, access};

use super::{
    NewSiteError, ServeError, check_logins, identities, missing_services, new_site, open_site, redfish, standby,
};
use crate::{
    Config, DirtyHosts, RulePacks, SiteFile,
    access::Gatekeeper,
    config::without_passwords,
    listen::TlsFiles,
    store::{Inspected, Lead, Replica, Store},
};

/// What was found of one part of the configuration.
#[derive(Debug)]
pub enum Checked {
    /// It can be used; the text says what it is.
    Fine(String),
    /// It can be used, but is probably not what was meant.
    Warning(String),
    /// It was not looked at, for this reason.
    Skipped(&'static str),
    /// A controller would not start with it, or not use it.
    Wrong(ServeError),
}

impl From<Result<String, ServeError>> for Checked {
    fn from(result: Result<String, ServeError>) -> Self {
        result.map_or_else(Self::Wrong, Self::Fine)
    }
}

/// Checks each part of a configuration, with all files that it names. The site file is tried on a database in memory.
pub async fn check_config(config: &Config) -> Vec<(&'static str, Checked)> {
    let mut found: Vec<_> = addresses(config).map(|(key, address)| (key, listening(address))).collect();
    found.extend(config.address_file.as_deref().map(|file| ("address_file", has_directory(file).into())));
    let gatekeeper = keep(&mut found, "clients", clients(config), |(_, who)| who.clone());
    let invalid = gatekeeper.iter().flat_map(|(gatekeeper, _)| gatekeeper.invalid_revocations());
    found.extend(invalid.map(|warning| ("access.refused", Checked::Warning(warning))));
    let bmc = redfish(config, Lead::default()).map(|_| match &config.bmc.ca {
        Some(_) => "certificates of BMCs are checked".to_owned(),
        None => "certificates of BMCs are not checked".to_owned(),
    });
    found.push(("bmc", bmc.into()));
    found.push(match (&config.firmware.catalogue, open_site::read_firmware(config)) {
        (None, Ok(_)) => ("firmware", Checked::Skipped("there is no catalogue")),
        (path, read) => ("firmware", read.map(|_| shown(path.as_deref())).into()),
    });
    let file = open_site::read_site_file(config).await;
    let file = keep(&mut found, "site_file", file, |file| match file {
        Some(file) => format!("{} describes {} hosts", shown(config.site_file.as_deref()), file.hosts.len()),
        None => "there is none".to_owned(),
    });
    let warnings = file.iter().flatten().flat_map(SiteFile::warnings);
    found.extend(warnings.map(|warning| ("site_file", Checked::Warning(warning))));
    let inspected = database(config, file.as_ref().and_then(Option::as_ref)).await;
    let inspected = keep(&mut found, "database", inspected, |inspected| describe(config, inspected.as_ref()));
    let generation = inspected.iter().flatten().map(|inspected| inspected.login_generation).next();
    found.extend(check_logins::check(config, generation).into_iter().map(|checked| ("login_file", checked)));
    let active = inspected.flatten().and_then(|inspected| inspected.active_pack);
    let rules = RulePacks::check(active, &open_site::rule_settings(config)).map_err(ServeError::Rules);
    let rules = keep(&mut found, "rules", rules, |rules| format!("{:.12} loads", rules.hash()));
    if let Some(rules) = &rules {
        let unset = rules.unset_switches(&config.site).into_iter().map(|unset| unset.to_string());
        let is_served = |work: &str| gatekeeper.as_ref().is_none_or(|(gatekeeper, _)| gatekeeper.is_served(work));
        let unserved = missing_services::warnings(rules, &config.site, is_served);
        found.extend(unset.chain(unserved).map(|warning| ("site", Checked::Warning(warning))));
    }
    found.push(match (file, rules) {
        (Some(Some(file)), Some(rules)) => ("hosts", rehearse(config, &file, rules).await.into()),
        _ => ("hosts", Checked::Skipped("needs the site file and the rules")),
    });
    found
}

/// Refuses now what would fail only after the hosts of a new site are stored: `--new-site` could not be repeated then.
pub(super) fn before_first_start(config: &Config) -> Result<(), ServeError> {
    // A standby listens already.
    for (_, address) in addresses(config).filter(|_| !config.standby) {
        std::net::TcpListener::bind(address).map_err(|error| cannot_listen(address, &error))?;
    }
    config.address_file.as_deref().map(has_directory).transpose()?;
    redfish(config, Lead::default()).map(drop)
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
    all.into_iter().filter_map(|(key, address)| Some((key, address?)))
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

fn cannot_listen(address: SocketAddr, error: &io::Error) -> ServeError {
    ServeError::Listen { address, fault: error.to_string() }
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
    config.tls.as_ref().map(|tls| TlsFiles::open(tls, issuer.is_some())?.check_expiry()).transpose()?;
    let who = match (&config.tls, issuer) {
        (_, Some(_)) => "TLS; clients need certificates, and DPUs get theirs here",
        (Some(tls), None) if tls.client_ca.is_some() => "TLS; clients need certificates, and none are signed here",
        (Some(_), None) => "TLS; anybody may do everything",
        (None, None) => "no TLS; anybody may do everything",
    };
    Ok((gatekeeper, who.to_owned()))
}

async fn database(config: &Config, file: Option<&SiteFile>) -> Result<Option<Inspected>, ServeError> {
    if config.standby {
        standby::needs_server(config)?;
    }
    config.read_replica.as_ref().map(|url| Replica::of(&config.database, url)).transpose()?;
    if let Some(path) = config.database.strip_prefix("sqlite:").filter(|path| *path != ":memory:") {
        has_directory(Path::new(path))?;
    }
    config.bmc.login_file.as_deref().map(has_directory).transpose()?;
    let (inspected, url) = (Store::inspect(&config.database).await?, without_passwords(&config.database));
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

/// Imports the site file into an empty site in memory.
async fn rehearse(config: &Config, file: &SiteFile, rules: RuleSet) -> Result<String, ServeError> {
    let store = Store::open("sqlite::memory:").await?;
    let settings = open_site::rule_settings(config);
    let packs = RulePacks::resume(store.clone(), DirtyHosts::default(), settings, Arc::new(rules));
    let imported = open_site::import_site_file(&store, file.network.as_ref(), Some(file), &packs).await;
    store.close().await;
    imported.map(|()| "they fit the rules and each other".to_owned())
}

fn shown(path: Option<&Path>) -> String {
    path.map(|path| path.display().to_string()).unwrap_or_default()
}
