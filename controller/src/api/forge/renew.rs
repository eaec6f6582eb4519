//! `RenewMachineCertificate`: renews a machine's certificate, even an expired one.

use proto::{MachineId, forge};
use tonic::{Status, metadata::MetadataMap};
use tracing::{info, warn};

use super::{ForgeService, answer::from_store};
use crate::{
    Timestamp,
    access::{Caller, Issued, RenewalRefusal},
};

impl ForgeService {
    /// A new certificate for the calling machine, or for the one whose expired certificate is in the metadata.
    pub(super) async fn renew(
        &self,
        caller: &Caller,
        metadata: &MetadataMap,
    ) -> Result<forge::MachineCertificateResult, Status> {
        let issuer = self.issuer.as_ref().ok_or_else(|| {
            Status::failed_precondition("this controller renews no certificates: its configuration has no [issuer]")
        })?;
        let now = Timestamp::now();
        let (machine, issued) = match (caller, metadata.get_bin(proto::FORMER_CERTIFICATE)) {
            (Caller::Machine(machine), _) => (machine.clone(), issuer.with_new_key(machine, now).map_err(refused)?),
            (Caller::Nobody, Some(former)) => {
                let former = former.to_bytes().map_err(|_| Status::invalid_argument("the certificate is no base64"))?;
                issuer.with_same_key(&former, now).inspect_err(|refusal| self.log_revoked(refusal)).map_err(refused)?
            }
            _ => return Err(Status::permission_denied(format!("{caller} has no machine's certificate to renew"))),
        };
        self.known(&machine).await?;
        issuer.rated(&machine, now).map_err(refused)?;
        let how = if issued.private_key.is_some() { "with a new key" } else { "for its existing key" };
        info!(%machine, how, "a certificate was renewed");
        Ok(forge::MachineCertificateResult { machine_certificate: Some(to_wire(issued)) })
    }

    /// Anybody can cause this line, so its rate is limited.
    fn log_revoked(&self, refusal: &RenewalRefusal) {
        if let RenewalRefusal::Revoked(machine) = refusal
            && let Some(times) = self.refusals.now()
        {
            warn!(%machine, times, "a revoked certificate was not renewed");
        }
    }

    /// Refuses unknown DPUs. Never with `NOT_FOUND`, which makes a DPU isolate its host.
    pub(super) async fn known(&self, machine: &MachineId) -> Result<(), Status> {
        let mut tx = self.store.read().await.map_err(from_store)?;
        match tx.dpu(machine).await.map_err(from_store)? {
            Some(_) => Ok(()),
            None => Err(Status::permission_denied(format!("the site knows no DPU {machine}"))),
        }
    }
}

pub(super) fn to_wire(issued: Issued) -> forge::MachineCertificate {
    forge::MachineCertificate {
        public_key: issued.certificate.into_bytes(),
        private_key: issued.private_key.unwrap_or_default().into_bytes(),
        issuing_ca: issued.issuing_ca.into_bytes(),
    }
}

pub(super) fn refused(refusal: RenewalRefusal) -> Status {
    match refusal {
        RenewalRefusal::Unreadable(_) => Status::invalid_argument(refusal.to_string()),
        RenewalRefusal::Strange(_) | RenewalRefusal::TooLate(_) | RenewalRefusal::Revoked(_) => {
            Status::permission_denied(refusal.to_string())
        }
        RenewalRefusal::WeakKey(_) => Status::invalid_argument(refusal.to_string()),
        RenewalRefusal::TooOften(_) => Status::resource_exhausted(refusal.to_string()),
        RenewalRefusal::Signing(_) => Status::internal(refusal.to_string()),
    }
}
