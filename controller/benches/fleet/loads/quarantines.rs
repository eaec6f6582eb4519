//! An operator who quarantines hosts, and times how long their DPUs take to have that.

use std::time::{Duration, Instant};

use anyhow::Result;
use proto::{
    MachineId,
    forge::{self, forge_client::ForgeClient},
};
use tokio::{sync::watch, time::timeout};
use tonic::{Status, transport::Channel};

use super::tally::Tally;

/// Each target is quarantined once in this time.
pub(super) const PERIOD: Duration = Duration::from_secs(5);
const LIMIT: Duration = Duration::from_secs(120);

/// A host, and whether each of its DPUs has a quarantine.
#[derive(Clone)]
pub(super) struct Target {
    pub(super) host: MachineId,
    pub(super) dpus: Vec<watch::Receiver<bool>>,
}

impl Target {
    /// Begins after `delay`, and goes on until the sender of `phase` is dropped. It leaves the host without a quarantine.
    pub(super) async fn repeat(
        mut self,
        channel: Channel,
        tally: Tally,
        delay: Duration,
        mut phase: watch::Receiver<()>,
    ) -> Result<()> {
        let mut client = ForgeClient::new(channel);
        let mut pause = delay;
        while timeout(pause, phase.changed()).await.is_err() {
            let began = Instant::now();
            let result = self.quarantine(&mut client).await;
            tally.lock().quarantines.note(began, result);
            let request = forge::ClearManagedHostQuarantineStateRequest { machine_id: Some((&self.host).into()) };
            while let Err(refusal) = client.clear_managed_host_quarantine_state(request.clone()).await {
                anyhow::ensure!(began.elapsed() < LIMIT, "a quarantine cannot be ended: {refusal}");
                tokio::time::sleep(Duration::from_secs(1)).await;
            }
            self.until_dpus_have(false).await?;
            pause = PERIOD.saturating_sub(began.elapsed());
        }
        Ok(())
    }

    async fn quarantine(&mut self, client: &mut ForgeClient<Channel>) -> Result<(), Status> {
        let request = forge::SetManagedHostQuarantineStateRequest {
            machine_id: Some((&self.host).into()),
            quarantine_state: Some(forge::ManagedHostQuarantineState::default()),
        };
        tokio::try_join!(client.set_managed_host_quarantine_state(request), self.until_dpus_have(true)).map(drop)
    }

    async fn until_dpus_have(&mut self, wanted: bool) -> Result<(), Status> {
        for dpu in &mut self.dpus {
            if !matches!(timeout(LIMIT, dpu.wait_for(|has| *has == wanted)).await, Ok(Ok(_))) {
                return Err(Status::deadline_exceeded("a DPU has not got the change of its quarantine"));
            }
        }
        Ok(())
    }
}
