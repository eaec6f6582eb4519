//! Facts about a machine that a BMC or a service has reported.

use rules::FactId;
use serde_json::Value;
use types::Timestamp;

/// Id of a finding: a fact that rules read, or something that only the controller needs.
///
/// Add no constant here. A new finding gets its name from its declaration, with `TypedFinding::declare`.
#[derive(Debug, Clone, Copy, PartialEq, Eq)]
pub struct FindingId(&'static str);

impl FindingId {
    /// Whether a stored name is the controller's own note of what it has requested of a BMC.
    pub fn is_request(name: &str) -> bool {
        name.starts_with("requested.")
    }

    /// A machine was told to restart, or lost power.
    pub const RESTART: Self = Self("requested.restart");
    /// The newest restart in a BMC's event log before the host was last told to restart.
    pub const LOGGED_BEFORE: Self = Self("requested.logged_before");
    /// The newest restart in a BMC's event log.
    pub const LOGGED_RESTART: Self = Self("observed.logged_restart");
    /// A BMC was told to restart.
    pub const BMC_RESET: Self = Self("requested.bmc_reset");
    /// The host's lockdown may have been opened for an action, and has to be restored.
    pub const RELOCK: Self = Self("requested.relock");
    /// A machine was reset for new firmware of a component.
    pub const COMPONENT_RESET: Self = Self("requested.component_reset");
    /// How far the boot service has come with the instance's operating system.
    pub const OS_INSTALLATION: Self = Self("requested.os_installation");
    /// Path of the BMC's task that installs an image.
    pub const INSTALL_TASK: Self = Self("requested.install_task");
    /// Version of the installed image before another one was requested; null if the BMC does not report it.
    pub const IMAGE_BEFORE: Self = Self("requested.image_before");
    /// Id of the last installation of a DPU that the controller has begun.
    pub const DPU_INSTALLATION: Self = Self("requested.installation");
    /// Id of the installation whose bundle a DPU's BMC has last requested.
    pub const BUNDLE_REQUEST: Self = Self("observed.bundle_request");
    /// Ids of machines whose BMCs are at factory settings.
    pub const FACTORY_RESET: Self = Self("requested.factory_reset");
    /// MAC addresses whose DHCP requests were refused, each with the time in microseconds.
    pub const DHCP_ACKNOWLEDGED: Self = Self("acknowledged.dhcp");
    /// An operator has asked for a retry of the host's failed actions at BMCs.
    pub const BMC_RETRY: Self = Self("requested.bmc_retry");
    /// What the boot service last answered a host: a boot target, or why it has none.
    pub const BOOT_REQUEST: Self = Self("boot.request");
    /// Hash of the token with which a host's discovery image can enrol.
    pub const BOOT_TOKEN: Self = Self("boot.token");
    /// Serial number of the certificate that a host's discovery image has enrolled for.
    pub const IMAGE_CERTIFICATE: Self = Self("boot.image_certificate");
    /// The disk that an installation of the host's instance has last begun to write, as JSON text.
    pub const SYSTEM_DISK: Self = Self("boot.system_disk");
    /// The attempt whose installed system has no cloud-init, and never calls home.
    pub const SILENT_SYSTEM: Self = Self("boot.silent_system");
    /// No system of the host's instance has been installed or started yet.
    pub const NO_SYSTEM_YET: Self = Self("boot.no_system_yet");
    /// The site has forgotten a DPU of the host, so the host is not one without DPUs.
    pub const DPU_FORGOTTEN: Self = Self("forgotten.dpu");
    /// The host has left management: no logins are stored for its BMCs.
    pub const LOGINS_DELETED: Self = Self("deleted.logins");
    /// The current step of a host's or DPU's firmware update.
    pub const FIRMWARE_STEP: Self = Self("requested.firmware_step");
    /// Path of the BMC's firmware update task; null until the BMC has accepted the image.
    pub const FIRMWARE_TASK: Self = Self("requested.firmware_task");
    /// The firmware files that a machine's BMC was last sent.
    pub const FIRMWARE_SENT: Self = Self("requested.firmware_sent");
    /// The host was restarted for the new firmware that the value names. A release ends this finding.
    pub const FIRMWARE_RESTART: Self = Self("requested.firmware_restart");
    /// When the host entered the state in which the firmware inventory was last read.
    pub const FIRMWARE_READ: Self = Self("observed.firmware_read");
    /// Why the last read from a BMC failed; null if it succeeded.
    pub const BMC_FAULT: Self = Self("observed.bmc_fault");
    /// BIOS settings with wrong values.
    pub const BIOS_DIFFERENCES: Self = Self("observed.bios_differences");
    /// Those that were wrong before the last setup of a host's BIOS.
    pub const BIOS_DIFFERENCES_BEFORE: Self = Self("requested.bios_differences_before");
    /// When a machine was last reset, as its BMC reports it.
    pub const LAST_RESET: Self = Self("observed.last_reset");
    /// Version of a BMC's own firmware.
    pub const BMC_FIRMWARE: Self = Self("observed.firmware");
    /// MACs of a machine's NICs, as its BMC lists them.
    pub const NIC_MACS: Self = Self("observed.nic_macs");
    /// The summary of a host's hardware inventory, as JSON text.
    pub const HARDWARE: Self = Self("inventory.summary");
    /// What a host's BMC says is wrong with its parts, as JSON text.
    pub const PART_FAULTS: Self = Self("hardware_health.faults");
    /// A host's BMC could not be read since this finding's time, and why.
    pub const SENSORS_UNREAD: Self = Self("hardware_health.unread");
    /// How many hosts in a host's rack have a leak.
    pub const RACK_LEAKS: Self = Self("hardware_health.rack_leaks");
    /// How a host's firmware compares with the catalogue, as JSON text.
    pub const FIRMWARE_STANDING: Self = Self("catalogue.standing");
    /// The failed updates of a host that an operator has resumed after.
    pub const FIRMWARE_EXCUSED: Self = Self("catalogue.excused");
    /// When the host's instance was allocated, in microseconds by the usage clock, if the instance says otherwise.
    pub const USAGE_START: Self = Self("usage.start");
    /// When its release was requested, in the same way.
    pub const USAGE_END: Self = Self("usage.end");
    /// The value is a network version that was made while the clock was ahead. This finding has its corrected time.
    pub const NETWORK_CHANGE: Self = Self("clock.network_change");
    /// Somebody has opened a host's console or read its tenant's log.
    pub const CONSOLE_USED: Self = Self("console.used");
    /// A controller has a session for a host's console at its BMC, or has ended without closing it.
    pub const CONSOLE_SESSION: Self = Self("console.session");
    /// A host's InfiniBand ports, as JSON text.
    pub const IB_PORTS: Self = Self("fabric.ports");
    /// Secure boot of a host.
    pub const SECURE_BOOT: Self = Self("observed.secure_boot");
    /// What a machine's BMC has shown of which machine it is.
    pub const BMC_IDENTITY: Self = Self("identity.known");
    /// Why a machine's BMC may be that of another machine.
    pub const BMC_DOUBT: Self = Self("identity.doubt");
    /// The host's tenant has begun to use it, and what has been requested since.
    pub const TENANCY: Self = Self("interlock.tenancy");
    /// What an operator has let through an interlock.
    pub const PASS: Self = Self("interlock.pass");
    /// An operator has asked that the host goes back to the state in which its tenant had it.
    pub const RETURN: Self = Self("interlock.return");
    /// Whether the database is believed about the host: a [`DatabaseTrust`](super::DatabaseTrust).
    pub const VOUCHED: Self = Self("interlock.vouched");
    /// The host may be retired: that was requested, counted against the budget, or let through.
    pub const RETIREMENT: Self = Self("interlock.retirement");
    /// Periodic work on the host has waited for its turn since this finding's time.
    pub const PERIODIC_WORK_DUE: Self = Self("periodic_work.due");
    /// The host has an update slot for periodic work. The value is the number of the state's version at the grant.
    pub const PERIODIC_WORK_SLOT: Self = Self("periodic_work.slot");
    /// An operator has turned the host off, and it has to stay so.
    pub const OFF_BY_OPERATOR: Self = Self("power.off_by_operator");
    /// The tenant has stopped the host's instance.
    pub const OFF_BY_TENANT: Self = Self("power.off_by_tenant");
    /// The host's power is read with its sensors, or was until this finding's time.
    pub const POWER_WATCH: Self = Self("power.watch");
    /// A site's order was withdrawn while a service had it. The value is the end of that lease, in microseconds.
    pub const WITHDRAWN_LEASE: Self = Self("work.withdrawn_lease");
    /// A rollout has reached the host, and how its DPUs were before.
    pub const ROLLOUT: Self = Self("rollout.reached");
    /// A tenant's system may run on the host. A restart or a power-off by the rules makes it false.
    pub const TENANT_SYSTEM: Self = Self("interlock.tenant_system");
    /// The accounts of the host's BMC have to be compared, after a tenant or after an operator's look at them.
    pub const BMC_ACCOUNTS_DUE: Self = Self("interlock.bmc_accounts_due");
    /// A restore has lost whether the host was handed over. The value is true if the backup had it on the admin network.
    pub const LOST_HAND_OVER: Self = Self("interlock.lost_hand_over");
    /// The host's quarantine is meant for its fenced DPUs, too.
    pub const FENCED_QUARANTINE: Self = Self("interlock.fenced_quarantine");
    /// The host's DPUs have served another instance than the one that a restored database has on it.
    pub const OTHER_INSTANCE: Self = Self("interlock.other_instance");
    /// Whether a DPU's operating system is running, as its BMC reports it.
    pub const OS_RUNNING: Self = Self("observed.os_running");

    /// The id of a [`TypedFinding`](super::TypedFinding).
    pub(super) const fn named(name: &'static str) -> Self {
        Self(name)
    }

    /// As it is stored.
    #[must_use]
    pub const fn name(self) -> &'static str {
        self.0
    }

    /// The id of a fact. A constant function, unlike `From`.
    #[must_use]
    pub const fn of(fact: FactId) -> Self {
        Self(fact.name())
    }
}

impl From<FactId> for FindingId {
    fn from(fact: FactId) -> Self {
        Self::of(fact)
    }
}

/// What an action or an observer found out about a host or DPU, e.g. its power state.
#[derive(Debug, Clone, PartialEq)]
pub struct Finding {
    /// Name, e.g. `bmc.power`. Schema 5 can have one that no longer exists.
    pub name: String,
    /// What was found.
    pub value: Value,
    /// When.
    pub at: Timestamp,
}

/// The only key in the value of a finding whose stored text is not JSON.
const MALFORMED: &str = "$malformed";

impl Finding {
    /// Returns the finding of a row whose text is not JSON, so that one such row does not make the site unreadable.
    #[must_use]
    pub fn malformed(name: String, text: &str, at: Timestamp) -> Self {
        Self { name, value: serde_json::json!({ MALFORMED: text }), at }
    }

    /// True if the stored text is not JSON.
    #[must_use]
    pub fn is_malformed(&self) -> bool {
        self.value.get(MALFORMED).is_some()
    }

    /// A finding of this release.
    pub fn new(id: impl Into<FindingId>, value: impl Into<Value>, at: Timestamp) -> Self {
        Self { name: id.into().name().to_owned(), value: value.into(), at }
    }

    /// Whether it has this id.
    pub fn is(&self, id: impl Into<FindingId>) -> bool {
        self.name == id.into().name()
    }
}
