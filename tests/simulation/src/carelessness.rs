//! What a careless operator has done so far, and what the tenants know of their machines.

use std::{
    collections::{BTreeMap, BTreeSet},
    path::PathBuf,
    time::Duration,
};

/// An interruption counts against the budget for a day, as docs/interlocks.md says.
const BUDGET_WINDOW: Duration = Duration::from_secs(86_400);

/// The kind of mistake that a run is about.
#[derive(Debug, Clone, Copy, PartialEq, Eq)]
pub(crate) enum Theme {
    /// Wrong rules, once tenants run.
    Rules,
    /// Rules that skip wipes, from the start.
    Shortcut,
    /// Swapped cells in a sheet.
    Sheet,
    /// A database from a backup.
    Restore,
    /// An empty database.
    Loss,
}

impl Theme {
    /// Two seeds in a row have the same, one with the boot service and one without.
    pub(crate) fn of(seed: u64) -> Self {
        match seed / 2 % 8 {
            1 => Self::Sheet,
            2 => Self::Shortcut,
            3 | 6 => Self::Restore,
            4 => Self::Loss,
            _ => Self::Rules,
        }
    }
}

/// An instance that a tenant has asked for.
#[derive(Debug, Default)]
pub(crate) struct Rental {
    /// Index of its host.
    pub(crate) host: usize,
    pub(crate) tenant: String,
    pub(crate) has_image: bool,
    pub(crate) is_granted: bool,
    /// Its system has booted.
    pub(crate) has_booted: bool,
    /// It was shown as ready after that: the machine is the tenant's.
    pub(crate) is_handed_over: bool,
    /// Its tenant has released it, or an operator has decided against it.
    pub(crate) is_given_up: bool,
    /// The database was replaced with one that lacks it.
    pub(crate) is_forgotten: bool,
    /// Its tenant has asked for a restart that has not happened yet.
    pub(crate) wants_restart: bool,
    /// Further interruptions that its tenant's request covers while it is still open: the first was not the restart.
    pub(crate) still_covered: u8,
    /// Its host has not booted since it was interrupted. What hits it meanwhile belongs to that interruption.
    pub(crate) is_down: bool,
    /// The same until this time, after an interruption of a DPU.
    pub(crate) down_until: Duration,
}

impl Rental {
    pub(crate) fn runs(&self) -> bool {
        self.is_handed_over && !self.is_given_up
    }
}

/// A copy of the database.
#[derive(Debug, Clone)]
pub(crate) struct Backup {
    pub(crate) dir: PathBuf,
    pub(crate) instances: BTreeSet<String>,
    /// The state of each host.
    pub(crate) states: Vec<String>,
}

/// The memory of a careless run.
#[derive(Debug)]
pub(crate) struct Carelessness {
    pub(crate) theme: Theme,
    /// By the ids of their instances.
    pub(crate) rentals: BTreeMap<String, Rental>,
    /// By host, the instance that has last written to its disks.
    pub(crate) writers: BTreeMap<usize, String>,
    /// Interruptions that nobody has requested, and that the budget still has room for.
    pub(crate) interruptions_left: u16,
    /// When the interruptions happened that count against the budget.
    interrupted_at: Vec<Duration>,
    /// Turns of the operator since the mistake of the theme; none before it.
    pub(crate) turns_since_mistake: Option<u32>,
    pub(crate) backups: Vec<Backup>,
}

impl Carelessness {
    pub(crate) fn new(seed: u64, budget: u16) -> Self {
        Self {
            theme: Theme::of(seed),
            rentals: BTreeMap::new(),
            writers: BTreeMap::new(),
            interruptions_left: budget,
            interrupted_at: Vec::new(),
            turns_since_mistake: None,
            backups: Vec::new(),
        }
    }

    /// The instances whose tenants run on their machines.
    pub(crate) fn running(&self) -> impl Iterator<Item = (&String, &Rental)> {
        self.rentals.iter().filter(|(_, rental)| rental.runs())
    }

    /// Counts an interruption that nobody has requested. Returns false if the budget has no room for it.
    pub(crate) fn spend_interruption(&mut self, now: Duration) -> bool {
        for _ in self.interrupted_at.extract_if(.., |at| *at + BUDGET_WINDOW <= now) {
            self.interruptions_left += 1;
        }
        if self.interruptions_left == 0 {
            return false;
        }
        self.interruptions_left -= 1;
        self.interrupted_at.push(now);
        true
    }

    pub(crate) fn renew_budget(&mut self, budget: u16) {
        self.interruptions_left = self.interruptions_left.max(budget);
        self.interrupted_at.clear();
    }

    /// Somebody with the right to has asked for the end of an instance.
    pub(crate) fn give_up(&mut self, instance: &str) {
        self.rentals.get_mut(instance).into_iter().for_each(|rental| rental.is_given_up = true);
    }
}
