//! The log of the site's image, and the progress of its wipes.

use fleet::{WorkOrder, hardware::disk_name};
use proto::{
    MachineId,
    hardware::{ImageStatus, WipeProgress},
    site,
};
use rules::ScoutTask;
use types::Timestamp;

use crate::{
    act,
    boot::has_no_tenant,
    ops::{
        caller::{Caller, Permission},
        context::Operations,
        error::OpError,
        fields::cut,
    },
};

/// Limits for the lines of one report, and for the characters of a line.
const MAX_LINES: usize = 200;
const MAX_LINE_LENGTH: usize = 500;
/// Disks whose progress is shown.
const MAX_DISKS: usize = 32;

impl Operations {
    /// Stores the log of a host's discovery image, and shows the progress of its wipe with the order.
    pub async fn report_image_status(
        &self,
        caller: &Caller,
        id: &MachineId,
        status: &ImageStatus,
    ) -> Result<(), OpError> {
        caller.require(Permission::ReportHostResults)?;
        caller.authorize_for(id)?;
        let mut tx = self.begin_even_if_paused(caller).await?;
        let record = tx.host_record(id).await?;
        if !has_no_tenant(&record, &self.queries.rules().of(&record)) {
            let name = &record.host.name;
            return Err(OpError::FailedPrecondition(format!("{name} has a tenant: its image's status is not taken")));
        }
        tx.add_image_log(id, "discovery", &log_lines(&status.log), Timestamp::now()).await?;
        let progress = wipe_progress(&status.wiping);
        if let Some((order, ScoutTask::Clean)) = act::image_order(&record, id)
            && !progress.is_empty()
            && order.lease.is_some()
            && order.progress != progress
        {
            tx.store_work(&WorkOrder { progress, ..order.clone() }).await?;
        }
        tx.commit().await
    }

    /// What the image has written to a host's console.
    pub async fn image_log(&self, caller: &Caller, host: &str) -> Result<site::ImageLog, OpError> {
        caller.require(Permission::Read)?;
        let record = self.host_record(host).await?;
        Ok(site::ImageLog { lines: self.store.read().await?.image_log(&record.host.id).await? })
    }
}

/// The newest lines of a report, as they are stored.
pub(in crate::ops) fn log_lines(reported: &[String]) -> Vec<String> {
    reported.iter().skip(reported.len().saturating_sub(MAX_LINES)).map(|line| cut(line, MAX_LINE_LENGTH)).collect()
}

fn wipe_progress(wiping: &[WipeProgress]) -> String {
    let line = |one: &WipeProgress| {
        let percent = one.percent.map(|percent| format!(" {} %", percent.min(100))).unwrap_or_default();
        let disk = disk_name(&one.disk.clone().unwrap_or_default());
        format!("{}: {}{percent}", cut(&disk, 64), cut(&one.method, 32))
    };
    let more = (wiping.len() > MAX_DISKS).then(|| format!("and {} more", wiping.len() - MAX_DISKS));
    wiping.iter().take(MAX_DISKS).map(line).chain(more).collect::<Vec<_>>().join("; ")
}
