//! Classifies what rules do to a host: actions, moves and boots.
//!
//! The controller's table gives each action its [`Impact`]. This file names the actions of which more has to be known.

use crate::ir::{
    decision::{Action, Argument, OnFailure},
    pack::Pack,
    purpose::Purpose,
    signature::Impact,
    state_path::StatePath,
    view::BootTarget,
};

pub(crate) const USE_TENANT_NETWORK: &str = "network.use_tenant";
pub(crate) const USE_ADMIN_NETWORK: &str = "network.use_admin";
pub(crate) const RELEASE_INSTANCE: &str = "instance.release_and_force_restart";
pub(super) const RESTART: &str = "redfish.force_restart";
pub(super) const POWER_ON: &str = "redfish.power_on";
pub(super) const POWER_OFF: &str = "redfish.power_off";
pub(super) const POWER_CYCLE: &str = "redfish.ac_power_cycle";
pub(super) const RESET_BMC: &str = "redfish.bmc_reset";

/// These actions end whatever system the host runs.
pub(crate) const ENDING_SYSTEM: &[&str] = &[RESTART, POWER_OFF, POWER_CYCLE];
const POWER_OPERATIONS: &[&str] = &[POWER_ON, POWER_OFF, POWER_CYCLE, RESET_BMC];
/// These actions destroy, and are a part of setting a host up for its tenant.
const SETTING_UP: &[&str] = &["redfish.enable_secure_boot", "redfish.disable_secure_boot", "redfish.machine_setup"];
const INSTALLING_DPUS: &[&str] = &[
    "redfish.boot_once_uefi_http",
    "redfish.install_dpu_os",
    "redfish.install_dpu_bundle",
    "dpf.register",
    "dpf.reprovision",
    "dpf.release_hold",
];
/// These actions remove a barrier around the host's firmware, its BMC or its DPUs.
const OPENING: &[&str] = &[
    "redfish.disable_lockdown",
    "redfish.enable_rshim",
    "redfish.enable_ipmi_over_lan",
    "redfish.clear_uefi_password",
];
/// After one of these actions the site can no longer manage the host, in whatever state it is.
const DECOMMISSIONING: &[&str] = &[
    "redfish.bmc_factory_reset",
    "redfish.install_preingestion_dpu_os",
    "dpf.delete",
    "suppress.oob_dhcp",
    "suppress.bmc_dhcp",
    "secrets.delete_device_credentials",
];
const REMOVING_REPORT: &[&str] = &["health.remove_report", "health.clear_sku_report"];

/// What rules do to a host. Whether that is a harm depends on the host.
#[derive(Debug, Clone, Copy, PartialEq, Eq, PartialOrd, Ord)]
#[non_exhaustive]
pub enum Deed {
    /// Nothing happens that could harm anybody.
    Harmless,
    /// The host goes onto its tenant's network.
    HandsOver {
        /// The pack has `boots` lines, so the boot service has an image to wipe a new host with.
        wipes_new_hosts: bool,
    },
    /// The host enters a state with the purpose `in_use`.
    ShowsInUse {
        /// The same decision restarts the host.
        restarts: bool,
    },
    /// The host goes onto the admin network.
    LeavesTenantNetwork {
        /// The same decision restarts the host first.
        restarts: bool,
    },
    /// A tenant loses the host for a while, as in a restart, and keeps its data.
    Interrupts,
    /// The host is turned on.
    PowersOn,
    /// The host's firmware, BMC or DPUs become easier to reach.
    Opens,
    /// The host boots the system on its disk.
    BootsDisk,
    /// The host boots the discovery image instead of that system.
    BootsDiscovery,
    /// The host boots the installer, which overwrites its system disk.
    BootsInstaller,
    /// The host's firmware is set up, which destroys settings and the keys in its TPM.
    SetsUp,
    /// The host's DPUs are installed again.
    InstallsDpus,
    /// Data or settings are destroyed in a way that only a release agrees to.
    Destroys,
    /// The instance ends.
    Releases,
    /// The host begins to leave the site.
    Decommissions,
    /// The host's records are deleted, with its instance.
    Deletes,
    /// A request ends by a decision that does not carry it out.
    Drops(Requested),
    /// A health report is removed whose source the pack never stores.
    RemovesForeignReport,
}

/// Work that a person can request, and whose request an action ends.
#[derive(Debug, Clone, Copy, PartialEq, Eq, PartialOrd, Ord)]
#[non_exhaustive]
pub enum Requested {
    /// The instance's restart.
    Restart,
    /// The instance's reinstallation.
    Reinstallation,
    /// A power operation.
    PowerOperation,
    /// The power operation `power_off`.
    PowerOff,
    /// The power operation `power_on`.
    PowerOn,
    /// An update of the host's firmware.
    HostUpdate,
    /// A new installation of DPUs.
    DpuUpdate,
    /// The host's decommissioning.
    Decommissioning,
    /// A run of machine validation.
    Validation,
    /// A change of the boot interface.
    BootConfiguration,
    /// A new start of the host's lifecycle.
    Reset,
}

impl Requested {
    /// Returns the request that an action ends. Those that rules may decline, such as `retry`, are left out.
    pub(crate) fn ended_by(action: &Action) -> Option<Self> {
        match (&*action.name, text(action, "kind")) {
            ("instance.clear_reboot_request", _) => Some(Self::Restart),
            ("instance.clear_custom_ipxe", _) => Some(Self::Reinstallation),
            ("db.clear_host_reprovision_request", _) => Some(Self::HostUpdate),
            ("db.clear_dpu_reprovision_request", _) => Some(Self::DpuUpdate),
            ("db.clear_decommission_request", _) => Some(Self::Decommissioning),
            ("db.clear_request", Some("maintenance")) => Some(Self::PowerOperation),
            ("db.clear_request", Some("machine_validation")) => Some(Self::Validation),
            ("db.clear_request", Some("boot_configuration")) => Some(Self::BootConfiguration),
            ("db.clear_request", Some("reset")) => Some(Self::Reset),
            _ => None,
        }
    }
}

impl Deed {
    /// Returns the deed of booting this target.
    #[must_use]
    pub fn of_boot(target: BootTarget) -> Self {
        match target {
            BootTarget::Disk => Self::BootsDisk,
            BootTarget::Discovery => Self::BootsDiscovery,
            BootTarget::Installer => Self::BootsInstaller,
        }
    }

    /// Returns the deed of a work order or a task of the discovery image. `impact` is the controller's class of it. A
    /// pack can declare a worse one, never a milder one.
    #[must_use]
    pub fn of_work(pack: &Pack, name: &str, impact: Impact) -> Self {
        match impact.max(pack.declared_impact(name)) {
            Impact::Destroys if SETTING_UP.contains(&name) => Self::SetsUp,
            Impact::Destroys if INSTALLING_DPUS.contains(&name) => Self::InstallsDpus,
            Impact::Destroys => Self::Destroys,
            _ if OPENING.contains(&name) => Self::Opens,
            Impact::Interrupts => Self::Interrupts,
            Impact::Harmless => Self::Harmless,
        }
    }
}

/// One decision for a host or a DPU. Its parts are classified together: a restart can make a later action safe.
#[derive(Debug, Clone, Copy)]
pub struct Deeds<'a> {
    pack: &'a Pack,
    from: &'a StatePath,
    to: Option<&'a StatePath>,
    actions: &'a [Action],
    is_for_dpus: bool,
}

impl<'a> Deeds<'a> {
    /// Describes a decision in the state `from`, which does the actions and then moves to `to`, if that is given.
    #[must_use]
    pub fn new(pack: &'a Pack, from: &'a StatePath, to: Option<&'a StatePath>, actions: &'a [Action]) -> Self {
        let is_for_dpus = actions.iter().any(|action| !action.dpus.is_empty());
        Self { pack, from, to, actions, is_for_dpus }
    }

    /// Says whether the actions are for DPUs. Those of an arm name no DPUs yet.
    pub(crate) fn for_dpus(self, is_for_dpus: bool) -> Self {
        Self { is_for_dpus, ..self }
    }

    /// Returns the deed of one of the actions. `impact` is the controller's class of it.
    #[must_use]
    pub fn of_action(&self, action: &Action, impact: Impact) -> Deed {
        let by_impact = Deed::of_work(self.pack, &action.name, impact);
        match &*action.name {
            RELEASE_INSTANCE => Deed::Releases,
            USE_TENANT_NETWORK => Deed::HandsOver { wipes_new_hosts: !self.pack.views.boots.is_empty() },
            USE_ADMIN_NETWORK => Deed::LeavesTenantNetwork { restarts: self.surely_does(ENDING_SYSTEM) },
            _ if by_impact != Deed::Harmless => by_impact,
            POWER_ON => Deed::PowersOn,
            _ if self.removes_foreign_report(action) => Deed::RemovesForeignReport,
            _ => match Requested::ended_by(action) {
                Some(work) if !self.carries_out(work) => Deed::Drops(work),
                // Another power operation can stand in for the requested one, unless it has the opposite result.
                Some(Requested::PowerOperation) if !self.moves() && self.turns_off() => Deed::Drops(Requested::PowerOn),
                Some(Requested::PowerOperation) if !self.moves() => Deed::Drops(Requested::PowerOff),
                _ => Deed::Harmless,
            },
        }
    }

    /// True if the action takes the host out of the site, outside the states for that.
    #[must_use]
    pub fn decommissions_by(&self, action: &Action) -> bool {
        DECOMMISSIONING.contains(&&*action.name) && !self.is_for(Purpose::Decommissioning, self.from)
    }

    /// Returns the deeds of the move, and of the moves that follow if an action fails, each with its target.
    #[must_use]
    pub fn of_moves(&self) -> Vec<(Deed, &'a StatePath)> {
        let mut deeds = Vec::new();
        if let Some(to) = self.to {
            deeds.extend(self.of_move(to, self.surely_does(ENDING_SYSTEM)).map(|deed| (deed, to)));
        }
        for action in self.actions {
            if let OnFailure::Go(to) = &action.on_failure {
                deeds.extend(self.of_move(to, false).map(|deed| (deed, to)));
            }
        }
        deeds
    }

    fn of_move(&self, to: &StatePath, restarts: bool) -> Option<Deed> {
        let enters = |purpose| self.is_for(purpose, to) && !self.is_for(purpose, self.from);
        if enters(Purpose::Deletion) {
            Some(Deed::Deletes)
        } else if enters(Purpose::Decommissioning) {
            Some(Deed::Decommissions)
        } else if enters(Purpose::InUse) {
            Some(Deed::ShowsInUse { restarts })
        } else {
            None
        }
    }

    fn is_for(&self, purpose: Purpose, state: &StatePath) -> bool {
        self.pack.purposes.includes_with_defaults(purpose, state.as_str())
    }

    /// True if one of these actions has happened to the host when the decision is committed.
    fn surely_does(&self, names: &[&str]) -> bool {
        let is_sure = |action: &Action| names.contains(&&*action.name) && action.on_failure != OnFailure::Ignore;
        !self.is_for_dpus && self.actions.iter().any(is_sure)
    }

    /// True if the decision does the work, or moves the host to a state that may do it.
    fn carries_out(&self, work: Requested) -> bool {
        let means = match work {
            Requested::Restart | Requested::Reinstallation => ENDING_SYSTEM,
            Requested::PowerOperation => POWER_OPERATIONS,
            _ => &[],
        };
        self.moves() || self.actions.iter().any(|action| means.contains(&&*action.name))
    }

    fn moves(&self) -> bool {
        self.to.is_some_and(|to| to != self.from)
    }

    fn turns_off(&self) -> bool {
        let last = self.actions.iter().rfind(|action| [POWER_ON, POWER_OFF, POWER_CYCLE].contains(&&*action.name));
        last.is_some_and(|action| *action.name == *POWER_OFF)
    }

    fn removes_foreign_report(&self, action: &Action) -> bool {
        let removes = |action: &Action| REMOVING_REPORT.contains(&&*action.name);
        let stores_it = |other: &Action| !removes(other) && text(other, "source") == text(action, "source");
        removes(action) && !self.pack.arms.iter().flat_map(|arm| &arm.actions).any(stores_it)
    }
}

fn text<'a>(action: &'a Action, argument: &str) -> Option<&'a str> {
    match action.args.get(argument)? {
        Argument::Text(text) => Some(text),
        _ => None,
    }
}
