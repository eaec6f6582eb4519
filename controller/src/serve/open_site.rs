//! Opens a site: takes the leader lock of its database, loads the rules, and imports the site file.

use std::{fs, sync::Arc};

use app::{Catalogue, Site, check_hosts};
use fleet::Config;
use store::{LeadClaim, LeaderLock, Replica, Store, WaitPolicy};
use tracing::warn;

use super::{
    check,
    error::ServeError,
    import::load_site,
    inputs::{read_firmware, read_site_file, unknown_exempt_rules},
    management_dhcp,
    new_site::{self, without_deleted},
    site_input::SiteInput,
    upgrade,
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
        check::before_writing(config)?;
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
    if site_file.as_ref().is_none_or(|file| file.network.is_none()) {
        warn!("there is no site file with `network`: DPUs cannot be configured");
    }
    store.start_usage_clock().await?;
    store.note_empty_start(config.new_site).await?;
    if store.notice_old_copy().await? {
        warn!(
            "the database is an OLDER COPY of this site's: the site is paused as after a restore, and its API tokens are \
             suspended. Put the right database back, or go on with `sitectl resume --dry-run`"
        );
    }
    let site = match load_site(&store, config, site_file.as_ref(), is_imported).await {
        Ok(site) => site,
        Err(error) => {
            store.discard_if_unused().await;
            return Err(error);
        }
    };
    if store.is_new() && !config.new_site {
        let database = store.shown();
        warn!(database, "a NEW, EMPTY database was made; if the site has one already, stop and correct `database`");
    }
    if store.undeclared_since().is_some() {
        warn!("the database began empty: no host is changed until its DPU reports, or `sitectl interlock new-site`");
    }
    unknown_exempt_rules(config, &site.packs().rules().current()).iter().for_each(|warning| warn!("{warning}"));
    if store.paused_since().is_some() {
        warn!("the database was restored: no host is acted on, and nothing is allocated, until `sitectl resume`");
    }
    if !store.read().await?.has_had_dpus().await? {
        warn!("the site knows no DPU at all: it configures none, and makes none isolate its host");
    }
    if store.is_new() || config.new_site {
        Box::pin(app::retention::retain_by_default(&store)).await?;
    }
    if let Err(error) = store.keep_reserve() {
        warn!(%error, "no room can be kept on the database's disk: a quarantine may fail when that is full");
    }
    Ok(OpenSite { site, lock, firmware })
}

/// Each takes seconds on a large site, so both are read at once. But a fault in the site file must leave nothing behind: it
/// comes first if the database would be created or migrated, or is on a server, where a standby may wait for it.
async fn read_file_and_database(config: &Config) -> Result<(Option<SiteInput>, (Store, LeaderLock)), ServeError> {
    let patience = if config.standby { WaitPolicy::Standby } else { WaitPolicy::UntilStopped };
    let claim = || Store::claim_lead(&config.database, config.bmc.login_file.clone(), patience);
    if config.database.starts_with("sqlite:") && Store::is_up_to_date(&config.database).await {
        return tokio::try_join!(read_site_file(config), async { open_database(config, claim().await?).await });
    }
    let file = read_site_file(config).await?;
    management_dhcp::check_settings(config, file.as_ref().and_then(|file| file.network.as_ref()))?;
    new_site::refuse_missing(&config.database, file.as_ref(), config.new_site)?;
    if config.standby {
        upgrade::check_standby(config, file.as_ref()).await?;
    }
    let claim = claim().await?;
    upgrade::prepare(config, file.as_ref()).await?;
    Ok((file, open_database(config, claim).await?))
}

async fn open_database(config: &Config, claim: LeadClaim) -> Result<(Store, LeaderLock), ServeError> {
    let (store, lock) = claim.open(config.accept_lost_logins).await?;
    store.cached().await?;
    Ok((store, lock))
}

/// Whether the site has all hosts as the file describes them.
async fn has_all_of(store: &Store, file: Option<&SiteInput>) -> Result<bool, ServeError> {
    let file = file.filter(|file| !file.hosts.iter().any(app::site_file::is_expected));
    let Some(Ok(hosts)) = file.map(|file| check_hosts(&file.hosts, &Default::default())) else { return Ok(false) };
    let hosts = without_deleted(store, hosts).await?;
    let (site, tx) = (store.cached().await?, store.read().await?);
    Ok(hosts.iter().all(|host| tx.is_described(host, &site)))
}
