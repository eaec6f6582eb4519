//! The TLS keys of BMCs, by their addresses.

use bmc::Access;
use proto::MachineId;
use types::Timestamp;

use crate::{
    error::{Result, failed},
    sql::{Row, micros},
    writer::{Parts, Tx},
};

/// What the site knows of the TLS key of a BMC. Keys are fingerprints.
#[derive(Debug, Clone, PartialEq, Eq)]
pub struct BmcKey {
    /// Scheme, host and port.
    pub bmc: String,
    /// The key that is trusted.
    pub trusted: String,
    /// Since when.
    pub trusted_at: Timestamp,
    /// Another key that the BMC presents, and since when.
    pub presented: Option<(String, Timestamp)>,
    /// Until when a new key is trusted, because the controller has reset or updated the BMC.
    pub may_change_until: Option<Timestamp>,
}

impl BmcKey {
    /// A key that is trusted from `now` on.
    #[must_use]
    pub fn trusting(bmc: &str, key: &str, now: Timestamp) -> Self {
        Self { bmc: bmc.to_owned(), trusted: key.to_owned(), trusted_at: now, presented: None, may_change_until: None }
    }
}

const READING: &str = "reading the TLS keys of BMCs";

impl Tx {
    /// The key of the BMC at this address.
    pub async fn bmc_key(&mut self, bmc: &str) -> Result<Option<BmcKey>> {
        let query = sqlx::query("SELECT * FROM bmc_keys WHERE bmc = $1").bind(bmc);
        let row = query.fetch_optional(&mut *self.inner).await.map_err(failed(READING))?;
        row.map(|row| read_key(&Row(&row))).transpose()
    }

    /// All keys, by address.
    pub async fn bmc_keys(&mut self) -> Result<Vec<BmcKey>> {
        let query = sqlx::query("SELECT * FROM bmc_keys ORDER BY bmc");
        let rows = query.fetch_all(&mut *self.inner).await.map_err(failed(READING))?;
        rows.iter().map(|row| read_key(&Row(row))).collect()
    }

    /// Stores a key. An audit event is recorded for the host of `machine`.
    pub async fn put_bmc_key(&mut self, key: &BmcKey, machine: Option<&MachineId>) -> Result<()> {
        if let Some(machine) = machine {
            self.touched.add(machine.clone(), Parts::empty());
        }
        sqlx::query(
            "INSERT INTO bmc_keys (bmc, trusted, trusted_at, presented, presented_at, may_change_until) \
             VALUES ($1, $2, $3, NULLIF($4, ''), NULLIF($5, 0), NULLIF($6, 0)) ON CONFLICT (bmc) DO UPDATE SET \
             trusted = excluded.trusted, trusted_at = excluded.trusted_at, presented = excluded.presented, \
             presented_at = excluded.presented_at, may_change_until = excluded.may_change_until",
        )
        .bind(key.bmc.as_str())
        .bind(key.trusted.as_str())
        .bind(micros(key.trusted_at))
        .bind(key.presented.as_ref().map_or("", |(key, _)| key.as_str()))
        .bind(key.presented.as_ref().map_or(0, |(_, at)| micros(*at)))
        .bind(key.may_change_until.map_or(0, micros))
        .execute(&mut *self.inner)
        .await
        .map_err(failed("storing the TLS key of a BMC"))?;
        Ok(())
    }

    /// Deletes the key of a machine that leaves the site, because the next one at its address has another. It stays if
    /// other machines are behind the same BMC.
    pub(crate) async fn forget_bmc_key(&mut self, machine: &MachineId, bmc: &Access) -> Result<()> {
        let Some(origin) = bmc.origin() else { return Ok(()) };
        if self.bmc_key(&origin).await?.is_none() {
            return Ok(());
        }
        let hosts = self.cache.as_ref().map(|cache| cache.all()).unwrap_or_default();
        let mut others = hosts.iter().map(|record| &record.host).filter(|host| host.id != *machine);
        if others.any(|host| host.bmc.url == bmc.url) {
            return Ok(());
        }
        let query = sqlx::query("DELETE FROM bmc_keys WHERE bmc = $1").bind(origin);
        query.execute(&mut *self.inner).await.map_err(failed("deleting the TLS key of a BMC"))?;
        Ok(())
    }

    /// Whether the site ran before keys were remembered.
    pub async fn predates_bmc_keys(&mut self) -> Result<bool> {
        Ok(self.site_note("predates_bmc_keys").await?.is_some())
    }
}

fn read_key(row: &Row<'_>) -> Result<BmcKey> {
    Ok(BmcKey {
        bmc: row.text("bmc")?,
        trusted: row.text("trusted")?,
        trusted_at: row.timestamp("trusted_at")?,
        presented: row.text_if_any("presented")?.zip(row.timestamp_if_any("presented_at")?),
        may_change_until: row.timestamp_if_any("may_change_until")?,
    })
}
