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
            if end_routes_of_forgotten(&mut tx, wanted).await? {
                tx.describe(format!("released public address {wanted} from forgotten DPUs"));
                return tx.commit().await;
            }
            return self.release_holdings(tx, wanted).await;
        };
        if !tx.release_forgotten(wanted).await? {
            return Err(OpError::FailedPrecondition(format!(
                "address {wanted} is allocated to {}, which still exists",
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
                    "address {address} is allocated to a DPU of the site that has yet to confirm this database"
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

/// Ends the former routes of a public address on DPUs that the site has forgotten. Returns false if it has no former route.
async fn end_routes_of_forgotten(tx: &mut Change<'_>, address: IpAddr) -> Result<bool, OpError> {
    let mut has_ended_one = false;
    let mut known_dpu = None;
    for route in tx.former_routes().await? {
        if route.address != address {
            continue;
        }
        if let Some(dpu) = tx.dpu(&route.dpu).await? {
            known_dpu = Some(dpu.name);
        } else {
            tx.end_former_route(&route).await?;
            has_ended_one = true;
        }
    }
    match known_dpu {
        Some(name) if !has_ended_one => Err(OpError::FailedPrecondition(format!(
            "address {address} stays allocated until DPU {name} has confirmed its end"
        ))),
        _ => Ok(has_ended_one),
    }
}
