//! Deletes all data of a removed machine, except what protects tenants.

use std::net::IpAddr;

use fleet::Finding;
use proto::MachineId;
use types::Timestamp;

use super::{forgotten::Forgotten, instance_history::DELETED};
use crate::{
    error::{Result, StoreError, failed},
    sql::{Row, micros},
    writer::Tx,
};

/// Data of a machine that is not deleted together with its row.
const OF_A_MACHINE: [&str; 3] = [
    "DELETE FROM health_reports WHERE machine_id = $1",
    "DELETE FROM events WHERE machine_id = $1",
    "DELETE FROM findings WHERE machine_id = $1",
];

const OF_A_HOST: [&str; 9] = [
    "DELETE FROM validation_runs WHERE host_id = $1",
    "DELETE FROM ib_guids WHERE host_id = $1",
    "DELETE FROM console_logs WHERE host_id = $1",
    "DELETE FROM image_logs WHERE host_id = $1",
    "DELETE FROM host_hardware WHERE host_id = $1",
    "DELETE FROM requests WHERE host_id = $1",
    "DELETE FROM actions WHERE host_id = $1",
    "DELETE FROM history WHERE host_id = $1",
    "DELETE FROM instances WHERE host_id = $1",
];

const DOING: &str = "forgetting a machine";

/// Site note with the DPU that was forgotten last.
const FORGOTTEN: &str = "forgotten_dpu";

impl Tx {
    /// Forgets a DPU with its reports. It may be unreachable but still use its addresses, so they stay reserved until
    /// [`Tx::release_forgotten`]. If the DPU comes back, it keeps them.
    ///
    /// # Errors
    /// [`StoreError::Missing`] if it is not known.
    pub async fn forget_dpu(&mut self, id: &MachineId) -> Result<()> {
        let dpu = self.dpu(id).await?.ok_or_else(|| StoreError::missing("DPU", id))?;
        if let Some(host) = self.host(&dpu.host).await? {
            let desired_network_version = host.desired_network_version;
            let name = &dpu.name;
            let forgotten = Forgotten { id, name, desired_network_version, stays_away: false, cleaning_due: false };
            self.note_forgotten(forgotten).await?;
            let finding = fleet::DPU_FORGOTTEN.finding(&true, Timestamp::now());
            self.put_finding(&host.id, &finding).await?;
        }
        self.hold_of(id.as_str()).await?;
        self.run_all(DOING, &OF_A_MACHINE, id.as_str()).await?;
        self.run_all(DOING, &["DELETE FROM dpus WHERE id = $1"], id.as_str()).await?;
        self.forget_known_login(id);
        self.forget_bmc_key(id, &dpu.bmc).await?;
        self.put_site_note(FORGOTTEN, id.as_str()).await
    }

    /// Forgets a host with its DPUs, its instance, its reports and its history, except that of instances and wipes. All their
    /// addresses stay reserved, as for [`Tx::forget_dpu`]. It stays deleted until [`Tx::restore_host`], even if it is in the
    /// site file.
    ///
    /// # Errors
    /// [`StoreError::Missing`] if it is not known.
    pub async fn forget_host(&mut self, id: &MachineId) -> Result<()> {
        let host = self.host(id).await?.ok_or_else(|| StoreError::missing("host", id))?;
        let desired_network_version = host.desired_network_version;
        Box::pin(self.keep_firmware_stops(id)).await?;
        let instance = self.instance_on(id).await?;
        let due = |finding: &Finding| finding.is(rules::Host::cleaning_due) && finding.value == true;
        let cleaning_due = instance.is_some() || self.findings(id).await?.iter().any(due);
        if cleaning_due {
            self.note_unwiped(id).await?;
        } else if fleet::BMC_ACCOUNTS_DUE.is_set(&Box::pin(self.host_record(id)).await?) {
            self.note_exposed(id).await?;
        }
        self.note_forgotten(Forgotten {
            id,
            name: &host.name,
            desired_network_version,
            stays_away: true,
            cleaning_due,
        })
        .await?;
        if let Some(instance) = instance {
            Box::pin(self.detach_public_addresses(&instance)).await?;
            self.hold_of(&instance.id.to_string()).await?;
            self.note_instance(&instance, DELETED, "an operator", Timestamp::now()).await?;
            self.end_usage(&instance, Timestamp::now()).await?;
        }
        for dpu in self.dpus_of(id).await? {
            self.forget_dpu(&dpu.id).await?;
        }
        self.hold_of(id.as_str()).await?;
        self.forget_known_login(id);
        self.forget_bmc_key(id, &host.bmc).await?;
        self.run_all(DOING, &OF_A_MACHINE, id.as_str()).await?;
        self.run_all(DOING, &OF_A_HOST, id.as_str()).await?;
        self.run_all(DOING, &["DELETE FROM hosts WHERE id = $1"], id.as_str()).await.map(drop)
    }

    /// Releases an address of a forgotten owner, and with its last address also its numbers. False if the address has
    /// no forgotten owner. The caller ensures that nothing uses the address any more.
    pub async fn release_forgotten(&mut self, address: IpAddr) -> Result<bool> {
        let doing = "releasing a forgotten address";
        let freed =
            sqlx::query("DELETE FROM addresses WHERE address = $1 AND forgotten_at IS NOT NULL RETURNING address")
                .bind(address.to_string())
                .fetch_all(self.changing_forgotten(None))
                .await
                .map_err(failed(doing))?;
        self.released(&freed)?;
        let numbers = sqlx::query(
            "DELETE FROM pool_numbers WHERE forgotten_at IS NOT NULL \
             AND NOT EXISTS (SELECT 1 FROM addresses WHERE addresses.owner = pool_numbers.owner) \
             RETURNING pool, number",
        )
        .fetch_all(self.changing_forgotten(None))
        .await
        .map_err(failed(doing))?;
        self.released_numbers(&numbers)?;
        Ok(!freed.is_empty())
    }

    /// Whether the site knows any DPU, or has forgotten one.
    pub async fn has_had_dpus(&mut self) -> Result<bool> {
        let row = sqlx::query("SELECT COUNT(*) AS dpus FROM (SELECT 1 AS one FROM dpus LIMIT 1) known")
            .fetch_one(&mut *self.inner)
            .await
            .map_err(failed("counting DPUs"))?;
        Ok(Row(&row).int("dpus")? > 0 || self.site_note(FORGOTTEN).await?.is_some())
    }

    async fn hold_of(&mut self, owner: &str) -> Result<()> {
        self.set_forgotten_at(owner, Some(Timestamp::now())).await
    }

    /// Gives a machine that comes back its former addresses and numbers.
    pub(crate) async fn remember(&mut self, owner: &MachineId) -> Result<()> {
        self.set_forgotten_at(owner.as_str(), None).await
    }

    async fn set_forgotten_at(&mut self, owner: &str, at: Option<Timestamp>) -> Result<()> {
        for statement in [
            "UPDATE addresses SET forgotten_at = $1 WHERE owner = $2",
            "UPDATE pool_numbers SET forgotten_at = $1 WHERE owner = $2",
        ] {
            let query = sqlx::query(statement).bind(at.map(micros)).bind(owner);
            query
                .execute(self.changing_forgotten(Some(owner)))
                .await
                .map_err(failed("reserving a machine's addresses"))?;
        }
        Ok(())
    }

    /// Runs the statements. Returns how many rows the last one changed.
    pub(crate) async fn run_all(&mut self, doing: &'static str, statements: &[&'static str], id: &str) -> Result<u64> {
        let mut changed = 0;
        for &statement in statements {
            let done = sqlx::query(statement).bind(id).execute(self.changing_of(id)).await.map_err(failed(doing))?;
            changed = done.rows_affected();
        }
        Ok(changed)
    }
}
