//! How many addresses or numbers somebody has.

use std::{collections::BTreeMap, fmt, net::IpAddr};

use super::{Address, AddressPool, NumberPool, Result, Tx, error::failed, row::Row};

/// A pool of addresses of one family, or of numbers.
#[derive(Debug, Clone, Copy, PartialEq, Eq, PartialOrd, Ord)]
pub struct PoolId {
    /// As it is stored, e.g. `loopback`.
    pub pool: &'static str,
    /// `ipv4`, `ipv6`, or empty for numbers.
    pub family: &'static str,
}

impl PoolId {
    /// That of an address.
    pub fn of(pool: AddressPool, address: IpAddr) -> Self {
        Self { pool: pool.name(), family: if address.is_ipv4() { "ipv4" } else { "ipv6" } }
    }
}

impl From<NumberPool> for PoolId {
    fn from(pool: NumberPool) -> Self {
        Self { pool: pool.name(), family: "" }
    }
}

impl Tx {
    /// Counts the numbers in use, or only those of forgotten owners, which are few.
    pub(super) async fn count_numbers(&mut self, only_forgotten: bool) -> Result<BTreeMap<NumberPool, u64>> {
        let count = match only_forgotten {
            // Grouped by the column itself, SQLite would read all numbers in its order, and not only the forgotten ones.
            true => {
                "SELECT pool || '' AS pool, COUNT(*) AS held FROM pool_numbers WHERE forgotten_at IS NOT NULL \
                 GROUP BY pool || ''"
            }
            false => "SELECT pool, COUNT(*) AS held FROM pool_numbers GROUP BY pool",
        };
        let rows = sqlx::query(count).fetch_all(&mut *self.inner).await.map_err(failed("counting numbers"))?;
        rows.iter().map(Row).map(|row| Ok((row.parsed("pool")?, row.number("held")?))).collect()
    }
}

/// Addresses or numbers in use.
#[derive(Debug, Clone, Copy, PartialEq, Eq, Default)]
pub struct Holdings {
    /// All that have an owner.
    pub held: u64,
    /// Those among them whose owner the site has forgotten. Only an operator can release them.
    pub forgotten: u64,
}

impl Holdings {
    pub fn of<'a>(addresses: impl Iterator<Item = &'a Address>) -> Self {
        addresses.fold(Self::default(), |sum, address| Self {
            held: sum.held + 1,
            forgotten: sum.forgotten + u64::from(address.forgotten_at.is_some()),
        })
    }
}

impl fmt::Display for Holdings {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        write!(f, "{} held", self.held)?;
        match self.forgotten {
            0 => Ok(()),
            forgotten => write!(f, ", {forgotten} of them by owners that the site has forgotten"),
        }
    }
}
