//! New UEFI passwords of hosts and DPUs: sent, activated by a boot, and then confirmed.

use bmc::BmcClient;
use fleet::{ActionStatus, HostRecord};
use rules::{Action, FactId};

use super::password::NewPasswords;
use crate::act::{
    ActionError,
    target::{NewFinding, Target},
};

/// A step of such a change.
#[derive(Debug, Clone, Copy, PartialEq, Eq)]
pub enum UefiWork {
    /// The host gets a new one with its next boot.
    ChangeHost,
    /// The host has it.
    ConfirmHost,
    /// All its DPUs get new ones with their next boot.
    ChangeDpus,
    /// All its DPUs have them.
    ConfirmDpus,
}

impl UefiWork {
    pub(super) fn is_for_dpus(self) -> bool {
        matches!(self, Self::ChangeDpus | Self::ConfirmDpus)
    }

    /// The rotation that ends with this step.
    pub(super) fn ends(self) -> Option<FactId> {
        match self {
            Self::ConfirmHost => Some(rules::Credentials::host_uefi),
            Self::ConfirmDpus => Some(rules::Credentials::dpu_uefi),
            Self::ChangeHost | Self::ChangeDpus => None,
        }
    }

    pub(super) async fn run(
        self,
        bmc: &dyn BmcClient,
        passwords: NewPasswords<'_>,
        record: &HostRecord,
        action: &Action,
        target: &Target<'_>,
    ) -> Result<Vec<NewFinding>, ActionError> {
        let job = rules::Bmc::uefi_password_job;
        match self {
            Self::ChangeHost | Self::ChangeDpus => {
                let own = record.actions.iter().filter(|line| *line.name == *action.name);
                let tries = own.filter(|line| line.status != ActionStatus::Done).count();
                let id = passwords.change_uefi(bmc, target, tries).await?;
                let findings = target.of_host.then(|| NewFinding::new(target.id, job, id.unwrap_or_default()));
                Ok(findings.into_iter().collect())
            }
            Self::ConfirmHost => {
                let job = record.finding(target.id, job).and_then(|found| found.value.as_str());
                passwords.confirm_uefi(bmc, target, job.filter(|job| !job.is_empty())).await?;
                // Whoever takes the host out of management has to clear it.
                Ok(vec![NewFinding::new(target.id, rules::Host::bios_password_set, true)])
            }
            Self::ConfirmDpus => passwords.confirm_uefi(bmc, target, None).await.map(|()| Vec::new()),
        }
    }
}
