//! No rule erases, reinstalls or ends what a tenant has, unless somebody has asked for it.

use app::ops::{Caller, Role};
use controller::{ReconcileSettings, action_dictionary};
use proto::site::{self, site_server::Site as _};
use rules::BootTarget;
use tonic::{Code, Request};

use super::{RENTED, activate, hold, overview, pass, reach, rent, settle, settle_with};
use crate::support::{Database, ManagedSite, bare_site, dpu, settings};

on_each_database!(a_drained_host_is_held_where_its_tenant_has_it_and_passes_once);

fn goes_to(state: &str) -> String {
    format!(r#"any_state("drain").within("Assigned/Ready").go("{state}").when({RENTED});"#)
}

async fn a_drained_host_is_held_where_its_tenant_has_it_and_passes_once(database: &Database) {
    let site = ManagedSite::ready(database).await;
    rent(&site, 1).await;
    assert_eq!(pass(&site, 1, "tenant").await.unwrap_err().message(), "host-1 is not held by an interlock");
    activate(&site, &goes_to("Assigned/SwitchToAdminNetwork")).await;
    settle(&site, 1).await;
    assert_eq!(hold(&site, 1).await.as_deref(), Some("tenant: network.use_admin"));
    assert_eq!(site.state(1).await, "Assigned/Ready");
    let listed = site.list_hosts().await.remove(0);
    assert_eq!((listed.interlock.as_str(), listed.trouble.as_str()), ("tenant", "error"));
    assert!(listed.reason.ends_with("`sitectl interlock pass host-1 tenant` lets it through once"), "{listed:?}");
    assert_eq!(overview(&site).await.hosts[0].tenant, "tenant-a");

    assert_eq!(pass(&site, 1, "wipe").await.unwrap_err().code(), Code::FailedPrecondition);
    assert_eq!(pass(&site, 1, "tenant").await.unwrap().action, "network.use_admin");
    settle(&site, 1).await;
    site.acknowledge_all(1).await;
    settle(&site, 1).await;
    let record = site.record(1).await;
    assert!(record.host.use_admin_network && record.instance.is_some());
    assert_eq!(hold(&site, 1).await.as_deref(), Some("tenant: instance.release_and_force_restart"));
}

#[tokio::test]
async fn corrected_rules_leave_no_trace_on_a_held_tenant() {
    let site = ManagedSite::start(1, "Ready").await;
    site.event("bmc.vendor", &[("value", "hpe")]).await.unwrap();
    rent(&site, 1).await;
    let (resets, path) = (site.bmc(1).resets(), site.path(1).await);
    for (target, held) in [("WaitingForCleanup/Init", "scout.clean"), ("ForceDeletion", "delete")] {
        activate(&site, &goes_to(target)).await;
        settle(&site, 1).await;
        assert_eq!(hold(&site, 1).await, Some(format!("tenant: {held}")));
    }
    activate(&site, "").await;
    settle(&site, 1).await;
    assert_eq!(site.record(1).await.life.outcome.reason, "The tenant owns the host");
    assert_eq!((site.bmc(1).resets(), site.path(1).await), (resets, path));
}

#[tokio::test]
async fn no_action_that_destroys_reaches_a_tenant_nor_any_other_of_its_arm() {
    let site = ManagedSite::start(1, "Ready").await;
    rent(&site, 1).await;
    let before = (site.bmc(1).resets(), site.record(1).await.actions.len());
    let destroying: Vec<_> = action_dictionary().into_iter().filter(|action| action.impact == "destroys").collect();
    assert!(destroying.iter().any(|action| action.name == "redfish.boss_secure_erase"));
    let arm = |action: &controller::ActionEntry| {
        let has_image = action.arguments.iter().flatten().any(|argument| argument.starts_with("image"));
        let (name, image) = (action.name, if has_image { r#", #{ image: "x" }"# } else { "" });
        format!(
            r#".wait("{name}").when(|h| "do={name}" in h.host.labels)
                .does("redfish.power_on").does("{name}"{image}).ignoring_failure()"#
        )
    };
    activate(
        &site,
        &format!(r#"any_state("wrong").within("Assigned/Ready"){};"#, destroying.iter().map(arm).collect::<String>()),
    )
    .await;
    for action in destroying {
        let label = serde_json::json!({ "host": "host-1", "set": { "do": action.name } });
        site.operators.label_host(Request::new(serde_json::from_value(label).unwrap())).await.unwrap();
        settle(&site, 1).await;
        assert_eq!(hold(&site, 1).await, Some(format!("tenant: {}", action.name)));
    }
    assert_eq!((site.bmc(1).resets(), site.record(1).await.actions.len()), before);
}

#[tokio::test]
async fn a_pack_can_declare_its_own_work_as_destroying() {
    let site = ManagedSite::start(1, "Ready").await;
    rent(&site, 1).await;
    let rule = format!(r#"any_state("own").wait("Running the script").when({RENTED}).does("script.start");"#);
    super::activate_changed(&site, |files| {
        let actions = files.iter_mut().find(|file| file.path == "actions.rhai").unwrap();
        actions.text = actions.text.replace(r#"action("script.start")"#, r#"action("script.start").destroys()"#);
        actions.text.push_str(&rule);
    })
    .await;
    settle(&site, 1).await;
    assert_eq!(hold(&site, 1).await.as_deref(), Some("tenant: script.start"));
    assert_eq!(site.record(1).await.work, []);
}

#[tokio::test]
async fn a_host_that_was_moved_away_gets_no_order_to_clean_and_can_be_returned() {
    let site = ManagedSite::start(1, "Ready").await;
    let instance = rent(&site, 1).await.remove(0);
    let give_back = || site.operators.return_host(Request::new(site::HostRef { host: "host-1".into() }));
    assert_eq!(give_back().await.unwrap_err().message(), "host-1 is in Assigned/Ready already");
    site.put_in_state(&crate::support::host(1), "WaitingForCleanup/HostCleanup").await;
    settle(&site, 1).await;
    let held = site.explain(1).await.held.unwrap();
    assert!(held.action == "scout.clean" && held.reason.contains("`sitectl interlock return host-1`"), "{held:?}");
    assert_eq!(site.record(1).await.work, []);

    give_back().await.unwrap();
    settle(&site, 1).await;
    assert_eq!((site.state(1).await.as_str(), hold(&site, 1).await), ("Assigned/Ready", None));
    site.release(&instance).await.unwrap();
    reach(&site, 1, "WaitingForCleanup/HostCleanup", settings).await;
    assert_eq!(site.record(1).await.work[0].line.name, "scout.clean");
}

#[tokio::test]
async fn a_tenants_host_boots_its_disk_whatever_the_rules_choose() {
    let site = ManagedSite::start(1, "Ready").await;
    rent(&site, 1).await;
    let site = site.with_boot_service();
    let booting = || ReconcileSettings { site: rules::Site { boot_service: true, ..bare_site() }, ..settings() };
    let (ops, agent) = (site.app.operations(), Caller::new(Role::Machine(dpu(1, 0)), None));
    let boots = async || ops.boot_script_by_dpu(&agent, &dpu(1, 0)).await.unwrap().target;
    for target in ["installer", "discovery"] {
        activate(&site, &format!(r#"boots("{target}", {RENTED});"#)).await;
        settle_with(&site, 1, booting()).await;
        assert_eq!(hold(&site, 1).await, Some(format!("tenant: boots {target}")));
        assert_eq!(boots().await, Some(BootTarget::Disk));
        assert_eq!(
            site.explain(1).await.boots.unwrap().at,
            format!("an interlock; the rules choose {target} a.rhai:1")
        );
    }
    pass(&site, 1, "tenant").await.unwrap();
    assert_eq!([boots().await, boots().await], [Some(BootTarget::Discovery), Some(BootTarget::Disk)]);
}
