//! What each request destroys or interrupts.

use fleet::RequestKind;
use proto::site::HostRequest;

use crate::failure::Failure;

/// What a request does to a host or its tenant.
#[derive(Debug, Clone, Copy)]
pub(super) struct Harm {
    /// Follows the request's name.
    pub(super) text: &'static str,
    /// For several hosts, it needs a plan in a file.
    pub(super) needs_plan: bool,
}

/// Returns the refusal of a command that would end a tenant's instance without `--force`.
pub(super) fn rented(host: &str, tenant: &str) -> Failure {
    Failure::Refused(format!("{host} has an instance of {tenant}: delete the instance first, or add --force"))
}

/// `None` for a request that leaves running systems alone, or waits for their tenant, and for an unknown one.
pub(super) fn harm(request: &HostRequest) -> Option<Harm> {
    let argument = |name: &str| request.arguments.get(name).map(String::as_str);
    let is_approved = argument("approved") == Some("true");
    let kind: RequestKind = request.kind.parse().ok().filter(|_| !request.withdraw)?;
    let text = match kind {
        RequestKind::ForceDelete => "deletes all records at once, also of an instance, and cleans nothing",
        RequestKind::Decommission => "reinstalls DPUs, resets BMCs to factory settings, and deletes their credentials",
        RequestKind::Reset => "starts the lifecycle again, with restarts and a new set-up",
        RequestKind::CustomIpxe => {
            "restarts the host and installs its image or script again, which overwrites the disk"
        }
        RequestKind::InstanceReboot => "resets the host without a shutdown",
        RequestKind::HostReprovision if is_approved => "restarts the host for new firmware, without asking its tenant",
        RequestKind::DpuReprovision if is_approved => {
            "reinstalls DPUs and restarts the host, without asking its tenant"
        }
        RequestKind::DpuReprovisionRestart => "reinstalls DPUs from the beginning, and restarts the host",
        RequestKind::Maintenance => match argument("operation")? {
            "power_off" | "power_cycle" | "bmc_reset" if argument("risk_damage") == Some("true") => {
                "interrupts the host or its BMC even while firmware is written, which can leave it unable to start"
            }
            "power_off" if argument(app::power::GRACE_PERIOD).is_some() => "shuts the host down, and turns it off",
            "power_off" => "turns the host off without a shutdown",
            "power_cycle" => "turns the host off and on without a shutdown",
            "bmc_reset" if is_approved => "restarts the BMC, which can interrupt a tenant",
            _ => return None,
        },
        RequestKind::HostReprovision
        | RequestKind::DpuReprovision
        | RequestKind::MachineValidation
        | RequestKind::BomValidation
        | RequestKind::Retry
        | RequestKind::BootConfiguration
        | RequestKind::ManualUpgradeDone => return None,
    };
    let needs_plan = matches!(kind, RequestKind::ForceDelete | RequestKind::Decommission | RequestKind::Reset);
    Some(Harm { text, needs_plan })
}
