//! Reads what the configuration names, for a start and for its checks.

use std::sync::Arc;

use app::{Catalogue, RuleSettings, SiteFile};
use bmc::{Gate, Redfish, RedfishSettings};
use fleet::Config;
use store::LeaderLease;

use super::{error::ServeError, tasks::firmware_reload};

pub(super) async fn read_site_file(config: &Config) -> Result<Option<SiteFile>, ServeError> {
    let path = config.site_file.clone();
    let read = tokio::task::spawn_blocking(|| path.map(SiteFile::read).transpose()).await;
    read.map_err(|error| ServeError::Server(error.to_string()))?.map_err(ServeError::SiteFile)
}

pub(super) fn read_firmware(config: &Config) -> Result<Arc<Catalogue>, ServeError> {
    firmware_reload::read(&config.firmware).map(Arc::new).map_err(ServeError::Firmware)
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
    Ok(Redfish::new(&RedfishSettings {
        ca: config.bmc.ca.clone(),
        timeout: config.bmc.timeout(),
        uefi_password: config.bmc.uefi_password()?,
        gate: Gate::new(move || lead.is_held()),
        ..RedfishSettings::default()
    })?
    .with_unknown_as_generic(config.bmc.unknown_is_generic.unwrap_or_default()))
}
