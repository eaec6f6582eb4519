//! Measured boot, from its verified result on. Only the hosts of a year have it.
//!
//! The real image decides when it attests. It finds no TPM, and its report of that is replaced with the evidence that the
//! host's firmware would give.

use anyhow::{Context as _, Result};
use app::ops::{Caller, OpError, Role};
use proto::forge::{AttestBootRequest, AttestBootResponse, forge_server::Forge as _};
use store::EnrolmentToken;
use tonic::{Code, Request, Response, Status};

use crate::{bmc::Machine, site::Site, world::firmware::evidence};

const TOKEN_ARGUMENT: &str = "rackgate.token=";

impl Site {
    /// Keeps the token of a boot script for the image. Evidence counts only for a boot that has enrolled.
    pub(crate) fn keep_token(&mut self, at: usize, script: &str) {
        if self.is_year()
            && let Some(token) = script.split_whitespace().find_map(|word| word.strip_prefix(TOKEN_ARGUMENT))
        {
            self.world.firmware.tokens.insert(at, token.to_owned());
        }
    }

    /// Lets a discovery image enrol if it has not yet, and returns whether it can go on. Like the real one, it restarts its
    /// host if the token is denied, and tries again after any other error.
    pub(crate) async fn enrol_image(&mut self, at: usize) -> Result<bool> {
        let Some(token) = self.world.firmware.tokens.get(&at) else { return Ok(true) };
        let token = EnrolmentToken::sent(token.as_bytes());
        let id = self.hosts[at].id.clone();
        let name = self.hosts[at].name.clone();
        let serial = format!("{:x}", self.hosts[at].boots);
        let issue = |_| Ok::<_, OpError>(((), serial));
        let caller = Caller::new(Role::Nobody, None);
        let operations = self.controller.site.operations();
        let Err(error) = self.call(operations.enrol_image(&caller, &id, &token, &name, issue)).await? else {
            self.world.firmware.tokens.remove(&at);
            return Ok(true);
        };
        let status = status_of(&error);
        self.say(&format!("the image of {name} cannot enrol"), status.message());
        if status.code() == Code::PermissionDenied {
            self.machines.with(&self.hosts[at].bmc, Machine::restart_itself);
        }
        Ok(false)
    }

    /// Carries out a step of an image's attestation.
    pub(crate) async fn attest(
        &mut self,
        at: usize,
        request: AttestBootRequest,
    ) -> Result<Result<AttestBootResponse, Status>> {
        if request.step.is_none() {
            let forge = self.controller.forge.clone();
            return Ok(self.call(forge.attest_boot(Request::new(request))).await?.map(Response::into_inner));
        }
        let id = self.hosts[at].id.clone();
        let name = self.hosts[at].name.clone();
        let board = self.machines.with(&self.hosts[at].bmc, |machine| machine.board.clone());
        let uefi = board.context("a host with a TPM has firmware")?.uefi;
        let caller = Caller::new(Role::Machine(id.clone()), None);
        let operations = self.controller.site.operations();
        let taken = self.call(operations.attest_simulated_boot(&caller, &id, &evidence(&name, &uefi))).await?;
        let refusal = taken.as_ref().err().map(ToString::to_string).unwrap_or_default();
        self.say(&format!("the TPM of {name} shows {uefi}"), &refusal);
        Ok(taken.map(|()| AttestBootResponse { wanted: true, challenge: None }).map_err(|error| status_of(&error)))
    }
}

/// Keeps the differences on which an image acts.
fn status_of(error: &OpError) -> Status {
    let code = match error {
        OpError::PermissionDenied(_) => Code::PermissionDenied,
        OpError::FailedPrecondition(_) => Code::FailedPrecondition,
        _ => Code::Unavailable,
    };
    Status::new(code, error.to_string())
}
