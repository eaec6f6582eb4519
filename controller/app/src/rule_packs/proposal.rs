//! A submitted pack, and what becomes of it.

use fleet::SiteCache;
use rules::RuleSet;
use store::PackFile;

use super::{
    choice::stranded,
    difference::{Changed, Reworded},
    share::HostCount,
};

/// A pack to activate.
#[derive(Debug, Clone, Default)]
pub struct Proposal {
    /// Its files, tests included.
    pub files: Vec<PackFile>,
    /// Only report what would happen.
    pub dry_run: bool,
    /// Activate it regardless of how many decisions it changes.
    pub force: bool,
    /// Start of the hash of the pack that has to be active, unless this one is; empty for any. After a `+`, the
    /// same for its [`tests_digest`].
    pub onto: String,
}

/// Result of a proposal.
#[derive(Debug, Clone, Default, PartialEq, Eq)]
pub struct Verdict {
    /// Whether it was activated.
    pub applied: bool,
    /// Content hash; empty if it has errors.
    pub hash: String,
    /// Number of hosts that it was evaluated for.
    pub hosts_evaluated: u32,
    /// Those of them that have an instance.
    pub tenant_hosts_evaluated: u32,
    /// What it decides differently, by host and aspect.
    pub changes: Vec<Changed>,
    /// Reasons that it only words differently.
    pub reworded: Vec<Reworded>,
    /// Names and states of hosts whose state it lacks.
    pub stranded: Vec<(String, String)>,
    /// Its errors, formatted.
    pub faults: Vec<String>,
    /// Why it was refused, if it was.
    pub refusal: Option<String>,
    /// Why it needs `force`.
    pub objection: Option<String>,
    /// Places where hosts wait because the configuration does not set what the rules read there.
    pub warnings: Vec<String>,
    /// Names of the hosts that get it first, if it is tried as a canary.
    pub canary_hosts: Vec<String>,
    /// Of a dry run: what it changes for any host, also one that the site does not have.
    pub consequences: Vec<String>,
}

impl Verdict {
    /// Number of hosts that have a change, and of those among them that have an instance.
    #[must_use]
    pub fn changed_hosts(&self) -> (u32, u32) {
        let hosts = self.changes.chunk_by(|one, other| one.host == other.host);
        let count = HostCount::of(hosts.map(|changes| changes.iter().any(|change| change.has_tenant)));
        (count.all, count.of_tenants)
    }
}

/// Names and states of hosts whose state a pack lacks.
pub(super) type Stranded = Vec<(String, String)>;

pub(super) fn stranded_by(site: &SiteCache, rules: &RuleSet) -> Stranded {
    site.after("").filter_map(|record| stranded(&record, rules)).collect()
}

pub(super) fn lacking(stranded: &[(String, String)]) -> String {
    let noun = if stranded.len() == 1 { "host is in a state" } else { "hosts are in states" };
    format!("{} {noun} that the pack lacks", stranded.len())
}
