//! Loads a site from its database, and brings the site file's network settings and hosts into it.

use std::sync::Arc;

use app::{
    RulePacks, Site, SpecFault,
    inventory::{
        Correction, ExpectedEntries, add_hosts_with, check_dpus_in_time, complete_known, corrections, expect_hosts,
        give_missing_addresses, state_hint,
    },
    network::{check_configured_claims, note_configured_claims},
    ops::{Caller, Role},
    rollout::{Started, outside_warning, plan_lines},
    site_file::{check_entries, check_new_addresses_beside},
};
use fleet::{
    Config, Networks,
    network::{Claim, EXPOSED, SiteNetwork},
};
use store::{Author, Store};
use tracing::{info, warn};
use types::{Timestamp, infiniband::FabricSettings};

use super::{
    boot_routes, boot_service,
    checked::Checked,
    error::ServeError,
    fit,
    inputs::rule_settings,
    inspector, management_dhcp,
    new_site::{self, without_deleted},
    site_input::SiteInput,
};

/// Corrected hosts that one message lists.
const MAX_LISTED: usize = 10;

/// What a start takes from the controller's files into the site.
#[derive(Debug, Clone, Copy, PartialEq, Eq)]
pub(super) enum Import {
    /// It takes the site file and the directory of rules.
    All,
    /// The database has the site file's hosts already.
    AllButHosts,
    /// The controller follows its own term. It has imported its files, and operators may have changed the site since.
    NothingNew,
}

/// Loads the pause and the rules, and imports the site file: all that a start and its rehearsal do with an open
/// database.
pub(super) async fn load_site(
    store: &Store,
    config: &Config,
    file: Option<&SiteInput>,
    import: Import,
) -> Result<Site, ServeError> {
    let Loaded { site, .. } = load_and_correct(store, config, file, import).await?;
    site.packs().note_settings().await?;
    Ok(site)
}

/// A site with what its site file has done to it.
pub(super) struct Loaded {
    pub(super) site: Site,
    /// What has changed of known hosts.
    pub(super) corrected: Vec<Correction>,
    /// What has become of `network`.
    pub(super) network: Vec<Checked>,
}

/// [`load_site`], which also returns what the site file has done.
pub(super) async fn load_and_correct(
    store: &Store,
    config: &Config,
    file: Option<&SiteInput>,
    import: Import,
) -> Result<Loaded, ServeError> {
    store.load_pause().await?;
    new_site::check(store, file, config.new_site).await?;
    if let Some(file) = file
        && let Some(ambiguities) = file.new_ambiguities(store).await?
    {
        return Err(ServeError::SiteFile(ambiguities));
    }
    let network = file.and_then(|file| file.network.as_ref());
    management_dhcp::check_settings(config, network)?;
    management_dhcp::check_vpcs(config, store).await?;
    if let Some(network) = network {
        Box::pin(check_configured_claims(store, network, &claims_of_files(config, file))).await?;
    }
    let mut settings = rule_settings(config);
    file.inspect(|file| file.describe_to(&mut settings.switches));
    check_needs_of_images(config, &settings.switches)?;
    let fabric = file.and_then(|file| file.infiniband.clone());
    check_partitions(store, fabric.as_ref()).await?;
    (settings.switches.fabric_agent, settings.switches.fabric) = (fabric.is_some(), fabric.map(Arc::new));
    let exempt_rules = config.interlocks.exempt_rules.clone();
    let shared_network = network.cloned().map(Arc::new);
    let site = if import == Import::NothingNew {
        Box::pin(Site::reopen(store.clone(), shared_network, settings, exempt_rules)).await?
    } else {
        Box::pin(Site::open_exempting(store.clone(), shared_network, settings, exempt_rules)).await?
    };
    let site = site.with_rollouts(config.rollout, Some(inspector::of(config)));
    site.rollouts().set_configured_claims(config.claims());
    let servers = file.map(|file| file.servers.clone()).unwrap_or_default();
    let mut notes = match network {
        Some(network) => describe(Box::pin(site.rollouts().start_with_servers(network, &servers)).await?),
        None => Vec::new(),
    };
    fit::check_servers(config, &site.rollouts().servers()).map_err(ServeError::Boot)?;
    let active = site.rollouts().network();
    notes.extend(active.iter().flat_map(|network| network.safeguard_warnings()).map(Checked::Warning));
    if let Some(network) = &active {
        let warnings = boot_routes::warnings(config, network, &store.cached().await?.networks());
        notes.extend(warnings.into_iter().map(Checked::Warning));
    }
    for note in &notes {
        match note {
            Checked::Warning(text) => warn!("{text}"),
            Checked::Fine(text) => info!("{text}"),
            Checked::Skipped(_) | Checked::Wrong(_) => (),
        }
    }
    let with_hosts = if import == Import::All { file } else { None };
    let corrected = import_site_file(store, active.as_deref(), with_hosts, site.packs()).await?;
    if let Some(file) = file {
        file.ambiguities.iter().for_each(|ambiguities| warn!("{ambiguities}"));
        file.tolerate_ambiguities(store).await?;
    }
    Box::pin(note_configured_claims(store, &claims_of_files(config, file))).await?;
    for finding in Box::pin(claim_findings(&site)).await {
        warn!("{finding}");
        notes.push(Checked::Warning(finding));
    }
    Ok(Loaded { site, corrected, network: notes })
}

/// Returns what the controller's settings claim, and the servers that the site file names for DPUs.
pub(super) fn claims_of_files(config: &Config, file: Option<&SiteInput>) -> Vec<Claim> {
    config.claims().into_iter().chain(file.into_iter().flat_map(|file| file.servers.claims())).collect()
}

/// Returns the findings of the table of claims. None of them keeps a site from starting.
async fn claim_findings(site: &Site) -> Vec<String> {
    match site.operations().check_claims(&Caller::new(Role::Viewer, None)).await {
        Ok(found) => found.findings.iter().map(|finding| format!("{}: {}", finding.message, finding.remedy)).collect(),
        Err(error) => vec![format!("the table of claims cannot be read: {error}")],
    }
}

/// Returns the claims of the BMCs that the site expects already.
async fn expected_bmcs(store: &Store) -> Result<Vec<Claim>, ServeError> {
    let expected = store.read().await?.expected_hosts().await?;
    Ok(expected.iter().flat_map(|host| Claim::of_described(&host.spec)).collect())
}

/// The agent leaves keys outside the pool alone, so their members would stay for the next tenant.
async fn check_partitions(store: &Store, fabric: Option<&FabricSettings>) -> Result<(), ServeError> {
    let partitions = store.cached().await?.partitions.all();
    match partitions.iter().find(|one| fabric.is_none_or(|fabric| !fabric.pool.contains(one.pkey))) {
        Some(one) => Err(ServeError::Partition { name: one.metadata.name.clone(), pkey: one.pkey.to_string() }),
        None => Ok(()),
    }
}

fn describe(started: Started) -> Vec<Checked> {
    let lines = |plan| plan_lines(&plan).into_iter();
    match started {
        Started::AtOnce => {
            vec![Checked::Warning(
                "the site's network settings have changed: all hosts have a new network version".into(),
            )]
        }
        Started::RollingOut(plan) => {
            let news = "the site file's `network` has been edited, and a start rolls that out in stages".to_owned();
            let note = if outside_warning(&plan).is_some() { Checked::Warning } else { Checked::Fine };
            [news].into_iter().chain(lines(plan)).map(note).collect()
        }
        Started::Kept(why, plan) => {
            let news = format!(
                "the site keeps other network settings than the site file's: {why}. `sitectl rollout apply --site-file FILE` \
                 rolls the file's out"
            );
            [news].into_iter().chain(plan.into_iter().flat_map(lines)).map(Checked::Warning).collect()
        }
        _ => Vec::new(),
    }
}

/// Imports the site file's hosts into the database, and allocates missing addresses of DPUs. Returns what it has changed
/// of known hosts.
pub(super) async fn import_site_file(
    store: &Store,
    site: Option<&SiteNetwork>,
    site_file: Option<&SiteInput>,
    packs: &RulePacks,
) -> Result<Vec<Correction>, ServeError> {
    let (now, mut corrected) = (Timestamp::now(), Vec::new());
    if let Some(site) = site {
        site.invalid_values().iter().for_each(|fault| warn!("this setting cannot work: network.{fault}"));
        warn_of_exposed_vpcs(site, &store.cached().await?.networks());
    }
    if let Some(file) = site_file {
        file.warnings().iter().for_each(|warning| warn!("{warning}"));
        let rules = packs.rules().current();
        let refuse = |faults: Vec<SpecFault>| {
            ServeError::Hosts(faults.iter().map(ToString::to_string).collect::<Vec<_>>().join("\n"))
        };
        let specs = complete_known(&file.hosts, &*store.cached().await?);
        let hosts = check_entries(&specs, rules.initial()).map_err(refuse)?;
        let expected = ExpectedEntries::of(&specs, &hosts);
        // A known host keeps its state, so its entry may name one that the rules have renamed since.
        let cache = store.cached().await?;
        let new_hosts = hosts.iter().enumerate().filter(|(_, host)| cache.host(&host.id).is_none());
        let unknown_states = new_hosts.filter(|(_, host)| !rules.has_state(&host.state));
        let unknown_states: Vec<SpecFault> = unknown_states
            .map(|(place, host)| SpecFault {
                field: format!("hosts[{place}].initial_state"),
                fault: format!("the rules have no state `{}`{}", host.state, state_hint(&rules, host.state.as_str())),
                other: None,
            })
            .collect();
        if !unknown_states.is_empty() {
            return Err(refuse(unknown_states));
        }
        let stored = Box::pin(expected_bmcs(store)).await?;
        let mut unusable = check_new_addresses_beside(&hosts, site, &cache, &stored).err().unwrap_or_default();
        let (hosts, known) = (without_deleted(store, hosts).await?, store.cached().await?);
        // The entry of a deleted host does not enter the site.
        let enters = |place: usize| {
            file.hosts.get(place).is_some_and(|spec| hosts.iter().any(|one| one.name.eq_ignore_ascii_case(&spec.name)))
        };
        unusable.retain(|fault| fault.field.split(['[', ']']).nth(1).and_then(|at| at.parse().ok()).is_none_or(enters));
        if !unusable.is_empty() {
            return Err(refuse(unusable));
        }
        let (mut hosts, expected) = expected.split(hosts, &known)?;
        // One such host must not keep the whole site from starting.
        hosts.retain(|host| {
            let checked = check_dpus_in_time(&|record| packs.rules().of(record), &known, host);
            checked.inspect_err(|error| warn!(%error, "the site file's entry of this host is ignored")).is_ok()
        });
        corrected = corrections(store, &hosts, &[]).await?;
        let mut counts =
            add_hosts_with(rules.purposes(), author_of(&corrected).as_ref(), store, site, &hosts, now).await?;
        let of_expected = corrections(store, &[], &expected).await?;
        let listed = expect_hosts(store, author_of(&of_expected).as_ref(), &expected).await?;
        listed.into_iter().for_each(|one| counts.count(one));
        corrected.extend(of_expected);
        if !corrected.is_empty() {
            warn!("the site file has changed {}", in_words(&corrected));
        }
        info!(added = counts.added, changed = counts.changed, unchanged = counts.unchanged, "site file was read");
    }
    if let Some(site) = site {
        give_missing_addresses(store, site, now).await?;
    }
    Ok(corrected)
}

/// A start has an audit event only if it changes what the site knows.
fn author_of(corrected: &[Correction]) -> Option<Author> {
    (!corrected.is_empty()).then(|| Author::controller(format!("the site file has changed {}", in_words(corrected))))
}

/// The first hosts with their old and new values.
pub(super) fn in_words(corrected: &[Correction]) -> String {
    let mut hosts: Vec<String> = corrected.iter().take(MAX_LISTED).map(ToString::to_string).collect();
    if corrected.len() > MAX_LISTED {
        hosts.push(format!("and {} more", corrected.len() - MAX_LISTED));
    }
    hosts.join("; ")
}

/// They were made under other settings, or by release 3892588. Refusing to start would not isolate them either.
fn warn_of_exposed_vpcs(site: &SiteNetwork, networks: &Networks) {
    for vpc in networks.vpcs() {
        for prefix in site.leaked_in_the_open(vpc) {
            warn!("prefix {prefix} of VPC `{}` is leaked to the underlay, and {EXPOSED}", vpc.name);
        }
        for exposed in vpc.live_prefixes().filter(|one| site.exposes(vpc.virtualization, one.prefix)) {
            warn!("prefix {} of VPC `{}`: {EXPOSED}", exposed.prefix, vpc.name);
        }
    }
}

/// Refuses what a discovery image would get from a boot service that the site does not have.
fn check_needs_of_images(config: &Config, site: &rules::Site) -> Result<(), ServeError> {
    if config.boot.is_some() {
        return Ok(());
    }
    if let Some(file) = boot_service::validation_programs(site).first() {
        return Err(ServeError::BootFiles(format!("`validation` names the program `{file}`, which needs [boot]")));
    }
    if site.measured_boot {
        return Err(ServeError::BootFiles("`attestation` needs [boot]".to_owned()));
    }
    Ok(())
}
