//! Addresses and their owners. The primary key prevents a second owner.

use std::{collections::HashSet, net::IpAddr};

use fleet::{Address, AddressPool, PoolChange};
use proto::MachineId;
use sqlx::{AssertSqlSafe, any::AnyRow};
use tokio_stream::StreamExt as _;

use crate::{
    error::{Result, StoreError, failed},
    sql::{BatchStatement, CHUNK, Row, micros, placeholders, rows},
    writer::Tx,
};

static CLAIM: BatchStatement = BatchStatement {
    text: "INSERT INTO addresses (address, pool, owner, since) SELECT * FROM $rows WHERE TRUE ON CONFLICT DO NOTHING",
    doing: "claiming addresses",
    refusal: Some(|address| StoreError::taken("address", address)),
};

impl Tx {
    /// Gives an address to an owner.
    ///
    /// # Errors
    /// [`StoreError::Taken`] if it has an owner already.
    pub async fn claim_address(&mut self, address: &Address) -> Result<()> {
        let given = self.claim_addresses(std::slice::from_ref(address)).await?;
        if given.is_empty() { Err(StoreError::taken("address", address.address)) } else { Ok(()) }
    }

    /// Gives addresses to their owners. Returns those that were free; the others keep the owner that they have.
    pub async fn claim_addresses(&mut self, wanted: &[Address]) -> Result<HashSet<IpAddr>> {
        let mut given = HashSet::new();
        for some in wanted.chunks(CHUNK) {
            if let [one] = some
                && self.inner.is_batching()
                && self.in_use.is_free(one.address)
            {
                self.inner.write(CLAIM.row(one.address).text(one.pool).text(&one.owner).int(micros(one.since))).await?;
                given.insert(one.address);
                continue;
            }
            let mut query = sqlx::query(AssertSqlSafe(format!(
                "INSERT INTO addresses (address, pool, owner, since) VALUES {} ON CONFLICT DO NOTHING RETURNING address",
                rows(4, some.len())
            )));
            for one in some {
                let (address, pool) = (one.address.to_string(), one.pool.to_string());
                query = query.bind(address).bind(pool).bind(&one.owner).bind(micros(one.since));
            }
            let claimed = query.fetch_all(&mut *self.inner).await.map_err(failed("claiming addresses"))?;
            for row in &claimed {
                given.insert(Row(row).parsed("address")?);
            }
        }
        for one in wanted {
            self.changing_of(&one.owner);
            if given.contains(&one.address) {
                self.in_use.claimed(one.address);
                self.touched.held.push(PoolChange::Claimed(one.clone()));
            } else {
                self.in_use.refused(one.address);
            }
        }
        Ok(given)
    }

    /// Those of the machines that have no address of this pool, in their order.
    pub async fn without_address(&mut self, pool: AddressPool, machines: &[MachineId]) -> Result<Vec<MachineId>> {
        self.not_owners("addresses", &pool.to_string(), machines).await
    }

    /// Every address in use, by pool.
    pub async fn addresses(&mut self) -> Result<Vec<Address>> {
        self.unsorted_addresses().await.map(by_pool)
    }

    pub(crate) async fn unsorted_addresses(&mut self) -> Result<Vec<Address>> {
        let rows = sqlx::query("SELECT * FROM addresses").fetch(&mut *self.inner);
        rows.map(|row| read_address(&Row(&row.map_err(failed("listing addresses"))?))).collect().await
    }

    /// Addresses of forgotten owners, which are few.
    pub async fn forgotten_addresses(&mut self) -> Result<Vec<Address>> {
        let rows = sqlx::query("SELECT * FROM addresses WHERE forgotten_at IS NOT NULL")
            .fetch_all(&mut *self.inner)
            .await
            .map_err(failed("listing addresses"))?;
        sorted(&rows)
    }

    /// An address, if it is in use.
    pub async fn address(&mut self, address: IpAddr) -> Result<Option<Address>> {
        let row = sqlx::query("SELECT * FROM addresses WHERE address = $1")
            .bind(address.to_string())
            .fetch_optional(&mut *self.inner)
            .await
            .map_err(failed("reading an address"))?;
        row.as_ref().map(|row| read_address(&Row(row))).transpose()
    }

    /// Addresses of one owner.
    pub async fn addresses_of(&mut self, owner: &str) -> Result<Vec<Address>> {
        let rows = sqlx::query("SELECT * FROM addresses WHERE owner = $1")
            .bind(owner)
            .fetch_all(&mut *self.inner)
            .await
            .map_err(failed("reading addresses"))?;
        sorted(&rows)
    }

    /// Addresses that have one of these values in a column.
    pub(crate) async fn addresses_where(&mut self, column: &'static str, values: &[String]) -> Result<Vec<Address>> {
        let mut all = Vec::new();
        for some in values.chunks(CHUNK) {
            let text = format!("SELECT * FROM addresses WHERE {column} IN ({})", placeholders(1, some.len()));
            let query = some.iter().fold(sqlx::query(AssertSqlSafe(text)), |query, value| query.bind(value));
            all.extend(query.fetch_all(&mut *self.inner).await.map_err(failed("reading addresses"))?);
        }
        sorted(&all)
    }

    /// Releases one address of an owner, unless the site forgot the owner. The caller ensures that no DPU uses it any
    /// more.
    pub async fn release_address(&mut self, address: IpAddr, owner: &str) -> Result<()> {
        let released = sqlx::query(
            "DELETE FROM addresses WHERE address = $1 AND owner = $2 AND forgotten_at IS NULL RETURNING address",
        )
        .bind(address.to_string())
        .bind(owner)
        .fetch_all(self.changing_of(owner))
        .await;
        self.released(&released.map_err(failed("releasing an address"))?)
    }

    /// Releases all addresses of an owner, except those that it had when the site forgot it. The caller ensures that no
    /// DPU uses them any more.
    pub async fn release_addresses(&mut self, owner: &str) -> Result<()> {
        let released = sqlx::query("DELETE FROM addresses WHERE owner = $1 AND forgotten_at IS NULL RETURNING address")
            .bind(owner)
            .fetch_all(self.changing_of(owner))
            .await;
        self.released(&released.map_err(failed("releasing addresses"))?)
    }

    /// Notes that the addresses of deleted rows are free.
    pub(crate) fn released(&mut self, rows: &[AnyRow]) -> Result<()> {
        for row in rows {
            let address: IpAddr = Row(row).parsed("address")?;
            self.in_use.released(address);
            self.touched.held.push(PoolChange::Released(address));
        }
        Ok(())
    }
}

fn sorted(rows: &[AnyRow]) -> Result<Vec<Address>> {
    rows.iter().map(|row| read_address(&Row(row))).collect::<Result<_>>().map(by_pool)
}

/// By pool and by number: as text, 10.0.0.10 would come before 10.0.0.9.
fn by_pool(mut addresses: Vec<Address>) -> Vec<Address> {
    addresses.sort_by_key(|held| (held.pool, held.address));
    addresses
}

fn read_address(row: &Row<'_>) -> Result<Address> {
    Ok(Address {
        address: row.parsed("address")?,
        pool: row.parsed("pool")?,
        owner: row.text("owner")?,
        since: row.timestamp("since")?,
        forgotten_at: row.timestamp_if_any("forgotten_at")?,
    })
}
