//! swtpm as a host's TPM, with `tpm2-tools` as its firmware and as its tenant.

use std::{
    fs,
    path::PathBuf,
    process::{Child, Command, Stdio},
};

use sha2::{Digest as _, Sha256, Sha384};
use testbed::TestDir;
use testbed::real::{Part, require};
use types::measured_boot::Digest;

pub(super) struct Swtpm {
    directory: TestDir,
    process: Option<Child>,
    bank: &'static str,
}

/// What firmware measures: a PCR, the digest, and the data of the log's event.
pub(super) type Event = (u32, Digest, Vec<u8>);

impl Swtpm {
    /// A new one with certificates of a CA of its own, and one active bank.
    pub(super) fn new(bank: &'static str) -> Self {
        require(&[Part::Tpm]);
        let tpm = Self { directory: testbed::test_dir(), process: None, bank };
        let at = tpm.directory.path().display();
        let ca =
            format!("statedir = {at}\nsigningkey = {at}/ca.key\nissuercert = {at}/ca.pem\ncertserial = {at}/serial\n");
        fs::write(tpm.path("ca.conf"), ca).unwrap();
        fs::write(
            tpm.path("setup.conf"),
            format!("create_certs_tool = swtpm_localca\ncreate_certs_tool_config = {at}/ca.conf\n"),
        )
        .unwrap();
        tpm.run(&format!("swtpm_setup --tpm2 --tpmstate . --config setup.conf --create-ek-cert --pcr-banks {bank}"))
            .unwrap();
        tpm
    }

    pub(super) fn path(&self, name: &str) -> PathBuf {
        self.directory.path().join(name)
    }

    pub(super) fn run(&self, line: &str) -> Result<String, String> {
        let mut words = line.split(' ');
        let mut command = Command::new(words.next().unwrap());
        let output =
            command.args(words).current_dir(self.path("")).env("TPM2TOOLS_TCTI", "swtpm:path=socket").output().unwrap();
        if output.status.success() {
            Ok(String::from_utf8(output.stdout).unwrap())
        } else {
            Err(format!("{line}: {output:?}"))
        }
    }

    pub(super) fn hash(&self, bytes: &[u8]) -> Digest {
        if self.bank == "sha384" { Digest::of(&Sha384::digest(bytes)) } else { Digest::of(&Sha256::digest(bytes)) }
    }

    /// Cuts the power, starts again, and extends the PCRs. Returns the event log.
    pub(super) async fn boot(&mut self, events: &[Event]) -> Vec<u8> {
        self.stop();
        let line = "socket --tpm2 --tpmstate dir=. --server type=unixio,path=socket --ctrl type=unixio,path=socket.ctrl \
                    --flags not-need-init,startup-clear";
        let mut swtpm = Command::new("swtpm");
        self.process =
            Some(swtpm.args(line.split(' ')).current_dir(self.path("")).stderr(Stdio::null()).spawn().unwrap());
        crate::support::eventually("swtpm", async || self.run("tpm2_getcap pcrs").is_ok()).await;
        if self.bank == "sha1" {
            return Vec::new();
        }
        let extensions: Vec<_> =
            events.iter().map(|(pcr, digest, _)| format!("{pcr}:{}={digest}", self.bank)).collect();
        self.run(&format!("tpm2_pcrextend {}", extensions.join(" "))).unwrap();
        let (id, size) = if self.bank == "sha384" { (12, 48) } else { (11, 32) };
        let sized = |data: &[u8]| [&u32::try_from(data.len()).unwrap().to_le_bytes(), data].concat();
        let header =
            [&b"Spec ID Event03\0"[..], &[0, 0, 0, 0, 0, 2, 0, 2], &[1, 0, 0, 0], &[id, 0, size, 0, 0]].concat();
        let mut log = [&[0, 0, 0, 0, 3, 0, 0, 0][..], &[0; 20], &sized(&header)].concat();
        for (pcr, digest, data) in events {
            log.extend(
                [&pcr.to_le_bytes()[..], &[4, 0, 0, 0x80], &[1, 0, 0, 0, id, 0], &digest.bytes(), &sized(data)]
                    .concat(),
            );
        }
        log
    }

    fn stop(&mut self) {
        if let Some(mut process) = self.process.take() {
            process.kill().and_then(|()| process.wait()).ok();
        }
    }
}

impl Drop for Swtpm {
    fn drop(&mut self) {
        self.stop();
    }
}
