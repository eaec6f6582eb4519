//! Sets simulated machines up before the controller starts, as the system would have that a site takes them over from.

use bmc::{Access, BmcClient as _, BmcError, Redfish, ResetType};
use simulator::VendorBmc;

/// User of all BMCs.
pub(super) const BMC_USER: &str = "root";
/// Their first password.
pub(super) const BMC_PASSWORD: &str = "simulated-bmc";
/// The site's UEFI password.
pub(super) const UEFI_PASSWORD: &str = "simulated-uefi";

/// Gives a host its BIOS settings, boot order, UEFI password and lockdown, and closes its DPU to it. A simulated machine
/// has booted when its reset is answered.
pub(super) async fn prepare(
    redfish: &Redfish,
    host: &VendorBmc,
    boot_mac: &str,
    dpu: &VendorBmc,
) -> Result<(), BmcError> {
    let (at_host, at_dpu) = (access(host), access(dpu));
    redfish.set_up(&at_dpu, None).await?;
    redfish.reset(&at_dpu, ResetType::ForceRestart).await?;
    redfish.set_up(&at_host, Some(boot_mac)).await?;
    redfish.reset(&at_host, ResetType::ForceRestart).await?;
    redfish.boot_first(&at_host, Some(boot_mac)).await?;
    redfish.reset(&at_host, ResetType::ForceRestart).await?;
    host.set_uefi_password(UEFI_PASSWORD);
    redfish.set_lockdown(&at_host, true).await
}

fn access(bmc: &VendorBmc) -> Access {
    Access { url: bmc.url().to_owned(), username: BMC_USER.into(), password: BMC_PASSWORD.into(), ..Access::default() }
}
