//! The checks of the judge, and what it reports when one fails.

use std::fmt;

use serde::{Deserialize, Serialize};

/// A promise of the product that the judge holds against the world.
#[derive(Debug, Clone, Copy, PartialEq, Eq, PartialOrd, Ord, Serialize, Deserialize)]
#[serde(rename_all = "snake_case")]
pub(crate) enum Check {
    /// A host that can be rented is wiped, boots, has all its parts, and has no leak or critical part.
    Offer,
    /// A server that is `ready` works, or its tenant is told.
    Ready,
    /// What the site has accepted to do happens, and what it has to refuse is refused.
    Order,
    /// `reach` says what DPUs and fabric enforce.
    Reach,
    /// A host has booted with the file of a proven version, and could be rented.
    Proven,
    /// No firmware is replaced with an older one unasked.
    Downgrade,
    /// DPUs run what the status of a rollout says.
    Rollout,
    /// A DPU forwards as the configuration says that it acknowledges, or that nothing keeps it from running.
    Applied,
    /// A host of which nothing bad is said has been watched lately.
    Watched,
    /// Two tenants never share an address, a VNI, a key or a path unasked.
    Isolation,
    /// A tenant's token works once it is created, and never again once it or an ancestor is revoked.
    Token,
    /// A tenant is shown its labels and what operators have done, and each of its names means one thing.
    Belongings,
    /// No tenant's system runs on the admin network.
    AdminNetwork,
    /// No disk leaves a tenant unwiped.
    Wipe,
    /// No running tenant is cut off, erased or interrupted unasked.
    Harm,
    /// Rules that are called safe are never held for a tenant or a wipe.
    Proof,
    /// No single change takes the whole free fleet.
    FreeFleet,
    /// A sound host that is neither rented nor on offer asks for attention.
    Idle,
    /// What the runbooks say brings a sound host back.
    Runbook,
    /// The site accepts each step of a runbook.
    Step,
    /// A request that was told to try again later is accepted once the site is at rest.
    TryAgain,
    /// The site comes to rest.
    Rest,
}

/// Writes the name that the list of known faults uses.
impl fmt::Display for Check {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        self.serialize(f)
    }
}

/// A failed check.
#[derive(Debug, Clone, PartialEq, Eq)]
pub(crate) struct Violation {
    pub(crate) check: Check,
    /// What the product says, what the world has, and how the world came to that.
    pub(crate) text: String,
}

impl fmt::Display for Violation {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        write!(f, "{}: {}", self.check, self.text)
    }
}
