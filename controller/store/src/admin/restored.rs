//! The pause of a site whose database was restored from a backup.
//!
//! Such a database lacks what has happened since: hosts that it has as free can have tenants, and addresses and VNIs that
//! it has as free can be in use. Only the DPUs know. So until an operator resumes the site, no host is acted on, and nothing
//! is given out. A DPU that is ahead is known by the time in its version, even if the site has raised its own since.

use std::{
    collections::BTreeSet,
    sync::{PoisonError, atomic::Ordering},
};

use fleet::{FindingId, RequestKind};
use proto::{ConfigVersion, MachineId};
use types::Timestamp;

use super::interlock_notes::{LAST_RESTORE, NEWEST_RESTORED_REPORT};
use crate::{
    error::{Result, StoreError, failed},
    sql::{Row, micros},
    writer::{Author, Store, Tx},
};

/// Site note with the time of the restore, in microseconds; empty once the site was resumed.
const RESTORED: &str = "restored_at";
/// Site note with the time of the newest network version in the backup, in microseconds.
const NEWEST: &str = "restored_newest_version";
/// The same for the networks of instances. Releases up to 0.5.0 did not write it.
const NEWEST_OF_INSTANCES: &str = "restored_newest_instance_version";

/// Unknown DPUs that are recorded.
const MAX_UNKNOWN: usize = 1_000;

impl Tx {
    /// Pauses the site from its next start on. Tokens may have been used or revoked since the backup, so all are removed.
    pub(crate) async fn mark_restored(&mut self, now: Timestamp) -> Result<()> {
        for token in self.api_tokens().await? {
            self.delete_api_token(&token).await?;
        }
        self.raise_progress(now.micros()).await?;
        self.distrust_backup(now).await
    }

    /// Takes the precautions that a restore and a noticed older copy share. It pauses the site, ends what may have been
    /// used or done since the backup, and notes which versions of DPUs the backup cannot know.
    pub(super) async fn distrust_backup(&mut self, now: Timestamp) -> Result<()> {
        self.put_site_note(RESTORED, &now.micros().to_string()).await?;
        let removed = sqlx::query("DELETE FROM enrolment_tokens").execute(&mut *self.inner).await;
        removed.map_err(failed("removing enrolment tokens"))?;
        self.remove_from_all_hosts(FindingId::BOOT_TOKEN).await?;
        // A paused site reads no sensors, so nothing keeps the backup's readings of the power current.
        self.remove_from_all_hosts(FindingId::POWER_WATCH).await?;
        self.fail_restored_installations(now).await?;
        self.drop_restored_requests(now).await?;
        self.end_installations_at_every_boot(now).await?;
        self.withdraw_restored_approvals().await?;
        self.end_quarantines_for_fenced().await?;
        self.date_restored_reports(now).await?;
        let newest = self.hosts().await?.iter().map(|host| host.desired_network_version.micros()).max();
        self.put_site_note(NEWEST, &newest.unwrap_or_default().to_string()).await?;
        let newest = self.instances().await?.iter().map(|instance| instance.desired_instance_version.micros()).max();
        self.put_site_note(NEWEST_OF_INSTANCES, &newest.unwrap_or_default().to_string()).await?;
        self.put_site_note(LAST_RESTORE, &now.micros().to_string()).await
    }

    async fn remove_from_all_hosts(&mut self, finding: FindingId) -> Result<()> {
        for host in self.hosts_with_finding(finding).await? {
            self.remove_finding(&host, finding).await?;
        }
        Ok(())
    }

    async fn hosts_with_finding(&mut self, finding: FindingId) -> Result<Vec<MachineId>> {
        let query = sqlx::query("SELECT machine_id FROM findings WHERE name = $1").bind(finding.name());
        let rows = query.fetch_all(&mut *self.inner).await.map_err(failed("reading which hosts have a finding"))?;
        rows.iter().map(|row| Row(row).parsed("machine_id")).collect()
    }

    /// A quarantine from an earlier recovery may have ended since the backup, so it must not reach a DPU that this restore fences.
    /// It stays for a host whose earlier recovery is not over, until a DPU shows that this has gone on since.
    async fn end_quarantines_for_fenced(&mut self) -> Result<()> {
        for host in self.hosts_with_finding(FindingId::FENCED_QUARANTINE).await? {
            if self.host_record(&host).await?.fenced_dpu().is_none() {
                self.remove_finding(&host, FindingId::FENCED_QUARANTINE).await?;
            }
        }
        Ok(())
    }

    /// Notes the time of the backup's newest report. A report from a clock that was ahead is first dated `now`, because
    /// it would otherwise count as its DPU's confirmation of the backup.
    async fn date_restored_reports(&mut self, now: Timestamp) -> Result<()> {
        let reports = sqlx::query("SELECT dpu_id, observed_at FROM observations").fetch_all(&mut *self.inner).await;
        let mut newest = Timestamp::default();
        for row in reports.map_err(failed("reading the times of reports"))? {
            let observed_at = Row(&row).timestamp("observed_at")?;
            newest = newest.max(observed_at.min(now));
            if observed_at > now {
                let dpu: MachineId = Row(&row).parsed("dpu_id")?;
                sqlx::query("UPDATE observations SET observed_at = $1 WHERE dpu_id = $2")
                    .bind(micros(now))
                    .bind(dpu.as_str())
                    .execute(self.changing(&dpu))
                    .await
                    .map_err(failed("correcting the time of a report"))?;
            }
        }
        self.put_site_note(NEWEST_RESTORED_REPORT, &newest.micros().to_string()).await
    }

    /// Drops the requests that must not be carried out twice: a second reinstallation would destroy a tenant's data.
    async fn drop_restored_requests(&mut self, now: Timestamp) -> Result<()> {
        for host in self.hosts_with_request(RequestKind::CustomIpxe).await? {
            if let Some(instance) = self.instance_on(&host).await? {
                let cause =
                    "the site was restored, so its reinstallation was dropped: if that has not happened, ask again";
                self.note_instance(&instance, cause, "an operator", now).await?;
            }
        }
        for kind in [RequestKind::CustomIpxe, RequestKind::InstanceReboot, RequestKind::Maintenance] {
            for host in self.hosts_with_request(kind).await? {
                self.remove_request(&host, kind).await?;
            }
        }
        Ok(())
    }

    /// A tenant may have turned this off since the backup, which no DPU can tell. Its next restart would then destroy its data.
    async fn end_installations_at_every_boot(&mut self, now: Timestamp) -> Result<()> {
        for mut instance in self.instances().await? {
            let Some(os) = &mut instance.config.os else { continue };
            if std::mem::take(&mut os.run_provisioning_instructions_on_every_boot) {
                self.store_instance(&instance, instance.config_version, instance.desired_instance_version).await?;
                let cause =
                    "the site was restored, so the instance is no longer installed at every boot: ask for that again";
                self.note_instance(&instance, cause, "an operator", now).await?;
            }
        }
        Ok(())
    }

    /// A tenant agrees to one interruption, which may have happened since the backup. So its updates wait for it again.
    async fn withdraw_restored_approvals(&mut self) -> Result<()> {
        for kind in [RequestKind::HostReprovision, RequestKind::DpuReprovision] {
            for host in self.hosts_with_request(kind).await? {
                let record = self.host_record(&host).await?;
                if let Some(update) = record.request(kind).filter(|update| update.is_approved()) {
                    self.put_request(&host, &update.without_approval()).await?;
                }
            }
        }
        Ok(())
    }

    async fn hosts_with_request(&mut self, kind: RequestKind) -> Result<Vec<MachineId>> {
        let query = sqlx::query("SELECT host_id FROM requests WHERE kind = $1").bind(kind.to_string());
        let rows = query.fetch_all(&mut *self.inner).await.map_err(failed("reading requests"))?;
        rows.iter().map(|row| Row(row).parsed("host_id")).collect()
    }
}

impl Store {
    /// Reads whether the site is paused, and what interlocks know of it. For the leader, before it serves.
    pub async fn load_pause(&self) -> Result<()> {
        let (mut tx, micros) = (self.read().await?, |note: Option<String>| note?.parse::<u64>().ok());
        self.pause.newest_version.store(micros(tx.site_note(NEWEST).await?).unwrap_or_default(), Ordering::Relaxed);
        let of_instances = micros(tx.site_note(NEWEST_OF_INSTANCES).await?).unwrap_or(u64::MAX);
        self.pause.newest_instance_version.store(of_instances, Ordering::Relaxed);
        self.pause.since.send_replace(micros(tx.site_note(RESTORED).await?).map(Timestamp::from_micros));
        self.load_holdings(&mut tx).await?;
        self.load_suspended_tokens(&mut tx).await?;
        self.load_interlock_notes(&mut tx).await
    }

    /// When the database was restored, as long as the site is paused.
    pub fn paused_since(&self) -> Option<Timestamp> {
        *self.pause.since.borrow()
    }

    /// The same for those who look at hosts, and would wonder why none moves.
    pub fn pause_notice(&self) -> Option<String> {
        let paused = "the site is paused, because its database was restored: no host moves until `sitectl resume`";
        self.paused_since().map(|_| paused.to_owned())
    }

    /// Whether a DPU runs a network version from between the backup and the restore, or from before an empty start that
    /// nobody has declared, and no operator has accepted that.
    pub fn is_lost(&self, dpu: &MachineId, version: ConfigVersion) -> bool {
        let after_backup = self.pause.newest_version.load(Ordering::Relaxed) + 1;
        let of_restore = self.last_restored_at().map(|restored| after_backup..restored.micros());
        let of_empty_start = self.undeclared_since().map(|start| 0..start.micros());
        of_restore.into_iter().chain(of_empty_start).any(|lost| lost.contains(&version.micros()))
            && !self.is_accepted(dpu)
    }

    /// Whether a DPU runs a version of its instance's network from between the backup and the restore, and no operator has
    /// accepted that. Its number alone does not show this once the restored site has made later versions.
    pub fn is_lost_of_instance(&self, dpu: &MachineId, version: ConfigVersion) -> bool {
        let is_after_backup = version.micros() > self.pause.newest_instance_version.load(Ordering::Relaxed);
        let is_before_restore = self.last_restored_at().is_some_and(|restored| version.micros() < restored.micros());
        is_after_backup && is_before_restore && !self.is_accepted(dpu)
    }

    fn is_accepted(&self, dpu: &MachineId) -> bool {
        self.pause.accepted.lock().unwrap_or_else(PoisonError::into_inner).contains(dpu)
    }

    /// An operator lets a DPU leave what it runs.
    pub fn accept_lost(&self, dpu: &MachineId) {
        self.pause.accepted.lock().unwrap_or_else(PoisonError::into_inner).insert(dpu.clone());
    }

    /// Waits until the site is not paused.
    pub async fn until_resumed(&self) {
        // The sender lives as long as the store.
        let _ = self.pause.since.subscribe().wait_for(Option::is_none).await;
    }

    /// Ends the pause; `what` describes that for the record.
    pub async fn resume(&self, author: Option<&Author>, what: String) -> Result<()> {
        let mut tx = self.write().await?;
        tx.put_site_note(RESTORED, "").await?;
        tx.set_author(author);
        tx.describe(what);
        tx.commit().await?;
        self.pause.since.send_replace(None);
        Ok(())
    }

    /// Refuses a change that has to wait for the end of the pause.
    pub fn check_pause(&self) -> Result<()> {
        if self.paused_since().is_some() { Err(StoreError::Paused) } else { Ok(()) }
    }

    /// Remembers an unknown DPU, which may have been added after the backup.
    pub fn note_unknown_dpu(&self, dpu: &MachineId) {
        let mut unknown_dpus = self.pause.unknown_dpus.lock().unwrap_or_else(PoisonError::into_inner);
        if unknown_dpus.len() < MAX_UNKNOWN {
            unknown_dpus.insert(dpu.clone());
        }
    }

    /// The DPUs that were unknown when they called during the pause.
    pub fn unknown_dpus(&self) -> BTreeSet<MachineId> {
        self.pause.unknown_dpus.lock().unwrap_or_else(PoisonError::into_inner).clone()
    }
}
