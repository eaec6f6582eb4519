//! How one DPU connects: with a certificate of its own, to the first of its addresses that works.

use std::{
    collections::VecDeque,
    fs,
    net::{Ipv4Addr, SocketAddr},
    path::Path,
    time::Duration,
};

use anyhow::Result;
use controller::{Timestamp, leaf_certificate};
use proto::MachineId;
use rcgen::{ExtendedKeyUsagePurpose, Issuer, KeyPair, SanType};
use tonic::transport::{Certificate, Channel, ClientTlsConfig, Endpoint, Identity};

/// The agent's defaults.
const CONNECT_TIMEOUT: Duration = Duration::from_secs(5);
const CALL_TIMEOUT: Duration = Duration::from_secs(10);
/// Linux has 28,232 ephemeral ports for one source address.
const PER_SOURCE_ADDRESS: usize = 20_000;

#[derive(Clone)]
pub(super) struct Dialer {
    pub(super) dpu: MachineId,
    addresses: VecDeque<SocketAddr>,
    source: Option<Ipv4Addr>,
    tls: ClientTlsConfig,
}

impl Dialer {
    /// Issues a certificate to each DPU. They share a key, which saves the controller nothing.
    pub(super) fn for_all(dpus: Vec<MachineId>, pki: &Path, addresses: &[SocketAddr]) -> Result<Vec<Self>> {
        let read = |name| fs::read_to_string(pki.join(name));
        let issuer = Issuer::from_ca_cert_pem(&read("dpu-ca.pem")?, KeyPair::from_pem(&read("dpu-ca.key")?)?)?;
        let (ca, key, now) = (Certificate::from_pem(read("ca.pem")?), KeyPair::generate()?, Timestamp::now());
        let end = now.after(Duration::from_secs(86_400));
        let mut dialers = Vec::new();
        for (index, dpu) in dpus.into_iter().enumerate() {
            let mut params = leaf_certificate(dpu.as_str(), ExtendedKeyUsagePurpose::ClientAuth, now, end);
            let uri = format!("spiffe://forge.local/forge-system/machine/{dpu}");
            params.subject_alt_names = vec![SanType::URI(uri.try_into()?)];
            let identity = Identity::from_pem(params.signed_by(&key, &issuer)?.pem(), key.serialize_pem());
            let block = u8::try_from(index / PER_SOURCE_ADDRESS)?;
            dialers.push(Self {
                dpu,
                addresses: addresses.iter().copied().collect(),
                source: (block > 0).then_some(Ipv4Addr::new(127, 0, block, 1)),
                tls: ClientTlsConfig::new().ca_certificate(ca.clone()).identity(identity),
            });
        }
        Ok(dialers)
    }

    pub(super) fn addresses(&self) -> usize {
        self.addresses.len()
    }

    pub(super) fn turn_to_next_address(&mut self) {
        self.addresses.rotate_left(1);
    }

    /// A channel that connects when it is first used. As in the agent, it resumes no earlier TLS session.
    pub(super) fn channel(&self) -> Result<Channel> {
        let endpoint = Endpoint::from_shared(format!("https://{}", self.addresses[0]))?
            .local_address(self.source.map(Into::into))
            .connect_timeout(CONNECT_TIMEOUT)
            .timeout(CALL_TIMEOUT)
            .http2_header_table_size(0);
        Ok(endpoint.tls_config(self.tls.clone())?.connect_lazy())
    }
}
