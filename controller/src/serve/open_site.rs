//! Opens a site: takes the leader lock of its database, loads the rules, and imports the site file.

use app::Site;
use fleet::Config;
use store::{Contender, LeadClaim, LeaderLock, Replica, Store, WaitPolicy};
use tracing::warn;

use super::{
    check,
    error::ServeError,
    import::{Import, load_site},
    inputs::unknown_exempt_rules,
    loaded_files::LoadedFiles,
    management_dhcp, new_site, upgrade,
};

/// An open site, which only this process changes.
pub(super) struct OpenSite {
    pub(super) site: Site,
    pub(super) lock: LeaderLock,
    pub(super) files: LoadedFiles,
}

/// Opens the site; a standby waits for that as long as it takes. A controller that has led before brings its files.
pub(super) async fn open(
    config: &Config,
    contender: &Contender,
    kept: Option<LoadedFiles>,
) -> Result<OpenSite, ServeError> {
    if config.new_site {
        check::before_writing(config)?;
    }
    // Now, so that a standby does not find a mistake only when it is needed.
    let replica = config.read_replica.as_ref().map(|url| Replica::of(&config.database, url)).transpose()?;
    let has_led = kept.is_some();
    let (mut files, (store, lock)) = match kept {
        Some(files) => {
            let database = take_database(config, contender, &files).await?;
            (files, database)
        }
        None => read_files_and_database(config, contender).await?,
    };
    let store = store.with_replica(replica);
    let import = if has_led && !contender.was_replaced() {
        Import::NothingNew
    } else if config.standby {
        files.refresh(config, &store).await?
    } else {
        Import::All
    };
    let site_file = files.site_file.as_deref();
    if site_file.is_none_or(|file| file.network.is_none()) {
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
    let site = match load_site(&store, config, site_file, import).await {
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
    Ok(OpenSite { site, lock, files })
}

/// Each takes seconds on a large site, so both are read at once. But a fault in the site file must leave nothing behind: it
/// comes first if the database would be created or migrated, or is on a server, where a standby may wait for it.
async fn read_files_and_database(
    config: &Config,
    contender: &Contender,
) -> Result<(LoadedFiles, (Store, LeaderLock)), ServeError> {
    if config.database.starts_with("sqlite:") && Store::is_up_to_date(&config.database).await {
        let database = async { open_database(config, claim(config, contender).await?).await };
        return tokio::try_join!(LoadedFiles::read(config), database);
    }
    let files = LoadedFiles::read(config).await?;
    let file = files.site_file.as_deref();
    management_dhcp::check_settings(config, file.and_then(|file| file.network.as_ref()))?;
    new_site::refuse_missing(&config.database, file, config.new_site)?;
    if config.standby {
        upgrade::check_standby(config, file).await?;
    }
    let database = take_database(config, contender, &files).await?;
    Ok((files, database))
}

/// Waits for the lock, and opens the database, which may have to be migrated.
async fn take_database(
    config: &Config,
    contender: &Contender,
    files: &LoadedFiles,
) -> Result<(Store, LeaderLock), ServeError> {
    let claim = claim(config, contender).await?;
    new_site::refuse_empty_server(&config.database, files.site_file.as_deref(), config.new_site).await?;
    Box::pin(upgrade::prepare(config, files.site_file.as_deref())).await?;
    Box::pin(open_database(config, claim)).await
}

async fn claim(config: &Config, contender: &Contender) -> Result<LeadClaim, ServeError> {
    let patience = if config.standby { WaitPolicy::Standby } else { WaitPolicy::UntilStopped };
    Ok(contender.claim_lead(&config.database, config.bmc.login_file.clone(), patience).await?)
}

async fn open_database(config: &Config, claim: LeadClaim) -> Result<(Store, LeaderLock), ServeError> {
    let (store, lock) = claim.open(config.accept_lost_logins).await?;
    store.cached().await?;
    Ok((store, lock))
}
