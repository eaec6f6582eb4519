//! The driver `deletions` removes VPCs and security groups whose deletion was accepted, once no DPU can use them.

use std::time::Duration;

use crate::{
    driver::{Needs, PassError, Schedule, StaticDriver},
    ops::Operations,
};

pub(crate) struct Deletions(pub(crate) Operations);

impl StaticDriver for Deletions {
    fn name(&self) -> &'static str {
        "deletions"
    }

    fn schedule(&self) -> Schedule {
        Schedule::every(Duration::from_secs(2)).with_needs(Needs::Changes)
    }

    async fn pass(&mut self) -> Result<(), PassError> {
        Ok(self.0.finish_deletions().await?)
    }
}
