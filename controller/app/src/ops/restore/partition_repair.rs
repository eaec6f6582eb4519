//! Lets an operator give an instance, during the pause, the InfiniBand partition that its ports are in today.
//!
//! No DPU shows such a change, so the resume would otherwise bring the backup's partition back.

use fleet::{HostRecord, Instance, infiniband::Standing};
use proto::forge;
use store::Tx;

use crate::{
    infiniband::keys_by_port,
    ops::{context::Operations, error::OpError},
};

impl Operations {
    /// Refuses a changed instance unless only its partitions have changed, and no port would get a key that it lacks.
    pub(in crate::ops) async fn check_partition_repair(
        &self,
        tx: &mut Tx,
        before: &Instance,
        after: &Instance,
    ) -> Result<(), OpError> {
        let others = |instance: &Instance| forge::InstanceConfig { infiniband: None, ..instance.config.clone() };
        if others(before) != others(after) || before.metadata != after.metadata {
            return Ok(self.store.check_pause()?);
        }
        let record = HostRecord { instance: Some(after.clone()), ..tx.host_record(&after.host).await? };
        let switches = self.queries.switches();
        let Some((settings, standing)) = switches.fabric.as_ref().zip(Standing::of(&record, switches)) else {
            return Ok(self.store.check_pause()?);
        };
        let report = self.fabric.last_complete_report();
        let keys = report.map(|report| keys_by_port(&report, settings.pool)).unwrap_or_default();
        for (guid, id) in &standing.asked {
            let key = tx.partition(*id).await?.map(|partition| partition.pkey);
            if !key.zip(keys.get(&guid.number())).is_some_and(|(key, present)| present.contains(&key)) {
                let why = "the site is paused, so an instance can only leave its partition, or get the one that it is in today";
                return Err(OpError::FailedPrecondition(why.to_owned()));
            }
        }
        Ok(())
    }
}
