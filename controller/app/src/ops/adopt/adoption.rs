//! The adoption of one host's instance, and the order of its steps.

use std::collections::BTreeMap;

use fleet::{SiteCache, network::SiteNetwork};
use proto::MachineId;
use store::{StoreError, Tx};
use types::Timestamp;

use super::reported::ReportedInstance;
use crate::ops::{caller::Caller, context::Operations, error::OpError};

/// The instances that fenced DPUs serve, by host, or why one cannot be read. Those that the database has are here too,
/// because they bear witness to peerings.
pub(super) type Reports = BTreeMap<MachineId, Result<ReportedInstance, String>>;

/// The adoption of one host's instance, within a transaction.
pub(super) struct Adoption<'a> {
    pub(super) ops: &'a Operations,
    pub(super) tx: &'a mut Tx,
    /// The site as it was when the transaction began.
    pub(super) cache: &'a SiteCache,
    pub(super) network: &'a SiteNetwork,
    pub(super) reported: &'a ReportedInstance,
    pub(super) reports: &'a Reports,
    pub(super) now: Timestamp,
    /// The operator reads what is done in these sentences.
    pub(super) steps: Vec<String>,
    /// No machine knows these things. The tenant reads this too.
    pub(super) lost: Vec<String>,
}

pub(super) fn refusal(why: impl Into<String>) -> OpError {
    OpError::FailedPrecondition(why.into())
}

impl Adoption<'_> {
    pub(super) async fn run(&mut self, caller: &Caller, despite_settings: bool) -> Result<(), OpError> {
        let tenant = &self.reported.tenant;
        if self.tx.tenant(tenant).await?.is_none() {
            return Err(refusal(format!("the site has no tenant `{tenant}`: create it with `sitectl tenant create`")));
        }
        let vpcs = Box::pin(self.restore_vpcs()).await?;
        let own_group = self.restore_groups(&vpcs).await?;
        self.restore_partitions().await?;
        self.forget_what_the_backup_had_under_way().await?;
        let instance = Box::pin(self.store_instance(caller, &vpcs, own_group)).await?;
        self.put_in_use().await?;
        Box::pin(self.keep_memberships()).await?;
        self.prove(despite_settings).await?;
        let mut notice = "recovered after a loss of the site's database".to_owned();
        if !self.lost.is_empty() {
            notice += &format!("; lost: {}", self.lost.join(", "));
        }
        self.tx.tell_tenant(tenant, format!("instance {}: {notice}", instance.id_and_name()));
        Ok(self.tx.note_instance(&instance, &notice, crate::network::OPERATOR, self.now).await?)
    }

    /// Names a DPU that is in the way, and says so if only the backup has its word for that.
    pub(super) async fn describe_holder(&mut self, dpu: &MachineId) -> Result<String, StoreError> {
        let name = crate::network::dpu_name(self.tx, dpu).await?;
        if self.ops.is_last_report_restored(self.cache, dpu) {
            return Ok(format!("{name} (as of the backup: let it report, and adopt again)"));
        }
        Ok(name)
    }

    /// Describes a DPU of another host that uses this.
    pub(super) async fn other_holder(&mut self, holding: fleet::Holding) -> Result<Option<String>, StoreError> {
        let own = self.tx.dpus_of(&self.reported.host).await?;
        let is_other = |holder: &&MachineId| own.iter().all(|dpu| dpu.id != **holder);
        match self.tx.with_holdings(|table| table.holders(holding).find(is_other).cloned()) {
            Some(other) => self.describe_holder(&other).await.map(Some),
            None => Ok(None),
        }
    }
}
