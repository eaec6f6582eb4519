//! A [`Boot`] is one of the recordings in `tests/fixtures/tpm`, which the tests and the bench share.

#![allow(clippy::unwrap_used, reason = "a helper of tests")]

use data_encoding::BASE64;
use proto::hardware::{TpmKeys, TpmQuote};
use serde_json::{Value, json};
use types::measured_boot::{Digest, Expected, Policy, Served};

use super::{Challenged, challenge, expected, read_cas, sha256};

pub(crate) struct Boot {
    pub(crate) keys: TpmKeys,
    pub(crate) quote: TpmQuote,
    pub(crate) expected: Expected,
    pub(crate) policy: Policy,
    extra_data: Vec<u8>,
}

pub(crate) fn base64(value: &Value) -> Vec<u8> {
    BASE64.decode(value.as_str().unwrap_or_default().as_bytes()).unwrap()
}

impl Boot {
    pub(crate) fn named(name: &str) -> Self {
        let all: Value = serde_json::from_str(include_str!("../../../../tests/fixtures/tpm/ipxe-boots.json")).unwrap();
        let boot = &all["boots"][name];
        let digest = |value: &Value| value.as_str().unwrap().parse::<Digest>().unwrap();
        let mut files = Served::default();
        let mut policy = Policy::default();
        files.loaders.insert(digest(&all["served"]["ipxe_authenticode"]));
        files.kernels.insert(digest(&all["served"]["kernel_authenticode"]));
        files.initrds.insert(digest(&all["served"]["initrd_sha256"]));
        policy.cas = read_cas(all["ca_pem"].as_str().unwrap().as_bytes()).unwrap();
        let line = boot["command_line"].as_str().unwrap();
        let token = line.rsplit('=').next().unwrap();
        let script = format!(
            "#!ipxe\nkernel --timeout 60000 http://192.0.2.1:8080/${{arch}}/vmlinuz initrd=initrd.img console=tty0 \
             console=${{console}},115200 quiet panic=10 rackgate.mac=${{netX/mac}} rackgate.controller=https://192.0.2.1:1079 \
             rackgate.boot=http://192.0.2.1:8080 rackgate.machine_id=host-1 rackgate.token={token} || goto retry\nboot"
        );
        Self {
            keys: TpmKeys {
                endorsement_key: base64(&all["ek_public"]),
                attestation_key: base64(&boot["ak_public"]),
                certificate: base64(&all["ek_certificate"]),
                ..Default::default()
            },
            quote: TpmQuote {
                attest: base64(&boot["quote"]),
                signature: base64(&boot["signature"]),
                pcrs: boot["pcrs"].as_array().unwrap().iter().map(|value| digest(value).bytes()).collect(),
                event_log: base64(&boot["log"]),
                command_line: line.to_owned(),
            },
            expected: expected(&script, Some(token), files),
            policy,
            extra_data: boot.get("extra_data").map(|value| digest(value).bytes()).unwrap_or_default(),
        }
    }

    /// Returns a new challenge, whose secret is then replaced with the recorded one.
    pub(crate) fn challenged(&self) -> Challenged {
        let (_, new) = challenge(&self.keys, types::measured_boot::Bank::Sha256, &self.policy).unwrap();
        let mut stored = json!(new);
        stored["answer"] = json!(sha256(&self.extra_data));
        serde_json::from_value(stored).unwrap()
    }
}
