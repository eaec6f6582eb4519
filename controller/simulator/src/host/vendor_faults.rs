//! Faults of a BMC as data, for tests with tables of faults.

use serde::{Deserialize, Serialize};

/// Faults of a BMC's responses and its system's power, which may change at any time. In a file, they are TOML.
#[derive(Debug, Clone, Default, PartialEq, Serialize, Deserialize)]
#[serde(default, deny_unknown_fields)]
pub struct BmcFaults {
    /// Every request is refused, with 503.
    pub down: bool,
    /// No request gets a response.
    pub hangs: bool,
    /// Delay of every response in seconds.
    pub slow_secs: f64,
    /// Number of resets that are refused, from the start of the simulation.
    pub refuse_resets: u32,
    /// Resets wait while this is set, and are then executed.
    pub holds_resets: bool,
    /// It reports that it has no power cycle, like iLO and XCC.
    pub lacks_power_cycle: bool,
    /// A system that is off is reported as powering off.
    pub never_quite_off: bool,
    /// It reports only the power state: neither the last reset nor the supported reset types.
    pub terse: bool,
    /// The system never comes up.
    pub never_boots: bool,
    /// The host comes up but does not report.
    pub silent: bool,
}

/// Faults of a vendor's BMC.
#[derive(Debug, Clone, Default, PartialEq, Deserialize)]
#[serde(default, deny_unknown_fields)]
pub struct VendorFaults {
    /// Number of next BIOS jobs that fail.
    pub failing_jobs: u32,
    /// Jobs and tasks that need no boot fail for this reason.
    pub failing_work: Option<String>,
    /// Firmware updates do not end while this is set.
    pub holds_updates: bool,
    /// It accepts firmware updates without returning their task.
    pub hides_tasks: bool,
    /// A boot applies none of the BIOS changes.
    pub loses_attributes: bool,
    /// A boot applies only every other BIOS change.
    pub halves_attributes: bool,
    /// Every request gets a 503.
    pub down: bool,
    /// Number of next requests that get a 500.
    pub errors: u32,
    /// Delay of every response in seconds.
    pub slow_secs: f64,
    /// Number of next connections that break during the response.
    pub drops: u32,
    /// Number of next resets of the system that are accepted, but not executed.
    pub ignored_resets: u32,
    /// The event log takes no more entries.
    pub full_log: bool,
    /// Time from a reset to the end of the self-test, in seconds.
    pub boot_secs: f64,
    /// Boots do not get to the operating system.
    pub slow_boots: bool,
    /// Tasks and jobs are unknown, as after a restart of the BMC.
    pub forgets_tasks: bool,
    /// Requests to paths with this ending get an HTML page.
    pub garbled: Option<String>,
    /// Each resource that is read has these changes.
    pub mutations: Vec<crate::Mutation>,
    /// Everything except the user's account is refused until the password is changed.
    pub wants_password: bool,
    /// Number of next changes whose ETag is refused as outdated.
    pub stale_etags: u32,
    /// POST requests also need an ETag.
    pub posts_want_etag: bool,
    /// Boot settings can only be changed at the system's settings object, as on newer iDRACs.
    pub boots_by_settings: bool,
    /// Changes at paths with this ending wait while this is set.
    pub holds_changes: Option<String>,
    /// The next change at a path with this ending is executed, but gets no response.
    pub lost_answer: Option<String>,
    /// The next change at a path with this ending is executed, and gets this status.
    pub wrong_status: Option<(String, u16)>,
    /// The next change at a path with this ending is executed, and the BMC becomes unreachable.
    pub goes_with: Option<String>,
    /// Attributes whose change is refused, and with it the whole request.
    pub read_only: Vec<String>,
    /// The machine was shipped with a password on its label, which a factory reset restores unless it asks for the
    /// vendor's default one.
    pub password_on_label: bool,
    /// Every connection breaks during the response.
    pub gone: bool,
    /// Resources and actions are at other paths, which only their links show.
    pub moved: bool,
    /// A DPU's image is really downloaded, from loopback only, into this file.
    pub keeps_bundle_in: Option<std::path::PathBuf>,
}

impl VendorFaults {
    /// Uses up one of `left`; false if there is none.
    pub(super) fn next(left: &mut u32) -> bool {
        let now = *left > 0;
        *left = left.saturating_sub(1);
        now
    }
}
