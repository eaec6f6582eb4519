//! The DHCP leases of the management networks, by address.

use fleet::Lease;

use crate::{
    error::{Result, failed},
    sql::{Row, micros},
    writer::Tx,
};

impl Tx {
    /// All leases, in any order.
    pub async fn management_leases(&mut self) -> Result<Vec<Lease>> {
        let query = sqlx::query("SELECT * FROM management_leases");
        let rows = query.fetch_all(&mut *self.inner).await.map_err(failed("reading DHCP leases"))?;
        rows.iter().map(|row| read_lease(&Row(row))).collect()
    }

    /// Stores leases in place of those with their addresses.
    pub async fn put_management_leases(&mut self, leases: &[Lease]) -> Result<()> {
        for lease in leases {
            sqlx::query(
                "INSERT INTO management_leases (address, mac, kind, renewed_at, expires_at) VALUES ($1, $2, $3, $4, $5) \
                 ON CONFLICT (address) DO UPDATE SET mac = excluded.mac, kind = excluded.kind, \
                 renewed_at = excluded.renewed_at, expires_at = excluded.expires_at",
            )
            .bind(lease.address.to_string())
            .bind(lease.mac.to_string())
            .bind(lease.kind.name())
            .bind(micros(lease.renewed_at))
            .bind(micros(lease.expires_at))
            .execute(&mut *self.inner)
            .await
            .map_err(failed("storing a DHCP lease"))?;
        }
        Ok(())
    }

    /// Deletes the leases with these addresses.
    pub async fn delete_management_leases(&mut self, leases: &[Lease]) -> Result<()> {
        for lease in leases {
            let query = sqlx::query("DELETE FROM management_leases WHERE address = $1").bind(lease.address.to_string());
            query.execute(&mut *self.inner).await.map_err(failed("deleting a DHCP lease"))?;
        }
        Ok(())
    }
}

fn read_lease(row: &Row<'_>) -> Result<Lease> {
    Ok(Lease {
        address: row.parsed("address")?,
        mac: row.parsed("mac")?,
        kind: row.parsed("kind")?,
        renewed_at: row.timestamp("renewed_at")?,
        expires_at: row.timestamp("expires_at")?,
    })
}
