//! The stand-in for the TPMs of a development site. It signs nothing: the controller gets the evidence that a verified
//! quote would give. PCR 0 follows the BIOS version that the host's BMC shows.

use std::{collections::HashMap, sync::Arc};

use app::{
    Site,
    ops::{Caller, OpError, Role},
};
use fleet::{
    Finding,
    boot::{EVIDENCE, RUNNING, Running},
};
use proto::MachineId;
use sha2::{Digest as _, Sha256};
use simulator::{Attestation, VendorBmc};
use tokio::sync::{Mutex, mpsc::UnboundedReceiver};
use tonic::Status;
use types::{
    Timestamp,
    measured_boot::{Bank, Digest, Evidence, Program, Quoted},
};

/// A simulated BMC shows the version of the BIOS here.
const BIOS: &str = "/redfish/v1/UpdateService/FirmwareInventory/Installed-159-2.1.5__BIOS.Setup.1-1";
const DELIVERED_BIOS: &str = "2.1.5";
const OPTION_ROMS: [&str; 2] = ["Pci(0x1,0x0)/OptionRom", "Pci(0x3,0x0)/OptionRom"];

fn digest(text: &str) -> Digest {
    Digest::of(&Sha256::digest(text))
}

fn evidence(host: &MachineId, bios: &str) -> Evidence {
    let driver = |origin: &str| Program { digest: digest(origin), pcr: 2, origin: origin.to_owned(), from_disk: false };
    Evidence::Quoted(Quoted {
        key: digest(host.as_str()),
        bank: Bank::Sha256,
        cas_digest: None,
        certificate_fault: None,
        log_fault: None,
        image_fault: None,
        pcr0: digest(bios),
        programs: OPTION_ROMS.map(driver).into(),
    })
}

/// Returns the site file's bundle for the firmware with which the hosts begin.
pub(super) fn delivered_bundle() -> String {
    let programs = OPTION_ROMS.map(|origin| format!("\"{}\"", digest(origin))).join(", ");
    format!("{{name: delivered, pcr0: \"{}\", programs: [{programs}]}}", digest(DELIVERED_BIOS))
}

/// Returns the findings of a host whose last boot was sound, with approved firmware or with other firmware.
pub(super) fn last_boot(host: &MachineId, is_approved: bool) -> Vec<Finding> {
    let bios = if is_approved { DELIVERED_BIOS } else { "another BIOS" };
    let now = Timestamp::now();
    let mut running = Running::default();
    running.has_evidence = true;
    vec![RUNNING.finding(&running, now), EVIDENCE.finding(&evidence(host, bios), now)]
}

/// The TPMs of all hosts. They outlast a stop of the controller.
#[derive(Debug)]
pub(super) struct Tpms {
    bmcs: HashMap<MachineId, VendorBmc>,
    requests: Mutex<UnboundedReceiver<Attestation>>,
}

impl Tpms {
    pub(super) fn new(bmcs: HashMap<MachineId, VendorBmc>, requests: UnboundedReceiver<Attestation>) -> Self {
        Self { bmcs, requests: Mutex::new(requests) }
    }

    /// Gives a site the evidence of each boot, until the controller's runtime ends.
    pub(super) async fn serve(self: Arc<Self>, site: Site) {
        let mut requests = self.requests.lock().await;
        while let Some(request) = requests.recv().await {
            // The host has restarted since it asked.
            if request.answer.is_closed() {
                continue;
            }
            let result = self.attest(&site, &request.host).await;
            let _ = request.answer.send(result.map_err(|error| Status::failed_precondition(error.to_string())));
        }
    }

    async fn attest(&self, site: &Site, host: &MachineId) -> Result<(), OpError> {
        let version = self.bmcs.get(host).and_then(|bmc| bmc.property(BIOS, "/Version")).unwrap_or_default();
        let bios = version.as_str().ok_or_else(|| OpError::NotFound("the host's BMC shows no BIOS".to_owned()))?;
        // A real boot begins with the request for its script, which a simulated host does not send.
        let mut tx = site.store().write().await?;
        tx.put_finding(host, &RUNNING.finding(&Running::default(), Timestamp::now())).await?;
        tx.commit().await?;
        let caller = Caller::new(Role::Machine(host.clone()), None);
        site.operations().attest_simulated_boot(&caller, host, &evidence(host, bios)).await
    }
}
