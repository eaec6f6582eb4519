//! The three ways in which a DPU gets a certificate. The operations decide who gets one; the issuer signs it.

use std::net::IpAddr;

use app::ops::{Caller, OpError, Role, invalid};
use proto::{
    MachineId,
    forge::{self, machine_discovery_info::DiscoveryData},
};
use store::EnrolmentToken;
use tonic::metadata::MetadataMap;
use tracing::{info, warn};
use types::Timestamp;

use super::service::ForgeService;
use crate::{
    access::{Issued, RenewalRefusal},
    api::issuer::no_issuer,
    listen::PeerInfo,
};

impl ForgeService {
    /// `RenewMachineCertificate` with a token instead of a certificate: a DPU gets its first one, or a host's
    /// discovery image its only one.
    pub(super) async fn enrol(
        &self,
        caller: &Caller,
        peer: Option<&PeerInfo>,
        metadata: &MetadataMap,
    ) -> Result<forge::MachineCertificateResult, OpError> {
        let from = peer.map(|peer| peer.address.ip().to_canonical().to_string()).unwrap_or_default();
        let enrolled = self.enrolled(caller, &from, metadata).await;
        if let Err(refusal) = &enrolled
            && let Some(times) = self.refusals.now()
        {
            info!(from, %refusal, times, "a DPU was not enrolled");
        }
        enrolled
    }

    async fn enrolled(
        &self,
        caller: &Caller,
        from: &str,
        metadata: &MetadataMap,
    ) -> Result<forge::MachineCertificateResult, OpError> {
        let issuer = self.issuer.as_ref().ok_or_else(no_issuer)?;
        let sent = |key| metadata.get_bin(key).and_then(|value| value.to_bytes().ok()).unwrap_or_default();
        let token = EnrolmentToken::sent(&sent(proto::ENROLMENT_TOKEN));
        // The text is not repeated: it is from anybody, and could be the token.
        let id = String::from_utf8_lossy(&sent(proto::ENROLLING_MACHINE)).parse::<MachineId>();
        let id = id.map_err(|_| invalid(proto::ENROLLING_MACHINE, "is not a machine id"))?;
        let issued = if id.kind() == proto::MachineKind::Dpu {
            let issue = |now| issuer.with_new_key(&id, now).map_err(renewal_error);
            self.ops.enrol_dpu(caller, &id, &token, from, issue).await?
        } else {
            let issue = |now| issuer.for_image(&id, now).map_err(renewal_error);
            self.ops.enrol_image(caller, &id, &token, from, issue).await?
        };
        Ok(forge::MachineCertificateResult { machine_certificate: Some(certificate_to_proto(issued)) })
    }

    /// `DiscoverMachine`: NICo's agent says at each start what hardware it runs on, and gets its machine id and a
    /// certificate. A host's discovery image reports its inventory, and gets no certificate.
    pub(super) async fn register(
        &self,
        caller: &Caller,
        peer: Option<&PeerInfo>,
        request: &forge::MachineDiscoveryInfo,
    ) -> Result<forge::MachineDiscoveryResult, OpError> {
        if let Some(host) = reporting_host(caller, request)? {
            let DiscoveryData::Info(info) =
                request.discovery_data.as_ref().ok_or_else(|| invalid("info", "is missing"))?;
            self.ops.report_hardware(caller, &host, info).await?;
            return Ok(forge::MachineDiscoveryResult { machine_id: Some((&host).into()), machine_certificate: None });
        }
        let from = peer.map(|peer| peer.address.ip().to_canonical());
        let registered = self.registered(caller, from, request).await;
        if let Err(refusal) = &registered
            && let Some(times) = self.refusals.now()
        {
            let from = from.map(|from| from.to_string()).unwrap_or_default();
            info!(from, %refusal, times, "a DPU was not registered");
        }
        registered
    }

    async fn registered(
        &self,
        caller: &Caller,
        from: Option<IpAddr>,
        request: &forge::MachineDiscoveryInfo,
    ) -> Result<forge::MachineDiscoveryResult, OpError> {
        let hardware = request.discovery_data.as_ref().map(|DiscoveryData::Info(info)| info);
        let machine = self.ops.identify_dpu(caller, from, &self.nico_agent.register_from, hardware).await?;
        let certificate = match (&self.issuer, caller.role()) {
            (Some(issuer), _) => {
                let now = Timestamp::now();
                issuer.rated(&machine, now).map_err(renewal_error)?;
                Some(certificate_to_proto(issuer.with_new_key(&machine, now).map_err(renewal_error)?))
            }
            // Where clients need no certificates, there is nobody to sign one.
            (None, Role::Anybody) => None,
            (None, _) => return Err(no_issuer()),
        };
        info!(%machine, "a DPU has registered");
        Ok(forge::MachineDiscoveryResult { machine_id: Some((&machine).into()), machine_certificate: certificate })
    }

    /// A new certificate for the calling machine, or for the one whose certificate in the metadata is not valid now.
    pub(super) async fn renew(
        &self,
        caller: &Caller,
        metadata: &MetadataMap,
    ) -> Result<forge::MachineCertificateResult, OpError> {
        let issuer = self.issuer.as_ref().ok_or_else(|| {
            OpError::FailedPrecondition(
                "this controller renews no certificates: its configuration has no [issuer]".to_owned(),
            )
        })?;
        let now = Timestamp::now();
        let (machine, issued) = match (caller.role(), metadata.get_bin(proto::FORMER_CERTIFICATE)) {
            (Role::Machine(machine), _) => (machine.clone(), issuer.with_new_key(machine, now).map_err(renewal_error)?),
            (Role::Nobody, Some(former)) => {
                let former = former
                    .to_bytes()
                    .map_err(|_| OpError::InvalidArgument("the certificate is not valid base64".to_owned()))?;
                issuer
                    .with_same_key(&former, now)
                    .inspect_err(|refusal| self.log_revoked(refusal))
                    .map_err(renewal_error)?
            }
            _ => return Err(OpError::PermissionDenied(format!("{caller} has no machine's certificate to renew"))),
        };
        self.ops.check_certificate_owner(caller, &machine).await?;
        issuer.rated(&machine, now).map_err(renewal_error)?;
        let how = if issued.private_key.is_some() { "with a new key" } else { "for its existing key" };
        info!(%machine, how, "a certificate was renewed");
        Ok(forge::MachineCertificateResult { machine_certificate: Some(certificate_to_proto(issued)) })
    }

    /// Anybody can cause this line, so its rate is limited.
    fn log_revoked(&self, refusal: &RenewalRefusal) {
        if let RenewalRefusal::Revoked(machine) = refusal
            && let Some(times) = self.refusals.now()
        {
            warn!(%machine, times, "a revoked certificate was not renewed");
        }
    }
}

/// The host that `DiscoverMachine` is about; `None` if a DPU registers.
fn reporting_host(caller: &Caller, request: &forge::MachineDiscoveryInfo) -> Result<Option<MachineId>, OpError> {
    let has_inventory =
        request.discovery_data.as_ref().is_some_and(|DiscoveryData::Info(info)| info.inventory.is_some());
    match (&request.machine_id, caller.role()) {
        (None, Role::Machine(own)) if own.kind() != proto::MachineKind::Dpu => Ok(Some(own.clone())),
        (None, _) if !has_inventory => Ok(None),
        (named, _) => app::ops::machine_id("machine_id", named.as_ref()).map(Some),
    }
}

fn certificate_to_proto(issued: Issued) -> forge::MachineCertificate {
    forge::MachineCertificate {
        public_key: issued.certificate.into_bytes(),
        private_key: issued.private_key.unwrap_or_default().into_bytes(),
        issuing_ca: issued.issuing_ca.into_bytes(),
    }
}

fn renewal_error(refusal: RenewalRefusal) -> OpError {
    match refusal {
        RenewalRefusal::Unreadable(_) => OpError::InvalidArgument(refusal.to_string()),
        RenewalRefusal::Strange(_) | RenewalRefusal::TooLate(_) | RenewalRefusal::Revoked(_) => {
            OpError::PermissionDenied(refusal.to_string())
        }
        RenewalRefusal::WeakKey(_) => OpError::InvalidArgument(refusal.to_string()),
        RenewalRefusal::TooOften(_) => OpError::Exhausted(refusal.to_string()),
        RenewalRefusal::Signing(_) => OpError::Internal(refusal.to_string()),
    }
}
