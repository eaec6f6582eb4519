//! DPUs' rows.

use fleet::{Dpu, NewDpu};
use proto::MachineId;

use crate::{
    error::{Result, StoreError, failed, taken_or_failed},
    sql::Row,
    writer::Tx,
};

/// A place in a list as the database stores it.
pub(crate) fn number_of(place: usize) -> i64 {
    i64::try_from(place).unwrap_or(i64::MAX)
}

impl Tx {
    /// Adds or updates a DPU. Returns whether anything changed.
    pub(crate) async fn add_dpu(&mut self, host: &MachineId, position: usize, new: &NewDpu) -> Result<bool> {
        let known = self.dpu(&new.id).await?;
        let bmc = self.row_of(&new.id, &new.bmc)?;
        match known {
            Some(dpu) if dpu.host != *host => Err(StoreError::taken("DPU", &new.id)),
            Some(dpu) if dpu.is_as(position, new) => Ok(false),
            Some(_) => {
                sqlx::query("UPDATE dpus SET name = $1, bmc = $2, oob_mac = $3, position = $4 WHERE id = $5")
                    .bind(&new.name)
                    .bind(&bmc)
                    .bind(&new.oob_mac)
                    .bind(number_of(position))
                    .bind(new.id.as_str())
                    .execute(self.changing(host))
                    .await
                    .map_err(taken_or_failed("DPU name or place", &new.name, "changing a DPU"))?;
                Ok(true)
            }
            None => {
                sqlx::query(
                    "INSERT INTO dpus (id, host_id, position, name, bmc, oob_mac, host_interface_id) \
                     VALUES ($1, $2, $3, $4, $5, $6, $7)",
                )
                .bind(new.id.as_str())
                .bind(host.as_str())
                .bind(number_of(position))
                .bind(&new.name)
                .bind(&bmc)
                .bind(&new.oob_mac)
                .bind(uuid::Uuid::new_v4().to_string())
                .execute(self.changing(host))
                .await
                .map_err(taken_or_failed("DPU name or place", &new.name, "adding a DPU"))?;
                self.remember(&new.id).await?;
                Ok(true)
            }
        }
    }

    /// A DPU by machine id.
    pub async fn dpu(&mut self, id: &MachineId) -> Result<Option<Dpu>> {
        if let Some((record, _)) = self.cached_record(id) {
            return Ok(record.dpu(id).cloned());
        }
        let row = sqlx::query("SELECT * FROM dpus WHERE id = $1")
            .bind(id.as_str())
            .fetch_optional(&mut *self.inner)
            .await
            .map_err(failed("reading a DPU"))?;
        row.as_ref().map(|row| self.read_dpu(&Row(row))).transpose()
    }

    /// The DPU with this machine id, or otherwise with this name.
    ///
    /// # Errors
    /// [`StoreError::Missing`] if there is none.
    pub async fn find_dpu(&mut self, id_or_name: &str) -> Result<Dpu> {
        if id_or_name.contains('\0') {
            return Err(StoreError::missing("DPU", id_or_name.escape_default()));
        }
        let by_id_first =
            "SELECT * FROM dpus WHERE id = $1 OR name = LOWER($1) ORDER BY CASE WHEN id = $1 THEN 0 ELSE 1 END";
        let row = sqlx::query(by_id_first)
            .bind(id_or_name)
            .fetch_optional(&mut *self.inner)
            .await
            .map_err(failed("looking up a DPU"))?;
        let row = row.ok_or_else(|| StoreError::missing("DPU", id_or_name.escape_default()))?;
        self.read_dpu(&Row(&row))
    }

    /// DPUs of one host, the primary first.
    pub async fn dpus_of(&mut self, host: &MachineId) -> Result<Vec<Dpu>> {
        let rows = sqlx::query("SELECT * FROM dpus WHERE host_id = $1 ORDER BY position")
            .bind(host.as_str())
            .fetch_all(&mut *self.inner)
            .await
            .map_err(failed("reading a host's DPUs"))?;
        rows.iter().map(|row| self.read_dpu(&Row(row))).collect()
    }

    /// All DPUs, by host and position.
    pub async fn dpus(&mut self) -> Result<Vec<Dpu>> {
        let rows = sqlx::query("SELECT * FROM dpus ORDER BY host_id, position")
            .fetch_all(&mut *self.inner)
            .await
            .map_err(failed("listing DPUs"))?;
        rows.iter().map(|row| self.read_dpu(&Row(row))).collect()
    }

    fn read_dpu(&self, row: &Row<'_>) -> Result<Dpu> {
        let mut dpu = read_dpu(row)?;
        self.add_login(&dpu.id, &mut dpu.bmc);
        Ok(dpu)
    }
}

/// Without the login of its BMC.
pub(crate) fn read_dpu(row: &Row<'_>) -> Result<Dpu> {
    Ok(Dpu {
        host: row.parsed("host_id")?,
        position: row.number("position")?,
        name: row.text("name")?,
        bmc: row.json("bmc")?,
        oob_mac: row.text("oob_mac")?,
        id: row.parsed("id")?,
        host_interface_id: row.text("host_interface_id")?,
    })
}
