//! Operators' requests for a host, the site's settings, and the recorded failure.

use crate::ir::snapshot::{
    area::{area, words},
    clock::{Weekday, local_time},
    reported::Reported,
    values::{Micros, after, age},
};

area! {
    /// Pending requests of operators.
    Requests as "requests" at |s, d| s.requests;
    facts {
        [Operator]
            /// Delete the host's records, in any state.
            force_delete: bool,
            /// Take the host out of management.
            decommission: bool,
            /// Update the host's firmware.
            host_reprovision: bool,
            /// That update was requested, and the tenant or the automatic window allows it.
            host_reprovision_approved: bool,
            /// The firmware request comes from a rack.
            host_reprovision_by_rack: bool,
            /// A requested update of the host or its DPUs waits, as the limit of the site or of the rack is reached.
            update_queued: bool,
            /// Run machine validation.
            machine_validation: bool,
            /// Verify the bill of materials, or the stored SKU state demands it.
            bom_validation: bool,
            /// Carry out a maintenance operation.
            maintenance: bool,
            /// That operation may interrupt the instance that the host has now.
            maintenance_approved: bool,
            /// That operation is to be done in the present state, and is approved if the host has an instance.
            maintenance_immediate: bool,
            /// That operation is wanted even if it can damage the host, as while firmware is written.
            maintenance_risks_damage: bool,
            /// The requested maintenance operation.
            maintenance_operation: MaintenanceOperation,
            /// Start the host's lifecycle again.
            reset: bool,
            /// Retry the failed step, or let a release go on that a DPU holds up.
            retry: bool,
            /// Apply a newly chosen boot interface.
            boot_configuration: bool,
            /// A manual firmware update is marked as done.
            manual_upgrade_done: bool,
    }
    raw {
        /// When maintenance was last requested.
        maintenance_requested_at: Option<Micros>,
        /// When a firmware update was last requested.
        host_reprovision_requested_at: Option<Micros>,
    }
    derived {
        [Operator]
            /// Maintenance was requested after the current state was entered.
            maintenance_since_state_change: Bool = after(s.requests.maintenance_requested_at, s.state.since) => AfterState of maintenance_requested_at,
            /// A firmware update was requested after the current state was entered.
            host_reprovision_since_state_change: Bool = after(s.requests.host_reprovision_requested_at, s.state.since) => AfterState of host_reprovision_requested_at,
    }
}

words! {
    /// Maintenance operations.
    MaintenanceOperation {
        /// None, or one that is not known.
        None = "none";
        /// Turn the host on.
        PowerOn = "power_on",
        /// Turn the host off.
        PowerOff = "power_off",
        /// Power cycle the host.
        PowerCycle = "power_cycle",
        /// Restart the host's BMC.
        BmcReset = "bmc_reset",
    }
}

area! {
    /// Settings of the site that are not part of the rules.
    Site as "site" at |s, d| s.site;
    facts {
        [Site]
            /// Hosts have SKUs, and their bill of materials is validated.
            bom_validation: Reported<bool>,
            /// Hosts without a SKU may pass.
            bom_ignore_unassigned: bool,
            /// Hosts whose SKU does not match may be allocated.
            bom_allow_on_failure: bool,
            /// Run machine validation.
            machine_validation: bool,
            /// Hosts are attested by measured boot.
            attestation: Reported<bool>,
            /// Devices are attested by SPDM.
            spdm: Reported<bool>,
            /// Hosts have ASTRA NICs, which are enabled before DPUs are discovered.
            astra: bool,
            /// Hosts have InfiniBand. Without `fabric_agent`, a service of the site attaches and detaches them.
            infiniband: Reported<bool>,
            /// Hosts have NVLink.
            nvlink: Reported<bool>,
            /// Hosts have NICs of SuperNIC class beside their DPUs.
            supernics: Reported<bool>,
            /// DPUs can be provisioned by DPF.
            dpf: Reported<bool>,
            /// No host has Dell's boot storage, so BMCs are not asked for it, and it is never erased.
            without_boss: bool,
            /// A service prepares the links of routed interfaces before hosts get them, and removes them afterwards.
            segment_service: bool,
            /// Hosts boot from the controller's boot service, which `[boot]` turns on.
            boot_service: bool,
            /// Hosts without DPUs do so too, which `boot.hosts_without_dpus` turns on.
            boot_without_dpus: bool,
            /// Install DPU images over Redfish with secure boot on.
            dpu_secure_boot: bool,
            /// The controller installs DPUs itself: its configuration has `[dpu_install]`.
            dpu_install: bool,
            /// It gives DPUs their platform key, which `bmc.dpu_platform_certificate` turns on.
            dpu_platform_key: bool,
            /// The discovery image locks SuperNICs before a tenant gets their host.
            supernic_lock: bool,
            /// Reset the BMC to factory settings when an instance is deleted.
            deletion_bmc_reset: bool,
            /// A missing contact of the discovery image keeps tenants off the host.
            scout_timeout_prevents_allocations: bool,
            /// A superseded agent keeps tenants off the host.
            stale_agent_prevents_allocations: bool,
            /// The controller reads the health of hosts' parts from their BMCs, which `sensors.enabled` turns on.
            sensors: bool,
            /// Hosts' firmware is compared with the catalogue, which `firmware_updates.check` turns on.
            firmware_check: bool,
            /// Outdated firmware keeps tenants off the host, and so does firmware that has not been read since a release.
            outdated_firmware_prevents_allocations: bool,
            /// The controller opens hosts' serial consoles, which `consoles.enabled` turns on.
            consoles: bool,
            /// `fabric-agent` keeps InfiniBand partitions, which `infiniband` in the site file turns on.
            fabric_agent: bool,
            /// The controller measures boots, which `attestation` in the site file turns on. Without the switch
            /// `attestation`, that only raises alerts.
            measured_boot: bool,
            /// What reports of hardware health monitors mean.
            hardware_health: Reported<HardwareHealth>,
        [Record]
            /// The day of the week in the site's time zone.
            weekday: Weekday,
    }
    raw {
        /// When versions of the agent were superseded. Rules read that of each DPU.
        #[serde(skip)]
        superseded_agents: std::sync::Arc<std::collections::BTreeMap<String, Micros>>,
        /// The SKUs of the site file. Rules read how each host compares with them.
        #[serde(skip)]
        skus: std::sync::Arc<Vec<types::Sku>>,
        /// `infiniband` of the site file.
        #[serde(skip)]
        fabric: Option<std::sync::Arc<types::infiniband::FabricSettings>>,
        /// `attestation` of the site file.
        #[serde(skip)]
        boot_policy: Option<std::sync::Arc<types::measured_boot::Policy>>,
        /// `validation` of the site file.
        #[serde(skip)]
        tests: Option<std::sync::Arc<Vec<types::validation::Test>>>,
        /// When the site's clocks showed 00:00 today, counted back from now with their present offset from UTC.
        midnight_at: Micros,
        /// When the site's clocks are next put forward or back.
        #[serde(skip)]
        clock_change_at: Option<Micros>,
        /// The site's time zone: offsets from UTC in seconds, each with the time from which it applies, in order.
        #[serde(skip)]
        utc_offsets: std::sync::Arc<Vec<(Micros, i32)>>,
    }
    derived {
        [Record]
            /// The time of day in the site's time zone, e.g. `>= hours(2)` from 02:00 until midnight.
            local_time: Age = local_time(s) => Age of midnight_at,
    }
}

words! {
    /// What reports of hardware health monitors mean.
    HardwareHealth {
        /// Nothing.
        Disabled = "disabled",
        /// They are shown, but do not affect decisions.
        MonitorOnly = "monitor_only",
        /// They count like other reports.
        Enabled = "enabled",
    }
}

area! {
    /// The recorded failure of the host or one of its DPUs.
    Failure as "failure" at |s, d| s.failure;
    facts {
        [Record]
            /// Cause as the pack names it; empty without a failure.
            cause: String,
            /// Who reported it.
            source: String,
            /// Machine id it belongs to.
            machine: String,
            /// It belongs to the host, not to a DPU.
            on_host: bool,
    }
    raw {
        /// When it happened.
        at: Micros,
    }
    derived {
        [Record]
            /// Time since it happened.
            age: Age(optional) = age(s.now, (!s.failure.cause.is_empty()).then_some(s.failure.at)) => Age of at,
    }
}
