//! Runs of machine validation: their tests, results, repeats and waivers. The test is the image.

use app::ops::{Caller, Role};
use controller::store::Transition;
use proto::{
    forge::{
        self,
        forge_agent_control_response::{Action, MachineValidation},
        forge_server::Forge as _,
    },
    hardware::TestResult,
    site::{self, site_server::Site as _},
};
use tonic::Request;
use types::Timestamp;

use super::{has, settle, switches};
use crate::support::{Database, ManagedSite, host};

const TESTS: &str = "validation:
- {test: disks}
- {test: memory, seconds: 60, contexts: [cleanup]}
- {test: memory, seconds: 3600, contexts: [ingestion, request]}
- {test: pcie, skus: [gpu-8]}
skus: [{name: gpu-8, gpus: 8}]";

on_each_database!(a_fault_fails_the_host_by_the_tests_name_and_a_retry_repeats_that_test);

/// A site whose first host was just wiped.
async fn site(database: &Database, file: &str) -> ManagedSite {
    let switches = rules::Site { machine_validation: true, ..switches(file) };
    let site = ManagedSite::ready(database).await.with_boot_switches(switches);
    let notes = [("validation_context".to_owned(), "cleanup".to_owned())].into();
    site.go(
        &host(1),
        Transition { to: "Validation/MachineValidating".into(), notes, ..Default::default() },
        Timestamp::now(),
    )
    .await;
    site
}

async fn booted(site: &ManagedSite) {
    let request = forge::MachineRebootCompletedRequest { machine_id: Some((&host(1)).into()) };
    site.forge.reboot_completed(Request::new(request)).await.unwrap();
}

/// The image's order, and its tests with their seconds.
async fn take(site: &ManagedSite) -> (MachineValidation, String) {
    settle(site).await;
    booted(site).await;
    let asking = forge::ForgeAgentControlRequest { machine_id: Some((&host(1)).into()) };
    let action = site.forge.forge_agent_control(Request::new(asking)).await.unwrap().into_inner().action;
    let Some(Action::MachineValidation(run)) = action else { panic!("{action:?}: {}", settle(site).await) };
    let tests: Vec<_> =
        run.order.iter().flat_map(|order| &order.tests).map(|test| format!("{} {}", test.name, test.seconds)).collect();
    (run, tests.join(", "))
}

/// Begins a test, and ends it if there is a result.
async fn test(site: &ManagedSite, run: &MachineValidation, test: &str, result: Option<TestResult>) {
    for results in std::iter::once(Vec::new()).chain(result.map(|result| vec![result])) {
        let (machine_id, validation_id) = (Some((&host(1)).into()), run.validation_id.clone());
        site.forge
            .report_test(Request::new(forge::TestReport { machine_id, validation_id, test: test.into(), results }))
            .await
            .unwrap();
    }
}

async fn end(site: &ManagedSite, run: &MachineValidation) -> String {
    let (machine_id, validation_id) = (Some((&host(1)).into()), run.validation_id.clone());
    let request =
        forge::MachineValidationCompletedRequest { machine_id, validation_id, machine_validation_error: None };
    site.forge.machine_validation_completed(Request::new(request)).await.unwrap();
    settle(site).await
}

fn result(outcome: &str) -> Option<TestResult> {
    Some(TestResult { outcome: outcome.into(), message: format!("it has {outcome}"), ..Default::default() })
}

async fn outcomes(site: &ManagedSite) -> Vec<String> {
    let listed = site.operators.list_validations(Request::new(site::HostRef { host: "host-1".into() })).await;
    listed.unwrap().into_inner().runs.into_iter().map(|run| format!("{} {}", run.context, run.outcome)).collect()
}

async fn a_fault_fails_the_host_by_the_tests_name_and_a_retry_repeats_that_test(database: &Database) {
    let site = site(database, TESTS).await;
    let (run, tests) = take(&site).await;
    assert_eq!(tests, "disks 0, memory 60");
    test(&site, &run, "disks", result("passed")).await;
    test(&site, &run, "memory", None).await;
    has(&settle(&site).await, &["Validation/MachineValidating", "test memory runs"]);
    test(&site, &run, "memory", result("failed")).await;
    test(&site, &run, "memory", result("passed")).await;
    has(&end(&site, &run).await, &["Failed: ", "test memory: it has failed"]);

    has(site.request("machine_validation", &[("test", "disks")]).await.unwrap_err().message(), &["only a Ready host"]);
    site.request("retry", &[]).await.unwrap();
    let (run, tests) = take(&site).await;
    assert_eq!(tests, "disks 0, memory 60");
    test(&site, &run, "disks", result("passed")).await;
    test(&site, &run, "memory", result("passed")).await;
    assert!(!end(&site, &run).await.starts_with("Failed"));
    assert_eq!(outcomes(&site).await, ["cleanup passed", "cleanup failed"]);

    site.put_in_state(&host(1), "Ready").await;
    has(site.request("machine_validation", &[("test", "memroy")]).await.unwrap_err().message(), &["`memory`"]);
    site.request("machine_validation", &[("test", "memory")]).await.unwrap();
    assert_eq!(take(&site).await.1, "memory 3600");
}

#[tokio::test]
async fn a_host_that_restarts_in_a_test_gets_one_more_run() {
    let database = Database::sqlite();
    let site = site(&database, TESTS).await;
    for _ in 0..2 {
        let (run, _) = take(&site).await;
        test(&site, &run, "disks", result("passed")).await;
        test(&site, &run, "memory", None).await;
        booted(&site).await;
    }
    has(&settle(&site).await, &["Failed: ", "test memory: the host has restarted during it"]);
    assert_eq!(outcomes(&site).await, ["cleanup error"; 2]);
}

#[tokio::test]
async fn a_number_fails_by_the_rules_limit_until_its_test_is_waived_with_a_reason() {
    let database = Database::sqlite();
    let site = site(&database, "{}").await;
    let (run, tests) = take(&site).await;
    let worn =
        TestResult { part: "S1".into(), numbers: [("wear_percent".into(), 120)].into(), ..result("passed").unwrap() };
    test(&site, &run, "disks", Some(worn)).await;
    has(&format!("{tests} {}", end(&site, &run).await), &["disks 0 Failed: ", "test disks of S1: wear_percent 120"]);

    let waiver = site::WaiveTestRequest { host: "host-1".into(), test: "disks".into(), withdraw: false };
    let by = |reason: &str| {
        Caller::new(
            Role::Operator,
            Some(store::Author { name: "ops".into(), reason: reason.into(), ..Default::default() }),
        )
    };
    let ops = site.app.operations();
    has(&ops.waive_test(&by(""), &waiver).await.unwrap_err().to_string(), &["needs a reason"]);
    ops.waive_test(&by("a scratch disk"), &waiver).await.unwrap();
    site.request("retry", &[]).await.unwrap();
    let (run, tests) = take(&site).await;
    assert!(tests.is_empty() && !end(&site, &run).await.starts_with("Failed"));
    assert_eq!(
        ops.validations(&by(""), "host-1").await.unwrap().runs[0].results[0].message,
        "waived by ops: a scratch disk"
    );
}

#[tokio::test]
async fn an_image_with_a_single_result_passes_only_where_the_site_lists_no_tests() {
    for (file, expected) in [("{}", "cleanup passed"), (TESTS, "cleanup error")] {
        let database = Database::sqlite();
        let site = site(&database, file).await;
        let (run, _) = take(&site).await;
        end(&site, &run).await;
        assert_eq!(outcomes(&site).await, [expected]);
    }
}

#[tokio::test]
async fn a_host_that_was_given_back_as_broken_gets_the_tests_of_a_request_too() {
    let database = Database::sqlite();
    let site = site(&database, &TESTS.replace("{test: disks}", "{test: disks, contexts: [cleanup]}")).await;
    let alerts = vec![crate::support::alert("TenantReportedIssue", "", &[])];
    site.put_report(&host(1), "tenant-reported-issue", forge::HealthReportApplyMode::Merge, alerts).await.unwrap();
    assert_eq!(take(&site).await.1, "memory 3600, disks 0");
}
