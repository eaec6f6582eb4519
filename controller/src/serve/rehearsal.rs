//! Opens a site in memory as a start would, to find what a start would refuse.

use std::{collections::HashSet, sync::Arc};

use app::{
    RulePacks,
    network::{adopt_settings, check_configured_claims},
};
use fleet::Config;
use rules::RuleSet;
use store::{DirtyHosts, Store};
use tracing::{instrument::WithSubscriber as _, subscriber::NoSubscriber};

use super::{
    check_rule_settings,
    checked::Checked,
    error::ServeError,
    import::{Import, Loaded, claims_of_files, import_site_file, in_words, load_and_correct},
    inputs::{rule_settings, unknown_exempt_rules},
    site_input::SiteInput,
};

/// Names that one warning lists.
const MAX_NAMES: usize = 10;

#[derive(Default)]
pub(super) struct Rehearsed {
    pub(super) warnings: Vec<String>,
    /// The plan of an edited `network`, and the like.
    pub(super) network: Vec<Checked>,
    /// Why the start would not activate the pack in the configured directory.
    pub(super) refused_rules: Option<String>,
    /// What the settings that rules read would change.
    pub(super) rule_settings: Option<Checked>,
}

/// Migrates a copy of the database, and gives it the rules and the site file. Returns what there is to say.
pub(super) async fn on_copy(config: &Config, file: Option<&SiteInput>) -> Result<Rehearsed, ServeError> {
    let rehearsal = async {
        let store = Store::scratch_copy(&config.database, config.bmc.login_file.clone()).await?;
        let warnings = start(&store, config, file).await;
        store.close().await;
        warnings
    };
    // Its log would tell of changes that were not made.
    rehearsal.with_subscriber(NoSubscriber::new()).await
}

async fn start(store: &Store, config: &Config, file: Option<&SiteInput>) -> Result<Rehearsed, ServeError> {
    let known = store.cached().await?.host_ids().len();
    let Loaded { site, corrected, network } = load_and_correct(store, config, file, Import::All).await?;

    let unworkable = file.and_then(|file| file.network.as_ref()).map(|site| site.invalid_values());
    let mut warnings: Vec<String> =
        unworkable.into_iter().flatten().map(|fault| format!("this setting cannot work: network.{fault}")).collect();
    let added = store.cached().await?.host_ids().len().saturating_sub(known);
    if added > 0 && !config.new_site {
        warnings.push(format!("the next start adds {added} of the site file's hosts, which the site does not know"));
    }
    warnings.extend(unknown_exempt_rules(config, &site.packs().rules().current()));
    if !corrected.is_empty() {
        let changes = in_words(&corrected);
        warnings.push(format!(
            "the site file will undo any corrections by `sitectl host update`: the next start changes {changes}"
        ));
    }
    let deleted = store.read().await?.deleted_hosts().await?;
    let described = file.iter().flat_map(|file| &file.hosts).filter_map(|host| Some(&*host.machine_id.as_ref()?.id));
    let described: HashSet<&str> = described.collect();
    let deleted = deleted.iter().filter(|host| described.contains(host.id.as_str()));
    let names: Vec<&str> = deleted.map(|host| host.name.as_str()).collect();
    if !names.is_empty() {
        let (count, first) = (names.len(), names[..names.len().min(MAX_NAMES)].join(", "));
        warnings.push(format!("deleted hosts stay deleted, although the site file has {count} of them: {first}"));
    }
    let refusal = site.packs().rules().offers().refusal;
    let refused_rules =
        refusal.map(|why| format!("the next start keeps the active rules, and refuses the directory's: {why}"));
    let rule_settings = Some(check_rule_settings::describe(site.packs().preview_settings().await?));
    Ok(Rehearsed { warnings, network, refused_rules, rule_settings })
}

/// Imports the site file into an empty site.
pub(super) async fn on_empty_site(config: &Config, file: &SiteInput, rules: RuleSet) -> Result<(), ServeError> {
    let store = Store::open("sqlite::memory:").await?;
    let packs = RulePacks::resume(store.clone(), DirtyHosts::default(), rule_settings(config), Arc::new(rules));
    let import = async {
        if let Some(network) = &file.network {
            Box::pin(check_configured_claims(&store, network, &claims_of_files(config, Some(file)))).await?;
            Box::pin(adopt_settings(&store, network, types::Timestamp::now())).await?;
        }
        import_site_file(&store, file.network.as_ref(), Some(file), &packs).await
    };
    let imported = import.await;
    store.close().await;
    imported.map(drop)
}
