//! What no rule, lost database or old backup can do to a tenant. Hosts are evaluated step by step, so nothing waits.

mod adoption;
mod budget;
mod conditions;
mod custody;
mod database;
mod declared;
mod late_calls;
mod own_quarantine;
mod periodic_work;
mod purposes;
mod recovery;
mod released_packs;
mod retirement;
mod returning;
mod side_doors;
mod tenant;
mod unreadable;
mod wipe;

use controller::{Proposal, ReconcileSettings, read_pack_dir};
use proto::{
    common,
    site::{self, site_server::Site as _},
};
use tonic::{Request, Status};

pub(crate) use self::database::{accept, restored_and_forced, serving};
use crate::support::{ManagedSite, host, settings, shipped_pack};

/// A guard that holds for every tenant's host, as a label or a time of day would.
const RENTED: &str = "|h| h.instance.present && !h.instance.deletion_requested";

/// Evaluates host `n` until it stays where it is.
pub(crate) async fn settle_with(site: &ManagedSite, n: usize, settings: ReconcileSettings) {
    let reconciler = site.reconciler(settings);
    for _ in 0..50 {
        if let app::Evaluated::Stays(_) | app::Evaluated::Gone = reconciler.evaluate(&host(n)).await.unwrap() {
            return;
        }
    }
    panic!("host-{n} keeps moving: {:?}", site.path(n).await);
}

pub(crate) async fn settle(site: &ManagedSite, n: usize) {
    settle_with(site, n, settings()).await;
}

/// Lets the DPUs of host `n` confirm, and its image report each boot, until it stays in a state.
pub(crate) async fn reach(site: &ManagedSite, n: usize, state: &str, settings: impl Fn() -> ReconcileSettings) {
    for _ in 0..50 {
        settle_with(site, n, settings()).await;
        assert_eq!(hold(site, n).await, None, "on the way to {state}");
        if site.state(n).await == state {
            return;
        }
        site.acknowledge_all(n).await;
        site.event_of(n, "rebooted", &[]).await.unwrap();
    }
    panic!("host-{n} does not reach {state}: {:?}", site.record(n).await.life);
}

/// Gives the first `count` hosts to a tenant.
pub(crate) async fn rent(site: &ManagedSite, count: usize) -> Vec<common::InstanceId> {
    let (vpc, mut instances) = (site.create_vpc().await, Vec::new());
    for n in 1..=count {
        instances.push(site.create_instance(n, &vpc).await);
        reach(site, n, "Assigned/Ready", settings).await;
    }
    instances
}

/// Activates the shipped rules without their tests and invariants, with one more file that comes first.
async fn activate(site: &ManagedSite, text: &str) {
    activate_changed(site, |files| files.push(::store::PackFile { path: "a.rhai".into(), text: text.into() })).await;
}

async fn activate_changed(site: &ManagedSite, change: impl FnOnce(&mut Vec<::store::PackFile>)) {
    let mut files = read_pack_dir(&shipped_pack()).unwrap();
    files.retain(|file| !file.path.starts_with("tests/") && !file.path.starts_with("never_"));
    change(&mut files);
    crate::support::record_as_run_before(&site.store, &files).await;
    let verdict = site.packs.apply(Proposal { files, force: true, ..Proposal::default() }).await.unwrap();
    assert!(verdict.applied, "{verdict:?}");
}

/// The interlock that holds host `n`, and what it holds back.
async fn hold(site: &ManagedSite, n: usize) -> Option<String> {
    site.explain(n).await.held.map(|held| format!("{}: {}", held.interlock, held.action))
}

pub(crate) async fn pass(site: &ManagedSite, n: usize, interlock: &str) -> Result<site::HeldHost, Status> {
    let request =
        site::PassInterlockRequest { host: format!("host-{n}"), interlock: interlock.into(), action: String::new() };
    Ok(site.operators.pass_interlock(Request::new(request)).await?.into_inner())
}

async fn overview(site: &ManagedSite) -> site::Interlocks {
    site.operators.list_interlocks(Request::new(site::ListInterlocksRequest {})).await.unwrap().into_inner()
}
