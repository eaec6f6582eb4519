//! A site's step can be refused or passed, and the disks that it keeps outlast it.

use app::ops::{Caller, OpError, Role, WorkScope};
use controller::Proposal;
use proto::{
    forge::{DpuNetworkStatus, TenantState},
    site::{self, site_server::Site as _, work_report::Report},
    tenants::ListUsageRequest,
};
use tonic::{Request, Status};

use super::site_steps::{
    apply, assert_waits, edited, example, finish, label, orders, own_rules, reason, site_with, take_order,
};
use crate::{
    interlocks::{accept, pass, reach, rent, serving},
    support::{Desk, ManagedSite, settings},
};

const ARCHIVE: &str = r#"action("site.archive");
    site_step("archive").at("before_wipe").orders("site.archive").waits("Archiving").sla(hours(1));"#;

/// Answers the open order of the first host with a final no.
async fn refuse(site: &ManagedSite, reason: &str) -> Result<(), Status> {
    take_order(site).await;
    let order = site.record(1).await.work[0].id.to_string();
    let report = Some(Report::Refused(site::WorkRefused { reason: reason.into() }));
    site.operators.report_work(Request::new(site::WorkReport { order, lease: 1, report })).await.map(drop)
}

async fn pass_step(site: &ManagedSite, step: &str, erase: bool) -> Result<(), String> {
    let request = site::PassStepRequest { host: "host-1".into(), step: step.into(), erase };
    site.operators.pass_step(Request::new(request)).await.map(drop).map_err(|status| status.message().to_owned())
}

/// Returns a site whose first host was released, and has come to the steps before its wipe.
async fn released_under(files: Vec<::store::PackFile>) -> ManagedSite {
    let site = site_with(files).await;
    let instance = rent(&site, 1).await.remove(0);
    site.release(&instance).await.unwrap();
    reach(&site, 1, "WaitingForCleanup/Init", settings).await;
    reason(&site).await;
    site
}

#[tokio::test]
async fn a_refused_tenant_is_told_why_pays_nothing_and_never_gets_the_host() {
    let site = site_with(example("approval")).await;
    let instance = site.create_instance(1, &site.create_vpc().await).await;
    reason(&site).await;
    let shown = async || site.instance(&instance).await.status.unwrap().tenant.unwrap();
    assert!(shown().await.state_details.contains("a step of the site"));
    tokio::time::sleep(std::time::Duration::from_millis(1_100)).await;

    assert!(refuse(&site, "no credit").await.is_ok());
    let refused = shown().await;
    assert_eq!(refused.state(), TenantState::Failed);
    assert_eq!(refused.state_details, "the site has refused the instance: no credit");

    reach(&site, 1, "WaitingForCleanup/HostCleanup", settings).await;
    assert!(!site.path(1).await.iter().any(|state| state == "Assigned/WaitingForNetworkConfig"));
    assert_eq!(shown().await.state_details, refused.state_details);
    let usage = site.operators.list_usage(Request::new(ListUsageRequest::default())).await.unwrap().into_inner();
    assert_eq!(usage.records.iter().map(|record| record.seconds).sum::<u64>(), 0);
}

#[tokio::test]
async fn a_host_that_its_tenant_has_got_since_a_backup_is_held_at_its_step_until_it_is_passed() {
    let site = site_with(example("approval")).await;
    let instance = site.create_instance(1, &site.create_vpc().await).await;
    reason(&site).await;
    let serving = DpuNetworkStatus { instance_id: Some(instance), ..serving(1, 9) };
    site.report(serving).await.unwrap();
    accept(&site).await.unwrap();
    reason(&site).await;
    assert_eq!(site.explain(1).await.held.unwrap().interlock, "database");

    pass(&site, 1, "database").await.unwrap();
    assert_waits(&site, "approve").await;
}

#[tokio::test]
async fn a_failed_burn_in_fails_its_host_until_a_retry_asks_again() {
    let site = site_with(example("burn_in")).await;
    label(&site, "burn_in", "yes").await;
    reason(&site).await;
    refuse(&site, "GPU 3 has ECC errors").await.unwrap();
    assert_waits(&site, "GPU 3 has ECC errors").await;
    assert_eq!(site.record(1).await.life.failure.unwrap().cause, "StepRefused");
    assert_eq!(orders(&site).await, [""; 0]);

    site.request("retry", &[]).await.unwrap();
    assert_waits(&site, "being burnt in").await;
    finish(&site, "site.burn_in").await;
    assert_waits(&site, "Nothing is requested").await;
}

#[tokio::test]
async fn a_host_with_a_former_tenants_disks_stays_after_a_refusal() {
    let site = released_under(own_rules(ARCHIVE)).await;
    refuse(&site, "the archive is full").await.unwrap();
    assert_waits(&site, "Step `archive` is refused").await;
    assert_eq!(site.state(1).await, "WaitingForCleanup/Init");
    assert_eq!(orders(&site).await, [""; 0]);
    let alerts = site.explain(1).await.alerts;
    assert!(alerts.iter().any(|alert| alert.probe == "StepRefused" && alert.message.contains("is full")), "{alerts:?}");

    site.request("retry", &[]).await.unwrap();
    assert_waits(&site, "Archiving").await;
    assert!(site.explain(1).await.alerts.iter().all(|alert| alert.probe != "StepRefused"));
    pass_step(&site, "archive", true).await.unwrap();
    reach(&site, 1, "WaitingForCleanup/HostCleanup", settings).await;
}

#[tokio::test]
async fn a_pass_that_was_decided_in_an_earlier_stay_erases_nothing() {
    let site = released_under(own_rules(ARCHIVE)).await;
    let operations = site.app.operations();
    let record = site.record(1).await;
    let steps = operations.passable_steps(&record);
    assert_eq!(steps.len(), 1);
    assert_eq!((steps[0].name.as_str(), steps[0].erases.as_deref()), ("archive", Some("the disks of tenant-a")));

    let caller = Caller::new(Role::Operator, None);
    let pass = site::PassStepRequest { host: "host-1".into(), step: "archive".into(), erase: true };
    let refusal = operations.pass_step_as_seen(&caller, &pass, Some("V1-T1".parse().unwrap())).await.unwrap_err();
    assert!(refusal.to_string().contains("has moved since"), "{refusal}");
    operations.pass_step_as_seen(&caller, &pass, Some(record.life.version)).await.unwrap();
    assert_eq!(operations.passable_steps(&site.record(1).await), []);
}

#[tokio::test]
async fn a_retry_does_not_pass_a_step_whose_limit_ran_out_while_it_was_refused() {
    let site = released_under(own_rules(&ARCHIVE.replace(".sla(hours(1))", ".sla(hours(1)).passes_at_limit()"))).await;
    refuse(&site, "legal hold").await.unwrap();
    reason(&site).await;
    let began_at =
        async || site.record(1).await.actions.iter().find(|line| line.name == "step.archive").unwrap().intended_at;
    let before = began_at().await;
    site.request("retry", &[]).await.unwrap();
    assert_waits(&site, "Archiving").await;
    assert!(began_at().await > before);
}

#[tokio::test]
async fn the_audit_log_has_a_refusal_and_a_pass() {
    let site = released_under(own_rules(ARCHIVE)).await;
    refuse(&site, "legal hold").await.unwrap();
    let author = ::store::Author { name: "ops".into(), ..Default::default() };
    let pass = site::PassStepRequest { host: "host-1".into(), step: "archive".into(), erase: true };
    site.app.operations().pass_step(&Caller::new(Role::Operator, Some(author)), &pass).await.unwrap();
    let request = site::HostHistoryRequest { host: "host-1".into(), ..Default::default() };
    let acts = site.operators.get_host_history(Request::new(request)).await.unwrap().into_inner().acts;
    for what in [
        "refused the work order site.archive: legal hold",
        "passed the step archive, which erases the disks of tenant-a",
    ] {
        assert!(acts.iter().any(|act| act.what == what), "{acts:?}");
    }
}

#[tokio::test]
async fn a_refusal_takes_no_host_from_its_tenant() {
    let site = site_with(own_rules(&ARCHIVE.replace("before_wipe", "while_rented"))).await;
    let instance = rent(&site, 1).await.remove(0);
    reason(&site).await;
    refuse(&site, "no").await.unwrap();
    assert_waits(&site, "is refused").await;
    assert_eq!(site.state(1).await, "Assigned/Ready");
    assert_ne!(site.instance(&instance).await.status.unwrap().tenant.unwrap().state(), TenantState::Failed);
}

#[tokio::test]
async fn shipped_work_cannot_be_refused() {
    let site = ManagedSite::start(1, "WaitingForCleanup/HostCleanup").await.with_boot_service();
    reason(&site).await;
    let refusal = refuse(&site, "no").await.unwrap_err();
    assert!(refusal.message().contains("only for a site's own orders"), "{refusal:?}");
}

#[tokio::test]
async fn an_observer_decides_no_step() {
    let site = site_with(example("approval")).await;
    site.create_instance(1, &site.create_vpc().await).await;
    reason(&site).await;
    let observer = Caller::new(Role::Observer, None);
    let operations = site.app.operations();
    for (kind, reason) in [("work_done", None), ("work_failed", Some(("reason", "no")))] {
        let arguments = reason.into_iter().chain([("action", "site.approve")]);
        let arguments = arguments.map(|(name, value)| (name.to_owned(), value.to_owned())).collect();
        let event = site::HostEvent { host: "host-1".into(), kind: kind.into(), arguments };
        assert!(matches!(operations.report_event(&observer, event).await, Err(OpError::PermissionDenied(_))));
    }
    let pass = site::PassStepRequest { host: "host-1".into(), step: "approval".into(), erase: false };
    assert!(matches!(operations.pass_step(&observer, &pass).await, Err(OpError::PermissionDenied(_))));
    assert_waits(&site, "step `approval`").await;
}

#[tokio::test]
async fn a_service_takes_only_the_orders_of_its_scope() {
    let site = site_with(example("approval")).await;
    site.create_instance(1, &site.create_vpc().await).await;
    reason(&site).await;
    let order = site.record(1).await.work[0].id.to_string();
    for (scope, is_denied) in [("site.other", true), ("site.*", false)] {
        let service = Caller::new(Role::Service(WorkScope::matching(&[scope.to_owned()])), None);
        let take = site::TakeWorkRequest { order: order.clone(), holder: "service".into(), lease_seconds: 0 };
        let answer = site.app.operations().take_work(&service, &take).await.map(drop);
        assert_eq!(matches!(answer, Err(OpError::PermissionDenied(_))), is_denied, "{scope}: {answer:?}");
        assert_eq!(answer.is_ok(), !is_denied, "{scope}: {answer:?}");
    }
}

#[tokio::test(flavor = "multi_thread")]
async fn an_operator_passes_one_step_of_one_host() {
    let site = site_with(example("approval")).await;
    let vpc = site.create_vpc().await;
    site.create_instance(1, &vpc).await;
    site.create_instance(2, &vpc).await;
    reason(&site).await;
    let desk = Desk::serving(site).await;
    desk.expect(&[
        ("host pass-step host-1 aproval", 1, "but at `approval`"),
        ("host pass-step host-1 approval", 0, "goes on from the step approval"),
        ("host pass-step host-1 approval", 1, "has passed `approval` already"),
    ])
    .await;
    let site = &desk.controller;
    reach(site, 1, "Assigned/Ready", settings).await;
    assert_eq!(orders(site).await, [""; 0]);
    site.evaluate(settings()).await;
    assert!(site.record(2).await.host.use_admin_network);
}

#[tokio::test]
async fn no_step_is_passed_while_a_service_may_be_destroying_data() {
    let site = site_with(example("burn_in")).await;
    label(&site, "burn_in", "yes").await;
    reason(&site).await;
    take_order(&site).await;
    assert!(pass_step(&site, "burn_in", false).await.unwrap_err().contains("Its lease ends at"));
    assert_waits(&site, "being burnt in").await;
}

#[tokio::test]
async fn passing_a_step_before_the_wipe_needs_consent_to_the_erasure() {
    let site = released_under(example("keep_disks")).await;
    assert!(pass_step(&site, "keep_disks", false).await.unwrap_err().contains("the disks of tenant-a"));
    assert_waits(&site, "are kept for a day").await;
    pass_step(&site, "keep_disks", true).await.unwrap();
    reach(&site, 1, "WaitingForCleanup/HostCleanup", settings).await;
}

#[tokio::test]
async fn kept_disks_outlast_every_edit_that_loses_their_step() {
    let site = released_under(example("keep_disks")).await;
    tokio::time::sleep(std::time::Duration::from_secs(1)).await;
    for files in [
        edited("keep_disks", "days(1)", "seconds(1)"),
        example("ticket"),
        edited("keep_disks", "site_step(\"keep_disks\")", "site_step(\"renamed\")"),
        edited("keep_disks", "== \"tenant-a\"", "== \"globex\""),
    ] {
        apply(&site, files).await;
        assert_waits(&site, "sitectl host pass-step host-1 keep_disks --erase").await;
        assert_eq!(site.state(1).await, "WaitingForCleanup/Init");
        assert_eq!(site.explain(1).await.held.unwrap().interlock, "step");

        apply(&site, example("keep_disks")).await;
        assert_waits(&site, "are kept for a day").await;
    }

    let removal = Proposal { files: example("ticket"), force: true, ..Proposal::default() };
    let warnings = site.packs.apply(removal).await.unwrap().warnings;
    assert!(warnings.iter().any(|line| line.contains("`keep_disks` at `before_wipe` is removed")), "{warnings:?}");
    reason(&site).await;
    pass_step(&site, "keep_disks", true).await.unwrap();
    reach(&site, 1, "WaitingForCleanup/HostCleanup", settings).await;
}

#[tokio::test]
async fn a_limit_that_is_shortened_or_added_later_erases_nothing_when_it_is_up() {
    let hour = ARCHIVE.replace(".sla(hours(1))", ".sla(hours(1)).passes_at_limit()");
    for before in [ARCHIVE, &hour] {
        let site = released_under(own_rules(before)).await;
        refuse(&site, "no space").await.unwrap();
        let files = own_rules(&hour.replace("hours(1)", "seconds(2)"));
        let warnings = site.packs.apply(Proposal { files, force: true, ..Proposal::default() }).await.unwrap().warnings;
        assert!(
            warnings.iter().any(|line| line.contains("`archive` at `before_wipe` can end earlier")),
            "{warnings:?}"
        );
        site.request("retry", &[]).await.unwrap();
        reason(&site).await;
        tokio::time::sleep(std::time::Duration::from_secs(2)).await;
        assert_waits(&site, "sitectl host pass-step host-1 archive --erase").await;
        assert_eq!(site.state(1).await, "WaitingForCleanup/Init");
    }
}

#[tokio::test]
async fn another_condition_erases_nothing_when_it_ends_the_step_later() {
    let step = |value: &str, ending: &str| {
        let timeout = if ending.contains("timeout") { format!(r#"timeout("keep", {value});"#) } else { String::new() };
        own_rules(&format!(
            r#"{timeout}
            site_step("keep").at("before_wipe"){ending}.waits("Keeping").sla(days(2)).passes_at_limit();"#
        ))
    };
    let for_a_time = r#".when(|h| h.state.elapsed < timeout("keep"))"#;
    let until_label = |label: &str| format!(r#".passes_when(|h| "{label}=1" in h.host.labels)"#);
    let by_alert = |label: &str| {
        own_rules(&format!(
            r#"alert("Keep", [], "keep").when(|h| !("{label}=1" in h.host.labels));
            site_step("keep").at("before_wipe").when(|h| h.aggregate_health.has_probe("Keep")).waits("Keeping").sla(days(2));"#
        ))
    };
    for (before, after) in [
        (by_alert("ok"), by_alert("other")),
        (step("days(1)", for_a_time), step("seconds(3)", for_a_time)),
        (step("days(1)", &until_label("ok")), step("days(1)", &until_label("other"))),
    ] {
        let site = released_under(before.clone()).await;
        let warnings =
            site.packs.apply(Proposal { files: after, force: true, ..Proposal::default() }).await.unwrap().warnings;
        assert!(warnings.iter().any(|line| line.contains("can end earlier")), "{warnings:?}");
        reason(&site).await;
        label(&site, "other", "1").await;
        tokio::time::sleep(std::time::Duration::from_secs(3)).await;
        assert_waits(&site, "sitectl host pass-step host-1 keep --erase").await;
        assert_eq!(orders(&site).await, [""; 0]);

        apply(&site, before).await;
        assert_waits(&site, "Keeping").await;
    }
}

#[tokio::test]
async fn an_order_that_an_edit_has_added_changed_or_restored_erases_nothing_when_it_is_done() {
    let pause = r#"site_step("archive").at("before_wipe").waits("Archiving").sla(hours(1)).passes_at_limit();"#;
    let with_condition = ARCHIVE.replace(".waits(", r#".passes_when(|h| "ok=1" in h.host.labels).waits("#);
    let with_argument = ARCHIVE
        .replace(r#"action("site.archive")"#, r#"action("site.archive", #{ to: "text" })"#)
        .replace(r#".orders("site.archive")"#, r#".orders("site.archive", #{ to: "tape" })"#);
    for (first, second) in [(pause, ARCHIVE), (ARCHIVE, &with_condition), (&with_argument, ARCHIVE)] {
        let site = released_under(own_rules(first)).await;
        apply(&site, own_rules(second)).await;
        assert_waits(&site, "Archiving").await;
        finish(&site, "site.archive").await;
        apply(&site, own_rules(ARCHIVE)).await;
        assert_waits(&site, "sitectl host pass-step host-1 archive --erase").await;
        pass_step(&site, "archive", true).await.unwrap();
        reach(&site, 1, "WaitingForCleanup/HostCleanup", settings).await;
    }
}

#[tokio::test]
async fn undoing_a_wider_condition_erases_nothing() {
    let step = |condition: &str| {
        own_rules(&format!(
            r#"site_step("keep").at("before_wipe").when(|h| {condition}).waits("Keeping").sla(days(2));"#
        ))
    };
    let narrow = r#"!("a=0" in h.host.labels)"#;
    let site = released_under(step(narrow)).await;
    apply(&site, step(r#"!("b=0" in h.host.labels && "a=0" in h.host.labels)"#)).await;
    label(&site, "a", "0").await;
    assert_waits(&site, "Keeping").await;
    apply(&site, step(narrow)).await;
    assert_waits(&site, "sitectl host pass-step host-1 keep --erase").await;
}

#[tokio::test]
async fn a_changed_step_still_ends_at_its_limit_or_by_one_pass() {
    let step = |rack: &str, limit: &str| {
        own_rules(&format!(
            r#"site_step("keep").at("before_wipe").when(|h| h.host.rack != "{rack}").waits("Keeping").sla({limit}).passes_at_limit();"#
        ))
    };
    for limit in ["seconds(2)", "days(1)"] {
        let site = released_under(step("r8", limit)).await;
        apply(&site, step("r9", limit)).await;
        reason(&site).await;
        if limit == "days(1)" {
            pass_step(&site, "keep", true).await.unwrap();
        } else {
            tokio::time::sleep(std::time::Duration::from_secs(2)).await;
        }
        reach(&site, 1, "WaitingForCleanup/HostCleanup", settings).await;
    }
}

#[tokio::test]
async fn undoing_an_edit_erases_nothing_although_that_has_changed_a_counter() {
    let keeping = r#"counter("seen").kept_for_good(); site_step("fail").at("on_failure").count("seen");
        site_step("keep").at("before_wipe").when(|h| h.counter("seen") == 0).waits("Keeping").sla(days(2));"#;
    let counting = keeping.replace("on_failure", "before_wipe");
    let site = released_under(own_rules(keeping)).await;
    for rules in [&counting, keeping] {
        apply(&site, own_rules(rules)).await;
        assert_waits(&site, "sitectl host pass-step host-1 keep --erase").await;
        assert_eq!(site.state(1).await, "WaitingForCleanup/Init");
    }
    pass_step(&site, "keep", true).await.unwrap();
    reach(&site, 1, "WaitingForCleanup/HostCleanup", settings).await;
}

#[tokio::test]
async fn a_step_whose_terms_are_unchanged_ends_by_them_under_other_rules() {
    let step = r#"site_step("keep").at("before_wipe").passes_when(|h| "ok=1" in h.host.labels).waits("Keeping").sla(days(2));"#;
    let site = released_under(own_rules(step)).await;
    apply(&site, own_rules(&step.replace("Keeping", "Still keeping"))).await;
    reason(&site).await;
    label(&site, "ok", "1").await;
    reach(&site, 1, "WaitingForCleanup/HostCleanup", settings).await;
}

#[tokio::test]
async fn a_reload_does_not_bring_back_the_directory_that_an_apply_has_replaced() {
    let site = site_with(example("keep_disks")).await;
    let active = site.packs.rules().current();
    let verdict = site.packs.reload().await.unwrap();
    assert_eq!((verdict.applied, verdict.refusal), (false, None));
    assert_eq!(site.packs.rules().current().hash(), active.hash());
}
