//! Shows the controller what this boot has measured, if the site wants that.

use proto::forge::{AttestBootRequest, AttestBootResponse, attest_boot_request::Step};
use tonic::Code;
use types::MachineId;

use crate::{
    controller::{Controller, RETRY_SECS, describe, is_final},
    machine::Machine,
    tpm::{Attester, Tpm},
};

pub(crate) const EVENT_LOG: &str = "sys/kernel/security/tpm0/binary_bios_measurements";
/// The controller reads no more.
const MAX_LOG_BYTES: usize = 1 << 20;

/// Returns whether the controller has taken evidence, good or bad.
pub(crate) async fn attest(machine: &Machine, controller: &mut impl Controller, id: &MachineId) -> bool {
    if !send(machine, controller, id, None).await.is_some_and(|response| response.wanted) {
        return false;
    }
    let quote = match Tpm::open(machine).and_then(Attester::new) {
        Ok((attester, keys)) => match send(machine, controller, id, Some(Step::Keys(keys))).await {
            Some(AttestBootResponse { challenge: Some(challenge), .. }) => attester.quote(&challenge),
            refused => return refused.is_some(),
        },
        Err(error) => Err(error),
    };
    let step = match quote {
        Ok(mut quote) => {
            (quote.event_log, quote.command_line) = (machine.read(EVENT_LOG), machine.text("proc/cmdline"));
            quote.event_log.truncate(MAX_LOG_BYTES);
            machine.log("the TPM has quoted this boot");
            Step::Quote(quote)
        }
        Err(error) => {
            machine.log(&error);
            Step::Fault(error.fault())
        }
    };
    send(machine, controller, id, Some(step)).await.is_some()
}

/// Repeats a step until the controller has judged it; `None` if it refuses.
async fn send(
    machine: &Machine,
    controller: &mut impl Controller,
    id: &MachineId,
    step: Option<Step>,
) -> Option<AttestBootResponse> {
    let request = AttestBootRequest { machine_id: Some(id.into()), step };
    loop {
        match controller.attest(request.clone()).await {
            Ok(response) => return Some(response),
            Err(status) if status.code() == Code::Unimplemented => return None,
            Err(status) => {
                machine.log(format_args!("cannot attest: {}", describe(&status)));
                controller.pause(RETRY_SECS).await;
                if is_final(&status) {
                    return None;
                }
            }
        }
    }
}
