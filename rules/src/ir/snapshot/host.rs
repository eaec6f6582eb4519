//! The host itself: reports of the host and its discovery image, and the site's records.

use std::collections::BTreeMap;

use crate::ir::snapshot::{
    area::{area, words},
    reported::Reported,
    values::{Micros, after, age},
};

area! {
    /// The host as a machine.
    Host as "host" at |s, d| s.host;
    facts {
        [Record]
            /// Its name in the site.
            name: String,
            /// Its labels, each as `key=value`.
            labels: Vec<String>,
            /// The value of its label `model`; empty for none.
            model: String,
            /// The value of its label `reserved`: the only tenant that is to get it. Empty for none.
            reserved_for: String,
            /// Its rack; empty for none.
            rack: String,
            /// The kind of machine, as tenants ask for it; empty for none.
            instance_type: String,
            /// The host record exists for its DPUs.
            paired: bool,
            /// DPUs in the host's topology, whether or not their snapshots loaded.
            associated_dpus: i64,
            /// The host's profile says that it is never locked down.
            never_locked: bool,
            /// The host's network is the admin network.
            use_admin_network: bool,
            /// An operator has blocked all traffic of the host.
            quarantined: bool,
            /// A tenant had the host or a disk is new, and its disks have not been cleaned since.
            cleaning_due: bool,
            /// It was not taken over, and has neither been cleaned nor become `Ready` without the boot service.
            is_new: bool,
            /// An operator has turned the host off, and no operator has turned it on since. Its arms do not run meanwhile.
            kept_off: bool,
            /// The host is `kept_off`, but its BMC shows it as on.
            came_on: bool,
            /// Its BMC shows the host as off, although the controller has not turned it off.
            went_off: bool,
            /// It has been on offer to tenants, or was taken over from another system. A host that is still being set up or
            /// accepted has not.
            was_offered: bool,
            /// At the place `when_stuck`, why the host stays in its state. It is empty in all other decisions.
            stuck_reason: String,
            /// The site's work orders that were refused in the host's present state.
            refused_orders: Vec<String>,
            /// The site's steps that an operator has just passed for it, until the rules have noted that.
            passed_steps: Vec<String>,
        [Site]
            /// Managed SuperNICs are part of the host.
            supernics_managed: bool,
        [Bmc]
            /// The controller can log in to the BMC after a factory reset: it has a default password, not one on its label.
            factory_credentials_known: Reported<bool>,
        [Service("credentials")]
            /// A BIOS password has been set and its time recorded.
            bios_password_set: Reported<bool>,
        [Service("SuperNICs")]
            /// SuperNIC-class interfaces report their desired version.
            other_nics_synced: Reported<bool>,
            /// Every managed SuperNIC reports that it is unlocked.
            supernics_unlocked: Reported<bool>,
        [DiscoveryImage]
            /// The last cleanup report says that cleaning failed.
            cleanup_failed: bool,
            /// With `site.supernic_lock`: all SuperNICs have read as locked, and no key was handed out since.
            supernics_locked: bool,
            /// A SuperNIC may be locked with a key of the site.
            supernics_keyed: bool,
            /// The image has taken the order to clean, and its lease has not ended.
            cleaning_runs: bool,
        [Service("NIC monitoring")]
            /// The host's ASTRA NICs are enabled.
            astra_nics_enabled: Reported<bool>,
        [Service("site exploration")]
            /// DPF was chosen for this host.
            dpf_selected: Reported<bool>,
            /// The host was ingested through DPF.
            ingested_with_dpf: Reported<bool>,
        [Service("DPF")]
            /// Result of registering the host's DPU devices and node with DPF.
            dpf_registration: Reported<Answer>,
            /// Node labels are what this release expects.
            dpf_node_labels_current: Reported<bool>,
            /// DPF has not confirmed yet that the desired deployment fits.
            dpf_reprovision_check_pending: Reported<bool>,
    }
    raw {
        /// Last discovery report of the discovery image.
        discovered_at: Option<Micros>,
        /// Last reboot report.
        rebooted_at: Option<Micros>,
        /// Last cleanup report.
        cleaned_at: Option<Micros>,
        /// Last contact of the discovery image.
        scout_seen_at: Option<Micros>,
        /// Last restart or power cycle that the controller asked for.
        reboot_requested_at: Option<Micros>,
        /// Last request for its boot script.
        boot_requested_at: Option<Micros>,
        /// The oldest among the last reports of hardware monitors.
        monitored_at: Option<Micros>,
        /// It has DPUs, but the site has forgotten all of them.
        dpus_forgotten: bool,
        /// It has got a DPU since its setup, and has not been reset since.
        dpu_awaits_setup: bool,
        /// The names of the site's own work orders that are open, oldest first.
        open_site_orders: Vec<String>,
        /// The names of the open orders of the site that a service has taken.
        taken_site_orders: Vec<String>,
        /// When the lease ends under which a service has taken an order of the site that was then withdrawn.
        withdrawn_lease_until: Option<Micros>,
        /// The reason of each refused order, by its name.
        refusal_reasons: BTreeMap<String, String>,
    }
    derived {
        [DiscoveryImage]
            /// Discovery was reported after the current state was entered.
            discovered_since_state_change: Bool = after(s.host.discovered_at, s.state.since) => AfterState of discovered_at,
            /// A reboot was reported after the current state was entered.
            rebooted_since_state_change: Bool = after(s.host.rebooted_at, s.state.since) => AfterState of rebooted_at,
            /// A reboot was reported after the last restart that the controller asked for.
            rebooted_since_restart: Bool = after(s.host.rebooted_at, s.host.reboot_requested_at.unwrap_or(0)),
            /// A reboot was reported after the last power request of the controller, which can also be to turn it on.
            rebooted_since_power_request: Bool = after(s.host.rebooted_at, s.bmc.power_requested_at.unwrap_or(0)),
            /// Cleanup was reported after the current state was entered.
            cleaned_since_state_change: Bool = after(s.host.cleaned_at, s.state.since) => AfterState of cleaned_at,
            /// Discovery was reported after the recorded failure.
            discovered_since_failure: Bool = after(s.host.discovered_at, s.failure.at) => AfterFailure of discovered_at,
            /// Cleanup was reported after the recorded failure.
            cleaned_since_failure: Bool = after(s.host.cleaned_at, s.failure.at) => AfterFailure of cleaned_at,
            /// A reboot was reported after the host last asked for its boot script.
            rebooted_since_boot_request: Bool = after(s.host.rebooted_at, s.host.boot_requested_at.unwrap_or(0)),
            /// Time since the last contact of the discovery image.
            scout_age: Age(optional) = age(s.now, s.host.scout_seen_at) => Age of scout_seen_at,
        [Record]
            /// Time since the controller last asked for a restart.
            reboot_age: Age(optional) = age(s.now, s.host.reboot_requested_at) => Age of reboot_requested_at,
            /// It has asked for its boot script after the last restart that the controller asked for.
            boot_requested_since_restart: Bool = after(s.host.boot_requested_at, s.host.reboot_requested_at.unwrap_or(0)),
            /// Time since it last asked for its boot script.
            boot_request_age: Age(optional) = age(s.now, s.host.boot_requested_at) => Age of boot_requested_at,
            /// Time since the last report of the hardware monitor that has been silent longest.
            monitor_age: Age(optional) = age(s.now, s.host.monitored_at) => Age of monitored_at,
    }
}

impl Host {
    /// Returns what stands in an alert's message for the reason why this order was refused.
    pub(crate) fn refusal_mark(order: &str) -> String {
        format!("{{refusal of {order}}}")
    }

    /// Returns an alert's message with the reason in place of each [`Self::refusal_mark`].
    pub(crate) fn named_in(&self, message: String) -> String {
        let reasons = self.refusal_reasons.iter();
        reasons.fold(message, |message, (order, reason)| message.replace(&Self::refusal_mark(order), reason))
    }
}

words! {
    /// An answer.
    Answer {
        /// Yes.
        Yes = "yes",
        /// No.
        No = "no",
    }
}
