//! Releases addresses whose owner is gone.

use std::net::IpAddr;

use crate::ops::{
    caller::{Caller, Permission},
    context::Operations,
    error::OpError,
};

impl Operations {
    /// Releases an address of an owner that was deleted. Addresses of existing owners are released only once their DPUs
    /// have confirmed it.
    pub async fn release_address(&self, caller: &Caller, wanted: IpAddr) -> Result<(), OpError> {
        caller.require(Permission::Operate)?;
        let mut tx = self.begin(caller).await?;
        let Some(held) = tx.address(wanted).await? else {
            return Err(OpError::NotFound(format!("nobody holds address {wanted}")));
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
}
