//! Settings of BMC and BIOS. Whether they took effect is read from the BMC afterwards, never assumed.

use bmc::{BmcClient, BmcError, ResetType};
use rules::Action;

use super::power;
use crate::{
    act::{
        ActionError,
        target::{NewFinding, Target, texts},
    },
    store::HostRecord,
};

/// A change of settings.
#[derive(Debug, Clone, Copy, PartialEq, Eq)]
pub(crate) enum SettingsWork {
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
    /// Fails unless that password is in effect.
    ConfirmUefiPassword,
    /// No UEFI password.
    ClearUefiPassword,
    /// IPMI over LAN.
    EnableIpmi,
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
        // DPUs boot from their own ports.
        let boot_mac = Some(record.host.mac.as_str()).filter(|mac| target.of_host && !mac.is_empty());
        match self {
            Self::ResetBios => bmc.reset_bios(target.bmc).await?,
            Self::SecureBoot(enabled) => bmc.set_secure_boot(target.bmc, enabled).await?,
            Self::BootOnceUefiHttp => bmc.boot_once_uefi_http(target.bmc).await?,
            Self::Lockdown(on) => bmc.set_lockdown(target.bmc, on).await?,
            Self::ConfirmUefiPassword => bmc.confirm_uefi_password(target.bmc).await?,
            Self::EnableIpmi => bmc.enable_ipmi(target.bmc).await?,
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
                let id = bmc.set_up(target.bmc, boot_mac).await?;
                let mut findings = if target.of_host { job(rules::Bmc::bios_job, id) } else { Vec::new() };
                if self == Self::MachineSetupAndRestart {
                    findings.extend(power::reset(bmc, record, target, ResetType::ForceRestart).await?);
                }
                return Ok(findings);
            }
            Self::SetUefiPassword => {
                return Ok(job(rules::Bmc::uefi_password_job, bmc.set_uefi_password(target.bmc).await?));
            }
            Self::ClearUefiPassword if !target.of_host => match bmc.clear_uefi_password(target.bmc).await {
                // It was never given one.
                Err(BmcError::Unsupported { .. } | BmcError::NotConfigured { .. }) => {}
                cleared => drop(cleared?),
            },
            Self::ClearUefiPassword => {
                return Ok(job(rules::Bmc::uefi_password_job, bmc.clear_uefi_password(target.bmc).await?));
            }
        }
        Ok(Vec::new())
    }
}
