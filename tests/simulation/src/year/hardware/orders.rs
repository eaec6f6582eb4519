//! An operator takes hosts out of service, and waives harmless faults.

use std::time::Duration;

use anyhow::Result;
use app::ops::{Caller, Role};
use proto::{
    forge::{
        HealthReportApplyMode, HealthReportEntry, InsertMachineHealthReportRequest, RemoveMachineHealthReportRequest,
        forge_server::Forge as _,
    },
    health::{HealthProbeAlert, HealthReport},
    site::{InsertRackReportRequest, RemoveRackReportRequest, WaiveFaultRequest, site_server::Site as _},
};
use store::Author;
use tonic::Request;

use crate::{
    site::Site,
    world::hardware::{Failure, Part},
    year::{tenants::ask, topic::Defect},
};

/// `sitectl host cordon` stores a report with this source.
const SOURCE: &str = "cordon";

fn report() -> Option<HealthReportEntry> {
    let alert = HealthProbeAlert {
        id: "Maintenance".to_owned(),
        message: "planned work".to_owned(),
        classifications: vec!["PreventAllocations".to_owned()],
        ..Default::default()
    };
    let report = HealthReport { source: SOURCE.to_owned(), alerts: vec![alert], ..Default::default() };
    Some(HealthReportEntry { report: Some(report), mode: HealthReportApplyMode::Merge.into() })
}

pub(super) async fn cordon(site: &mut Site, at: usize, whole_rack: bool) -> Result<()> {
    let name = if whole_rack { site.specs[at].rack.clone() } else { site.hosts[at].name.clone() };
    let what = format!("an operator takes {name} out of service");
    let is_accepted = if whole_rack {
        let request = InsertRackReportRequest { rack: name.clone(), health_report_entry: report() };
        let operators = site.controller.operators.clone();
        ask(site, &what, operators.insert_rack_report(Request::new(request))).await?.is_some()
    } else {
        let machine_id = Some((&site.hosts[at].id).into());
        let request = InsertMachineHealthReportRequest { machine_id, health_report_entry: report() };
        let forge = site.controller.forge.clone();
        ask(site, &what, forge.insert_machine_health_report(Request::new(request))).await?.is_some()
    };
    if is_accepted {
        site.world.orders.cordoned.insert(name);
        site.count("cordons");
    }
    Ok(())
}

pub(super) async fn uncordon(site: &mut Site, at: usize) -> Result<()> {
    let name = site.hosts[at].name.clone();
    let rack = site.specs[at].rack.clone();
    site.world.orders.cordoned.retain(|cordoned| *cordoned != name && *cordoned != rack);
    let request =
        RemoveMachineHealthReportRequest { machine_id: Some((&site.hosts[at].id).into()), source: SOURCE.to_owned() };
    let forge = site.controller.forge.clone();
    let call = forge.remove_machine_health_report(Request::new(request));
    ask(site, &format!("an operator returns {name} to service"), call).await?;
    // The operator sees only the alert, which can be from the host's cordon or from its rack's.
    site.expect_refusal("has no health report of");
    let operators = site.controller.operators.clone();
    let what = format!("an operator returns {rack} to service");
    let request = RemoveRackReportRequest { rack, source: SOURCE.to_owned() };
    ask(site, &what, operators.remove_rack_report(Request::new(request))).await?;
    site.expect_refusal("has no health report of");
    Ok(())
}

pub(super) fn end_cordon_if_deleted(site: &mut Site, at: usize) {
    if site.truth.host(&site.hosts[at].id).is_none() {
        site.world.orders.cordoned.remove(&site.hosts[at].name);
    }
}

pub(super) fn defect(site: &Site, at: usize) -> Option<Defect> {
    let cordoned = &site.world.orders.cordoned;
    if !cordoned.contains(&site.hosts[at].name) && !cordoned.contains(&site.specs[at].rack) {
        return None;
    }
    let text = "an operator has taken it out of service".to_owned();
    Some(Defect { kind: "cordon", text, grace: Duration::ZERO, needs_repair: true })
}

/// The world expects nothing of a waiver but that each harmful fault still counts.
pub(super) async fn waive(site: &mut Site, at: usize) -> Result<()> {
    let faults = site.world.hardware.with(at, |hardware| {
        Vec::from_iter(hardware.faults.iter().map(|(part, fault)| (*part, fault.failure, fault.alert.is_open)))
    });
    for (part, failure, is_critical) in faults {
        let name = match (part, failure) {
            // A warning can follow a critical fault that the site still has.
            _ if is_critical => continue,
            (Part::Drive, Failure::Warning) => "drive Bay0",
            (Part::Fan, Failure::Warning) => "sensor Fan1",
            (Part::PowerSupply, Failure::Warning) => "power_supply PSU1",
            _ => continue,
        };
        let request = WaiveFaultRequest { host: site.hosts[at].name.clone(), part: name.to_owned(), withdraw: false };
        let what = format!("an operator waives the fault of {name} of {}", request.host);
        let author = Author { name: "ada".to_owned(), reason: "it does no harm".to_owned(), ..Author::default() };
        let mut request = Request::new(request);
        request.extensions_mut().insert(Caller::new(Role::Operator, Some(author)));
        let operators = site.controller.operators.clone();
        if ask(site, &what, operators.waive_fault(request)).await?.is_some() {
            site.count("faults waived");
        }
    }
    Ok(())
}
