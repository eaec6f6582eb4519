//! Reads addresses and numbers as the changes that the cache needs.

use std::{collections::BTreeSet, net::IpAddr};

use fleet::PoolChange;

use crate::{error::Result, writer::Tx};

impl Tx {
    /// The changes that make these addresses as the database has them.
    pub(crate) async fn stored_addresses(&mut self, addresses: BTreeSet<IpAddr>) -> Result<Vec<PoolChange>> {
        let held = self.addresses_where("address", &Vec::from_iter(addresses.iter().map(IpAddr::to_string))).await?;
        Ok(addresses.into_iter().map(PoolChange::Released).chain(held.into_iter().map(PoolChange::Claimed)).collect())
    }

    /// The changes that complete pools which have nothing but addresses.
    pub(crate) async fn numbers_and_forgotten(&mut self) -> Result<Vec<PoolChange>> {
        let numbers = self.count_numbers(false).await?.into_iter();
        let numbers = numbers.map(|(pool, held)| PoolChange::Numbers(pool, held.cast_signed()));
        Ok(numbers.chain([self.all_forgotten().await?]).collect())
    }

    pub(crate) async fn all_forgotten(&mut self) -> Result<PoolChange> {
        Ok(PoolChange::Forgotten(self.forgotten_addresses().await?, self.count_numbers(true).await?))
    }
}
