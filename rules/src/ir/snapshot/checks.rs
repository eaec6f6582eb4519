//! Results of inventory checks, validation, attestation, firmware updates and decommissioning.

use crate::ir::snapshot::{
    area::{area, words},
    reported::Reported,
    values::{Micros, after, age},
};

area! {
    /// Bill of materials and machine validation.
    Validation as "validation" at |s, d| s.validation;
    facts {
        [Service("SKUs")]
            /// A SKU is assigned to the host.
            sku_assigned: Reported<bool>,
            /// The assigned SKU is defined.
            sku_exists: Reported<bool>,
            /// Some SKU matches the host's inventory.
            sku_match_found: Reported<bool>,
            /// Differences between the inventory and the assigned SKU.
            sku_differences: Reported<i64>,
        [DiscoveryImage]
            /// A run newer than the state has finished.
            completed: bool,
            /// The last run found a fault. While the host is being validated, this and the results below are those of the
            /// run in its state. At all other times they stay until the next run.
            failed: bool,
            /// The test that runs in a run newer than the state; empty for none.
            running: String,
            /// The time limits of that run's tests together, in seconds.
            planned_time: i64,
            /// The tests of the last run that have found a fault in the hardware.
            failed_tests: i64,
            /// Its tests that have not done their work, as when the host restarted.
            errors: i64,
            /// The largest share of a drive's rated life that the last run has found used, in percent.
            max_disk_wear: i64,
            /// Memory errors that were corrected during its tests.
            corrected_memory_errors: i64,
            /// PCIe links with fewer lanes than both their ends have.
            narrow_links: i64,
    }
    raw {
        /// When verification was last requested.
        verify_requested_at: Option<Micros>,
        /// When a matching SKU was last searched for.
        match_attempted_at: Option<Micros>,
    }
    derived {
        [Operator]
            /// Verification was requested after the current state was entered.
            verify_requested_since_state_change: Bool = after(s.validation.verify_requested_at, s.state.since) => AfterState of verify_requested_at,
        [Service("SKUs")]
            /// Time since the last search for a matching SKU.
            match_attempt_age: Age(optional) = age(s.now, s.validation.match_attempted_at) => Age of match_attempted_at,
    }
}

area! {
    /// Measured boot and device attestation.
    Attestation as "attestation" at |s, d| s.attestation;
    facts {
        [Service("attestation")]
            /// The TPM's endorsement certificate chains to a registered CA.
            ek_cert_verified: Reported<bool>,
            /// Status of the host's measurements.
            measurement: Reported<Measurement>,
            /// The signature of the measurement report is bad.
            signature_bad: Reported<bool>,
            /// Whether the current data still show the recorded failure.
            cause_now: Reported<CauseNow>,
            /// The stored result is no longer `measured`.
            redo: Reported<bool>,
            /// Attestation of devices by SPDM.
            spdm: Reported<super::host::Answer>,
        [DiscoveryImage]
            /// The present boot has shown evidence, with `site.measured_boot`. Without any, the facts about it are unknown.
            reported: bool,
            /// Whether the TPM could attest in the last boot that has shown evidence.
            tpm: Option<TpmStatus>,
            /// The TPM is not the one that the host is known by, or is gone.
            ek_changed: Reported<bool>,
            /// Kernel, initrd and command line are the served ones.
            image_matches: Reported<bool>,
            /// The firmware's log accounts for PCRs 2 and 4.
            log_replays: Reported<bool>,
            /// PCR 0 or a program is new since the host's last trusted boot.
            firmware_changed: Reported<bool>,
            /// A program that no bundle approves came from a disk, or is new since that boot.
            foreign_program: Reported<bool>,
            /// The image could not clear the TPM in the last cleaning.
            clear_refused: bool,
    }
    raw {}
    derived {}
}

words! {
    /// Status of a host's measurements.
    Measurement {
        /// No report yet.
        Discovered = "discovered",
        /// A report that no bundle matches.
        PendingBundle = "pending_bundle",
        /// A report that an active bundle matches.
        Measured = "measured",
        /// The matching bundle is retired.
        Retired = "retired",
        /// The matching bundle is revoked.
        Revoked = "revoked",
    }
}

words! {
    /// Whether a TPM can attest.
    TpmStatus {
        /// It can.
        Ok = "ok",
        /// The kernel shows none.
        Absent = "absent",
        /// It has neither a SHA-256 nor a SHA-384 bank, or no key that can be used.
        Unsupported = "unsupported",
        /// It has passwords that only the BIOS can clear.
        Locked = "locked",
    }
}

words! {
    /// Whether the current data still show a recorded failure.
    CauseNow {
        /// No fault any more.
        None = "none",
        /// The same fault.
        Same = "same",
        /// Another fault.
        Other = "other",
    }
}

area! {
    /// Host firmware updates.
    Firmware as "firmware" at |s, d| s.firmware;
    facts {
        [Bmc]
            /// The firmware inventory of the host's BMC has been read.
            endpoint_explored: Reported<bool>,
            /// The catalog has an entry for the host's vendor and model.
            catalog_entry_found: Reported<bool>,
            /// First component below its target, empty if none is.
            component: Reported<String>,
            /// Kind of that component, such as `bmc` or `uefi`.
            component_type: Reported<String>,
            /// How the component is updated.
            method: Reported<InstallMethod>,
            /// The catalog entry requires a reset before the update.
            pre_update_reset: Reported<bool>,
            /// The component's files exist and have the checksums of the catalog.
            file_available: Reported<bool>,
            /// The component needs more files.
            more_files: Reported<bool>,
            /// The component has its target version.
            at_target: Reported<bool>,
            /// Power drains still to do.
            power_drains_left: Reported<i64>,
            /// One of the site's upload slots is free.
            upload_slot_free: Reported<bool>,
            /// How far the upload of the current file is.
            upload: Reported<UploadStatus>,
            /// The BMC's update task.
            task: Reported<TaskState>,
        [Service("firmware")]
            /// The upgrade script.
            script: Reported<ScriptStatus>,
            /// The discovery image's upgrade.
            scout_upgrade: Reported<ScriptStatus>,
            /// The rack's upgrade.
            rack_upgrade: Reported<ScriptStatus>,
            /// The deadline of the discovery image's upgrade has passed.
            scout_upgrade_overdue: Reported<bool>,
    }
    raw {
        /// When the host's BMC was last explored.
        explored_at: Option<Micros>,
        /// When the last update failed.
        failed_at: Option<Micros>,
    }
    derived {
        [Bmc]
            /// The BMC was explored after the current state was entered.
            explored_since_state_change: Bool = after(s.firmware.explored_at, s.state.since) => AfterState of explored_at,
        [Service("firmware")]
            /// A failed update was reported after the current state was entered.
            failed_since_state_change: Bool = after(s.firmware.failed_at, s.state.since) => AfterState of failed_at,
            /// Time since the last failed update.
            failure_age: Age(optional) = age(s.now, s.firmware.failed_at) => Age of failed_at,
    }
}

words! {
    /// How a component's firmware is updated.
    InstallMethod {
        /// Upload over Redfish.
        RedfishUpload = "redfish_upload",
        /// A script of the site.
        Script = "script",
        /// By the discovery image.
        Scout = "scout",
        /// By hand.
        Manual = "manual",
    }
}

words! {
    /// An upload of firmware.
    UploadStatus {
        /// Running.
        Running = "running",
        /// Accepted; there is a task.
        Accepted = "accepted",
        /// Failed.
        Failed = "failed",
    }
}

words! {
    /// A firmware task of a BMC.
    TaskState {
        /// The BMC has no such task.
        Missing = "missing",
        /// Accepted.
        New = "new",
        /// Running.
        Running = "running",
        /// Completed.
        Completed = "completed",
        /// Interrupted.
        Interrupted = "interrupted",
        /// Failed.
        Failed = "failed",
        /// The BMC did not respond.
        QueryError = "query_error",
    }
}

words! {
    /// A script that updates firmware.
    ScriptStatus {
        /// Running.
        Running = "running",
        /// Succeeded.
        Ok = "ok",
        /// Failed.
        Failed = "failed",
    }
}

area! {
    /// Taking a host out of management.
    Decommission as "decommission" at |s, d| s.decommission;
    facts {
        [Record]
            /// Exploration has acknowledged that it leaves every BMC alone.
            exploration_suppressed: bool,
        [Record]
            /// Out-of-band MACs of host and DPUs.
            oob_macs: Vec<String>,
            /// Those that have not acknowledged yet and are not exempt.
            oob_macs_pending: Vec<String>,
            /// Host and DPUs whose out-of-band MACs are not known.
            oob_macs_unknown: Vec<String>,
            /// BMC MACs of host and DPUs.
            bmc_macs: Vec<String>,
            /// Those that have not acknowledged yet and are not exempt.
            bmc_macs_pending: Vec<String>,
            /// Host and DPUs whose BMC's MAC is not known.
            bmc_macs_unknown: Vec<String>,
        [Record]
            /// Machines whose BMC has not accepted a reset to factory settings.
            bmcs_to_reset: Vec<String>,
    }
    raw {}
    derived {}
}
