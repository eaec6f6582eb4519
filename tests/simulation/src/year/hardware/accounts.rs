//! A tenant leaves an account on a BMC, which has to keep the host from the next tenant (docs/bmcs.md).

use std::time::Duration;

use anyhow::Result;
use proto::site::{HostRef, site_server::Site as _};
use tonic::Request;

use crate::{site::Site, year::topic::Defect};

pub(super) fn add(site: &Site, at: usize) {
    if site.running_system(at).is_some() {
        site.machines.with(&site.hosts[at].bmc, |machine| machine.has_foreign_account = true);
    }
}

pub(super) fn defect(site: &Site, at: usize) -> Option<Defect> {
    if !site.machines.with(&site.hosts[at].bmc, |machine| machine.has_foreign_account) {
        return None;
    }
    let text = format!("its BMC has an account of a tenant{}", site.circumstances(at));
    // After a restore, only the host's DPU knows of that tenant, which the defect of its disks covers.
    let needs_repair = site.hosts[at].disk.is_none();
    needs_repair.then_some(Defect { kind: "foreign account", text, grace: Duration::ZERO, needs_repair })
}

/// A backup from before a host's first tenant has no accounts to compare with, so docs/bmcs.md has the operator
/// check that BMC.
pub(super) fn check_after_restore(site: &Site, at: usize) {
    let host = &site.hosts[at];
    let findings = site.truth.host(&host.id).and_then(|record| record.findings.get(&host.id));
    let has_reading = findings.into_iter().flatten().any(|finding| finding.name == "bmc_accounts.known");
    if site.world.recovery.replacements > 0 && !has_reading {
        site.machines.with(&host.bmc, |machine| machine.has_foreign_account = false);
    }
}

/// Follows the runbook of `BmcAccountsChanged`.
pub(super) async fn delete(site: &mut Site, at: usize) -> Result<()> {
    site.machines.with(&site.hosts[at].bmc, |machine| machine.has_foreign_account = false);
    let host = site.hosts[at].name.clone();
    let what = format!("an operator has deleted a foreign account of {host}");
    let operators = site.controller.operators.clone();
    site.request(&what, operators.accept_bmc_accounts(Request::new(HostRef { host }))).await
}
