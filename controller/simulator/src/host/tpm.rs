//! The place of a TPM in a simulated host. The real image decides when it attests, and the host's owner gives the evidence.

use proto::MachineId;
use tokio::sync::{mpsc, oneshot};
use tonic::Status;

/// A discovery image wants the controller to get the evidence of its boot.
#[derive(Debug)]
#[non_exhaustive]
pub struct Attestation {
    /// The host that has booted.
    pub host: MachineId,
    /// This takes the controller's answer.
    pub answer: oneshot::Sender<Result<(), Status>>,
}

/// Waits until the owner has given the controller the evidence of a host's boot.
pub(super) async fn attest(owner: &mpsc::UnboundedSender<Attestation>, host: &MachineId) -> Result<(), Status> {
    let (answer, answered) = oneshot::channel();
    // If nobody takes the request, its sender is dropped, which the next line reports.
    let _ = owner.send(Attestation { host: host.clone(), answer });
    answered.await.unwrap_or_else(|_| Err(Status::unavailable("the controller has stopped")))
}
