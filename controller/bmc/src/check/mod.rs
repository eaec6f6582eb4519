//! Finds out what the controller would do with a machine, and whether that would work. Nothing here changes a BMC.
//!
//! ```text
//! first_key  trusts the TLS key that the operator was shown
//! report     what was found
//! survey     reads what the machine is and has
//! rehearsal  runs the controller's setup on a client that sends no change
//! boot_port  rehearses the boot order, and judges the boot port
//! openings   names what a lockdown leaves open
//! ```

mod boot_port;
mod first_key;
mod openings;
mod rehearsal;
mod report;
mod survey;

use std::sync::Arc;

use types::MacAddress;

pub use self::{
    first_key::FirstKey,
    report::{CheckReport, FirmwareSummary, SensorSummary, SetupPlan},
};
use crate::{Access, BmcError, Redfish, wire::DryRun};
pub use crate::{recording::Recording, wire::Change};

/// The result of [`Redfish::check`].
#[non_exhaustive]
pub struct Checked {
    /// What was found.
    pub report: CheckReport,
    access: Access,
    dry_run: Arc<DryRun>,
}

impl Checked {
    /// Returns the BMC's answers and the report, without secrets, and with serials and addresses replaced.
    #[must_use]
    pub fn into_recording(self) -> Recording {
        Recording::of(self.dry_run.take_answers(), serde_json::json!(self.report), &self.access)
    }
}

impl Redfish {
    /// Checks a machine with nothing but GETs and a login. `boot_mac` names the port that a host is to boot from.
    ///
    /// # Errors
    /// If the BMC cannot be reached, or refuses the login. Any later failure is a part of the report.
    pub async fn check(&self, access: &Access, boot_mac: Option<MacAddress>) -> Result<Checked, BmcError> {
        let dry_run = Arc::new(DryRun::default());
        let redfish = self.for_dry_run(Arc::clone(&dry_run));
        let report = Box::pin(examine(&redfish, &dry_run, access, boot_mac)).await;
        redfish.end_sessions().await;
        Ok(Checked { report: report?, access: access.clone(), dry_run })
    }
}

async fn examine(
    redfish: &Redfish,
    dry_run: &DryRun,
    access: &Access,
    boot_mac: Option<MacAddress>,
) -> Result<CheckReport, BmcError> {
    redfish.log_in(access).await?;
    let machine = redfish.open(access, "checking it").await?;
    let mut report = CheckReport::new(machine.class, machine.call.name.clone());
    report.boot_mac = boot_mac.map(|mac| mac.to_string());
    // Without its system, every other step would fail for the same reason.
    if report.require("system", machine.system().await).is_some() {
        Box::pin(survey::read(redfish, access, &machine, &mut report)).await;
        Box::pin(rehearsal::run(&machine, dry_run, access, &mut report)).await;
    }
    report.would_work = report.missing.is_empty();
    Ok(report)
}
