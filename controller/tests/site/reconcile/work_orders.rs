//! Work orders through the interface that services use: taken by one at a time, reported once, and never lost.

use std::{fs, path::Path, time::Duration};

use controller::{
    ReconcileSettings, Timestamp,
    store::{ActionStatus, HostRecord},
};
use proto::site::{self, WorkOrder, site_server::Site as _, work_report::Report};
use testbed::until;
use tokio_stream::StreamExt as _;
use tonic::{Code, Request, Status};

use crate::support::{Database, ManagedSite, PATIENCE, copy_pack, dpu, eventually, host, settings, shipped_pack};

on_each_database! {
    work_is_taken_by_one_and_done_with_what_it_shows,
    a_lost_lease_is_offered_again,
    a_report_after_the_state_was_left_is_late,
    an_order_and_its_lease_survive_a_restart,
    work_that_nobody_does_in_time_has_failed,
    a_dpu_that_is_done_goes_on_and_the_others_keep_their_orders,
    what_arms_say_of_failures_counts_for_services_too,
}

const SUPPRESSING: &str = "Decommissioning/SuppressingOobDhcp";
const SUPPRESS: &str = "suppress.oob_dhcp";
/// The arm that hands it over.
const ARM: &str = ".go(\"Decommissioning/PowerCyclingHost\").does(\"suppress.oob_dhcp\")";

async fn site(database: &Database, state: &str) -> ManagedSite {
    ManagedSite::of_pack(database.shared(), shipped_pack(), 1, state, 0).await
}

impl ManagedSite {
    pub(crate) async fn orders(&self) -> Vec<WorkOrder> {
        let all = site::ListWorkRequest::default();
        self.operators.list_work(Request::new(all)).await.unwrap().into_inner().orders
    }

    /// The first open order for a machine, once there is one that nobody has.
    pub(crate) async fn offered(&self, action: &str, target: &str) -> WorkOrder {
        let fits = |order: &WorkOrder| {
            let target = if order.dpus.is_empty() { order.host == target } else { order.dpus == [target] };
            order.action == action && order.status == "offered" && target
        };
        until("an order", PATIENCE, async || Ok(self.orders().await.into_iter().find(fits))).await.unwrap()
    }

    pub(crate) async fn order(&self, order: &WorkOrder) -> WorkOrder {
        let id = site::WorkRef { order: order.id.clone() };
        self.operators.get_work(Request::new(id)).await.unwrap().into_inner()
    }

    pub(crate) async fn take(&self, order: &WorkOrder, holder: &str, lease_seconds: u32) -> Result<WorkOrder, Status> {
        let request = site::TakeWorkRequest { order: order.id.clone(), holder: holder.into(), lease_seconds };
        self.operators.take_work(Request::new(request)).await.map(tonic::Response::into_inner)
    }

    pub(crate) async fn say(&self, order: &WorkOrder, report: Report) -> Result<WorkOrder, Status> {
        let report = site::WorkReport { order: order.id.clone(), lease: order.lease, report: Some(report) };
        self.operators.report_work(Request::new(report)).await.map(tonic::Response::into_inner)
    }

    /// Does the work for the first host once it is offered, as a service would.
    pub(crate) async fn serve(&self, action: &str, facts: &[(&str, &str)]) {
        let taken = self.take(&self.offered(action, "host-1").await, "service", 60).await.unwrap();
        self.say(&taken, done(facts)).await.unwrap();
    }

    async fn journal(&self, action: &str) -> Vec<(ActionStatus, String)> {
        let lines = self.record(1).await.actions.into_iter().rev().filter(|line| line.name == action);
        lines.map(|line| (line.status, line.error)).collect()
    }
}

pub(super) fn done(facts: &[(&str, &str)]) -> Report {
    let fact = |(name, value): &(&str, &str)| site::ReportedFact {
        name: (*name).into(),
        value: (*value).into(),
        dpu: String::new(),
    };
    Report::Done(site::WorkDone { facts: facts.iter().map(fact).collect() })
}

fn failed(reason: &str) -> Report {
    Report::Failed(site::WorkFailed { reason: reason.into() })
}

/// The code and the kind of a refusal, which stands before the colon.
fn kind(refusal: Result<WorkOrder, Status>) -> (Code, String) {
    let refusal = refusal.unwrap_err();
    (refusal.code(), refusal.message().split(':').next().unwrap().to_owned())
}

async fn work_is_taken_by_one_and_done_with_what_it_shows(database: &Database) {
    let site = site(database, "ConfigureAstra").await;
    let running = site.reconcile(settings());
    let order = site.offered("nics.enable_astra", "host-1").await;
    assert_eq!((order.lease, order.tells.as_slice()), (0, ["host.astra_nics_enabled".to_owned()].as_slice()));
    let machines: Vec<_> = order.machines.iter().map(|machine| machine.name.as_str()).collect();
    assert_eq!(machines, ["host-1", "host-1-dpu0", "host-1-dpu1"]);
    assert_eq!(order.machines[0].bmc_url, site.record(1).await.host.bmc.url);

    let taken = site.take(&order, "nic-1", 60).await.unwrap();
    assert_eq!((taken.status.as_str(), taken.lease, taken.holder.as_str()), ("taken", 1, "nic-1"));
    assert_eq!(kind(site.take(&order, "nic-2", 60).await), (Code::FailedPrecondition, "taken".into()));
    assert_eq!(site.take(&order, "nic-1", 60).await.unwrap().lease, 1, "an answer that was lost does no harm");
    let progress = Report::Progress(site::WorkProgress { text: "1 of 2".into(), lease_seconds: 600 });
    let on = site.say(&taken, progress).await.unwrap();
    assert!(on.progress == "1 of 2" && on.lease_until > taken.lease_until, "{on:?}");

    for (report, words) in [
        (done(&[("bmc.lockdown", "enabled")]), "`nics.enable_astra` does not tell `bmc.lockdown`"),
        (done(&[("host.astra_nics_enabled", "maybe")]), "fact `host.astra_nics_enabled` is bool, not `maybe`"),
        (failed(" "), "reason: is empty"),
    ] {
        let refusal = site.say(&taken, report).await.unwrap_err();
        assert!(refusal.code() == Code::InvalidArgument && refusal.message().contains(words), "{refusal}");
    }
    assert_eq!(site.state(1).await, "ConfigureAstra");
    let told = done(&[("host.astra_nics_enabled", "true")]);
    assert_eq!(site.say(&taken, told.clone()).await.unwrap().status, "done");
    assert_eq!(kind(site.say(&taken, told).await), (Code::AlreadyExists, "doubled report".into()));
    site.until(1, "the next state", |record| record.life.state.as_str() != "ConfigureAstra").await;
    assert_eq!(site.path(1).await[0], "DpuDiscoveringState/Initializing");
    assert_eq!(site.journal("nics.enable_astra").await, [(ActionStatus::Done, String::new())]);
    running.stop().await;
}

async fn a_lost_lease_is_offered_again(database: &Database) {
    let site = site(database, SUPPRESSING).await;
    let running = site.reconcile(settings());
    let followed = site.operators.follow_work(Request::new(site::ListWorkRequest::default())).await.unwrap();
    let mut followed = followed.into_inner();
    let order = site.offered(SUPPRESS, "host-1").await;
    // The stream joins changes that follow each other closely, so each step waits for its own.
    let mut follows = async |status: &str, lease| {
        let change = tokio::time::timeout(Duration::from_secs(30), followed.next()).await.unwrap().unwrap().unwrap();
        assert_eq!((&change.id, change.status.as_str(), change.lease), (&order.id, status, lease));
    };
    follows("offered", 0).await;
    let first = site.take(&order, "dhcp-1", 1).await.unwrap();
    follows("taken", 1).await;
    follows("offered", 1).await;
    assert_eq!(site.offered(SUPPRESS, "host-1").await.id, order.id);
    let second = site.take(&order, "dhcp-2", 60).await.unwrap();
    follows("taken", 2).await;
    assert_eq!(second.lease, 2);
    assert_eq!(kind(site.say(&first, done(&[])).await), (Code::Aborted, "lost lease".into()));
    site.say(&second, done(&[])).await.unwrap();
    site.until(1, "the next state", |record| record.life.state.as_str() != SUPPRESSING).await;
    follows("done", 2).await;
    running.stop().await;
}

async fn a_report_after_the_state_was_left_is_late(database: &Database) {
    let site = site(database, SUPPRESSING).await;
    let running = site.reconcile(settings());
    let order = site.offered(SUPPRESS, "host-1").await;
    let taken = site.take(&order, "dhcp-1", 60).await.unwrap();
    running.stop().await;
    site.put_in_state(&host(1), "Ready").await;
    assert!(site.orders().await.is_empty());
    assert_eq!(site.order(&order).await.status, "withdrawn");
    assert_eq!(kind(site.say(&taken, done(&[])).await), (Code::FailedPrecondition, "late report".into()));
    assert_eq!(kind(site.take(&order, "dhcp-2", 60).await), (Code::FailedPrecondition, "over".into()));
}

async fn an_order_and_its_lease_survive_a_restart(database: &Database) {
    let site = site(database, SUPPRESSING).await;
    let running = site.reconcile(settings());
    let order = site.offered(SUPPRESS, "host-1").await;
    let taken = site.take(&order, "dhcp-1", 60).await.unwrap();
    running.kill().await;
    let site = site.reopen().await;
    let running = site.reconcile(settings());
    tokio::time::sleep(Duration::from_millis(600)).await;
    assert_eq!(site.orders().await, std::slice::from_ref(&taken), "nothing is asked for twice");
    site.say(&taken, done(&[])).await.unwrap();
    site.until(1, "the next state", |record| record.life.state.as_str() != SUPPRESSING).await;
    running.stop().await;
}

async fn work_that_nobody_does_in_time_has_failed(database: &Database) {
    let site = site(database, SUPPRESSING).await;
    let running = site.reconcile(ReconcileSettings { work_limit: Duration::from_secs(1), ..settings() });
    // An order can expire before it is taken.
    let take = async || {
        let order = site.offered(SUPPRESS, "host-1").await;
        Ok(Some((site.take(&order, "dhcp-1", 3_600).await?, order)))
    };
    let (taken, order) = until("an order to be taken", PATIENCE, take).await.unwrap();
    assert_eq!(taken.lease_until, taken.deadline);
    let why = "dhcp-1 did not report it done within 1 s";
    site.until(1, "the failure", |record| record.life.outcome.reason.starts_with(why)).await;
    assert_eq!(site.order(&order).await.status, "expired");
    assert_eq!(kind(site.say(&taken, done(&[])).await), (Code::FailedPrecondition, "late report".into()));
    let next = site.offered(SUPPRESS, "host-1").await;
    assert_ne!(next.id, order.id);
    let unwanted = "no service took it within 1 s";
    site.until(1, "another failure", |record| record.life.outcome.reason.starts_with(unwanted)).await;
    running.stop().await;
}

async fn a_dpu_that_is_done_goes_on_and_the_others_keep_their_orders(database: &Database) {
    const REGISTER: &str = "dpf.register";
    const NEXT: &str = "DPUInit/DpfStates/WaitingForReady";
    let site = site(database, "DPUInit/DpfStates/Provisioning").await;
    let running = site.reconcile(settings());
    let (first, second) = (site.offered(REGISTER, "host-1-dpu0").await, site.offered(REGISTER, "host-1-dpu1").await);
    let second = site.take(&second, "dpf-1", 60).await.unwrap();
    let first = site.take(&first, "dpf-1", 60).await.unwrap();
    let told = [("host.dpf_registration", "yes"), ("host.dpf_node_labels_current", "true")];
    site.say(&first, done(&told)).await.unwrap();
    let state =
        |record: &HostRecord, place| record.life.dpus.get(dpu(1, place).as_str()).map(|own| own.state.to_string());
    site.until(1, "the first DPU to go on", |record| state(record, 0).as_deref() == Some(NEXT)).await;
    tokio::time::sleep(Duration::from_millis(600)).await;
    assert_eq!(site.orders().await, std::slice::from_ref(&second), "its order belongs to its own stay");
    let reported = done(&[("dpu.dpf_phase", "provisioning")]);
    site.say(&second, reported).await.unwrap();
    site.until(1, "the second DPU to go on", |record| state(record, 1).as_deref() == Some(NEXT)).await;
    running.stop().await;
}

#[tokio::test(flavor = "multi_thread", worker_threads = 2)]
async fn work_of_a_release_without_orders_is_offered() {
    let site = ManagedSite::start(1, SUPPRESSING).await;
    let version = site.record(1).await.life.version;
    let entry = serde_json::json!({ "step": "go Decommissioning/PowerCyclingHost" });
    let number = site
        .write(async |tx| {
            tx.intend_action(&host(1), version, SUPPRESS, "host-1", &entry, Timestamp::now()).await.unwrap()
        })
        .await;
    let running = site.reconcile(settings());
    site.offered(SUPPRESS, "host-1").await;
    let lines: Vec<_> = site.record(1).await.actions.iter().map(|line| line.number).collect();
    assert_eq!(lines, [number], "it is not handed over again");
    running.stop().await;
}

/// The shipped rules with another arm for [`SUPPRESS`].
fn pack_with(dir: &Path, arm: &str) -> std::path::PathBuf {
    let pack = dir.join("pack");
    copy_pack(&pack);
    let file = pack.join("decommissioning.rhai");
    let text = fs::read_to_string(&file).unwrap();
    assert_eq!(text.matches(ARM).count(), 1);
    fs::write(&file, text.replace(ARM, arm)).unwrap();
    pack
}

async fn what_arms_say_of_failures_counts_for_services_too(database: &Database) {
    let dir = testbed::test_dir();
    let pack = pack_with(dir.path(), &format!("{ARM}.or_go(\"Failed\")"));
    let site = ManagedSite::of_pack(database.shared(), pack, 1, SUPPRESSING, 0).await;
    let running = site.reconcile(settings());
    let order = site.offered(SUPPRESS, "host-1").await;
    running.stop().await;
    let taken = site.take(&order, "dhcp-1", 60).await.unwrap();
    site.say(&taken, failed("no such subnet")).await.unwrap();
    // Longer than a failure rests: it must not be forgotten over a second try.
    tokio::time::sleep(Duration::from_millis(1_200)).await;
    let running = site.reconcile(settings());
    site.until_state(1, "Failed").await;
    assert_eq!(site.why_it_went("Failed").await, "suppress.oob_dhcp failed: no such subnet");
    assert_eq!(site.journal(SUPPRESS).await, [(ActionStatus::Failed, "no such subnet".to_owned())]);
    running.stop().await;
}

#[tokio::test(flavor = "multi_thread", worker_threads = 2)]
async fn a_service_whose_failure_is_ignored_holds_nobody() {
    let dir = testbed::test_dir();
    let pack = pack_with(dir.path(), &format!("{ARM}.ignoring_failure()"));
    let site = ManagedSite::of_pack(Database::sqlite(), pack, 1, SUPPRESSING, 0).await;
    let running = site.reconcile(settings());
    let taken = site.take(&site.offered(SUPPRESS, "host-1").await, "dhcp-1", 60).await.unwrap();
    assert_eq!(site.state(1).await, SUPPRESSING, "until it is reported it is waited for");
    site.say(&taken, failed("no such subnet")).await.unwrap();
    eventually("the next state", async || site.state(1).await != SUPPRESSING).await;
    running.stop().await;
}

#[tokio::test(flavor = "multi_thread", worker_threads = 2)]
async fn work_has_failed_until_it_is_done() {
    let dir = testbed::test_dir();
    // True only while a second try is open.
    let twice = format!(".go(\"Failed\").when(|h| h.failed(\"{SUPPRESS}\") && h.tries(\"{SUPPRESS}\") > 1)");
    let pack = pack_with(dir.path(), &format!("{twice}\n    {ARM}"));
    let site = ManagedSite::of_pack(Database::sqlite(), pack, 1, SUPPRESSING, 0).await;
    let running = site.reconcile(settings());
    let taken = site.take(&site.offered(SUPPRESS, "host-1").await, "dhcp-1", 60).await.unwrap();
    site.say(&taken, failed("no such subnet")).await.unwrap();
    site.until_state(1, "Failed").await;
    running.stop().await;
}

#[tokio::test(flavor = "multi_thread", worker_threads = 2)]
async fn an_arm_counts_once_what_it_hands_over() {
    let dir = testbed::test_dir();
    let when = format!(".when(|h| !h.done(\"{SUPPRESS}\"))");
    let arm = format!(".wait(\"Asking\"){when}.does(\"{SUPPRESS}\").count(\"recovery_reboots\")");
    let pack = pack_with(dir.path(), &format!("{arm}\n    {ARM}"));
    let site = ManagedSite::of_pack(Database::sqlite(), pack, 1, SUPPRESSING, 0).await;
    let running = site.reconcile(settings());
    site.offered(SUPPRESS, "host-1").await;
    // Sweeps look at the host again and again meanwhile.
    tokio::time::sleep(Duration::from_millis(1_000)).await;
    let life = site.record(1).await.life;
    assert_eq!((&*life.outcome.reason, life.counters["recovery_reboots"]), ("Asking", 1));
    running.stop().await;
}
