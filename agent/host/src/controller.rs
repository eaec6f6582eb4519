//! The connection to the controller: the CA, enrolment, and the calls of a discovery image.

use std::{
    fs,
    panic::{AssertUnwindSafe, catch_unwind},
    thread,
    time::Duration,
};

use anyhow::{Context, Result};
use data_encoding::HEXLOWER;
use proto::{
    forge::{self, forge_agent_control_response::Action, forge_client::ForgeClient},
    hardware,
};
use sha2::{Digest, Sha256};
use tokio::runtime::Runtime;
use tonic::{
    Code, Request, Status,
    client::GrpcService,
    metadata::MetadataValue,
    transport::{Certificate, Channel, ClientTlsConfig, Endpoint, Identity},
};
use types::MachineId;

use crate::{
    arguments::Admin,
    http,
    machine::{Machine, RUN},
};

const CALL_TIMEOUT: Duration = Duration::from_secs(60);
/// Nothing depends on a status, so it must not hold up the next call.
const STATUS_TIMEOUT: Duration = Duration::from_secs(5);
/// The pause before a failed call is repeated.
pub(crate) const RETRY_SECS: u64 = 5;
/// The longest pause between polls. After a task it is shorter, as the next one tends to follow soon.
pub(crate) const POLL_SECS: u64 = 30;

/// What an image asks or tells the controller.
#[derive(Debug, Clone)]
#[non_exhaustive]
pub enum Call {
    /// It asks for its task.
    Task,
    /// It has booted.
    Booted,
    /// The host's hardware.
    Inventory(Box<forge::MachineDiscoveryInfo>),
    /// It has sent the inventory that was ordered.
    Discovered,
    /// The result of a cleaning.
    Cleaned(Box<forge::MachineCleanupInfo>),
    /// The result of a validation.
    Validated(forge::MachineValidationCompletedRequest),
    /// A fault, for people.
    Error(String),
    /// The progress of its wipes, and the new lines of its console.
    Status(Box<hardware::ImageStatus>),
    /// A test of a validation has begun or ended.
    Tested(forge::TestReport),
    /// `ReportSuperNics`, whose answer has the keys.
    SuperNics(forge::SuperNicReport),
}

/// The response to a [`Call`]. Only that to [`Call::Task`] has an action.
pub type Answer = Result<Option<Action>, Status>;

impl Call {
    /// Makes the call for the host `id`.
    ///
    /// # Errors
    /// The status of the controller or the transport.
    pub async fn send<T>(self, mut client: ForgeClient<T>, id: &MachineId) -> Answer
    where
        T: GrpcService<tonic::body::Body, ResponseBody = tonic::body::Body>,
    {
        let machine_id = Some(id.into());
        match self {
            Self::Task => {
                let response = client.forge_agent_control(forge::ForgeAgentControlRequest { machine_id }).await?;
                return Ok(response.into_inner().action);
            }
            Self::SuperNics(report) => {
                return Ok(Some(Action::SuperNics(client.report_super_nics(report).await?.into_inner())));
            }
            Self::Booted => {
                client.reboot_completed(forge::MachineRebootCompletedRequest { machine_id }).await.map(drop)
            }
            Self::Inventory(request) => client.discover_machine(*request).await.map(drop),
            Self::Discovered => {
                client.discovery_completed(forge::MachineDiscoveryCompletedRequest { machine_id }).await.map(drop)
            }
            Self::Cleaned(request) => client.cleanup_machine_completed(*request).await.map(drop),
            Self::Validated(request) => client.machine_validation_completed(request).await.map(drop),
            Self::Tested(report) => client.report_test(report).await.map(drop),
            Self::Error(error) => {
                let request = forge::ForgeScoutErrorReport { machine_id, machine_interface_id: None, error };
                client.report_forge_scout_error(request).await.map(drop)
            }
            Self::Status(status) => client
                .report_image_status(forge::ImageStatusRequest { machine_id, status: Some(*status) })
                .await
                .map(drop),
        }
        .map(|()| None)
    }
}

/// The controller, as an image sees it.
pub(crate) trait Controller {
    async fn call(&mut self, call: Call) -> Answer;

    /// One step of measured boot.
    async fn attest(&mut self, _: forge::AttestBootRequest) -> Result<forge::AttestBootResponse, Status> {
        Ok(forge::AttestBootResponse::default())
    }

    /// Waits before the next call.
    async fn pause(&mut self, seconds: u64);

    /// Runs the part of a wipe between two polls; `None` if it crashes.
    async fn await_wipe<T: Send>(&mut self, wipe: impl FnOnce() -> T + Send) -> Option<T> {
        catch_unwind(AssertUnwindSafe(wipe)).ok()
    }
}

/// Whether the controller has judged the request, so that repeating it is of no use.
pub(crate) fn is_final(status: &Status) -> bool {
    is_denied(status)
        || matches!(
            status.code(),
            Code::InvalidArgument | Code::FailedPrecondition | Code::NotFound | Code::OutOfRange | Code::Unimplemented
        )
}

/// Whether the controller does not accept the token or the certificate.
pub(crate) fn is_denied(status: &Status) -> bool {
    matches!(status.code(), Code::PermissionDenied | Code::Unauthenticated)
}

/// Whether TLS has failed for a certificate: the image's has ended, or a CA of the site was replaced.
pub(crate) fn is_distrusted(status: &Status) -> bool {
    let text = describe(status);
    ["invalid peer certificate", "received fatal alert"].iter().any(|words| text.contains(words))
}

/// A status with its causes.
pub(crate) fn describe(status: &Status) -> String {
    let causes = std::iter::successors(std::error::Error::source(status), |error| error.source());
    let cause = causes.last().map(|cause| format!(" ({cause})")).unwrap_or_default();
    format!("{:?}: {}{cause}", status.code(), status.message())
}

/// A gRPC client that connects anew after each failure.
pub(crate) struct Connection {
    runtime: Runtime,
    endpoint: Endpoint,
    channel: Option<Channel>,
    id: MachineId,
}

impl Connection {
    /// Waits for the site as long as it takes. `None` if only a new boot helps: the CA or the token is out of date.
    pub(crate) fn enrol(machine: &Machine, admin: &Admin) -> Result<Option<Self>> {
        let Some(sha256) = &admin.ca_sha256 else {
            // Whatever the response is, it has the time.
            let response = http::request(machine, &format!("{}/ca.pem", admin.boot), None);
            if let Some(response) = machine.logged("get the time", response) {
                response.set_clock(machine);
            }
            return Self::new(admin, None).map(Some);
        };
        let Some(ca) = fetch_ca(machine, &admin.boot, sha256) else { return Ok(None) };
        let tls = ClientTlsConfig::new().ca_certificate(Certificate::from_pem(ca));
        let mut anonymous = Self::new(admin, Some(tls.clone()))?;
        let Some(token) = &admin.token else { return Ok(Some(anonymous)) };
        // The token works once, so the certificate is kept for a restart of this program.
        let file = machine.path(RUN).join("identity.pem");
        if !file.exists() {
            let Some(issued) = anonymous.redeem(machine, token) else { return Ok(None) };
            let pem = [issued.public_key, issued.issuing_ca, issued.private_key].join(&b'\n');
            fs::write(&file, pem).context("cannot store the certificate")?;
            machine.log("enrolled");
        }
        let pem = fs::read(&file).context("cannot read the certificate")?;
        Self::new(admin, Some(tls.identity(Identity::from_pem(&pem, &pem)))).map(Some)
    }

    fn new(admin: &Admin, tls: Option<ClientTlsConfig>) -> Result<Self> {
        let runtime = tokio::runtime::Builder::new_current_thread().enable_all().build()?;
        let endpoint = Endpoint::from_shared(admin.controller.clone()).context("rackgate.controller")?;
        let mut endpoint = endpoint.connect_timeout(Duration::from_secs(10)).http2_header_table_size(0);
        if let Some(tls) = tls {
            endpoint = endpoint.tls_config(tls).context("the certificates cannot be used")?;
        }
        Ok(Self { runtime, endpoint, channel: None, id: admin.machine_id.clone() })
    }

    fn redeem(&mut self, machine: &Machine, token: &str) -> Option<forge::MachineCertificate> {
        loop {
            let mut request = Request::new(forge::MachineCertificateRenewRequest::default());
            for (key, text) in [(proto::ENROLMENT_TOKEN, token), (proto::ENROLLING_MACHINE, self.id.as_str())] {
                let mut value = MetadataValue::from_bytes(text.as_bytes());
                value.set_sensitive(true);
                request.metadata_mut().insert_bin(key, value);
            }
            match self.with_client(CALL_TIMEOUT, async |mut client| client.renew_machine_certificate(request).await) {
                Ok(response) => return response.into_inner().machine_certificate,
                Err(status) => {
                    machine.log(format_args!("cannot enrol: {}", describe(&status)));
                    machine.pause(RETRY_SECS);
                    if is_denied(&status) {
                        return None;
                    }
                }
            }
        }
    }

    fn with_client<T>(
        &mut self,
        limit: Duration,
        call: impl AsyncFnOnce(ForgeClient<Channel>) -> Result<T, Status>,
    ) -> Result<T, Status> {
        let (endpoint, channel) = (&self.endpoint, &mut self.channel);
        let result = self.runtime.block_on(async {
            let client = ForgeClient::new(channel.get_or_insert_with(|| endpoint.connect_lazy()).clone());
            let response = tokio::time::timeout(limit, call(client)).await;
            response.unwrap_or_else(|_| Err(Status::deadline_exceeded("no response")))
        });
        if result.is_err() {
            self.channel = None;
        }
        result
    }
}

impl Controller for Connection {
    async fn call(&mut self, call: Call) -> Answer {
        let id = self.id.clone();
        let limit = if matches!(call, Call::Status(_)) { STATUS_TIMEOUT } else { CALL_TIMEOUT };
        self.with_client(limit, async |client| call.send(client, &id).await)
    }

    async fn attest(&mut self, request: forge::AttestBootRequest) -> Result<forge::AttestBootResponse, Status> {
        self.with_client(CALL_TIMEOUT, async |mut client| client.attest_boot(request).await)
            .map(tonic::Response::into_inner)
    }

    async fn pause(&mut self, seconds: u64) {
        thread::sleep(Duration::from_secs(seconds));
    }
}

/// The CA, once the boot service responds; `None` if it is not the one of the boot script. Also sets the clock.
fn fetch_ca(machine: &Machine, boot: &str, sha256: &str) -> Option<Vec<u8>> {
    loop {
        match http::request(machine, &format!("{boot}/ca.pem"), None) {
            Ok(response) if response.status != 200 => {
                machine.log(format_args!("cannot get the CA: HTTP {}", response.status))
            }
            Ok(response) if HEXLOWER.encode(&Sha256::digest(&response.body)) == sha256 => {
                response.set_clock(machine);
                return Some(response.body);
            }
            Ok(_) => {
                machine.log("the boot service's CA does not match rackgate.ca_sha256");
                machine.pause(60);
                return None;
            }
            Err(error) => machine.log(format_args!("cannot get the CA: {error:#}")),
        }
        machine.pause(RETRY_SECS);
    }
}

#[cfg(test)]
mod tests {
    use super::*;
    use crate::fake::{Host, fails, prints};

    #[test]
    fn the_ca_is_awaited_and_checked_and_brings_the_time() {
        for (body, accepted) in [("our CA", true), ("another CA", false)] {
            let host = Host::new();
            let mut down = 3;
            let machine = host.machine(move |_| {
                down -= 1;
                if down > 0 {
                    return fails(7, "Connection refused");
                }
                prints(format!("HTTP/1.1 200 OK\r\ndate: Sun, 09 Sep 2001 01:46:40 GMT\r\n\r\n{body}"))
            });
            let ca = fetch_ca(&machine, "http://boot", &HEXLOWER.encode(&Sha256::digest("our CA")));
            assert_eq!(ca, accepted.then(|| b"our CA".to_vec()));
            assert_eq!(host.ran("date -u -s @1000000000").len(), usize::from(accepted));
        }
    }
}
