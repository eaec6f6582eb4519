//! Checks and opens the DHCP service for BMCs and DPUs.

use app::{
    Site,
    explore::Explorer,
    management_dhcp::{DhcpManager, KeaTemplate, check_with_kea},
};
use fleet::{
    Config, ManagementDhcp,
    network::{Claims, SiteNetwork},
};
use store::Store;

use super::{checked::Checked, error::ServeError};

/// Refuses an invalid template, and prefixes that overlap the site's pools. It needs no database.
pub(super) fn check_settings(config: &Config, network: Option<&SiteNetwork>) -> Result<(), ServeError> {
    let Some(settings) = &config.management_dhcp else { return Ok(()) };
    network.map(|network| settings.check_pools(network)).transpose().map_err(ServeError::ManagementDhcp)?;
    template(config, settings).map(drop)
}

/// Refuses prefixes that overlap a VPC.
pub(super) async fn check_vpcs(config: &Config, store: &Store) -> Result<(), ServeError> {
    let Some(settings) = &config.management_dhcp else { return Ok(()) };
    let site = store.cached().await?;
    let subnets: Claims = settings.subnet_claims().collect();
    let networks = site.networks();
    for vpc in networks.vpcs() {
        if let Some(own) = vpc.claims(0).iter().find_map(|claim| Some(subnets.rival_of(claim)?.resource)) {
            let fault = format!("management_dhcp.subnets: {own} overlaps a prefix of VPC `{}`", vpc.name);
            return Err(ServeError::ManagementDhcp(fault));
        }
    }
    Ok(())
}

/// The result for `check-config`, for which a running Kea checks its configuration.
pub(super) async fn check(config: &Config, network: Option<&SiteNetwork>) -> Option<(&'static str, Checked)> {
    let settings = config.management_dhcp.as_ref()?;
    let unreachable = match check_settings(config, network).and_then(|()| template(config, settings)) {
        Ok(template) => check_with_kea(&template).await.map_err(ServeError::ManagementDhcp),
        Err(error) => Err(error),
    };
    let checked = match unreachable {
        Ok(None) => Checked::Fine(format!("Kea accepts the configuration of {} subnets", settings.subnets.len())),
        Ok(Some(fault)) => Checked::Warning(fault),
        Err(error) => Checked::Wrong(error),
    };
    Some(("management_dhcp", checked))
}

/// The driver, if the controller manages DHCP. It has to be opened before the reconciler runs.
pub(super) async fn open(config: &Config, site: &Site, explorer: &Explorer) -> Result<Option<DhcpManager>, ServeError> {
    let Some(settings) = &config.management_dhcp else { return Ok(None) };
    Ok(Some(DhcpManager::open(site, template(config, settings)?).await?.feeding(explorer.clone())))
}

fn template(config: &Config, settings: &ManagementDhcp) -> Result<KeaTemplate, ServeError> {
    let template = KeaTemplate::open(settings).map_err(ServeError::ManagementDhcp)?;
    match config.boot.as_ref().filter(|boot| boot.hosts_without_dpus) {
        Some(boot) => template.booting_hosts_from(&boot.url.to_string()).map_err(ServeError::ManagementDhcp),
        None => Ok(template),
    }
}
