//! Reservations of hosts.

use fleet::Reservation;

use crate::{
    error::{Result, failed},
    sql::{Row, micros},
    writer::{CachedTable, Tx},
};

pub(super) const RESERVATIONS: CachedTable<Reservation> =
    CachedTable { name: "reservations", key: "name", order: "name", read, collection: |site| &site.reservations };

impl Tx {
    /// Stores a new or changed reservation.
    pub async fn put_reservation(&mut self, reservation: &Reservation) -> Result<()> {
        sqlx::query(
            "INSERT INTO reservations \
             (name, tenant, instance_type, hosts, created_at, usage_id, usage_start, ends_at, rack, secured) \
             VALUES ($1, $2, $3, $4, $5, $6, $7, $8, $9, $10) \
             ON CONFLICT (name) DO UPDATE SET hosts = excluded.hosts, secured = excluded.secured, ends_at = excluded.ends_at, \
             created_at = excluded.created_at, usage_id = excluded.usage_id, usage_start = excluded.usage_start",
        )
        .bind(&reservation.name)
        .bind(&reservation.tenant)
        .bind(&reservation.instance_type)
        .bind(i64::from(reservation.hosts))
        .bind(micros(reservation.created_at))
        .bind(reservation.usage_id.to_string())
        .bind(micros(reservation.usage_start))
        .bind(reservation.ends_at.map(micros))
        .bind(&reservation.rack)
        .bind(i64::from(reservation.secured))
        .execute(RESERVATIONS.changing(self, &reservation.name))
        .await
        .map_err(failed("storing a reservation"))?;
        Ok(())
    }

    /// Removes a reservation. The caller records its usage first.
    pub async fn remove_reservation(&mut self, name: &str) -> Result<()> {
        let query = sqlx::query("DELETE FROM reservations WHERE name = $1").bind(name);
        query.execute(RESERVATIONS.changing(self, name)).await.map(drop).map_err(failed("removing a reservation"))
    }
}

fn read(row: &Row<'_>) -> Result<Reservation> {
    let mut reservation = Reservation::new(
        row.text("name")?,
        row.text("tenant")?,
        row.text("instance_type")?,
        row.number("hosts")?,
        row.timestamp("created_at")?,
    );
    reservation.secured = row.number("secured")?;
    reservation.rack = row.text_if_any("rack")?;
    reservation.ends_at = row.timestamp_if_any("ends_at")?;
    reservation.usage_id = row.parsed("usage_id")?;
    reservation.usage_start = row.timestamp("usage_start")?;
    Ok(reservation)
}
