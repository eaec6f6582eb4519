//! Settings of BMC and BIOS. Whether they took effect is read from the BMC afterwards, never assumed.

use bmc::{BiosSetup, BmcClient, BmcError, ResetType};
use fleet::{ActionStatus, FindingId, HostRecord};
use rules::Action;
use serde_json::json;

use super::power;
use crate::act::{
    ActionError,
    journal_entry::JournalEntry,
    target::{NewFinding, Target, texts},
};

/// A change of settings.
#[derive(Debug, Clone, Copy, PartialEq, Eq)]
pub enum SettingsWork {
    /// BIOS settings back to their defaults.
    ResetBios,
    /// Secure boot on or off.
    SecureBoot(bool),
    /// Next boot over UEFI HTTP.
    BootOnceUefiHttp,
    /// Boot order: the host's first port first, or the argument `order`.
    BootOrder,
    /// BIOS settings as the vendor's machines need them.
    MachineSetup,
    /// The same, and then a restart, which makes them take effect.
    MachineSetupAndRestart,
    /// Lockdown on or off.
    Lockdown(bool),
    /// The password of the controller's user, after a factory reset.
    RestoreLogin,
    /// The site's UEFI password.
    SetUefiPassword,
    /// The same, unless the machine takes none or the site has none: then it is recorded as without one.
    OfferUefiPassword,
    /// Fails unless that password is in effect.
    ConfirmUefiPassword,
    /// No UEFI password.
    ClearUefiPassword,
    /// Fails unless that is in effect.
    ConfirmNoUefiPassword,
    /// IPMI over LAN.
    EnableIpmi,
    /// The same if the machine's serial console needs it.
    EnableConsole,
    /// The BMC's access to the DPU over rshim.
    EnableRshim,
}

impl SettingsWork {
    pub(super) async fn run(
        self,
        bmc: &dyn BmcClient,
        record: &HostRecord,
        action: &Action,
        target: &Target<'_>,
    ) -> Result<Vec<NewFinding>, ActionError> {
        let job = |fact, job: Option<String>| vec![NewFinding::new(target.id, fact, job.unwrap_or_default())];
        let without_password = || vec![NewFinding::new(target.id, rules::Host::bios_password_set, false)];
        // DPUs boot from their own ports.
        let boot_mac = Some(record.host.mac.as_str()).filter(|mac| target.of_host && !mac.is_empty());
        match self {
            Self::ResetBios => bmc.reset_bios(target.bmc).await?,
            Self::SecureBoot(enabled) => bmc.set_secure_boot(target.bmc, enabled).await?,
            Self::BootOnceUefiHttp => bmc.boot_once_uefi_http(target.bmc).await?,
            Self::Lockdown(on) => bmc.set_lockdown(target.bmc, on).await?,
            Self::ConfirmUefiPassword => bmc.confirm_uefi_password(target.bmc).await?,
            Self::EnableIpmi => bmc.enable_ipmi(target.bmc).await?,
            Self::EnableConsole if bmc.console(target.bmc).await?.protocol == bmc::ConsoleProtocol::Ssh => {}
            Self::EnableConsole => bmc.enable_ipmi(target.bmc).await?,
            Self::EnableRshim => bmc.enable_rshim(target.bmc).await?,
            // Every call replaces a default password first.
            Self::RestoreLogin => drop(bmc.system(target.bmc).await?),
            Self::BootOrder => {
                let order = texts(action, "order");
                if order.is_empty() {
                    return Ok(job(rules::Bmc::boot_order_job, bmc.boot_first(target.bmc, boot_mac).await?));
                }
                bmc.set_boot_order(target.bmc, &order).await?;
                return Ok(job(rules::Bmc::boot_order_job, None));
            }
            Self::MachineSetup | Self::MachineSetupAndRestart => {
                let setup = bmc.set_up_bios(target.bmc, boot_mac).await?;
                let mut findings = if target.of_host { setup_findings(record, target, setup) } else { Vec::new() };
                if self == Self::MachineSetupAndRestart {
                    findings.extend(power::reset(bmc, record, target, ResetType::ForceRestart).await?);
                }
                return Ok(findings);
            }
            Self::SetUefiPassword => {
                return Ok(job(rules::Bmc::uefi_password_job, bmc.set_uefi_password(target.bmc).await?));
            }
            Self::OfferUefiPassword => match bmc.set_uefi_password(target.bmc).await {
                Err(error) if gets_no_password(&error) => return Ok(without_password()),
                set => return Ok(job(rules::Bmc::uefi_password_job, set?)),
            },
            Self::ClearUefiPassword if !target.of_host => match bmc.clear_uefi_password(target.bmc, 0).await {
                Err(error) if gets_no_password(&error) => {}
                cleared => drop(cleared?),
            },
            Self::ClearUefiPassword => {
                let had_one =
                    record.finding(target.id, rules::Host::bios_password_set).is_some_and(|it| it.value == true);
                return match bmc.clear_uefi_password(target.bmc, accepted_tries(record, action)).await {
                    Err(BmcError::Unsupported { .. }) if !had_one => Ok(without_password()),
                    cleared => Ok(job(rules::Bmc::uefi_password_job, cleared?)),
                };
            }
            Self::ConfirmNoUefiPassword => match bmc.confirm_no_uefi_password(target.bmc).await {
                Err(error) if !target.of_host && gets_no_password(&error) => {}
                confirmed => confirmed?,
            },
        }
        Ok(Vec::new())
    }
}

/// The job of a host's setup, what its BMC has refused, and what was wrong before.
fn setup_findings(record: &HostRecord, target: &Target<'_>, setup: BiosSetup) -> Vec<NewFinding> {
    let refusals = setup.refused.iter().map(|(name, why)| format!("the BMC refuses to change {name}: {why}"));
    let before = record.finding(target.id, FindingId::BIOS_DIFFERENCES).map(|read| read.value.clone());
    let before = before.filter(|before| !before.is_null()).unwrap_or_else(|| json!([]));
    vec![
        NewFinding::new(target.id, rules::Bmc::bios_refusal, Vec::from_iter(refusals).join("; ")),
        NewFinding::new(target.id, FindingId::BIOS_DIFFERENCES_BEFORE, before),
        NewFinding::new(target.id, rules::Bmc::bios_job, setup.job.unwrap_or_default()),
    ]
}

/// Whether the machine takes no UEFI password, or the site has none to give. No other failure says that it has none.
fn gets_no_password(error: &BmcError) -> bool {
    matches!(
        error,
        BmcError::Unsupported { .. } | BmcError::NotConfigured { .. } | BmcError::Refused { status: 405 | 501, .. }
    )
}

/// How often the host's BMC has accepted this action, whatever became of its job.
fn accepted_tries(record: &HostRecord, action: &Action) -> usize {
    let own = record.actions.iter().filter(|line| *line.name == *action.name);
    let own = own.map(|line| (line.status, JournalEntry::of(line))).filter(|(_, entry)| entry.dpus.is_empty());
    own.filter(|(status, entry)| *status == ActionStatus::Done || entry.ended.is_some()).count()
}
