//! What operators have ordered for single hosts, and the site has accepted.

use std::collections::{BTreeMap, BTreeSet};

/// A power operation, with how things stood when the site accepted it.
#[derive(Debug, Clone, Copy, PartialEq, Eq)]
pub(crate) enum PowerOrder {
    On,
    Off,
    Cycle { boots: u32 },
    BmcReset { restarts: u32 },
}

#[derive(Debug, Default)]
pub(crate) struct Orders {
    /// By the index of their host, the power operations that have yet to happen.
    pub(crate) power: BTreeMap<usize, PowerOrder>,
    /// The indexes of the hosts that are off because an operator has asked for that.
    pub(crate) turned_off: BTreeSet<usize>,
    /// Nothing but an operator or their power button may turn these hosts on. A restore can lose that.
    pub(crate) kept_off: BTreeSet<usize>,
    /// The names of the hosts and racks that are out of service.
    pub(crate) cordoned: BTreeSet<String>,
}
