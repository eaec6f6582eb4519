//! What a host on a tenant's network asks of the boot service, relayed by its DPU.
//!
//! The DPU vouches for the host, but not for what runs there: any request can come from the tenant's own system. So the
//! rules decide what counts, and a request that changes nothing is answered from the cache.

use std::{collections::BTreeMap, time::Duration};

use fleet::{
    Event, EventKind, HostRecord, ImageUrl, InstallSource, InstallStage, Installation, InstanceId, SYSTEM_DISK,
    network::NetworkVersions,
};
use proto::{
    MachineId,
    forge::{self, relayed_boot_request::Resource},
};
use rules::BootTarget;
use types::{
    Timestamp,
    installer::{FailureCause, Order, Report, Reported, SystemDisk, Task},
};

use crate::{
    boot::BootScript,
    findings::SILENT_SYSTEM,
    interlocks::is_instance_gone,
    ops::{
        caller::{Caller, Permission},
        context::Operations,
        error::{OpError, invalid},
        evidence::image_status::log_lines,
        fields::{cut, dpu_id, instance_id},
        instances::{
            install_setup::{Circumstances, install_order},
            install_view::failure,
        },
    },
};

/// Progress is stored at most this often, unless its step changes.
const PROGRESS_INTERVAL: Duration = Duration::from_secs(4);
/// Characters that are kept of the installer's words about a failure.
const MAX_DETAIL: usize = 300;
/// The installer as the author in an instance's history.
const INSTALLER: &str = "the installer";

impl Operations {
    /// Answers a request of the DPU's own host: with its iPXE script, its image's task as JSON, or nothing for a report.
    ///
    /// # Errors
    /// [`OpError::Conflict`] for a report that does not belong to the host's current task.
    pub async fn relay_boot_request(
        &self,
        caller: &Caller,
        request: forge::RelayedBootRequest,
    ) -> Result<String, OpError> {
        caller.require(Permission::RunDpuAgent)?;
        let dpu = dpu_id("dpu_machine_id", request.dpu_machine_id.as_ref())?;
        caller.authorize_for(&dpu)?;
        let instance = instance_id("instance_id", request.instance_id.as_ref())?;
        if !self.has_boot_service() {
            return Err(OpError::FailedPrecondition("the site has no boot service".to_owned()));
        }
        let record = self.store.cached().await?.current(&dpu).filter(|record| has_instance(record, instance));
        let record =
            record.ok_or_else(|| OpError::FailedPrecondition(format!("DPU {dpu} carries no instance {instance}")))?;
        match request.resource() {
            Resource::Script => {
                self.check_installer_pause(&record)?;
                let script = self.boot_script_by_dpu(caller, &dpu).await?;
                self.hand_out(caller, &record, script).await
            }
            Resource::Task => self.installer_task(caller, Some(&dpu), &record).await,
            Resource::Report => self.installer_report(caller, &record, &request.content).await.map(|()| String::new()),
            Resource::Unspecified => Err(invalid("resource", "is missing")),
        }
    }

    /// A restored database may know less than the host has done.
    fn check_installer_pause(&self, record: &HostRecord) -> Result<(), OpError> {
        if self.target(record) != Some(BootTarget::Disk) {
            self.store.check_pause()?;
        }
        Ok(())
    }

    /// The task of a host's image, as JSON. `dpu` has relayed the request.
    pub(super) async fn installer_task(
        &self,
        caller: &Caller,
        dpu: Option<&MachineId>,
        record: &HostRecord,
    ) -> Result<String, OpError> {
        self.check_installer_pause(record)?;
        let order = self.relayed_order(caller, dpu, record).await?;
        serde_json::to_string(&order).map_err(|error| OpError::Internal(error.to_string()))
    }

    /// Takes in a report of a host's image. Its log and its disk count only if the report does.
    pub(super) async fn installer_report(
        &self,
        caller: &Caller,
        record: &HostRecord,
        json: &[u8],
    ) -> Result<(), OpError> {
        self.check_installer_pause(record)?;
        // The parser's error would quote the host's bytes.
        let Reported { report, disk, log, is_silent, .. } =
            serde_json::from_slice::<Reported<Report>>(json).map_err(|_| invalid("content", "is no report"))?;
        let is_installing = record.installation().is_some_and(|last| last.is_unfinished());
        let disk = disk
            .filter(|_| is_installing && report != Report::Booted)
            .map(|disk| SystemDisk::new(cut(&disk.serial, MAX_DETAIL), cut(&disk.model, MAX_DETAIL), disk.bytes));
        let disk = disk.filter(|disk| record.system_disk().as_ref() != Some(disk));
        let has_log = !log.is_empty() && (is_installing || self.awaits_boot_report(record));
        let silent_attempt = match report {
            Report::Installed { attempt } if is_silent && !is_silent_system(record) => Some(attempt),
            _ => None,
        };
        self.relayed_report(caller, record, report).await?;
        if disk.is_none() && !has_log && silent_attempt.is_none() {
            return Ok(());
        }
        let (host, now) = (&record.host.id, Timestamp::now());
        let mut tx = self.begin(caller).await?;
        let stored = tx.host_record(host).await?;
        let Some(instance) = stored.instance.as_ref().filter(|instance| has_instance(record, instance.id)) else {
            return Err(not_expected());
        };
        if let Some(disk) = disk {
            tx.put_unless_unreadable(host, &SYSTEM_DISK, &disk, now.max(instance.created_at)).await?;
        }
        if let Some(attempt) = silent_attempt {
            tx.put_finding(host, &SILENT_SYSTEM.finding(&attempt, now)).await?;
        }
        let log: Vec<_> = log.iter().map(|line| redacted(record, line)).collect();
        tx.add_image_log(host, "installer", &log_lines(&log), now).await?;
        tx.commit().await
    }

    fn target(&self, record: &HostRecord) -> Option<BootTarget> {
        self.permitted_boot(record).ok().flatten()
    }

    /// Handing out a tenant's own script ends its installation: nothing would report before its next boot.
    pub(in crate::ops) async fn hand_out(
        &self,
        caller: &Caller,
        record: &HostRecord,
        script: BootScript,
    ) -> Result<String, OpError> {
        // Nothing else shows that such a system is up. After a restore, the disk may have a later instance's.
        if script.target == Some(BootTarget::Disk) && is_silent_system(record) && !is_instance_gone(record) {
            self.note_first_call_home(caller, record).await?;
        }
        if script.target != Some(BootTarget::Installer) {
            return Ok(script.text);
        }
        // What the script was chosen by can be newer than `record`.
        let current = self.store.cached().await?.current(&record.host.id);
        let record = current.as_ref().unwrap_or(record);
        match record.installation().filter(Installation::is_unfinished) {
            Some(pending) if pending.source == InstallSource::Script => {
                let done = Installation { stage: InstallStage::Done, ..pending };
                self.replace_installation(caller, record, &done, "the host has got its iPXE script").await?;
            }
            // The host has restarted in the middle of it.
            Some(running) if running.stage != InstallStage::Pending => {
                self.store_progress(caller, record, Installation { stage: InstallStage::Pending, ..running }).await?;
            }
            _ => {}
        }
        // iPXE runs only what begins like this, and clients of the deployed protocol can leave it out.
        Ok(if script.text.starts_with("#!ipxe") { script.text } else { format!("#!ipxe\n{}", script.text) })
    }

    /// Stores that a host's system is up, unless that is known.
    pub(super) async fn note_first_call_home(&self, caller: &Caller, record: &HostRecord) -> Result<(), OpError> {
        let Some(seen) = record.instance.as_ref().filter(|instance| instance.phone_home_at.is_none()) else {
            return Ok(());
        };
        let mut tx = self.begin_even_if_paused(caller).await?;
        if let Some(instance) = tx.instance(seen.id).await? {
            tx.note_call_home(instance, &caller.to_string(), Timestamp::now()).await?;
        }
        tx.commit().await
    }

    async fn relayed_order(
        &self,
        caller: &Caller,
        dpu: Option<&MachineId>,
        record: &HostRecord,
    ) -> Result<Order<Task>, OpError> {
        let only = |task| Ok(Order::new(task, None));
        let (Some(instance), Some(target)) = (&record.instance, self.target(record)) else { return only(Task::Wait) };
        if target == BootTarget::Discovery {
            let host = self.queries.snapshot(record, Timestamp::now()).host;
            return only(match (self.awaits_boot_report(record), host.rebooted_at > host.boot_requested_at) {
                (true, false) => Task::ReportBoot,
                _ => Task::Wait,
            });
        }
        // The installer needs its way to the image open, and the installed system must find it closed.
        if dpu.is_some_and(|dpu| !runs_host_network(record, dpu)) {
            return only(Task::Wait);
        }
        let installation = record.installation();
        let Some(image) = instance.image().filter(|_| target == BootTarget::Installer) else {
            let has_failed = installation.is_some_and(|last| matches!(last.stage, InstallStage::Failed { .. }));
            return only(if has_failed { Task::Wait } else { Task::Reboot });
        };
        let unfinished = match installation.filter(Installation::is_unfinished) {
            Some(unfinished) => unfinished,
            None => {
                let Some(next) = Installation::requested(instance, Timestamp::now()) else { return only(Task::Wait) };
                let next = Installation { requested: false, ..next };
                self.replace_installation(caller, record, &next, "the image is installed again at this boot").await?;
                next
            }
        };
        let hardware = self.store.read().await?.hardware(&record.host.id).await?.unwrap_or_default();
        let network = self.active_network().ok();
        let cache = self.store.cached().await?;
        let dns = fleet::network::dns_vpc(instance).map(|vpc| cache.dns_of(vpc)).unwrap_or_default();
        let site = Circumstances { network: network.as_deref(), inventory: hardware.inventory.as_ref(), dns };
        match install_order(record, (instance, image), unfinished.attempt, &site) {
            Ok(order) => Ok(order),
            Err(detail) => {
                let cause = failure(FailureCause::Disk, &detail);
                let failed =
                    Installation { stage: InstallStage::Failed { cause: FailureCause::Disk, detail }, ..unfinished };
                self.replace_installation(caller, record, &failed, &cause).await.and(only(Task::Wait))
            }
        }
    }

    async fn relayed_report(&self, caller: &Caller, record: &HostRecord, report: Report) -> Result<(), OpError> {
        let (attempt, stage) = match report {
            Report::Booted => return self.record_boot(caller, record).await,
            Report::Progress { attempt, step, done_bytes, total_bytes } => {
                (attempt, InstallStage::Running { step, done_bytes, total_bytes })
            }
            Report::Installed { attempt } => (attempt, InstallStage::Done),
            Report::Failed { attempt, cause, detail } => {
                (attempt, InstallStage::Failed { cause, detail: safe_detail(record, &detail) })
            }
        };
        if self.is_lost_attempt(record, attempt) {
            let lost = Installation::lost_in_restore(attempt);
            let cause = failure(FailureCause::Other, Installation::LOST_IN_RESTORE);
            self.replace_installation(caller, record, &lost, &cause).await?;
            return Err(not_expected());
        }
        let is_meant = |last: &Installation| last.attempt == attempt && last.source == InstallSource::Image;
        let last = record.installation().filter(is_meant).ok_or_else(not_expected)?;
        if !last.is_unfinished() {
            return if last.stage == stage { Ok(()) } else { Err(not_expected()) };
        }
        if self.target(record) != Some(BootTarget::Installer) {
            return Err(not_expected());
        }
        let is_recent =
            record.installation_changed_at().is_some_and(|at| Timestamp::now().since(at) < PROGRESS_INTERVAL);
        let cause = match (&last.stage, &stage) {
            (InstallStage::Running { step: before, .. }, InstallStage::Running { step, .. })
                if is_recent && before == step =>
            {
                return Ok(());
            }
            (_, InstallStage::Done) => store::INSTALLED.to_owned(),
            (_, InstallStage::Failed { cause, detail }) => failure(*cause, detail),
            _ => return self.store_progress(caller, record, Installation { stage, ..last }).await,
        };
        self.replace_installation(caller, record, &Installation { stage, ..last }, &cause).await
    }

    /// True if an installer names an attempt that began after the backup from which the site was restored. A tenant's system
    /// can claim that too, but only makes its own instance read as failed.
    fn is_lost_attempt(&self, record: &HostRecord, attempt: u64) -> bool {
        let Some(instance) = &record.instance else { return false };
        let is_before_restore = self.store.last_restored_at().is_some_and(|at| attempt < at.micros());
        let is_later = record.installation().is_none_or(|last| attempt > last.attempt);
        is_before_restore && is_later && attempt >= instance.created_at.micros()
    }

    /// Whether the discovery image is what runs on the host: the rules want it, the controller has restarted the host
    /// or turned it on, and the host has asked for its script since.
    fn awaits_boot_report(&self, record: &HostRecord) -> bool {
        let host = self.queries.snapshot(record, Timestamp::now()).host;
        let released_at = record.instance.as_ref().and_then(|instance| instance.deletion_requested_at);
        self.target(record) == Some(BootTarget::Discovery)
            && record.started_at() > released_at
            && host.boot_requested_at > record.started_at().map(Timestamp::micros)
    }

    async fn record_boot(&self, caller: &Caller, seen: &HostRecord) -> Result<(), OpError> {
        if !self.awaits_boot_report(seen) {
            return Err(not_expected());
        }
        let host = self.queries.snapshot(seen, Timestamp::now()).host;
        if host.rebooted_at > host.boot_requested_at {
            return Ok(());
        }
        let mut tx = self.begin(caller).await?;
        if !self.awaits_boot_report(&tx.host_record(&seen.host.id).await?) {
            return Err(not_expected());
        }
        let event = Event { kind: EventKind::Rebooted, at: Timestamp::now(), arguments: BTreeMap::new() };
        tx.put_event(&seen.host.id, &event).await?;
        tx.commit().await
    }

    async fn store_progress(&self, caller: &Caller, seen: &HostRecord, next: Installation) -> Result<(), OpError> {
        let mut tx = self.begin(caller).await?;
        check_unchanged(seen, &tx.host_record(&seen.host.id).await?)?;
        tx.put_finding(&seen.host.id, &next.finding(Timestamp::now())).await?;
        tx.commit().await
    }

    /// Begins or ends an installation, with an entry in the instance's history.
    async fn replace_installation(
        &self,
        caller: &Caller,
        seen: &HostRecord,
        next: &Installation,
        cause: &str,
    ) -> Result<(), OpError> {
        let now = Timestamp::now();
        let mut tx = self.begin(caller).await?;
        let record = tx.host_record(&seen.host.id).await?;
        check_unchanged(seen, &record)?;
        tx.begin_or_end_installation(&record, next, now).await?;
        // Those that repeat at each boot would push the tenant's requests out of the history.
        if let Some(instance) = record.instance.as_ref().filter(|_| next.requested) {
            tx.note_instance(instance, cause, INSTALLER, now).await?;
        }
        tx.commit().await
    }
}

fn not_expected() -> OpError {
    OpError::Conflict("this does not belong to the host's current task".to_owned())
}

/// Whether the host's last installation has written a system that never calls home.
fn is_silent_system(record: &HostRecord) -> bool {
    let silent = SILENT_SYSTEM.of(record);
    silent.zip(record.installation()).is_some_and(|(silent, last)| silent.value == last.attempt)
}

fn has_instance(record: &HostRecord, id: InstanceId) -> bool {
    record.instance.as_ref().is_some_and(|instance| instance.id == id)
}

/// Refuses a change that was decided for another instance or attempt than the host has now.
fn check_unchanged(seen: &HostRecord, stored: &HostRecord) -> Result<(), OpError> {
    let identity = |record: &HostRecord| {
        let installation = record.installation().map(|one| (one.attempt, one.is_unfinished()));
        (record.instance.as_ref().map(|instance| instance.id), installation)
    };
    if identity(seen) == identity(stored) { Ok(()) } else { Err(not_expected()) }
}

/// Whether a DPU has confirmed its host's current network version.
fn runs_host_network(record: &HostRecord, dpu: &MachineId) -> bool {
    let observed = record.observations.get(dpu).and_then(|seen| seen.observed_network_version);
    record.dpu(dpu).is_some_and(|dpu| NetworkVersions::desired(record, dpu).host == observed)
}

/// The host's words as one short line, without the credentials of the image's URL.
fn safe_detail(record: &HostRecord, detail: &str) -> String {
    cut(&redacted(record, detail), MAX_DETAIL)
}

fn redacted(record: &HostRecord, text: &str) -> String {
    let image = record.instance.as_ref().and_then(|instance| instance.image());
    let url = image.and_then(|image| ImageUrl::parse(&image.url).ok());
    url.map_or_else(|| text.to_owned(), |url| url.redact(text))
}
