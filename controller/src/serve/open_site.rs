//! Opens a site: takes the leader lock of its database, loads the rules, and imports the site file.

use std::{fs, sync::Arc};

use app::Site;
use tracing::{info, warn};

use super::{
    ServeError, check,
    new_site::{self, without_deleted},
    tasks::firmware_reload,
};
use crate::{
    Catalogue, Config, RulePacks, RuleSettings, SiteFile, SpecFault, Timestamp, add_hosts, check_hosts,
    inventory::{check_dpus_in_time, give_missing_addresses},
    network::{EXPOSED, SiteNetwork, adopt_settings},
    store::{LeaderLock, Networks, Patience, Replica, Store, Virtualization},
};

/// An open site, which only this process changes.
pub(super) struct OpenSite {
    pub(super) site: Site,
    pub(super) lock: LeaderLock,
    /// Firmware that machines should have.
    pub(super) firmware: Arc<Catalogue>,
}

/// Opens the site; a standby waits for that as long as it takes.
pub(super) async fn open(config: &Config) -> Result<OpenSite, ServeError> {
    if config.new_site {
        check::before_first_start(config)?;
    }
    let written_at = || fs::metadata(config.site_file.as_ref()?).and_then(|file| file.modified()).ok();
    let (first_written_at, mut firmware) = (written_at(), read_firmware(config)?);
    // Now, so that a standby does not find a mistake only when it is needed.
    let replica = config.read_replica.as_ref().map(|url| Replica::of(&config.database, url)).transpose()?;
    let (mut site_file, (store, lock)) = read_file_and_database(config).await?;
    let store = store.with_replica(replica);
    let mut is_imported = false;
    // A standby may have waited for weeks: what it has read must not replace anything.
    if config.standby {
        firmware = read_firmware(config)?;
        is_imported = written_at() == first_written_at && has_all_of(&store, site_file.as_ref()).await?;
        if !is_imported {
            site_file = read_site_file(config).await?;
        }
    }
    let network = site_file.as_ref().and_then(|file| file.network.clone()).map(Arc::new);
    if network.is_none() {
        warn!("there is no site file with `network`: DPUs cannot be configured");
    }
    let filled = async {
        store.load_pause().await?;
        new_site::check(&store, site_file.as_ref(), config.new_site).await?;
        let site = Site::open(store.clone(), network.clone(), rule_settings(config)).await?;
        import_site_file(&store, network.as_deref(), site_file.as_ref().filter(|_| !is_imported), site.packs()).await?;
        Ok::<_, ServeError>(site)
    };
    let site = match filled.await {
        Ok(site) => site,
        Err(error) => {
            store.discard_if_unused().await;
            return Err(error);
        }
    };
    if store.is_new() && !config.new_site {
        let database = store.shown();
        warn!(database, "a NEW, EMPTY database was made; if the site has one already, stop and mend `database`");
    }
    if store.paused_since().is_some() {
        warn!("the database was restored: no host is acted on, and nothing is allocated, until `sitectl resume`");
    }
    if !store.read().await?.has_had_dpus().await? {
        warn!("the site knows no DPU at all: it configures none, and makes none isolate its host");
    }
    Ok(OpenSite { site, lock, firmware })
}

/// Each takes seconds on a large site, so both are read at once. But a fault in the site file must leave nothing behind: it
/// comes first if the database would be created or migrated, or is on a server, where a standby may wait for it.
async fn read_file_and_database(config: &Config) -> Result<(Option<SiteFile>, (Store, LeaderLock)), ServeError> {
    let database = async {
        let patience = if config.standby { Patience::Standby } else { Patience::UntilStopped };
        let (logins, lost) = (config.bmc.login_file.clone(), config.accept_lost_logins);
        let (store, lock) = Store::open_to_lead_accepting(&config.database, logins, patience, lost).await?;
        store.cached().await?;
        Ok((store, lock))
    };
    if config.database.starts_with("sqlite:") && Store::is_up_to_date(&config.database).await {
        return tokio::try_join!(read_site_file(config), database);
    }
    let file = read_site_file(config).await?;
    new_site::refuse_missing(&config.database, file.as_ref(), config.new_site)?;
    super::upgrade::prepare(config).await?;
    Ok((file, database.await?))
}

pub(super) async fn read_site_file(config: &Config) -> Result<Option<SiteFile>, ServeError> {
    let path = config.site_file.clone();
    let read = tokio::task::spawn_blocking(|| path.map(SiteFile::read).transpose()).await;
    read.map_err(|error| ServeError::Server(error.to_string()))?.map_err(ServeError::SiteFile)
}

pub(super) fn read_firmware(config: &Config) -> Result<Arc<Catalogue>, ServeError> {
    firmware_reload::read(&config.firmware).map(Arc::new).map_err(ServeError::Firmware)
}

/// Whether the site has all hosts as the file describes them.
async fn has_all_of(store: &Store, file: Option<&SiteFile>) -> Result<bool, ServeError> {
    let Some(Ok(hosts)) = file.map(|file| check_hosts(&file.hosts, &Default::default())) else { return Ok(false) };
    let hosts = without_deleted(store, hosts).await?;
    let (site, tx) = (store.cached().await?, store.read().await?);
    Ok(hosts.iter().all(|host| tx.is_described(host, &site)))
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

/// Imports the site file's hosts into the database, and allocates missing addresses of DPUs.
pub(super) async fn import_site_file(
    store: &Store,
    site: Option<&SiteNetwork>,
    site_file: Option<&SiteFile>,
    packs: &RulePacks,
) -> Result<(), ServeError> {
    let now = Timestamp::now();
    if let Some(site) = site
        && adopt_settings(store, site, now).await?
    {
        info!("the site's network settings have changed: all hosts have a new network version");
    }
    if let Some(site) = site {
        warn_of_exposed_vpcs(site, &store.cached().await?.networks());
    }
    if let Some(file) = site_file {
        file.warnings().iter().for_each(|warning| warn!("{warning}"));
        let rules = packs.rules().current();
        let refuse = |faults: Vec<SpecFault>| {
            ServeError::Hosts(faults.iter().map(ToString::to_string).collect::<Vec<_>>().join("\n"))
        };
        let hosts = check_hosts(&file.hosts, rules.initial()).map_err(refuse)?;
        let unknown_states = hosts.iter().enumerate().filter(|(_, host)| !rules.has_state(&host.state));
        let unknown_states: Vec<SpecFault> = unknown_states
            .map(|(place, host)| SpecFault {
                field: format!("hosts[{place}].initial_state"),
                fault: format!("the rules have no state `{}`", host.state),
                other: None,
            })
            .collect();
        if !unknown_states.is_empty() {
            return Err(refuse(unknown_states));
        }
        let (mut hosts, known) = (without_deleted(store, hosts).await?, store.cached().await?);
        // One such host must not keep the whole site from starting.
        hosts.retain(|host| {
            let checked = check_dpus_in_time(&|record| packs.rules().of(record), &known, host);
            checked.inspect_err(|error| warn!(%error, "the site file's entry of this host is ignored")).is_ok()
        });
        let counts = add_hosts(store, site, &hosts, now).await?;
        info!(added = counts.added, changed = counts.changed, unchanged = counts.unchanged, "site file was read");
    }
    if let Some(site) = site {
        give_missing_addresses(store, site, now).await?;
    }
    Ok(())
}

/// They are from an earlier release or from other settings. Refusing to start would not isolate them either.
fn warn_of_exposed_vpcs(site: &SiteNetwork, networks: &Networks) {
    let common = site.routed.as_ref().and_then(|routed| routed.common_internal);
    for vpc in networks.vpcs() {
        if vpc.virtualization == Virtualization::Fnn && common.is_some_and(|target| target.vni == vpc.vni) {
            let name = &vpc.name;
            warn!("VPC `{name}` imports the routes of all routed VPCs: `common_internal_route_target` has its VNI");
        }
        for prefix in site.leaked_in_the_open(vpc) {
            warn!("prefix {prefix} of VPC `{}` is leaked to the underlay, and {EXPOSED}", vpc.name);
        }
        for exposed in vpc.live_prefixes().filter(|one| site.exposes(vpc.virtualization, one.prefix)) {
            warn!("prefix {} of VPC `{}`: {EXPOSED}", exposed.prefix, vpc.name);
        }
    }
}
