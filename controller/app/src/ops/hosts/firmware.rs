//! The site's firmware versions, and resuming updates that a failure has stopped.

use std::collections::BTreeSet;

use fleet::hardware::{Installed, Standing};
use proto::site::{FirmwareVersions, ResumeFirmwareUpdatesRequest, ResumedFirmwareUpdates};
use types::Timestamp;

use crate::ops::{
    caller::{Caller, Permission},
    context::Operations,
    error::OpError,
};

impl Operations {
    /// The installed firmware by model and version.
    pub async fn firmware_versions(&self, caller: &Caller) -> Result<FirmwareVersions, OpError> {
        caller.require(Permission::Read)?;
        if !self.queries.switches().firmware_check {
            let fault = "the site does not read firmware versions: set `check = true` in [firmware_updates]";
            return Err(OpError::FailedPrecondition(fault.to_owned()));
        }
        let records = self.cached().await?.all();
        Ok(crate::firmware::overview_with(&records, &|record| self.queries.rules().of(record)))
    }

    /// Has the failures so far stop no update any more.
    pub async fn resume_firmware_updates(
        &self,
        caller: &Caller,
        request: &ResumeFirmwareUpdatesRequest,
    ) -> Result<ResumedFirmwareUpdates, OpError> {
        caller.require(Permission::Operate)?;
        let fits = |wanted: &str, name: &str| wanted.is_empty() || wanted.trim().eq_ignore_ascii_case(name);
        let is_meant = |one: &&Installed| fits(&request.model, &one.model) && fits(&request.component, &one.component);
        let (records, mut updates) = (self.cached().await?.all(), BTreeSet::new());
        let mut tx = self.begin(caller).await?;
        for record in records {
            let standing = Standing::of(&record).unwrap_or_default();
            let Ok(excused) = Standing::EXCUSED.read_or_default(&record) else { continue };
            let meant: BTreeSet<_> = standing.outdated().filter(is_meant).map(Installed::update).collect();
            let resumed = &(&standing.failed & &meant) - &excused;
            if !resumed.is_empty() {
                let all = &(&excused | &resumed) & &standing.failed;
                tx.put_finding(&record.host.id, &Standing::EXCUSED.finding(&all, Timestamp::now())).await?;
                updates.extend(resumed);
            }
        }
        let updates = Vec::from_iter(updates);
        if updates.is_empty() {
            return Err(OpError::FailedPrecondition(
                "no such update is stopped: see `sitectl firmware list`".to_owned(),
            ));
        }
        tx.describe(format!("resumed the automatic updates to {}", updates.join(", ")));
        tx.commit().await?;
        Ok(ResumedFirmwareUpdates { updates })
    }
}
