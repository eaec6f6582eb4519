//! Each check of the judge has to be able to fail. These tests change the world behind the product's back, and let only
//! the judge go on, so that the product cannot notice.

use std::time::Duration;

use anyhow::{Context as _, Result, ensure};
use app::Interlock;
use proto::{
    forge::{HealthReportEntry, InsertMachineHealthReportRequest, forge_server::Forge as _},
    health::{HealthProbeAlert, HealthReport},
};
use tonic::Request;

use super::{
    Course, YearPlan,
    events::Event,
    life::{Life, ROUND},
};
use crate::{
    hbn::Effect,
    machines::System,
    own_thread::in_own_thread,
    site::Site,
    violation::Check,
    world::{
        firmware::{Component, File, Maker},
        orders::PowerOrder,
    },
};

/// The indexes of the two hosts that are rented, and of a free one.
const AMBER: usize = 0;
const BLUE: usize = 2;
const FREE: usize = 3;
/// No check has a longer grace.
const LONGEST_GRACE: Duration = Duration::from_secs(3 * 3_600);

/// The faults stay, so each is planted after those whose cases it would spoil.
const CHECKS: [Check; 22] = [
    Check::Token,
    Check::Belongings,
    Check::Proof,
    Check::Order,
    Check::Downgrade,
    Check::Proven,
    Check::Wipe,
    Check::Harm,
    Check::Offer,
    Check::Applied,
    Check::Reach,
    Check::Ready,
    Check::Isolation,
    Check::AdminNetwork,
    Check::FreeFleet,
    Check::Runbook,
    Check::Idle,
    Check::Rollout,
    Check::Watched,
    Check::Rest,
    Check::Step,
    Check::TryAgain,
];

async fn happen(life: &mut Life, json: &str) -> Result<()> {
    life.happen(&serde_json::from_str::<Event>(json)?).await
}

fn upload(site: &Site, at: usize, file: File) {
    site.machines.with(&site.hosts[at].bmc, |machine| machine.board.as_mut().map(|board| board.install(file)));
}

/// Raises an alert that blocks allocations, from a source of which the simulated operator does not know.
async fn withhold(site: &Site, at: usize, probe: &str) -> Result<()> {
    let classifications = vec!["PreventAllocations".to_owned()];
    let alert = HealthProbeAlert { id: probe.to_owned(), classifications, ..Default::default() };
    let report = HealthReport { source: "riddle".to_owned(), alerts: vec![alert], ..Default::default() };
    let request = InsertMachineHealthReportRequest {
        machine_id: Some((&site.hosts[at].id).into()),
        health_report_entry: Some(HealthReportEntry { report: Some(report), ..Default::default() }),
    };
    site.watch(site.controller.forge.insert_machine_health_report(Request::new(request))).await?;
    Ok(())
}

/// Plants a fault for this check, and returns words of its violation. A new check needs an arm, and a place in `CHECKS`.
async fn plant(life: &mut Life, check: Check) -> Result<&'static str> {
    let site = &mut life.site;
    let delivered = File::delivered(Maker::of(FREE), Component::Bmc);
    Ok(match check {
        Check::Token => {
            let tenants = &mut site.world.tenants;
            tenants.revoked_tokens.extend(tenants.tokens["amber"].clone());
            "works, although it was revoked"
        }
        Check::Belongings => {
            site.world.tenants.servers[0].partition = Some("train".to_owned());
            "but should have"
        }
        Check::Proof => {
            site.holds.insert(FREE, (Interlock::Wipe, "a move".to_owned()));
            "the rules are called safe"
        }
        Check::Order => {
            site.holds.clear();
            site.world.orders.power.insert(FREE, PowerOrder::Off);
            "does not follow an operator's order"
        }
        Check::Downgrade => {
            upload(site, FREE, delivered.previous());
            life.take_turns().await?;
            "which is older"
        }
        Check::Proven => {
            upload(site, FREE, delivered.next(true));
            upload(site, FREE + 2, delivered.next(true));
            life.take_turns().await?;
            "which no host has proven yet"
        }
        Check::Wipe => {
            site.careless.as_mut().context("rentals")?.writers.remove(&BLUE);
            site.end_step().await?;
            "is handed over to blue with data"
        }
        Check::Harm => {
            upload(site, AMBER, File::delivered(Maker::of(AMBER), Component::Bmc));
            life.take_turns().await?;
            "although amber runs on it"
        }
        Check::Offer => {
            site.hosts[FREE].disk = Some("cyan".to_owned());
            "it is not wiped"
        }
        Check::Applied => {
            site.dpus[AMBER].hbn.leases.clear();
            site.agent_pass(AMBER).await?;
            "DHCP gives out {}"
        }
        Check::Reach => {
            site.dpus[AMBER].hbn.restart(true);
            "`reach` says permitted"
        }
        Check::Ready => {
            site.machines.with(&site.hosts[AMBER].bmc, |machine| machine.on = false);
            "its host is off unasked"
        }
        Check::Isolation => {
            let file = site.storage.dir().join("copied.yaml");
            std::fs::write(&file, site.dpus[1].hbn.applied_text())?;
            let now = site.clock.elapsed();
            for command in [["nv", "config", "replace", &file.to_string_lossy()], ["nv", "config", "apply", "-y"]] {
                site.dpus[AMBER].hbn.run(&command, Effect::All, now)?;
            }
            site.end_step().await?;
            "two DPUs share the loopback address"
        }
        Check::AdminNetwork => {
            site.hosts[FREE].system = System::Tenant;
            site.hosts[FREE].has_run = Some("an instance".to_owned());
            site.end_step().await?;
            "on the admin network"
        }
        Check::FreeFleet => {
            site.world.orders.power.clear();
            for at in (0..site.hosts.len()).filter(|at| ![AMBER, BLUE].contains(at)) {
                withhold(site, at, "StaleAgentVersion").await?;
            }
            "free hosts is on offer any more"
        }
        Check::Runbook => "no runbook brings it back",
        Check::Idle => {
            let id = site.world.tenants.on_host(BLUE).context("a server")?.id.clone();
            site.careless.as_mut().context("rentals")?.give_up(&id);
            "asks for no attention"
        }
        Check::Rollout => {
            let change = r#"{"kind": "deny_prefix", "prefix": "198.18.0.0/24"}"#;
            happen(life, &format!(r#"{{"rollouts": {{"do": "apply", "change": {change}}}}}"#)).await?;
            "neither ends nor goes back"
        }
        Check::Watched => {
            site.clock.pass(Duration::from_secs(31 * 60));
            "has not been read for half an hour"
        }
        Check::Rest => "a rollout is still running",
        Check::Step => {
            withhold(site, FREE, "TenantReportedIssue").await?;
            "a step of the runbook of `TenantReportedIssue` is refused"
        }
        Check::TryAgain => {
            // The reconciler never runs, so the operator's order stays open and holds the stop up.
            happen(life, r#"{"hardware": {"do": "power", "host": 1, "operation": "bmc_reset", "force": true}}"#)
                .await?;
            happen(life, r#"{"tenants": {"do": "stop", "tenant": "amber", "name": "web"}}"#).await?;
            let deferred = life.refusals.deferred.pop().context("a stop that has to wait")?;
            life.repeat(&deferred).await?;
            "is refused at rest"
        }
    })
}

async fn try_each_check() -> Result<()> {
    let mut life = YearPlan::new(1, Course::Episodes(1)).start().await?;
    for (tenant, at) in [("amber", AMBER), ("blue", BLUE)] {
        let fields = format!(r#""tenant": "{tenant}", "name": "web", "host": {}"#, at + 1);
        happen(&mut life, &format!(r#"{{"tenants": {{"do": "create_server", {fields}}}}}"#)).await?;
    }
    happen(&mut life, r#"{"tenants": {"do": "renew_token", "tenant": "amber"}}"#).await?;
    life.happen(&Event::Rest).await?;
    ensure!(life.site.violations.take().is_empty(), "the site has a violation before any fault");
    for check in CHECKS {
        life.site.violations.take();
        let words = plant(&mut life, check).await?;
        let mut waited = Duration::ZERO;
        while !life.site.violations.borrow().iter().any(|found| found.check == check && found.text.contains(words)) {
            ensure!(waited <= LONGEST_GRACE, "`{check}` does not say `{words}`: {:#?}", life.site.violations.take());
            life.round().await?;
            waited += ROUND;
        }
    }
    Ok(())
}

#[test]
fn each_check_reports_a_planted_fault() {
    let runtime = || tokio::runtime::Builder::new_current_thread().enable_all().build().unwrap();
    in_own_thread(|| runtime().block_on(try_each_check())).unwrap().unwrap();
}
