//! Fetches the desired configuration from the controller, classifies the response, and decides what it means for the
//! DPU.

use std::{num::NonZeroU32, time::SystemTime};

use proto::{
    MachineId, NetworkConfigCodec,
    forge::{ManagedHostNetworkConfigRequest, ManagedHostNetworkConfigResponse},
};
use tonic::{
    Code, Request, Status,
    client::Grpc,
    codegen::http::uri::PathAndQuery,
    metadata::{MetadataMap, MetadataValue},
    transport::Channel,
};

use super::{
    certificate::Validity,
    connection::{Controller, bounded, describe, may_be_transport, read},
};
use crate::state::{Marker, Versions, is_quarantine};

/// What the controller responded.
pub(super) enum Response {
    /// The configuration that this DPU should run.
    Config(Box<ManagedHostNetworkConfigResponse>),
    /// The site does not know this DPU.
    NotFound,
    /// Any other error.
    Failed(Failure),
}

/// Why there is no usable response.
#[derive(Debug, Clone)]
pub(super) struct Failure {
    /// The reason, as the status file and the log show it.
    pub(super) reason: String,
    /// The controller itself responded, so it can take a report.
    pub(super) reachable: bool,
}

impl Controller {
    /// Requests the desired configuration. The request names the running versions, so that a site that never assigned
    /// them leaves the DPU alone. If one controller cannot be reached, or is a standby, the next one is asked at once.
    pub(super) async fn fetch(&mut self, id: &MachineId, runs: Option<&Marker>) -> Response {
        let mut failures = Vec::new();
        for _ in 0..self.settings.addresses() {
            let mut request = request_of(id, runs.and_then(|marker| marker.versions.as_ref()));
            if let Some((tag, _)) = &self.tagged {
                request.metadata_mut().insert(proto::CONFIG_TAG, tag.clone());
            }
            let client = match self.channel() {
                Ok(channel) => self.polling_on(channel),
                Err(fault) => return Response::Failed(Failure { reason: fault.to_string(), reachable: false }),
            };
            let status = match bounded(self.call_limit(), network_config(client, request)).await {
                Ok(response) => return Response::Config(self.config_of(response)),
                Err(status) if status.code() == Code::NotFound => return Response::NotFound,
                Err(status) => status,
            };
            if !may_be_transport(&status) {
                return Response::Failed(Failure { reason: describe(&status), reachable: true });
            }
            failures.push((self.settings.address().to_owned(), describe(&status)));
            self.after(&status);
        }
        let reason = match &failures[..] {
            [(_, reason)] => reason.clone(),
            all => all.iter().map(|(address, reason)| format!("{address}: {reason}")).collect::<Vec<_>>().join("; "),
        };
        Response::Failed(Failure { reason: self.with_true_cause(reason), reachable: false })
    }

    pub(super) fn polling_on(&self, channel: Channel) -> Grpc<Channel> {
        Grpc::new(channel).max_decoding_message_size(self.settings.message_limit())
    }

    /// TLS refuses a certificate that is not valid yet with the alert for an expired one, or only closes the connection.
    fn with_true_cause(&self, reason: String) -> String {
        let (pem, now) = (self.settings.tls.cert.as_deref().and_then(|path| read(path).ok()), SystemTime::now());
        let early = pem.and_then(|pem| Validity::read(&pem).ok()).filter(|validity| !validity.has_begun(now));
        match early.and_then(|validity| validity.warning(now)) {
            Some(why) => format!("this DPU's certificate {why}; {}", reason.replace("CertificateExpired", "refused")),
            None => reason,
        }
    }

    /// The tag of the last response: empty if the site does not know this DPU, and none if the request failed.
    pub(super) fn tag_of(&self, response: &Response) -> Option<String> {
        match response {
            Response::Config(_) => Some(self.tagged.as_ref()?.0.to_str().ok()?.to_owned()),
            Response::NotFound => Some(String::new()),
            Response::Failed(_) => None,
        }
    }

    /// The configuration that a response contains, or stands for by its tag.
    fn config_of(
        &mut self,
        response: tonic::Response<ManagedHostNetworkConfigResponse>,
    ) -> Box<ManagedHostNetworkConfigResponse> {
        self.is_fenced = response.metadata().contains_key(proto::FENCED);
        let tag = response.metadata().get(proto::CONFIG_TAG).cloned();
        if let Some((_, known)) = self.tagged.as_ref().filter(|(known, _)| Some(known) == tag.as_ref()) {
            return known.clone();
        }
        self.notifies = Some(response.metadata().contains_key(proto::NOTIFIES));
        let config = Box::new(response.into_inner());
        self.tagged = tag.map(|tag| (tag, config.clone()));
        config
    }
}

/// The poll of a DPU that runs these versions.
pub(super) fn request_of(id: &MachineId, runs: Option<&Versions>) -> Request<ManagedHostNetworkConfigRequest> {
    let mut request = Request::new(ManagedHostNetworkConfigRequest { dpu_machine_id: Some(id.into()) });
    if let Some(runs) = runs {
        add_versions(request.metadata_mut(), runs);
    }
    request.metadata_mut().insert(proto::READS_WALLS, MetadataValue::from_static("1"));
    request
}

/// `GetManagedHostNetworkConfig`, with the names of the fields that this agent does not know.
pub(super) async fn network_config(
    mut client: Grpc<Channel>,
    request: Request<ManagedHostNetworkConfigRequest>,
) -> Result<tonic::Response<ManagedHostNetworkConfigResponse>, Status> {
    #[cfg(feature = "simulated")]
    if crate::simulated::is_on() {
        return crate::simulated::fetch(request).await;
    }
    client.ready().await.map_err(|error| Status::unknown(format!("Service was not ready: {error}")))?;
    client.unary(request, PathAndQuery::from_static(NetworkConfigCodec::PATH), NetworkConfigCodec).await
}

fn add_versions(metadata: &mut MetadataMap, runs: &Versions) {
    let entries = [
        (proto::RUNNING_VERSION, Some(&runs.managed_host)),
        (proto::RUNNING_INSTANCE, runs.instance_id.as_ref()),
        (proto::RUNNING_INSTANCE_VERSION, runs.instance_network.as_ref()),
    ];
    for (name, text) in entries {
        if let Some(value) = text.and_then(|text| text.parse().ok()) {
            metadata.insert(name, value);
        }
    }
}

/// What a response means for the DPU.
#[derive(Clone, PartialEq)]
pub(crate) enum Instruction {
    /// Run the configuration of this response.
    Config(Box<ManagedHostNetworkConfigResponse>),
    /// The site does not know this DPU: isolate the host.
    Isolate,
    /// Keep the running configuration.
    KeepLast,
}

impl Instruction {
    /// Whether it isolates or quarantines the host.
    pub(crate) fn cuts_off_host(&self) -> bool {
        match self {
            Self::Config(response) => is_quarantine(response),
            Self::Isolate => true,
            Self::KeepLast => false,
        }
    }
}

/// Decides when `NotFound` isolates the host. It counts such responses in a row. Anything else resets the count,
/// including a failed request: it does not mean that the site does not know this DPU.
pub(super) struct Isolation {
    after: NonZeroU32,
    in_a_row: u32,
    unknown: bool,
}

impl Isolation {
    pub(super) fn new(after: NonZeroU32) -> Self {
        Self { after, in_a_row: 0, unknown: false }
    }

    /// Whether the site's last valid response was that it does not know this DPU. Errors do not change this.
    pub(super) fn is_unknown_to_site(&self) -> bool {
        self.unknown
    }

    /// Whether it has had some `NotFound` in a row, but not yet enough to isolate.
    pub(super) fn is_counting(&self) -> bool {
        (1..self.after.get()).contains(&self.in_a_row)
    }

    /// Whether one more `NotFound` isolates the host.
    pub(super) fn is_one_short(&self) -> bool {
        self.in_a_row.saturating_add(1) >= self.after.get()
    }

    /// What a response means, given those before it.
    pub(super) fn instruction(&mut self, response: Response) -> Instruction {
        self.in_a_row = match response {
            Response::NotFound => self.in_a_row.saturating_add(1),
            Response::Config(_) | Response::Failed(_) => 0,
        };
        match response {
            Response::Config(config) => {
                self.unknown = false;
                Instruction::Config(config)
            }
            Response::NotFound => {
                self.unknown = true;
                if self.in_a_row >= self.after.get() { Instruction::Isolate } else { Instruction::KeepLast }
            }
            Response::Failed(_) => Instruction::KeepLast,
        }
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    /// One letter a response (k: config, n: NotFound, e: another error) and what it means (K, I, -).
    fn meanings(after: u32, responses: &str) -> String {
        let mut isolation = Isolation::new(NonZeroU32::new(after).unwrap());
        responses
            .chars()
            .map(|letter| {
                let response = match letter {
                    'k' => Response::Config(Box::default()),
                    'n' => Response::NotFound,
                    _ => Response::Failed(Failure { reason: "Unavailable".into(), reachable: false }),
                };
                match isolation.instruction(response) {
                    Instruction::Config(_) => 'K',
                    Instruction::Isolate => 'I',
                    Instruction::KeepLast => '-',
                }
            })
            .collect()
    }

    #[test]
    fn not_found_in_a_row_isolates_and_other_responses_reset() {
        for (after, responses, expected) in [
            (1, "kn", "KI"),
            (1, "keee", "K---"),
            (1, "nek", "I-K"),
            (2, "knk", "K-K"),
            // Only the second NotFound in a row counts, at t=80.
            (2, "knknenenn", "K-K-----I"),
            (3, "nnnn", "--II"),
        ] {
            assert_eq!(meanings(after, responses), expected, "{after} {responses}");
        }
    }

    #[test]
    fn only_a_config_takes_back_not_found() {
        let mut isolation = Isolation::new(NonZeroU32::MIN);
        for (response, unknown) in [
            (Response::Failed(Failure { reason: "Unavailable".into(), reachable: false }), false),
            (Response::NotFound, true),
            (Response::Failed(Failure { reason: "Internal".into(), reachable: true }), true),
            (Response::Config(Box::default()), false),
        ] {
            isolation.instruction(response);
            assert_eq!(isolation.is_unknown_to_site(), unknown);
        }
    }

    #[test]
    fn a_request_carries_what_runs() {
        let mut metadata = MetadataMap::new();
        let runs = Versions { managed_host: "V7-T8".into(), ..Versions::default() };
        add_versions(&mut metadata, &runs);
        assert_eq!(metadata.get("running-network-version").unwrap(), "V7-T8");
        assert_eq!(metadata.len(), 1);
        let instance = Versions { instance_network: Some("V2-T9".into()), instance_id: Some("i-1".into()), ..runs };
        add_versions(&mut metadata, &instance);
        assert_eq!(metadata.get("running-instance").unwrap(), "i-1");
        assert_eq!(metadata.get("running-instance-network-version").unwrap(), "V2-T9");
    }
}
