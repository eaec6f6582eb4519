//! The site's firmware versions, and resuming updates that a failure has stopped.

use std::collections::{BTreeMap, BTreeSet};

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
        Ok(crate::firmware::overview_with(&records, self.store.firmware_stops(), &|record| {
            self.queries.rules().of(record)
        }))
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
        let records = self.cached().await?.all();
        let mut names_by_key = BTreeMap::new();
        let mut failures = Vec::new();
        for record in &records {
            let standing = Standing::of(record).unwrap_or_default();
            for component in standing.installed.iter().filter(is_meant) {
                names_by_key.insert(component.key(), component.update());
                // A stop without a file has the name as its key.
                names_by_key.insert(component.update(), component.update());
            }
            if !standing.failed.is_empty() {
                failures.push((record, standing.failed));
            }
        }
        let meant: BTreeSet<String> = names_by_key.keys().cloned().collect();
        let mut tx = self.begin(caller).await?;
        let mut of_deleted_hosts = tx.firmware_stops().await?;
        let mut keys: Vec<String> = of_deleted_hosts.keys().filter(|key| meant.contains(*key)).cloned().collect();
        if !keys.is_empty() {
            of_deleted_hosts.retain(|key, _| !meant.contains(key));
            tx.put_firmware_stops(&of_deleted_hosts).await?;
        }
        for (record, failed) in failures {
            let Ok(excused) = Standing::EXCUSED.read_or_default(record) else { continue };
            let resumed = &(&failed & &meant) - &excused;
            if !resumed.is_empty() {
                let all = &(&excused | &resumed) & &failed;
                tx.put_finding(&record.host.id, &Standing::EXCUSED.finding(&all, Timestamp::now())).await?;
                keys.extend(resumed);
            }
        }
        let names: BTreeSet<String> = keys.iter().filter_map(|key| names_by_key.get(key)).cloned().collect();
        let updates = Vec::from_iter(names);
        if updates.is_empty() {
            return Err(OpError::FailedPrecondition(
                "no such update is stopped: see `sitectl firmware list`".to_owned(),
            ));
        }
        tx.describe(format!("resumed the automatic updates to {}", updates.join(", ")));
        tx.commit().await?;
        self.store.load_firmware_stops().await?;
        Ok(ResumedFirmwareUpdates { updates })
    }
}
