//! Says whose a host is. The interlocks ask this one reader, instead of combining the findings themselves.
//!
//! **Invariant.** A record that cannot be read never makes a host look freer than it may be.
//!
//! **The failure that this prevents.** Five findings and the instance each say a part of the answer. Code that combined
//! them in its own way could overlook one, and take a tenant's host for a free one.
//!
//! [`Possession`] is what the database says. [`Custody`] adds whether the database can be believed.

use fleet::{
    FindingId, HostRecord, TENANT_SYSTEM, TypedFinding,
    declared::{End, Repair, Stored, Times},
};
use rules::{Consent, Purpose, Snapshot};
use types::Timestamp;

use super::{
    tenancy::{Tenancy, is_on_tenant_network},
    unknown_tenant::{Doubt, unknown_tenant_risk},
};

/// A restore has lost whether the host was handed over. The value is true if the backup had it on the admin network.
pub(super) const LOST_HAND_OVER: TypedFinding<bool> = TypedFinding::declare(
    Stored::plain(FindingId::LOST_HAND_OVER),
    Repair::StoreFalse("the host stays on its tenant's network, and is held until you say whether the tenant has it"),
    Times::None,
    End::Instance,
);

/// Whose a host is, as far as the site can know.
#[derive(Debug, Clone, PartialEq, Eq)]
pub(crate) enum Custody {
    /// The host may have a tenant that the database does not know.
    Unknown(Doubt),
    /// The database is right about the host.
    Known(Possession),
}

/// Whose a host is, according to the database.
#[derive(Debug, Clone, Copy, PartialEq, Eq)]
pub(crate) enum Possession {
    /// No tenant has the host, and none has left anything on it.
    Site,
    /// The instance is gone, but the disks are not wiped, or its system may still run, or both.
    FormerTenant { system_may_run: bool },
    /// The host has an instance. A released instance stays until the host has left its network.
    Tenant { stage: Stage, is_released: bool, system_may_run: bool },
}

/// How far a host has come on the way to its tenant.
#[derive(Debug, Clone, Copy, PartialEq, Eq)]
pub(crate) enum Stage {
    /// The host is still on the admin network, and the tenant has never used it.
    Promised,
    /// The host is on its tenant's network, but the rules have not shown it as in use yet.
    HandingOver,
    /// The tenant has begun to use the host, and has agreed to this much since.
    InUse(Consent),
    /// A restore has lost whether a hand-over has finished. `consent` is set if the tenant had used the host before that
    /// hand-over, as in an update.
    LostHandOver { was_on_admin_network: bool, consent: Option<Consent> },
}

impl Custody {
    /// Reads whose a host is. `undeclared_since` is set if the database began empty and nobody has declared the site new.
    pub(crate) fn of(record: &HostRecord, undeclared_since: Option<Timestamp>) -> Self {
        match unknown_tenant_risk(record, undeclared_since) {
            Some(doubt) => Self::Unknown(doubt),
            None => Self::Known(Possession::of(record)),
        }
    }

    /// True if the site cannot tell whether a tenant uses the host.
    pub(crate) fn is_uncertain(&self) -> bool {
        match self {
            Self::Unknown(_) => true,
            Self::Known(possession) => possession.has_lost_hand_over(),
        }
    }
}

impl Possession {
    /// Reads what the database says, also if it may be out of date.
    pub(crate) fn of(record: &HostRecord) -> Self {
        let system_may_run = TENANT_SYSTEM.is_set(record);
        match &record.instance {
            Some(instance) => {
                let is_released = instance.deletion_requested_at.is_some();
                Self::Tenant { stage: Stage::of(record), is_released, system_may_run }
            }
            None if system_may_run || record.is_cleaning_due() => Self::FormerTenant { system_may_run },
            None => Self::Site,
        }
    }

    /// True if the host's disks can have data of its present tenant.
    pub(crate) fn is_handed_over(self) -> bool {
        matches!(self, Self::Tenant { stage, .. } if stage != Stage::Promised)
    }

    /// True if a tenant has begun to use the host, and has not released it.
    pub(crate) fn is_in_use(self) -> bool {
        matches!(self, Self::Tenant { stage, is_released: false, .. } if stage.consent().is_some())
    }

    /// True if a restore has lost whether the host was handed over.
    pub(crate) fn has_lost_hand_over(self) -> bool {
        matches!(self, Self::Tenant { stage: Stage::LostHandOver { .. }, .. })
    }
}

impl Stage {
    fn of(record: &HostRecord) -> Self {
        let consent = match Tenancy::for_host(record) {
            Ok(Some(tenancy)) => Some(tenancy.consent),
            Ok(None) if !is_plainly_in_use(record) => None,
            Ok(None) | Err(_) => Some(Consent::Nothing),
        };
        match (LOST_HAND_OVER.read(record), consent) {
            (Ok(Some(lost)), _) => Self::LostHandOver { was_on_admin_network: lost.value, consent },
            (Err(_), _) => Self::LostHandOver { was_on_admin_network: false, consent },
            (Ok(None), Some(consent)) => Self::InUse(consent),
            (Ok(None), None) if record.host.use_admin_network => Self::Promised,
            (Ok(None), None) => Self::HandingOver,
        }
    }

    /// Returns what the tenant has agreed to, or `None` if it has not begun to use the host.
    pub(super) fn consent(self) -> Option<Consent> {
        match self {
            Self::Promised | Self::HandingOver => None,
            Self::InUse(consent) => Some(consent),
            Self::LostHandOver { consent, .. } => consent,
        }
    }
}

/// True if the host is in use even if the reconciler has yet to store that: its state has the name under which the
/// shipped packs give a host to its tenant. That name counts whatever a pack declares.
fn is_plainly_in_use(record: &HostRecord) -> bool {
    is_on_tenant_network(record) && Purpose::InUse.is_default_of(record.life.state.as_str())
}

/// True if the host is on its tenant's network, and the site's image may have given way to the tenant's system.
pub(crate) fn may_have_booted_for_tenant(record: &HostRecord) -> bool {
    let Possession::Tenant { stage, system_may_run, .. } = Possession::of(record) else { return false };
    let is_restarted = record.started_at().is_some_and(|at| at >= record.network_changed_at());
    !record.host.use_admin_network && (is_restarted || system_may_run || stage.consent().is_some())
}

/// Returns whose the host is, as facts for the rules. `snapshot` has all other facts of the host.
pub(crate) fn tenancy_facts(record: &HostRecord, snapshot: &Snapshot) -> rules::Tenancy {
    let mut facts = rules::Tenancy::default();
    if snapshot.host.cleaning_due {
        facts.former_tenant = fleet::FORMER_TENANT.of(record).and_then(|found| found.value).unwrap_or_default();
    }
    // Releases before 0.7.0 have stored only the former tenant.
    let last_tenant = fleet::LAST_TENANT.of(record).and_then(|found| found.value);
    facts.last_tenant = last_tenant.unwrap_or_else(|| facts.former_tenant.clone());
    match Possession::of(record) {
        Possession::Site => {}
        Possession::FormerTenant { system_may_run } => {
            facts.former_system_may_run = snapshot.host.cleaning_due && system_may_run;
        }
        Possession::Tenant { stage, is_released, system_may_run } => {
            facts.in_use = stage.consent().is_some();
            facts.system_may_run = system_may_run;
            facts.restarted = facts.in_use || is_restarted_for_tenant(record, snapshot);
            if !is_released {
                facts.consent = stage.consent().unwrap_or(Consent::Nothing);
                if !record.requests.is_empty() {
                    facts.consent = facts.consent.max(Consent::of_open_requests(snapshot));
                }
            }
        }
    }
    facts
}

fn is_restarted_for_tenant(record: &HostRecord, snapshot: &Snapshot) -> bool {
    let Some(instance) = &record.instance else { return false };
    let last_restart = snapshot.host.reboot_requested_at.max(snapshot.bmc.power_requested_at);
    !record.host.use_admin_network && last_restart >= Some(instance.created_at.micros())
}
