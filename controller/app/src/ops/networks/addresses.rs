//! Releases addresses whose owner is gone.

use std::net::IpAddr;

use fleet::Holding;

use crate::ops::{
    caller::{Caller, Permission},
    context::{Change, Operations},
    error::OpError,
    restore::holdings::absent_holders,
};

impl Operations {
    /// Releases an address of an owner that was deleted. Addresses of existing owners are released only once their DPUs
    /// have confirmed it. If only DPUs that the site does not have hold the address, all that they have reported is
    /// released with it.
    pub async fn release_address(&self, caller: &Caller, wanted: IpAddr) -> Result<(), OpError> {
        caller.require(Permission::Operate)?;
        let mut tx = self.begin(caller).await?;
        let Some(held) = tx.address(wanted).await? else {
            return self.release_holdings(tx, wanted).await;
        };
        if !tx.release_forgotten(wanted).await? {
            return Err(OpError::FailedPrecondition(format!(
                "address {wanted} is held by {}, which still exists",
                held.owner
            )));
        }
        tx.describe(format!("released address {wanted}"));
        tx.commit().await?;
        tracing::info!(address = %wanted, owner = held.owner, "address released by an operator");
        Ok(())
    }

    async fn release_holdings(&self, mut tx: Change<'_>, address: IpAddr) -> Result<(), OpError> {
        let dpus = absent_holders(&mut tx, address).await?;
        if dpus.is_empty() {
            if tx.with_holdings(|table| table.has(Holding::Address(address))) {
                return Err(OpError::FailedPrecondition(format!(
                    "address {address} is held by a DPU of the site that has yet to confirm this database"
                )));
            }
            return Err(OpError::NotFound(format!("nobody holds address {address}")));
        }
        for dpu in &dpus {
            tx.put_holdings(dpu, None).await?;
        }
        tx.describe(format!("released address {address}, and all else that {} absent DPUs had reported", dpus.len()));
        tx.commit().await?;
        for dpu in &dpus {
            self.store.remember_holdings(dpu, None);
        }
        Ok(())
    }
}
