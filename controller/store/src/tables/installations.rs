//! Installations of instances' operating systems.

use fleet::{FindingId, HostRecord, InstallSource, InstallStage, Installation, Instance};
use types::{Timestamp, installer::FailureCause};

use super::findings::read_finding;
use crate::{
    error::{Result, failed},
    sql::Row,
    writer::Tx,
};

/// The cause of the entry in an instance's history with which an installation succeeds.
pub const INSTALLED: &str = "the image is installed";

impl Tx {
    /// Stores an installation that begins or ends. Earlier calls home were not those of the new system, and what the
    /// installer of an image may reach changes, which is a new network version.
    pub async fn begin_or_end_installation(
        &mut self,
        record: &HostRecord,
        installation: &Installation,
        now: Timestamp,
    ) -> Result<()> {
        let host = &record.host;
        self.put_finding(&host.id, &installation.finding(now)).await?;
        if record.finding(&host.id, fleet::INSTALLED_SYSTEM.id()).is_some() {
            self.remove_finding(&host.id, fleet::INSTALLED_SYSTEM.id()).await?;
        }
        if installation.stage == InstallStage::Done {
            self.remove_finding(&host.id, FindingId::NO_SYSTEM_YET).await?;
        }
        if let Some(instance) = record.instance.as_ref().filter(|instance| instance.phone_home_at.is_some()) {
            let instance = Instance { phone_home_at: None, ..instance.clone() };
            self.store_instance(&instance, instance.config_version, instance.desired_instance_version).await?;
        }
        let is_of_image = |one: &Installation| one.requested && one.source == InstallSource::Image;
        if is_of_image(installation)
            || record.installation().is_some_and(|one| is_of_image(&one) && one.is_unfinished())
        {
            let (version, quarantine) = (host.desired_network_version, host.quarantine.as_ref());
            self.set_host_network(&host.id, version, host.use_admin_network, quarantine, now).await?;
        }
        Ok(())
    }

    /// Stores that an instance's system is up. That is also the result of its installation, if a restore has lost that.
    pub async fn note_call_home(&mut self, mut instance: Instance, author: &str, now: Timestamp) -> Result<()> {
        instance.phone_home_at = Some(now);
        self.store_instance(&instance, instance.config_version, instance.desired_instance_version).await?;
        let installation = Box::pin(self.host_record(&instance.host)).await?.installation();
        if let Some(lost) = installation.filter(Installation::is_lost_in_restore) {
            self.put_finding(&instance.host, &Installation { stage: InstallStage::Done, ..lost }.finding(now)).await?;
            let cause = "the system has called home, so its installation counts as finished";
            self.note_instance(&instance, cause, author, now).await?;
        }
        Ok(())
    }

    /// When the images of a host's instances were installed, as far as their histories go back.
    pub async fn installed_at(&mut self, host: &proto::MachineId) -> Result<Vec<Timestamp>> {
        let rows = sqlx::query("SELECT at FROM instance_history WHERE host_id = $1 AND cause = $2")
            .bind(host.as_str())
            .bind(INSTALLED)
            .fetch_all(&mut *self.inner)
            .await
            .map_err(failed("reading a host's installations"))?;
        rows.iter().map(|row| Row(row).timestamp("at")).collect()
    }

    /// Fails the installations that a backup has as unfinished: they may have ended since, and repeating one would
    /// destroy its tenant's data. For the same reason, any instance may have a system by now.
    pub(crate) async fn fail_restored_installations(&mut self, now: Timestamp) -> Result<()> {
        let rows = sqlx::query("SELECT machine_id, name, value, at FROM findings WHERE name = $1")
            .bind(FindingId::OS_INSTALLATION.name())
            .fetch_all(&mut *self.inner)
            .await
            .map_err(failed("reading installations"))?;
        let stored = rows.iter().map(Row).map(|row| Ok((row.parsed("machine_id")?, read_finding(&row)?)));
        for (host, finding) in stored.collect::<Result<Vec<(proto::MachineId, _)>>>()? {
            self.remove_finding(&host, FindingId::NO_SYSTEM_YET).await?;
            if let Some(installation) = Installation::read(&finding).filter(Installation::is_unfinished) {
                let detail = Installation::LOST_IN_RESTORE.to_owned();
                let stage = InstallStage::Failed { cause: FailureCause::Other, detail };
                self.put_finding(&host, &Installation { stage, ..installation }.finding(now)).await?;
            }
        }
        Ok(())
    }
}
