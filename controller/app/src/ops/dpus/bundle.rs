//! Decides who gets the `bf.cfg` of a DPU's installation, and with it a token.

use std::{net::IpAddr, time::Duration};

use fleet::{Dpu, Finding, FindingId, HostRecord};
use proto::MachineId;
use store::{Author, EnrolmentToken};
use types::Timestamp;

use crate::{
    dpu_install::{DpuInstaller, Installation},
    ops::{
        caller::{Caller, Role},
        context::Operations,
        error::OpError,
    },
};

/// How long a BMC can download the bundle of an installation, and how long the token in it is valid.
const VALIDITY: Duration = Duration::from_secs(86_400);

/// A request for a DPU's bundle.
#[derive(Debug)]
pub struct BundleRequest<'a> {
    /// The DPU that it names.
    pub dpu: &'a MachineId,
    /// The id of the installation that it names.
    pub installation: &'a str,
    /// Address of the client.
    pub from: IpAddr,
    /// Only the length is wanted, so no token is issued.
    pub is_head: bool,
}

impl Operations {
    /// The `bf.cfg` of a pending installation, for the DPU's own BMC alone. Its token replaces the DPU's former one.
    pub async fn dpu_bf_cfg(&self, installer: &DpuInstaller, request: &BundleRequest<'_>) -> Result<String, OpError> {
        let record = self.store.cached().await?.host_of_dpu(request.dpu).ok_or_else(not_pending)?;
        let dpu = pending(&record, request)?;
        if !addresses_of(&dpu.bmc.url).await.contains(&request.from.to_canonical()) {
            let (from, name) = (request.from, &dpu.name);
            return Err(OpError::PermissionDenied(format!("{from} is not the address of the BMC of {name}")));
        }
        let (token, now) = (EnrolmentToken::random().reveal(), Timestamp::now());
        let installation =
            Installation { name: &dpu.name, machine_id: dpu.id.as_str(), id: request.installation, token: &token };
        // A rollout's new address may be wrong, and a new DPU would have no former one.
        let servers = self.rollouts.servers();
        let text =
            installer.bf_cfg_calling(&servers.controllers, &installation, now).map_err(OpError::FailedPrecondition)?;
        if request.is_head {
            return Ok(text);
        }
        let author = Author { name: dpu.name.clone(), ..Author::default() };
        let mut tx = self.begin(&Caller::new(Role::Nobody, Some(author))).await?;
        pending(&tx.record_of_machine(&dpu.id).await?, request)?;
        let token = EnrolmentToken::sent(token.as_bytes());
        tx.put_enrolment_token(std::slice::from_ref(&dpu.id), &token, now.after(VALIDITY)).await?;
        tx.put_finding(&dpu.id, &Finding::new(FindingId::BUNDLE_REQUEST, request.installation, now)).await?;
        tx.describe(format!("got its bundle with an enrolment token, at {}", request.from));
        tx.commit().await?;
        Ok(text)
    }
}

/// The DPU, if it waits for the installation that the request names.
fn pending<'r>(record: &'r HostRecord, request: &BundleRequest<'_>) -> Result<&'r Dpu, OpError> {
    let is_named = |begun: &Finding| begun.value == request.installation && Timestamp::now().since(begun.at) < VALIDITY;
    let dpu = record.dpu(request.dpu).filter(|dpu| record.pending_installation(&dpu.id).is_some_and(is_named));
    dpu.ok_or_else(not_pending)
}

/// Does not tell whether the DPU exists.
fn not_pending() -> OpError {
    OpError::NotFound("no such installation is pending".to_owned())
}

/// The addresses of the host in a URL; none if its name cannot be resolved.
async fn addresses_of(url: &str) -> Vec<IpAddr> {
    let Some(host) = bmc::Url::parse(url).ok().and_then(|url| url.host_str().map(str::to_owned)) else {
        return Vec::new();
    };
    let found = tokio::net::lookup_host(format!("{host}:0")).await;
    found.into_iter().flatten().map(|address| address.ip().to_canonical()).collect()
}
