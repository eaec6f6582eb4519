//! What work at BMCs is given, and what it reports back.

use std::collections::BTreeMap;

use bmc::BmcClient;
use fleet::HostRecord;
use proto::MachineId;
use types::Timestamp;

use super::password::NewPasswords;
use crate::{act::target::NewFinding, firmware::FirmwareUpdates};

/// Progress of an action over its machines.
#[derive(Debug, Clone, Default, PartialEq)]
pub struct Progress {
    /// Ids of the machines that it is done for.
    pub(in crate::act) done: Vec<String>,
    /// Findings of this run.
    pub(in crate::act) findings: Vec<NewFinding>,
}

impl Progress {
    pub(in crate::act) fn after(done: Vec<String>) -> Self {
        Self { done, findings: Vec::new() }
    }

    pub(super) fn add(&mut self, machine: &MachineId, findings: Vec<NewFinding>) {
        self.done.push(machine.to_string());
        // Any later, and the boot that follows a restart could look older than it; any earlier, the one before newer.
        let answered = Timestamp::now();
        for mut found in findings {
            found.answered = Some(answered);
            self.findings.push(found);
        }
    }
}

/// What work at BMCs needs, and the host that it is for.
#[derive(Clone, Copy)]
pub struct BmcContext<'a> {
    pub bmc: &'a dyn BmcClient,
    pub firmware: &'a FirmwareUpdates,
    pub passwords: NewPasswords<'a>,
    pub record: &'a HostRecord,
    /// URL of the boot service, if it installs DPUs.
    pub boot_url: Option<&'a str>,
    /// What DPUs get as their platform key, as PEM.
    pub platform_certificate: Option<&'a str>,
    /// The site has accounts of these names and roles on its hosts' BMCs.
    pub own_accounts: &'a BTreeMap<String, String>,
}
