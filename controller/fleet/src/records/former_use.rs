//! The findings that say what a host's last use has left behind. They keep the host from its next tenant.

use super::{
    declaration::{End, Repair, Stored, Times},
    finding::FindingId,
    host_record::HostRecord,
    typed_finding::TypedFinding,
};

/// The host's disks can have a former tenant's data. The value may be null, as every fact of the rules may.
pub const CLEANING_DUE: TypedFinding<Option<bool>> = TypedFinding::declare(
    Stored::plain(FindingId::of(rules::Host::cleaning_due)),
    Repair::SetFlag,
    Times::None,
    End::Wipe,
);

/// The host is new to the site, so its disks can have a former owner's data.
pub(crate) const IS_NEW: TypedFinding<Option<bool>> =
    TypedFinding::declare(Stored::plain(FindingId::of(rules::Host::is_new)), Repair::SetFlag, Times::None, End::Wipe);

/// The tenant whose data the host's disks can have.
pub const FORMER_TENANT: TypedFinding<Option<String>> = TypedFinding::declare(
    Stored::plain(FindingId::of(rules::Tenancy::former_tenant)),
    Repair::Discard("the site's steps for that tenant's disks no longer apply to the host"),
    Times::None,
    End::Wipe,
);

/// The last tenant who has had the host.
pub const LAST_TENANT: TypedFinding<Option<String>> = TypedFinding::declare(
    Stored::plain(FindingId::of(rules::Tenancy::last_tenant)),
    Repair::Discard("the host counts as one that has never had a tenant"),
    Times::None,
    End::Machine,
);

/// The host was added as a new one, and has not been on offer since.
pub const NEVER_OFFERED: TypedFinding<bool> = TypedFinding::declare(
    Stored::plain(FindingId::named("steps.never_offered")),
    Repair::SetFlag,
    Times::None,
    End::Machine,
);

/// A tenant's system may run on the host. It outlasts the instance: only a restart or a power-off makes it false.
///
/// The controller's own quarantine is derived from it, so write it only with the store's `note_tenant_system` and
/// `end_tenant_system`, which give the host's network a new version if it needs one.
pub const TENANT_SYSTEM: TypedFinding<bool> =
    TypedFinding::declare(Stored::plain(FindingId::TENANT_SYSTEM), Repair::SetFlag, Times::None, End::Machine);

/// The accounts of the host's BMC have to be compared, after a tenant or after an operator's look at them.
pub const BMC_ACCOUNTS_DUE: TypedFinding<bool> =
    TypedFinding::declare(Stored::plain(FindingId::BMC_ACCOUNTS_DUE), Repair::SetFlag, Times::None, End::Machine);

/// A tenant of whom the database has no record may have reached the host's BMC, so its first reading is not trusted.
pub const BMC_EXPOSED: TypedFinding<bool> = TypedFinding::declare(
    Stored::plain(FindingId::named("bmc_accounts.exposed")),
    Repair::SetFlag,
    Times::None,
    End::Machine,
);

/// A site's order was withdrawn while a service had it. The service can be at work until this time, in microseconds.
pub const WITHDRAWN_LEASE: TypedFinding<u64> = TypedFinding::declare(
    Stored::plain(FindingId::WITHDRAWN_LEASE),
    Repair::Discard("a tenant can get the host at once: check before that no service is still at work on it"),
    Times::Deadline(|lease_end| lease_end),
    End::Deadline,
);

/// The site has forgotten a DPU of the host, so the host is not one without DPUs.
pub const DPU_FORGOTTEN: TypedFinding<bool> =
    TypedFinding::declare(Stored::plain(FindingId::DPU_FORGOTTEN), Repair::SetFlag, Times::None, End::Machine);

/// The host has got a DPU that has missed its setup, so that a tenant could take that DPU over. A reset ends this.
pub const DPU_AWAITS_SETUP: TypedFinding<bool> =
    TypedFinding::declare(Stored::plain(FindingId::named("setup.new_dpu")), Repair::SetFlag, Times::None, End::Machine);

/// The host has left management: no logins are stored for its BMCs.
pub const LOGINS_DELETED: TypedFinding<bool> =
    TypedFinding::declare(Stored::plain(FindingId::LOGINS_DELETED), Repair::SetFlag, Times::None, End::Machine);

impl HostRecord {
    /// True if the host has to be cleaned before it gets a tenant, or if the record of that cannot be read.
    #[must_use]
    pub fn is_cleaning_due(&self) -> bool {
        !matches!(CLEANING_DUE.read_or_default(self), Ok(None | Some(false)))
    }
}
