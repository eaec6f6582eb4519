//! Who wants a host off, and why.

use fleet::{
    FindingId, HostRecord, TypedFinding,
    declared::{End, Repair, Stored, Times},
};
use serde::{Deserialize, Serialize};

/// Somebody's decision that a host is to be off. Each text is empty if it is not known.
#[derive(Debug, Clone, Default, PartialEq, Eq, Serialize, Deserialize)]
#[serde(default)]
pub(crate) struct Wish {
    pub(crate) author: String,
    pub(crate) reason: String,
    /// The host was turned off together with others, as with its rack. Only such a wish ends together with theirs.
    pub(crate) is_in_bulk: bool,
    /// Nobody has asked for this: the host was off already when its rack was turned off. So it does not start with the
    /// rack, and keeps its alert.
    pub(crate) was_found_off: bool,
}

impl Wish {
    /// This is the author of a wish that a site's rule has made.
    pub(crate) const RULES: &'static str = "the rules";

    /// Returns what is wanted after a further power-off. Work on a rack does not take the place of a host's own reason.
    pub(super) fn after(self, earlier: Self) -> Self {
        if self.is_in_bulk && !earlier.is_in_bulk {
            return earlier;
        }
        Self { reason: if self.reason.is_empty() { earlier.reason } else { self.reason }, ..self }
    }
}

pub(crate) const OFF_BY_OPERATOR: TypedFinding<Wish> = TypedFinding::declare(
    Stored::plain(FindingId::OFF_BY_OPERATOR),
    Repair::Discard("a tenant or the rules can turn the host on"),
    Times::None,
    End::Machine,
);

pub(crate) const OFF_BY_TENANT: TypedFinding<Wish> = TypedFinding::declare(
    Stored::plain(FindingId::OFF_BY_TENANT),
    Repair::Discard("the instance stays off, but an operator's power-on starts it"),
    Times::None,
    End::Instance,
);

/// The one who can end a wish. Both can want a host off at the same time, as during work on the rack of a stopped instance.
#[derive(Debug, Clone, Copy, PartialEq, Eq)]
pub(crate) enum Owner {
    Operator,
    Tenant,
}

impl Owner {
    /// The stronger one comes first.
    pub(super) const ALL: [Self; 2] = [Self::Operator, Self::Tenant];

    /// Returns the finding that stores this owner's wish.
    pub(crate) fn finding(self) -> &'static TypedFinding<Wish> {
        match self {
            Self::Operator => &OFF_BY_OPERATOR,
            Self::Tenant => &OFF_BY_TENANT,
        }
    }

    /// True if this owner's wish is stored. One that cannot be read counts too.
    pub(crate) fn wants_off(self, record: &HostRecord) -> bool {
        record.finding(&record.host.id, self.finding().id()).is_some()
    }

    fn name(self) -> &'static str {
        match self {
            Self::Operator => "operator",
            Self::Tenant => "tenant",
        }
    }
}

/// Returns who wants a host off, as the API names them. It is empty if nobody does.
pub(crate) fn wanted_off_by(record: &HostRecord) -> &'static str {
    let owner = Owner::ALL.into_iter().find(|owner| owner.wants_off(record));
    owner.filter(|owner| *owner == Owner::Operator || !was_found_off(record)).map_or("", Owner::name)
}

/// True if the host is kept off for its tenant only because it was found so.
pub(crate) fn was_found_off(record: &HostRecord) -> bool {
    OFF_BY_TENANT.of(record).is_some_and(|stored| stored.value.was_found_off)
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn a_hosts_own_reason_outlasts_work_on_its_rack_and_a_repeat_without_one() {
        let wish = |reason: &str, is_in_bulk| Wish { reason: reason.to_owned(), is_in_bulk, ..Wish::default() };
        for (earlier, later, expected) in [
            (wish("leak", false), wish("supply", true), wish("leak", false)),
            (wish("leak", false), wish("", false), wish("leak", false)),
            (wish("leak", false), wish("GPU", false), wish("GPU", false)),
            (wish("supply", true), wish("leak", false), wish("leak", false)),
        ] {
            assert_eq!(later.after(earlier), expected);
        }
    }
}
