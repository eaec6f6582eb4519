//! Reads what the configuration names, for a start and for its checks.

use std::sync::Arc;

use app::{BmcKeys, Catalogue, RuleSettings, SiteFile};
use bmc::{Gate, Redfish, RedfishSettings, RedfishSetupError, VendorTables};
use fleet::{Config, VirtualFunctions};
use store::{LeaderLease, Store};

use super::{error::ServeError, site_input::SiteInput};

/// A new site is refused here for ambiguous values, before its database is created.
pub(super) async fn read_site_file(config: &Config) -> Result<Option<SiteInput>, ServeError> {
    let Some(path) = config.site_file.clone() else { return Ok(None) };
    let read = tokio::task::spawn_blocking(move || SiteFile::read_whole(&path)).await;
    let whole = read.map_err(|error| ServeError::Server(error.to_string()))?.map_err(ServeError::SiteFile)?;
    match whole.ambiguities {
        Some(ambiguities) if config.new_site => Err(ServeError::SiteFile(ambiguities)),
        ambiguities => Ok(Some(SiteInput { file: whole.file, servers: whole.servers, ambiguities })),
    }
}

pub(super) fn read_firmware(config: &Config) -> Result<Arc<Catalogue>, ServeError> {
    app::drivers::read_catalogue(&config.firmware).map(Arc::new).map_err(ServeError::Firmware)
}

pub(super) fn rule_settings(config: &Config) -> RuleSettings {
    let options = rules::LoadOptions {
        timeouts: config.rule_timeouts.clone(),
        limits: config.rule_limits.clone(),
        ..Default::default()
    };
    RuleSettings {
        switches: config.site.clone(),
        options,
        dir: config.rules.clone(),
        changed_share: config.rules_changed_share,
        replace: config.replace_rules,
    }
}

/// The client of BMCs, which changes nothing unless this controller leads.
pub(super) fn redfish(config: &Config, lead: LeaderLease) -> Result<Redfish, ServeError> {
    let redfish = Redfish::new(&RedfishSettings {
        ca: config.bmc.ca.clone(),
        timeout: config.bmc.timeout(),
        uefi_password: config.bmc.uefi_password()?,
        gate: Gate::new(move || lead.is_held()),
        ..RedfishSettings::default()
    })?
    .with_unknown_as_generic(config.bmc.unknown_is_generic.unwrap_or_default());
    let tables = config.bmc.vendor_tables.as_deref().map(VendorTables::read).transpose();
    Ok(tables.map_err(RedfishSetupError::from)?.into_iter().fold(redfish, Redfish::with_vendor_tables))
}

/// How many virtual functions tenants can request. A site that ran without this limit may have ports for all of them,
/// and DPUs do not report theirs, so it keeps all until it sets a number.
pub(super) async fn virtual_functions(config: &Config, store: &Store) -> Result<VirtualFunctions, ServeError> {
    if let Some(count) = config.instances.virtual_functions {
        return Ok(count);
    }
    // Both came with the same release.
    if !store.read().await?.predates_bmc_keys().await? {
        return Ok(VirtualFunctions::default());
    }
    tracing::warn!(
        "virtual functions 14 and 15 can still be requested, as in earlier releases; unless your HBN has ports for \
         them, add to [instances]: virtual_functions = 14"
    );
    Ok(VirtualFunctions::MAX)
}

/// The remembered TLS keys of BMCs. A site that ran without them only warns of a changed one, until it opts in.
pub(super) async fn bmc_keys(config: &Config, store: &Store) -> Result<Arc<BmcKeys>, ServeError> {
    let predates_keys = store.read().await?.predates_bmc_keys().await?;
    if predates_keys && config.bmc.enforce_keys.is_none() && config.bmc.ca.is_none() {
        tracing::warn!(
            "a BMC whose TLS key has changed still gets its password, as in earlier releases; review `sitectl bmc keys \
             --changed`, and add to [bmc]: enforce_keys = true"
        );
    }
    Ok(Arc::new(BmcKeys::new(store.clone(), config.bmc.enforce_keys.unwrap_or(!predates_keys))))
}

/// A warning for each rule that the settings exempt from the budget of interruptions, and that these rules lack.
pub(super) fn unknown_exempt_rules(config: &Config, rules: &rules::RuleSet) -> Vec<String> {
    let unknown = config.interlocks.exempt_rules.iter().filter(|name| !rules.has_rule(name));
    unknown.map(|name| format!("interlocks.exempt_rules: the active rules have no rule or state `{name}`")).collect()
}
