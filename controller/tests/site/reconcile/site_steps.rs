//! Each example of `rules/examples` has its effect on a site.

use std::{sync::Arc, time::Duration};

use ::store::PackFile;
use app::{drivers::Driver as _, updates::UpdateWatch};
use controller::{Catalogue, Proposal, ReconcileSettings, read_pack_dir};
use fleet::{FailureRecord, Transition, config::FirmwareUpdateSettings, hardware::Standing};
use proto::{
    forge::{self, forge_server::Forge as _},
    site::{self, site_server::Site as _},
};
use tonic::Request;
use types::Timestamp;

use super::firmware::{BIOS, Shelf};
use crate::{
    interlocks::{reach, rent, settle, settle_with},
    support::{ManagedSite, TENANT, allocation, bare_site, eventually, host, interface, settings},
};

const DAY: Duration = Duration::from_secs(86_400);

/// Returns an example with its tests, for the tenant of the test's site.
pub(super) fn example(name: &str) -> Vec<PackFile> {
    let files = read_pack_dir(&testbed::workspace().join("rules/examples").join(name)).unwrap();
    let for_tenant = |file: PackFile| PackFile { text: file.text.replace("acme", TENANT), ..file };
    files.into_iter().map(for_tenant).collect()
}

/// Returns the rules of an example with one text replaced.
pub(super) fn edited(name: &str, old: &str, new: &str) -> Vec<PackFile> {
    let mut files = example(name);
    files.retain(|file| file.path.ends_with(".rhai"));
    assert!(files[0].text.contains(old));
    files[0].text = files[0].text.replace(old, new);
    files
}

/// Returns a site's directory with these lines.
pub(super) fn own_rules(text: &str) -> Vec<PackFile> {
    vec![PackFile { path: "own.rhai".into(), text: format!("extends(\"0.7.0\");\n{text}") }]
}

pub(super) async fn apply(site: &ManagedSite, files: Vec<PackFile>) {
    let verdict = site.packs.apply(Proposal { files, force: true, ..Proposal::default() }).await.unwrap();
    assert!(verdict.applied, "{verdict:?}");
}

pub(super) async fn site_with(files: Vec<PackFile>) -> ManagedSite {
    let site = ManagedSite::start(2, "Ready").await;
    site.acknowledge_all(1).await;
    site.acknowledge_all(2).await;
    apply(&site, files).await;
    site
}

/// Evaluates the first host often enough for its steps to begin, order or pass, and returns why it waits.
pub(super) async fn reason(site: &ManagedSite) -> String {
    for _ in 0..4 {
        settle(site, 1).await;
    }
    site.explain(1).await.reason
}

pub(super) async fn assert_waits(site: &ManagedSite, words: &str) {
    let reason = reason(site).await;
    assert!(reason.contains(words), "{}: {reason}", site.state(1).await);
}

/// Returns the open work orders, each with its arguments.
pub(super) async fn orders(site: &ManagedSite) -> Vec<String> {
    let listed = site.operators.list_work(Request::new(site::ListWorkRequest::default())).await.unwrap().into_inner();
    let in_words = |order: site::WorkOrder| {
        let mut arguments = Vec::from_iter(order.arguments.into_iter().map(|(name, given)| match given.value {
            Some(site::work_argument::Value::Text(text)) => format!("{name}={text}"),
            other => format!("{name}={other:?}"),
        }));
        arguments.sort();
        format!("{} {}", order.action, arguments.join(" "))
    };
    listed.orders.into_iter().map(in_words).collect()
}

pub(super) async fn take_order(site: &ManagedSite) {
    let order = site.record(1).await.work[0].id.to_string();
    let take = site::TakeWorkRequest { order, holder: "service".into(), lease_seconds: 0 };
    site.operators.take_work(Request::new(take)).await.unwrap();
}

pub(super) async fn finish(site: &ManagedSite, order: &str) {
    site.event("work_done", &[("action", order)]).await.unwrap();
}

pub(super) async fn label(site: &ManagedSite, key: &str, value: &str) {
    let set = [(key.to_owned(), value.to_owned())].into();
    let request = site::LabelHostRequest { host: "host-1".into(), set, ..Default::default() };
    site.operators.label_host(Request::new(request)).await.unwrap();
}

/// Fails the first host with its counters, as the end of a validation would.
pub(super) async fn fail_validation(site: &ManagedSite) {
    let now = Timestamp::now();
    let failure = Some(FailureRecord { cause: "MachineValidation".to_owned(), dpu: None, at: now });
    let counters = site.record(1).await.life.counters;
    site.go(&host(1), Transition { to: "Failed".into(), counters, failure, ..Default::default() }, now).await;
}

#[tokio::test]
async fn a_tenant_gets_its_host_once_the_service_has_approved_and_can_withdraw_before() {
    let site = site_with(example("approval")).await;
    let vpc = site.create_vpc().await;
    site.create_instance(1, &vpc).await;
    assert_waits(&site, "Waiting for billing to approve the tenant; step `approval`, limit 4 h").await;
    assert_eq!(orders(&site).await, ["site.approve tenant=tenant-a"]);
    site.event("work_failed", &[("action", "site.approve"), ("reason", "no credit")]).await.unwrap();
    reason(&site).await;
    assert!(site.record(1).await.host.use_admin_network);

    site.create_instance(2, &vpc).await;
    for _ in 0..3 {
        settle(&site, 2).await;
    }
    site.event_of(2, "work_done", &[("action", "site.approve")]).await.unwrap();
    reach(&site, 2, "Assigned/Ready", settings).await;

    let waiting = site.record(1).await.instance.unwrap().id;
    site.release(&waiting.into()).await.unwrap();
    reach(&site, 1, "WaitingForCleanup/HostCleanup", settings).await;
}

#[tokio::test]
async fn a_host_is_burnt_in_once_and_no_tenant_gets_it_meanwhile() {
    let site = site_with(example("burn_in")).await;
    label(&site, "burn_in", "yes").await;
    let vpc = site.create_vpc().await;
    let refusal = site.allocate(allocation(1, vec![interface(&vpc.prefixes[0])])).await.unwrap_err();
    assert!(refusal.message().contains("being burnt in"), "{refusal:?}");
    assert_waits(&site, "The host is being burnt in").await;
    assert_eq!(orders(&site).await, ["site.burn_in hours=Some(Number(24))"]);

    finish(&site, "site.burn_in").await;
    assert_waits(&site, "Nothing is requested").await;
    site.create_instance(1, &vpc).await;
    reach(&site, 1, "Assigned/Ready", settings).await;
    assert!(site.explain(1).await.lasting_counters.contains_key("step.burn_in.once"));
}

#[tokio::test]
async fn no_tenant_gets_a_host_whose_burn_in_is_open_although_its_step_is_gone() {
    let site = site_with(example("burn_in")).await;
    let vpc = site.create_vpc().await;
    label(&site, "burn_in", "yes").await;
    assert_waits(&site, "being burnt in").await;
    label(&site, "burn_in", "no").await;
    assert_waits(&site, "being burnt in").await;

    take_order(&site).await;
    apply(&site, example("ticket")).await;
    let refusal = site.allocate(allocation(1, vec![interface(&vpc.prefixes[0])])).await.unwrap_err();
    assert!(refusal.message().contains("`site.burn_in` is still open"), "{refusal:?}");
    site.event("work_failed", &[("action", "site.burn_in"), ("reason", "stopped")]).await.unwrap();
    site.create_instance(1, &vpc).await;
}

/// Returns the hosts for which a dry run says that these rules change whether they can be allocated.
async fn newly_offered_or_withheld(site: &ManagedSite, files: Vec<PackFile>) -> Vec<String> {
    let verdict = site.packs.apply(Proposal { files, dry_run: true, ..Proposal::default() }).await.unwrap();
    assert_eq!(verdict.faults, [""; 0]);
    let changes = verdict.changes.into_iter().filter(|change| change.aspect == app::rule_packs::Aspect::Allocatable);
    changes.map(|change| change.host).collect()
}

#[tokio::test]
async fn a_dry_run_offers_no_host_on_which_a_service_may_be_at_work() {
    let site = site_with(example("burn_in")).await;
    label(&site, "burn_in", "yes").await;
    assert_waits(&site, "being burnt in").await;
    assert_eq!(newly_offered_or_withheld(&site, example("ticket")).await, ["host-1"]);

    take_order(&site).await;
    assert_eq!(newly_offered_or_withheld(&site, example("ticket")).await, [""; 0]);

    // The move withdraws the order, while its lease goes on.
    site.put_in_state(&host(1), "Ready").await;
    assert_eq!(orders(&site).await, [""; 0]);
    assert_eq!(newly_offered_or_withheld(&site, example("ticket")).await, [""; 0]);
}

#[tokio::test]
async fn a_step_does_not_pass_at_its_limit_while_its_destroying_order_is_open() {
    let mut files = edited("approval", ".within(hours(4))", ".destroys()");
    files[0].text = files[0].text.replace(".sla(hours(4))", ".sla(seconds(1)).passes_at_limit()");
    let site = site_with(files).await;
    site.create_instance(1, &site.create_vpc().await).await;
    reason(&site).await;
    tokio::time::sleep(Duration::from_secs(1)).await;
    assert_waits(&site, "step `approval`").await;
    finish(&site, "site.approve").await;
    reach(&site, 1, "Assigned/Ready", settings).await;
}

#[tokio::test]
async fn a_step_that_was_absent_during_a_tenancy_runs_again() {
    let site = site_with(edited("burn_in", ".once()", "")).await;
    label(&site, "burn_in", "yes").await;
    reason(&site).await;
    finish(&site, "site.burn_in").await;
    assert_waits(&site, "Nothing is requested").await;

    apply(&site, example("ticket")).await;
    rent(&site, 1).await;
    assert_eq!(site.record(1).await.life.counters.get("step.burn_in"), None);
}

#[tokio::test]
async fn no_tenant_gets_a_host_during_the_lease_of_a_withdrawn_order() {
    let site = site_with(example("burn_in")).await;
    label(&site, "burn_in", "yes").await;
    reason(&site).await;
    take_order(&site).await;
    label(&site, "burn_in", "no").await;
    site.put_in_state(&host(1), "Ready").await;
    assert_eq!(orders(&site).await, [""; 0]);
    let vpc = site.create_vpc().await;
    let refusal = site.allocate(allocation(1, vec![interface(&vpc.prefixes[0])])).await.unwrap_err();
    assert!(refusal.message().contains("its lease has yet to end"), "{refusal:?}");
}

#[tokio::test]
async fn after_a_restore_only_a_site_with_harmful_orders_waits_for_the_leases_that_it_may_have_lost() {
    for (name, is_withheld) in [("burn_in", true), ("approval", false)] {
        let site = crate::interlocks::restored_and_forced(site_with(example(name)).await).await;
        site.acknowledge_all(1).await;
        let vpc = site.create_vpc().await;
        let refusal = site.allocate(allocation(1, vec![interface(&vpc.prefixes[0])])).await.err();
        assert_eq!(refusal.map(|it| it.message().contains("its lease has yet to end")), is_withheld.then_some(true));
    }
}

#[tokio::test]
async fn a_withdrawn_lease_does_not_shorten_an_earlier_one() {
    let site = site_with(example("burn_in")).await;
    label(&site, "burn_in", "yes").await;
    reason(&site).await;
    take_order(&site).await;
    let next_week = controller::Timestamp::now().after(std::time::Duration::from_secs(7 * 86_400)).micros();
    site.put_raw_finding(&host(1), "work.withdrawn_lease", next_week).await;
    site.put_in_state(&host(1), "Ready").await;
    assert_eq!(orders(&site).await, [""; 0]);
    assert_eq!(site.raw_finding(&host(1), "work.withdrawn_lease").await, next_week);
}

#[tokio::test]
async fn a_failure_opens_one_ticket() {
    let site = site_with(example("ticket")).await;
    fail_validation(&site).await;
    assert_waits(&site, "Opening a ticket").await;
    assert_eq!(orders(&site).await, ["site.open_ticket cause=MachineValidation rack="]);
    finish(&site, "site.open_ticket").await;
    assert_waits(&site, "An operator is needed").await;
    assert_eq!(orders(&site).await, [""; 0]);
}

#[tokio::test]
async fn a_failed_validation_is_repeated_twice() {
    let site = site_with(example("repeat_validation")).await;
    let mut states = Vec::new();
    for _ in 0..3 {
        fail_validation(&site).await;
        settle_with(&site, 1, validating()).await;
        states.push(site.state(1).await);
    }
    assert_eq!(states, ["Validation/MachineValidating", "Validation/MachineValidating", "Failed"]);
}

/// Says that a step with a period has run on host `n` so long ago.
async fn set_last_run(site: &ManagedSite, n: usize, step: &str, ago: Duration) {
    let runs = serde_json::json!({ format!("step.{step}.ran"): Timestamp::now().before(ago).micros() });
    site.put_raw_finding(&host(n), "steps.last_runs", runs.to_string()).await;
}

fn validating() -> ReconcileSettings {
    ReconcileSettings { site: rules::Site { machine_validation: true, ..bare_site() }, ..settings() }
}

#[tokio::test]
async fn idle_hosts_take_turns_for_their_monthly_validation_whichever_facts_the_step_reads() {
    let site = site_with(edited("monthly_validation", ".every(", ".when(|h| h.hardware.gpus == 0).every(")).await;
    set_last_run(&site, 1, "monthly_validation", 29 * DAY).await;
    assert_waits(&site, "Nothing is requested").await;
    for n in [1, 2] {
        set_last_run(&site, n, "monthly_validation", 31 * DAY).await;
        settle_with(&site, n, validating()).await;
    }
    assert_eq!([site.state(1).await, site.state(2).await], ["Validation/MachineValidating", "Ready"]);
    site.create_instance(2, &site.create_vpc().await).await;
}

#[tokio::test]
async fn a_new_periodic_step_needs_no_force() {
    let site = site_with(example("ticket")).await;
    assert_waits(&site, "Nothing is requested").await;
    let verdict =
        site.packs.apply(Proposal { files: example("monthly_validation"), ..Proposal::default() }).await.unwrap();
    assert!(verdict.applied, "{verdict:?}");
}

#[tokio::test]
async fn a_period_begins_with_the_last_run_and_outlasts_other_work() {
    let site = site_with(example("monthly_validation")).await;
    settle_with(&site, 1, validating()).await;
    assert_eq!(site.state(1).await, "Ready");

    set_last_run(&site, 1, "monthly_validation", 31 * DAY).await;
    site.put_in_state(&host(1), "Ready").await;
    settle_with(&site, 1, validating()).await;
    assert_eq!(site.state(1).await, "Validation/MachineValidating");

    site.put_in_state_at(&host(1), "Ready", Timestamp::now().before(31 * DAY)).await;
    settle_with(&site, 1, validating()).await;
    assert_eq!(site.state(1).await, "Ready");
}

#[tokio::test]
async fn a_cordoned_host_is_left_alone_by_a_step_with_a_period() {
    let site = site_with(example("monthly_validation")).await;
    site.put_alert("Maintenance", "PreventAllocations").await.unwrap();
    set_last_run(&site, 1, "monthly_validation", 31 * DAY).await;
    settle_with(&site, 1, validating()).await;
    assert_eq!(site.state(1).await, "Ready");
    assert!(site.record(1).await.life.outcome.reason.contains("the host is cordoned"));
}

#[tokio::test]
async fn a_counter_forgets_each_count_after_its_time() {
    let text = r#"counter("failures").kept_for(days(30));
        site_step("count").at("on_failure").count("failures");
        withhold("It has failed twice", |h| h.counter("failures") >= 2);"#;
    let site = site_with(own_rules(text)).await;
    for _ in 0..2 {
        fail_validation(&site).await;
        reason(&site).await;
        let mut counters = site.record(1).await.life.counters;
        counters.remove("step.count");
        let back = Transition { to: "Ready".into(), counters, ..Default::default() };
        site.go(&host(1), back, Timestamp::now()).await;
    }
    reason(&site).await;
    assert!(site.list_hosts().await[0].withheld.contains("It has failed twice"));

    let times = [31 * DAY, 29 * DAY].map(|ago| Timestamp::now().before(ago).micros());
    site.put_raw_finding(&host(1), "steps.count_times", serde_json::json!({ "failures": times }).to_string()).await;
    reason(&site).await;
    assert_eq!(site.record(1).await.life.counters.get("failures"), Some(&1));
    assert_eq!(site.list_hosts().await[0].withheld, "");
}

#[tokio::test]
async fn only_a_tenant_who_has_had_the_host_counts_as_its_last() {
    let mut files = example("approval");
    let text = format!(r#"alert("Used", [], "It was used").when(|h| h.tenancy.last_tenant == "{TENANT}");"#);
    files.push(PackFile { path: "used.rhai".into(), text });
    let site = site_with(files).await;
    let vpc = site.create_vpc().await;
    for (n, is_approved) in [(1, false), (2, true)] {
        let instance = site.create_instance(n, &vpc).await;
        for _ in 0..3 {
            settle(&site, n).await;
        }
        if is_approved {
            site.event_of(n, "work_done", &[("action", "site.approve")]).await.unwrap();
            reach(&site, n, "Assigned/Ready", settings).await;
        }
        site.release(&instance).await.unwrap();
        reach(&site, n, "WaitingForCleanup/HostCleanup", settings).await;
        site.put_raw_finding(&host(n), "host.cleaning_due", false).await;
        site.put_in_state(&host(n), "Ready").await;
        assert_eq!(site.list_hosts().await[n - 1].alerts.contains(&"Used".to_owned()), is_approved);
    }
}

#[tokio::test(flavor = "multi_thread", worker_threads = 2)]
async fn a_host_with_pinned_firmware_leaves_the_update_to_another() {
    assert_only_the_second_host_is_updated(example("pinned_firmware")).await;
}

#[tokio::test(flavor = "multi_thread", worker_threads = 2)]
async fn so_does_a_withheld_host_which_could_not_prove_it() {
    let function = "fn firmware_is_pinned(h) {";
    let withholding = r#"withhold("Pinned", |h| is_pinned(h)); fn is_pinned(h) {"#;
    assert_only_the_second_host_is_updated(edited("pinned_firmware", function, withholding)).await;
}

/// Applies the rules to two outdated hosts, of which the first has the label `firmware=pinned`.
async fn assert_only_the_second_host_is_updated(files: Vec<PackFile>) {
    let switches = rules::Site { firmware_check: true, ..bare_site() };
    let site = ManagedSite::of_vendors(&["dell", "dell"], false, "Ready").await.with_boot_switches(switches);
    apply(&site, files).await;
    label(&site, "firmware", "pinned").await;
    let shelf = Shelf::new();
    let uefi = format!("{{component: uefi, version: 2.7.5, files: [{}]}}", shelf.file("bios.exe", BIOS, "2.7.5"));
    let hosts = format!("hosts: [{{vendor: dell, components: [{{component: bmc, version: any}}, {uefi}]}}]");
    let firmware = site.reconciler(settings()).firmware();
    firmware.use_catalogue(Catalogue::clone(&shelf.settings(&hosts).firmware));
    let mut automatic = FirmwareUpdateSettings::default();
    automatic.automatic = true;
    let bmc = Arc::new(bmc::Redfish::new(&bmc::RedfishSettings::default()).unwrap());
    UpdateWatch::new(&site.app, bmc, firmware, automatic).one_by_one().pass().await.unwrap();

    let is_offered = async |n| !Standing::of(&site.record(n).await).unwrap().offered.is_empty();
    assert_eq!([is_offered(1).await, is_offered(2).await], [false, true]);
}

#[tokio::test]
async fn an_update_waits_for_its_tenants_window_and_a_restart_does_not() {
    // The epoch began on a Thursday. The window is three days away, whenever this test runs.
    let today = std::time::UNIX_EPOCH.elapsed().unwrap().as_secs() / DAY.as_secs();
    let days = ["sunday", "monday", "tuesday", "wednesday", "thursday", "friday", "saturday"];
    let far_day = days[usize::try_from(today % 7).unwrap()];
    let site = site_with(edited("update_window", "sunday", far_day)).await;
    let instance = rent(&site, 1).await.remove(0);
    site.request("host_reprovision", &[("approved", "true")]).await.unwrap();
    assert_waits(&site, "update window; step `update_window`").await;

    let restarts = site.bmc(1).resets().len();
    let restart = forge::InstancePowerRequest { instance_id: Some(instance), ..Default::default() };
    site.forge.invoke_instance_power(Request::new(restart)).await.unwrap();
    assert_waits(&site, "update window").await;
    assert_eq!(site.bmc(1).resets().len(), restarts + 1);

    let window = r#"== "sunday" && h.site.local_time >= hours(2) && h.site.local_time < hours(5)"#;
    apply(&site, edited("update_window", window, &format!("!= \"{far_day}\""))).await;
    reason(&site).await;
    assert_ne!(site.state(1).await, "Assigned/Ready");
}

#[tokio::test]
async fn a_tenants_disks_are_kept() {
    let site = site_with(example("keep_disks")).await;
    let instance = rent(&site, 1).await.remove(0);
    site.release(&instance).await.unwrap();
    reach(&site, 1, "WaitingForCleanup/Init", settings).await;
    assert_waits(&site, "are kept for a day").await;
    assert!(site.record(1).await.instance.is_none());
    assert_eq!(orders(&site).await, [""; 0]);
}

#[tokio::test]
async fn kept_disks_are_wiped_at_the_limit() {
    let site = site_with(edited("keep_disks", "days(1)", "seconds(1)")).await;
    let instance = rent(&site, 1).await.remove(0);
    site.release(&instance).await.unwrap();
    reach(&site, 1, "Assigned/WaitingForNetworkReconfig", settings).await;
    site.acknowledge_all(1).await;
    let running = site.reconcile(settings());
    eventually("the wipe", async || site.state(1).await == "WaitingForCleanup/HostCleanup").await;
    running.stop().await;
}

#[tokio::test]
async fn all_examples_are_short_and_apply_together() {
    let mut all = Vec::new();
    for entry in std::fs::read_dir(testbed::workspace().join("rules/examples")).unwrap() {
        let files = example(entry.unwrap().file_name().to_str().unwrap());
        let (rules, tests): (Vec<_>, Vec<_>) = files.iter().partition(|file| file.path.ends_with(".rhai"));
        assert!(rules.len() == 1 && rules[0].text.lines().count() <= 10 && tests.len() == 1, "{files:?}");
        all.extend(files);
    }
    assert_eq!(all.len(), 20);
    let site = site_with(all).await;
    site.create_instance(1, &site.create_vpc().await).await;
    assert_waits(&site, "step `approval`").await;
}

/// Returns the shipped pack without the tests and invariants that would refuse a harmful edit.
fn unchecked_shipped_pack() -> Vec<PackFile> {
    let mut files = read_pack_dir(&crate::support::shipped_pack()).unwrap();
    files.retain(|file| !file.path.starts_with("tests/") && !file.path.starts_with("never_"));
    files
}

#[tokio::test]
async fn a_reserved_host_is_refused_to_another_tenant_whatever_the_rules_offer() {
    let mut files = unchecked_shipped_pack();
    let offer = r#"any_state("offer").within("Ready").go("Assigned/WaitingForNetworkSegmentToBeReady")
        .when(|h| h.instance.present && !h.instance.deletion_requested && !h.host.cleaning_due && h.failure.cause == "");"#;
    files.push(PackFile { path: "a.rhai".into(), text: offer.into() });
    let site = site_with(files).await;
    let vpc = site.create_vpc().await;
    label(&site, "reserved", "globex").await;
    let refusal = site.allocate(allocation(1, vec![interface(&vpc.prefixes[0])])).await.unwrap_err();
    assert!(refusal.message().contains("reserved for another tenant"), "{refusal:?}");
    label(&site, "reserved", TENANT).await;
    site.create_instance(1, &vpc).await;
}

#[tokio::test]
async fn a_pack_that_ignores_the_label_reserved_gives_the_host_away_with_a_warning() {
    testbed::record_log();
    let mut files = unchecked_shipped_pack();
    for file in &mut files {
        file.text = file.text.replace("enforces_reservations();", "").replace("reserved_for != \"\"", "rack == \"z\"");
    }
    let site = site_with(files).await;
    label(&site, "reserved", "globex").await;
    site.create_instance(1, &site.create_vpc().await).await;
    assert!(testbed::recorded_log().contains("names another tenant, but the rules lack `enforces_reservations()`"));
}
