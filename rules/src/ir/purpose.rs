//! The table of purposes: what the controller has to know about a state, a probe or a classification.
//!
//! This is the only Rust that has the names of the shipped states. They are the defaults for packs that were written
//! before `purpose(…)` existed, so they must not change when the shipped pack does.

/// The kind of name that can have a purpose.
#[derive(Debug, Clone, Copy, PartialEq, Eq)]
#[non_exhaustive]
pub enum PurposeKind {
    /// The path of a state.
    State,
    /// The id of a probe.
    Probe,
    /// A classification of alerts.
    Classification,
}

impl PurposeKind {
    /// Returns the verb that declares such a name.
    #[must_use]
    pub fn name(self) -> &'static str {
        match self {
            Self::State => "state",
            Self::Probe => "probe",
            Self::Classification => "classification",
        }
    }
}

/// Declares [`Purpose`] from rows of: meaning, variant, name in rules, kind, default patterns.
macro_rules! purposes {
    ($(#[doc = $meaning:literal] $variant:ident, $name:literal, $kind:ident, $defaults:expr;)*) => {
        /// What a state, a probe or a classification is for. A pack says so with `purpose("name", […])`.
        #[derive(Debug, Clone, Copy, PartialEq, Eq, PartialOrd, Ord, Hash)]
        #[non_exhaustive]
        pub enum Purpose {
            $(#[doc = $meaning] $variant,)*
        }

        impl Purpose {
            /// Returns all purposes.
            pub fn all() -> impl Iterator<Item = Self> {
                [$(Self::$variant),*].into_iter()
            }

            /// Returns the name that rules and the API use.
            #[must_use]
            pub fn name(self) -> &'static str {
                match self { $(Self::$variant => $name,)* }
            }

            /// Returns what the purpose tells the controller, in sentences for operators.
            #[must_use]
            pub fn meaning(self) -> &'static str {
                match self { $(Self::$variant => $meaning.trim(),)* }
            }

            /// Returns the kind of name that can have the purpose.
            #[must_use]
            pub fn kind(self) -> PurposeKind {
                match self { $(Self::$variant => PurposeKind::$kind,)* }
            }

            /// Returns the patterns that count in a pack which does not declare the purpose.
            #[must_use]
            pub fn defaults(self) -> &'static [&'static str] {
                match self { $(Self::$variant => &$defaults,)* }
            }
        }
    };
}

purposes! {
    /// The host waits for a tenant, and gets automatic updates. A host that is added here is taken over unwiped.
    Free, "free", State, ["Ready"];
    /// The host is on its way to a tenant, with one, or on its way back. Its discovery image gets no identity.
    Assigned, "assigned", State, ["Assigned/*"];
    /// The host is restarted into its tenant's system. A simulated host boots that system here.
    HandingOver, "handing_over", State, ["Assigned/WaitingForRebootToReady"];
    /// The tenant has the host, can restart it, and is offered updates. A host that is off counts as stopped.
    InUse, "in_use", State, ["Assigned/Ready"];
    /// The network of a running instance is changed. The tenant can request a restart.
    NetworkUpdate, "network_update", State, ["Assigned/NetworkConfigUpdate/*"];
    /// The segments of the instance's network may not be prepared yet.
    SegmentWait, "segment_wait", State, ["*/WaitingForNetworkSegmentToBeReady"];
    /// A release enters one of these states first, which begins a cycle.
    ReleaseStart, "release_start", State,
        ["Assigned/HostPlatformConfiguration/FactoryResetBmc", "Assigned/SwitchToAdminNetwork"];
    /// The host's firmware is updated. The host counts against `max_concurrent_updates`.
    HostUpdate, "host_update", State, ["HostReprovision/*"];
    /// The host's DPUs are updated. The host counts against `max_concurrent_updates`.
    DpuUpdate, "dpu_update", State, ["DPUReprovision/*"];
    /// An update has failed, so no other host is offered its version.
    FailedUpdate, "failed_update", State,
        ["HostReprovision/FailedFirmwareUpgrade", "DPUReprovision/InstallDpuOs/InstallationError"];
    /// The host is tested. A further request does not change which tests run.
    MachineValidation, "machine_validation", State, ["Validation/*"];
    /// The host is compared with its SKU, and its reason shows the differences.
    BomValidation, "bom_validation", State, ["BomValidating/*"];
    /// A power request for a host without a tenant is carried out. A different one is refused meanwhile.
    PowerOperation, "power_operation", State, ["Maintenance/*"];
    /// A host without a tenant has failed. An earlier power request is shown as waiting for an operator.
    Failed, "failed", State, ["Failed/*"];
    /// The passwords of the BMCs are changed, so the web page does not read them.
    BmcRotation, "bmc_rotation", State, ["RotatingBmc/*"];
    /// The host leaves the site. Its firmware is not read, and it gets no new passwords.
    Decommissioning, "decommissioning", State, ["Decommissioning/*"];
    /// The host's reason lists the out-of-band MACs for which DHCP has not stopped yet.
    OobDhcpWait, "oob_dhcp_wait", State, ["Decommissioning/WaitingForOobDhcpAcknowledgement"];
    /// The host's reason lists the MACs of BMCs for which DHCP has not stopped yet.
    BmcDhcpWait, "bmc_dhcp_wait", State, ["Decommissioning/WaitingForBmcDhcpAcknowledgement"];
    /// The host's records are about to be deleted.
    Deletion, "deletion", State, ["ForceDeletion/*"];
    /// The time counts as `setup` in the host's cycle.
    PhaseSetup, "phase_setup", State,
        ["Created/*", "ConfigureAstra/*", "DpuDiscoveringState/*", "DPUInit/*", "HostInit/*"];
    /// The time counts as `provisioning`, like that in `assigned` before a release.
    PhaseProvisioning, "phase_provisioning", State, ["PreAssignedMeasuring/*", "StartAssignmentCycle/*"];
    /// The time counts as `cleaning`.
    PhaseCleaning, "phase_cleaning", State, ["WaitingForCleanup/*"];
    /// The time counts as `validation`, like that in `machine_validation` and `bom_validation`.
    PhaseValidation, "phase_validation", State, ["HostInit/Discovered", "Measuring/*", "PostAssignedMeasuring/*"];
    /// The time counts as `failed`, except in `bom_validation`.
    PhaseFailed, "phase_failed", State, ["*Failed"];
    /// The rules record that an agent or image is silent. Allocations and dry runs look past that step.
    Silence, "silence", Probe, ["HeartbeatTimeout"];
    /// The web page shows the alert as planned work.
    PlannedWork, "planned_work", Probe, ["Maintenance", "HostUpdateInProgress"];
    /// The controller raises this alert when a tenant reports an issue with a release.
    TenantIssue, "tenant_issue", Probe, ["TenantReportedIssue"];
    /// The controller refuses an allocation with this alert while an InfiniBand port may be in a partition.
    UncleanPort, "unclean_port", Probe, ["IbCleanupPending"];
    /// The controller raises this alert for a DPU that runs a version which the site never gave.
    FencedDpu, "fenced_dpu", Probe, ["NeverGivenVersion"];
    /// The controller names it for an unclean port, and in the web page's command for maintenance.
    OutOfService, "out_of_service", Classification, ["PreventAllocations"];
    /// The controller gives it to the alert of a fenced DPU, so that the pack's gates hold the host.
    HoldsHost, "holds_host", Classification, ["PreventHostStateChanges"];
    /// Metrics and the web page count the host as one that nobody is paged about.
    NoPaging, "no_paging", Classification, ["SuppressExternalAlerting"];
    /// The controller refuses an allocation with this alert while a host has yet to prove its new firmware.
    UnprovenFirmware, "unproven_firmware", Probe, ["FirmwareUnproven"];
    /// A DPU has this alert for a while after a change, which is no fault. The default always counts, as agents report it.
    Settling, "settling", Probe, ["PostConfigCheckWait"];
    /// The alert endangers machines or people, so lists show it before anything else about a host.
    Danger, "danger", Probe, ["Leak", "BmcLeakDetection", "BmsLeakDetectRackTray", "NvueLeakage"];
    /// The alert is no fault, but says what is due or has been ordered. It makes no rented host need attention.
    Routine, "routine", Probe,
        ["Quarantine", "FirmwareOutdated", "FirmwareUnproven", "FirmwareUnread", "StaleAgentVersion"];
    /// Firmware or a DPU's system may be being written, so only `--risk-damage` interrupts the host or its BMC.
    Flashing, "flashing", State, [
        "HostReprovision/WaitingForRackFirmwareUpgrade",
        "HostReprovision/WaitingForManualUpgrade",
        "HostReprovision/WaitingForScoutUpgrade",
        "HostReprovision/WaitingForScript",
        "HostReprovision/WaitingForUpload",
        "HostReprovision/WaitingForFirmwareUpgrade",
        "HostReprovision/ResetForNewFirmware",
        "HostReprovision/NewFirmwareReportedWait",
        "DPUInit/InstallDpuOs/InstallingBFB",
        "DPUInit/InstallDpuOs/WaitForInstallComplete",
        "DPUInit/DpfStates/WaitingForReady",
        "DPUInit/Init",
        "DPUInit/WaitingForPlatformConfiguration",
        "DPUReprovision/InstallDpuOs/InstallingBFB",
        "DPUReprovision/InstallDpuOs/WaitForInstallComplete",
        "DPUReprovision/DpfStates/WaitingForReady",
        "DPUReprovision/WaitingForNetworkInstall",
        "DPUReprovision/BmcFirmwareUpgrade",
        "DPUReprovision/FirmwareUpgrade",
        "DPUReprovision/VerifyFirmareVersions",
        "Decommissioning/DeconfiguringDpus/InstallingBfb",
        "Decommissioning/DeconfiguringDpus/WaitForInstallComplete"
    ];
    /// The controller no longer reaches the host's BMC, so it takes no power request.
    WithoutBmc, "without_bmc", State, [
        "Decommissioning/WaitingForBmcDhcpAcknowledgement",
        "Decommissioning/DeletingManagedCredentials",
        "Decommissioning/Decommissioned"
    ];
}
