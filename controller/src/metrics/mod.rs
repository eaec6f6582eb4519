//! Prometheus metrics. All values are read from memory during the scrape.

mod boot;
mod calls;
mod capacity;
mod cycles;
mod disk;
mod drivers;
mod firmware;
mod first_release;
mod infiniband;
mod interlocks;
mod management_dhcp;
mod sensors;

use std::{
    collections::BTreeMap,
    sync::{Arc, Mutex, PoisonError},
};

use app::{ActiveRules, ReconcileCounters, Trouble, dpu_health::silence_limit, drivers::DriverBoard};
use axum::{
    http::{HeaderValue, header::CONTENT_TYPE},
    response::Response,
};
use fleet::{PoolId, SiteStats, network::capacities};
use prometheus_client::{
    encoding::{EncodeLabelSet, text::encode},
    metrics::{counter::ConstCounter, family::Family, gauge::Gauge, info::Info},
    registry::Registry,
};
use store::{Result, Store};
use types::Timestamp;

use crate::{api::forge::Notifier, priority::Lanes};

pub(crate) use boot::BootMetrics;
pub(crate) use calls::Calls;
pub(crate) use capacity::Capacity;

#[derive(Debug, Clone, PartialEq, Eq, Hash, EncodeLabelSet)]
struct InState {
    state: String,
}

#[derive(Debug, Clone, PartialEq, Eq, Hash, EncodeLabelSet)]
struct OfTrouble {
    trouble: String,
}

#[derive(Debug, Clone, PartialEq, Eq, Hash, EncodeLabelSet)]
struct OfPool {
    pool: String,
}

#[derive(Debug, Clone, PartialEq, Eq, Hash, EncodeLabelSet)]
struct OfFamily {
    pool: String,
    family: String,
}

#[derive(Debug, Clone, PartialEq, Eq, Hash, EncodeLabelSet)]
struct OfAction {
    action: String,
}

/// Sources of the metrics.
pub(crate) struct Sources {
    pub(crate) store: Store,
    pub(crate) rollouts: app::rollout::Rollouts,
    pub(crate) rules: Arc<ActiveRules>,
    pub(crate) counters: Arc<ReconcileCounters>,
    pub(crate) calls: Calls,
    pub(crate) lanes: Arc<Lanes>,
    pub(crate) capacity: Capacity,
    pub(crate) boot: BootMetrics,
    /// It counts the files that the boot service lacks, and blocks.
    pub(crate) count_missing_boot_files: Arc<dyn Fn() -> usize + Send + Sync>,
    pub(crate) drivers: DriverBoard,
    pub(crate) growth: app::retention::GrowthWatch,
    pub(crate) management: app::management::ManagementNetwork,
    pub(crate) fabric: app::fabric::Exchange,
    pub(crate) switches: rules::Site,
    /// `None` if sensors are not read.
    pub(crate) sensors: Option<Arc<Mutex<app::sensors::SensorFigures>>>,
    /// `None` if notifications are turned off.
    pub(crate) notifier: Option<Notifier>,
    /// Whether the first release's names are served, too.
    pub(crate) unprefixed: bool,
}

/// All names begin with this and an underscore.
const PREFIX: &str = "site_controller";

/// Names the format of a page of metrics. Prometheus would take plain text for its older one, and refuse all of it.
pub(crate) async fn as_open_metrics(mut response: Response) -> Response {
    if response.status().is_success() {
        let format = HeaderValue::from_static("application/openmetrics-text; version=1.0.0; charset=utf-8");
        response.headers_mut().insert(CONTENT_TYPE, format);
    }
    response
}

/// Current metrics in the text format of OpenMetrics. A standby has no `sources`.
pub(crate) async fn render(sources: Option<&Sources>, certificate_end: Option<Timestamp>) -> Result<String> {
    let mut registry = Registry::with_prefix(PREFIX);
    let build = Info::new([("version", env!("CARGO_PKG_VERSION"))]);
    registry.register("build", "Version of the controller", build);
    let active = sources.is_some_and(|sources| sources.store.lead().is_held());
    registry.register("active", "1 for the controller that serves the site, 0 for a standby", gauge(active.into()));
    if let Some(end) = certificate_end {
        let help = "Seconds until the controller's certificate or one of its CAs ends, below 0 once it has expired";
        let end = i64::try_from(end.since_epoch().as_secs()).unwrap_or(i64::MAX);
        registry.register("certificate_expires_in_seconds", help, seconds_until(end, Timestamp::now()));
    }
    if let Some(sources) = sources {
        open_site(&mut registry, sources).await?;
    }
    let mut text = String::new();
    // Writing to a string does not fail.
    let _ = encode(&mut text, &registry);
    let unprefixed = sources.is_some_and(|sources| sources.unprefixed);
    Ok(if unprefixed { first_release::with_unprefixed(&text, PREFIX) } else { text })
}

async fn open_site(registry: &mut Registry, sources: &Sources) -> Result<()> {
    let Sources { store, rollouts, rules, counters, calls, .. } = sources;
    let now = Timestamp::now();
    let stats = store.stats(now.before(silence_limit(&rules.current()))).await?;
    let updating = rules.hosts_updating(&*store.cached().await?);
    certificates(registry, &stats, now);
    if let Some(network) = &rollouts.network() {
        let capacities = capacities(network, &store.cached().await?.networks());
        pools(registry, &capacities, &stats);
    }
    if let Some(findings) = rollouts.claim_findings() {
        let help = "Addresses and numbers with two owners, and networks of the site's machines that tenants can reach";
        registry.register("claim_findings", help, gauge(findings.total.into()));
    }
    let due = store.cached().await?.networks().due_renewals();
    registry.register("instance_renewals_due", "New versions that instances have yet to get", gauge(due as u64));
    let help = "1 from when a rollout goes back until the next one begins";
    let is_back = matches!(rollouts.state(), Some("rolling_back" | "rolled_back"));
    registry.register("rollout_rolled_back", help, gauge(is_back.into()));
    let rollout = rollouts.status().await?;
    let help = "DPUs that report that they run the target of the current or last rollout";
    registry.register("rollout_confirmed_dpus", help, gauge(rollout.confirmed_dpus().into()));
    let help = "DPUs that should have confirmed a rollout, or its way back, and have not";
    registry.register("rollout_overdue_dpus", help, gauge(rollout.overdue_dpus.into()));
    attention(registry, counters, &stats);
    interlocks::register(registry, store, &stats);
    site(registry, stats, updating);
    active_rules(registry, rules);
    reconciler(registry, counters);
    cycles::register(registry, counters);
    database(registry, store);
    disk::register(registry, store, &sources.growth);
    management_dhcp::register(registry, &sources.management, now);
    if let Some(site) = sources.store.cached_now().filter(|_| sources.switches.firmware_check) {
        firmware::register(
            registry,
            &app::firmware::overview_with(&site.all(), store.firmware_stops(), &|record| rules.of(record)),
        );
    }
    if let Some(fabric) = sources.fabric.overview(&*store.cached().await?, &sources.switches, None) {
        infiniband::register(registry, fabric);
    }
    if let Some(figures) = &sources.sensors {
        sensors::register(registry, &figures.lock().unwrap_or_else(PoisonError::into_inner));
    }
    sources.capacity.register(registry).await;
    calls.register(registry);
    sources.lanes.register(registry);
    let help = "Changes that wait for their turn at the database";
    registry.register("database_writers_queued", help, gauge(store.queued_writers() as u64));
    sources.boot.register(registry);
    let count = Arc::clone(&sources.count_missing_boot_files);
    // The files may be on a network file system.
    if let Ok(missing) = tokio::task::spawn_blocking(move || count()).await {
        let help = "Files that are needed to boot, validate or install machines, and are missing or unusable";
        registry.register("boot_files_missing", help, gauge(missing as u64));
    }
    if let Some(notifier) = &sources.notifier {
        notifier.register(registry);
    }
    drivers::register(registry, &sources.drivers);
    Ok(())
}

fn seconds_until(end: i64, now: Timestamp) -> Gauge {
    let left = Gauge::default();
    left.set(end.saturating_sub(i64::try_from(now.micros() / 1_000_000).unwrap_or(i64::MAX)));
    left
}

/// Negative for an expired certificate, whose DPU can no longer report.
fn certificates(registry: &mut Registry, stats: &SiteStats, now: Timestamp) {
    let Some(end) = stats.first_certificate_end else { return };
    let help = "Seconds until the first of the DPUs' certificates ends, below 0 once it has expired";
    registry.register("dpu_certificate_expires_in_seconds", help, seconds_until(end, now));
}

fn site(registry: &mut Registry, stats: SiteStats, updating: u64) {
    for (name, help, value) in [
        ("hosts_waiting", "Hosts whose last decision was to wait", stats.waiting),
        ("hosts_failing", "Hosts whose last decision was an error", stats.failing),
        ("hosts_updating", "Hosts that count against the limit `max_concurrent_updates`", updating),
        ("hosts_update_queued", "Hosts whose update waits because of that limit", stats.updates_queued),
        ("dpus", "DPUs that the site knows", stats.dpus),
        ("dpus_up", "DPUs that reported within the rules' timeout `dpu_up_threshold`", stats.dpus_heard),
        ("dpus_alerting", "DPUs with at least one alert", stats.dpus_alerting),
        ("dpus_held", "DPUs fenced at a version that the site never assigned", stats.dpus_held),
        ("instances", "Instances", stats.instances),
    ] {
        registry.register(name, help, gauge(value));
    }
    let hosts = family(stats.hosts_by_state, |state| InState { state });
    registry.register("hosts_per_state", "Hosts by state", hosts);
    let mut addresses = BTreeMap::new();
    for (id, holdings) in stats.pools.into_iter().filter(|(id, _)| !id.family.is_empty()) {
        *addresses.entry(id.pool.to_owned()).or_default() += holdings.held;
    }
    let held = family(addresses, |pool| OfPool { pool });
    registry.register("addresses_held", "Allocated addresses by pool", held);
    let work = family(stats.work_by_action, |action| OfAction { action });
    registry.register("work_orders_open", "Work that hosts wait for and no service has reported yet, by action", work);
}

/// The hosts that need attention, as the page and `sitectl top` count them.
fn attention(registry: &mut Registry, counters: &ReconcileCounters, stats: &SiteStats) {
    let mut hosts = counters.host_gauges();
    hosts.troubles.insert(Trouble::Error, stats.failing);
    let count = |trouble: Trouble| hosts.troubles.get(&trouble).copied().unwrap_or_default();
    let troubles = Trouble::ALL.map(|trouble| (trouble.name().to_owned(), count(trouble)));
    let help = "Hosts that need attention, by trouble; a host counts under each that it has";
    registry.register("hosts_in_trouble", help, family(troubles.into(), |trouble| OfTrouble { trouble }));
    registry.register("hosts_withheld", "Hosts that are free but cannot be allocated", gauge(count(Trouble::Withheld)));
    registry.register("hosts_in_circles", "Hosts that go round in a circle of states", gauge(hosts.in_circles));
    let help = "Hosts in use by a tenant that have had a critical alert for a minute";
    registry.register("rented_hosts_critical", help, gauge(hosts.rented_critical));
    let help = "Those among them that are stopped, or have an alert with SuppressExternalAlerting";
    registry.register("rented_hosts_critical_suppressed", help, gauge(hosts.rented_critical_suppressed));
    let help = "Unallocatable hosts that have an alert with SuppressExternalAlerting";
    registry.register("hosts_withheld_suppressed", help, gauge(hosts.unallocatable_suppressed));
    let help = "DPUs that do not report, on hosts that have an alert with SuppressExternalAlerting";
    registry.register("dpus_down_suppressed", help, gauge(hosts.silent_dpus_suppressed));
    let help = "Hosts that are over their state's time limit, by state";
    registry.register("hosts_above_sla", help, family(hosts.over_limit, |state| InState { state }));
    let help = "Hosts over their time limit that have an alert with SuppressExternalAlerting, by state";
    registry.register(
        "hosts_above_sla_suppressed",
        help,
        family(hosts.over_limit_suppressed, |state| InState { state }),
    );
}

/// Pools by family. Those of VPCs are counted together.
fn pools(registry: &mut Registry, capacities: &BTreeMap<PoolId, u64>, stats: &SiteStats) {
    let [capacity, held, forgotten] = [(); 3].map(|()| Family::<OfFamily, Gauge>::default());
    for (id, number) in capacities {
        let label = OfFamily { pool: id.pool.to_owned(), family: id.family.to_owned() };
        let holdings = stats.pools.get(id).copied().unwrap_or_default();
        for (gauge, value) in [(&capacity, *number), (&held, holdings.held), (&forgotten, holdings.forgotten)] {
            gauge.get_or_create_owned(&label).set(i64::try_from(value).unwrap_or(i64::MAX));
        }
    }
    registry.register("pool_capacity", "Addresses or numbers that a pool has", capacity);
    registry.register("pool_held", "Those that are assigned", held);
    registry.register("pool_forgotten", "Those among them whose owner was deleted by force", forgotten);
}

fn database(registry: &mut Registry, store: &Store) {
    let writing = store.writing();
    let writable = gauge(u64::from(writing.works()));
    registry.register("database_writable", "1 if the last write to the database succeeded", writable);
    let paused = gauge(u64::from(store.paused_since().is_some()));
    registry.register("site_paused", "1 from a restore of the database until `sitectl resume`", paused);
    let load = store.load();
    let statements = ConstCounter::new(load.statements());
    registry.register("database_statements", "Statements that the database was asked to run", statements);
    registry.register("database_rows", "Rows that the database returned", ConstCounter::new(load.rows()));
    registry.register(
        "database_commits",
        "Commits of changes, each for one or more callers",
        ConstCounter::new(load.commits()),
    );
    let help = "Hosts and other records that differed in the cache from the database, and were read again";
    registry.register("memory_differences", help, ConstCounter::new(load.differences()));
    let failures = ConstCounter::new(writing.failures());
    registry.register("database_write_failures", "Failed writes to the database", failures);
    let help = "The sum of the clock's steps, which usage leaves out";
    registry.register(
        "clock_steps_seconds",
        help,
        prometheus_client::metrics::gauge::ConstGauge::new(store.clock_skew().seconds()),
    );
}

fn active_rules(registry: &mut Registry, rules: &ActiveRules) {
    let current = rules.current();
    let pack = Info::new([("hash".to_owned(), current.hash().to_owned())]);
    registry.register("rule_pack", "Active rules", pack);
    let help = "Hosts of the running canary; 0 if there is none";
    registry.register("rules_canary_hosts", help, gauge(rules.canary_hosts() as u64));
    let offers = rules.offers();
    let stale = gauge(u64::from(offers.refusal.is_some()));
    registry.register("rules_stale", "1 if the last rules that were offered were refused", stale);
    registry.register("rules_taken", "Times that rules were activated", ConstCounter::new(offers.taken));
    registry.register("rules_refused", "Times that rules were refused", ConstCounter::new(offers.refused));
}

fn reconciler(registry: &mut Registry, counters: &ReconcileCounters) {
    let figures = counters.figures();
    for (name, help, value) in [
        ("reconcile_decisions", "Hosts decided", figures.decisions),
        ("reconcile_unchanged", "Evaluations of hosts that had not changed", figures.unchanged),
        ("reconcile_transitions", "Moves committed", figures.transitions),
        ("reconcile_waits", "Decisions to wait", figures.waits),
        ("reconcile_errors", "Decisions that were errors, and actions that failed", figures.errors),
        ("reconcile_conflicts", "Moves that conflicted with another change", figures.conflicts),
        ("reconcile_actions_done", "Actions that succeeded", figures.actions_done),
        ("reconcile_actions_failed", "Actions that failed", figures.actions_failed),
        ("reconcile_late", "Evaluations that exceeded the time limit", figures.late),
    ] {
        registry.register(name, help, ConstCounter::new(value));
    }
    let help = "Probes and classifications in health reports that the rules do not declare";
    registry.register("health_names_undeclared", help, gauge(counters.names_undeclared()));
    registry.register("reconcile_queued", "Hosts that wait to be evaluated", gauge(figures.queued));
    registry.register("reconcile_running", "Hosts that are being evaluated", gauge(figures.running));
}

fn gauge(value: u64) -> Gauge {
    let gauge = Gauge::default();
    gauge.set(i64::try_from(value).unwrap_or(i64::MAX));
    gauge
}

fn family<L>(values: BTreeMap<String, u64>, label: fn(String) -> L) -> Family<L, Gauge>
where
    L: Clone + std::hash::Hash + Eq,
{
    let family = Family::<L, Gauge>::default();
    for (name, value) in values {
        family.get_or_create_owned(&label(name)).set(i64::try_from(value).unwrap_or(i64::MAX));
    }
    family
}
