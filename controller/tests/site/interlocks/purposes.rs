//! A wrong or missing purpose takes no protection from a tenant, and a renamed state keeps it.

use ::store::PackFile;
use controller::{Timestamp, store::Finding};
use proto::{
    forge::{self, forge_server::Forge as _},
    site::{self, site_server::Site as _},
};
use tonic::Request;

use super::{RENTED, activate_changed, hold, reach, rent, settle};
use crate::support::{ManagedSite, allocation_without_dpus, dpu, healthy, host, settings, shipped_pack};

const IN_USE: &str = r#"purpose("in_use", "Assigned/Ready");"#;
const FORWARDER: &str = r#"state("Assigned/Ready").legacy().no_sla().go("Assigned/InUse");"#;

fn replace(files: &mut [PackFile], old: &str, new: &str) {
    assert!(files.iter().any(|file| file.text.contains(old)), "{old}");
    files.iter_mut().for_each(|file| file.text = file.text.replace(old, new));
}

/// Renames the state of a tenant's host, and adds a file that comes first.
fn rename(files: &mut Vec<PackFile>, state: &str, more: &str) {
    replace(files, "Assigned/Ready", state);
    files.push(PackFile { path: "a.rhai".into(), text: more.into() });
}

#[tokio::test]
async fn the_shipped_name_the_purpose_and_the_views_each_protect_a_tenant_alone() {
    let wrong_views = r#"boots("discovery", |h| h.instance.present); tenant_sees("Updating", |h| h.instance.present);"#;
    for (state, declaration, views) in [
        ("Assigned/Ready", r#"purpose("in_use", "Assigned/Failed");"#, wrong_views),
        ("Assigned/InUse", IN_USE, wrong_views),
        ("Assigned/InUse", "", ""),
    ] {
        let site = ManagedSite::start(1, "Ready").await;
        let edit = |files: &mut Vec<PackFile>, more: &str| {
            replace(files, IN_USE, declaration);
            rename(files, state, &format!("{views}{more}"));
        };
        activate_changed(&site, |files| edit(files, "")).await;
        site.create_instance(1, &site.create_vpc().await).await;
        reach(&site, 1, state, settings).await;

        let stray =
            format!(r#"any_state("stray").within("{state}").wait("Off").when({RENTED}).does("redfish.power_off");"#);
        activate_changed(&site, |files| edit(files, &stray)).await;
        settle(&site, 1).await;
        assert_eq!(hold(&site, 1).await.as_deref(), Some("budget: redfish.power_off"), "{state} {declaration}");
    }
}

#[tokio::test]
async fn a_pack_names_the_alert_of_a_fenced_dpu_and_cannot_take_it_away() {
    for (declaration, probe) in [
        (r#"probe("Foreign"); purpose("fenced_dpu", "Foreign");"#, "Foreign"),
        (r#"purpose("fenced_dpu", []);"#, "NeverGivenVersion"),
        ("", "NeverGivenVersion"),
    ] {
        let site = ManagedSite::start(1, "Ready").await;
        activate_changed(&site, |files| {
            replace(files, r#"probe("NeverGivenVersion");"#, "");
            replace(files, r#"purpose("fenced_dpu", "NeverGivenVersion");"#, declaration);
        })
        .await;
        let fenced = dpu(1, 0);
        let network_config_version = Some("V70-T1733950583707475".to_owned());
        let status = forge::DpuNetworkStatus { network_config_version, ..healthy(&fenced) };
        site.forge.record_dpu_network_status(Request::new(status)).await.unwrap();

        let refusal = site.config(&fenced).await.unwrap_err();
        assert!(refusal.message().contains("which this site never gave"), "{refusal}");
        let reports = site.store.read().await.unwrap().health_reports(&fenced).await.unwrap();
        let mut alerts = reports.iter().flat_map(|applied| &applied.report.alerts);
        let alert = alerts.find(|alert| alert.id == probe).expect(declaration);
        assert_eq!(alert.classifications, ["PreventAllocations", "PreventHostStateChanges"]);
    }
}

#[tokio::test]
async fn a_restart_under_a_pack_without_a_state_in_use_is_refused_with_that_cause() {
    let site = ManagedSite::start(1, "Ready").await;
    let instance = rent(&site, 1).await.remove(0);
    activate_changed(&site, |files| replace(files, IN_USE, r#"purpose("in_use", []);"#)).await;
    let restart = forge::InstancePowerRequest { instance_id: Some(instance), ..Default::default() };
    let refusal = site.forge.invoke_instance_power(Request::new(restart)).await.unwrap_err();
    assert!(refusal.message().ends_with("have given a state the purpose `in_use`"), "{refusal}");
}

#[tokio::test]
async fn a_state_that_is_wrongly_declared_in_use_hands_over_no_unwiped_host() {
    let site = ManagedSite::without_dpus("Ready").await;
    let hasty = r#"
        purpose("in_use", "Assigned/Hasty");
        any_state("haste").within("Ready").go("Assigned/Hasty").when(|h| h.instance.present);
        state("Assigned/Hasty").no_sla().go("Assigned/Ready").does("network.use_tenant");"#;
    activate_changed(&site, |files| files.push(PackFile { path: "a.rhai".into(), text: hasty.into() })).await;
    let request = allocation_without_dpus(1);
    site.allocate(request).await.unwrap();
    site.evaluate(settings()).await;
    let due = Finding::new(rules::Host::cleaning_due, true, Timestamp::now());
    site.write(async |tx| tx.put_finding(&host(1), &due).await.unwrap()).await;
    settle(&site, 1).await;
    assert_eq!(hold(&site, 1).await.as_deref(), Some("wipe: network.use_tenant"));
}

#[tokio::test]
async fn a_host_is_returned_to_its_tenant_after_the_tenants_state_was_renamed() {
    let site = ManagedSite::start(1, "Ready").await;
    rent(&site, 1).await;
    let astray = r#"state("Astray").entry().waits_for_operator().no_sla().wait("Astray");"#;
    let leads_astray = format!("{astray}{}", FORWARDER.replace("Assigned/InUse", "Astray"));
    activate_changed(&site, |files| rename(files, "Assigned/InUse", &leads_astray)).await;
    settle(&site, 1).await;
    activate_changed(&site, |files| rename(files, "Assigned/InUse", astray)).await;
    site.operators.return_host(Request::new(site::HostRef { host: "host-1".into() })).await.unwrap();
    settle(&site, 1).await;
    assert_eq!(site.state(1).await, "Assigned/InUse");
}

#[tokio::test]
async fn each_host_has_the_purposes_of_its_own_pack_during_a_canary() {
    let site = ManagedSite::start(2, "Ready").await;
    let instances = rent(&site, 2).await;
    let mut files = controller::read_pack_dir(&shipped_pack()).unwrap();
    rename(&mut files, "Assigned/InUse", FORWARDER);
    let files = files.into_iter().map(|file| site::RuleFile { path: file.path, text: file.text }).collect();
    let rules = Some(site::ApplyRulesRequest { files, force: true, ..Default::default() });
    let canary = site::StartCanaryRequest {
        rules,
        selector: "name=host-1".into(),
        seconds: 600,
        patience_seconds: 60,
        tolerated_percent: 0,
    };
    site.operators.start_canary(Request::new(canary)).await.unwrap();

    for (n, state) in [(1, "Assigned/InUse"), (2, "Assigned/Ready")] {
        let resets = site.bmc(n).resets().len();
        settle(&site, n).await;
        assert_eq!(site.state(n).await, state);
        let restart = forge::InstancePowerRequest { instance_id: Some(instances[n - 1].clone()), ..Default::default() };
        site.forge.invoke_instance_power(Request::new(restart)).await.unwrap();
        settle(&site, n).await;
        assert_eq!(site.bmc(n).resets().len(), resets + 1, "{state}");
    }
}
