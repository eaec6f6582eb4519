//! [`Reports`] has the last report of each `fabric-agent`. It does no I/O.
//!
//! Each subnet manager has an agent, but only the master's can change the fabric and read all of it. If the last report
//! of any agent counted, a standby's would hide that the master has none.

use std::{
    sync::Arc,
    time::{Duration, Instant},
};

use proto::fabric::FabricStatus;
use types::Timestamp;

/// An agent that has not reported for this long counts as missing.
pub(super) const MAX_AGENT_SILENCE: Duration = Duration::from_secs(90);
/// The reports of this many agents are kept.
const MAX_AGENTS: usize = 16;

#[derive(Debug, Clone)]
pub(super) struct Report {
    pub(super) status: Arc<FabricStatus>,
    /// People are shown this time. It says nothing about the report's age, as the clock can be set.
    pub(super) at: Timestamp,
    heard: Instant,
}

impl Report {
    fn is_fresh(&self, now: Instant) -> bool {
        now.saturating_duration_since(self.heard) <= MAX_AGENT_SILENCE
    }
}

/// Returns true if the agent has found its own subnet manager in charge. The agents of UFM and of 0.4.0 do not say which
/// is theirs, and count as the master's.
pub(super) fn is_of_master(status: &FabricStatus) -> bool {
    status.own_ports.is_empty() || has_seen_as_master(status, status)
}

/// Returns true if `witness` has found the subnet manager of `agent` in charge.
fn has_seen_as_master(witness: &FabricStatus, agent: &FabricStatus) -> bool {
    let mut masters = witness.managers.iter().filter(|manager| manager.is_master);
    witness.is_read && masters.any(|master| agent.own_ports.contains(&master.guid))
}

/// The reports are in the order of their arrival.
#[derive(Debug, Clone, Default)]
pub(super) struct Reports(Vec<Report>);

impl Reports {
    /// Replaces the report of the agent with the same ports. A report that repeats the last one stays the same `Arc`.
    /// Returns true if it says something new.
    pub(super) fn take(&mut self, status: FabricStatus, at: Timestamp, heard: Instant) -> bool {
        let place = self.0.iter().position(|report| report.status.own_ports == status.own_ports);
        let same =
            place.map(|place| self.0.remove(place)).filter(|last| *last.status == status && last.is_fresh(heard));
        if self.0.len() == MAX_AGENTS {
            self.0.remove(0);
        }
        let is_new = same.is_none();
        self.0.push(Report { status: same.map_or_else(|| Arc::new(status), |last| last.status), at, heard });
        is_new
    }

    /// Returns the reports of the agents that are not silent, the newest first.
    pub(super) fn fresh(&self, now: Instant) -> Vec<&FabricStatus> {
        self.0.iter().rev().filter(|report| report.is_fresh(now)).map(|report| &*report.status).collect()
    }

    /// Returns the report that speaks for the fabric. That is the newest of an agent of the master, if there is one.
    pub(super) fn leading(&self, now: Instant) -> Option<&Report> {
        let fresh = || self.0.iter().filter(|report| report.is_fresh(now));
        let of_master = fresh().rfind(|report| is_of_master(&report.status));
        // A standby's good report must not hide that the master's agent cannot read the fabric.
        let of_named_master =
            || fresh().rfind(|report| fresh().any(|witness| has_seen_as_master(&witness.status, &report.status)));
        // The others do not take turns, because each change of the fault is stored with every host.
        let of_other = || fresh().max_by_key(|report| (report.status.is_read, &report.status.own_ports));
        of_master.or_else(of_named_master).or_else(of_other).or(self.0.last())
    }
}

#[cfg(test)]
pub(super) mod tests {
    use proto::fabric::SeenManager;

    use super::*;

    /// Returns a report of the agent on the port `own`. The first of `managers` is the master.
    pub(in crate::infiniband) fn status(own: u64, managers: &[u64]) -> FabricStatus {
        let seen = |guid: &u64| SeenManager { guid: *guid, lid: 7, is_master: *guid == managers[0], is_of_ufm: false };
        let managers = managers.iter().map(seen).collect();
        FabricStatus { own_ports: vec![own], managers, is_read: true, is_configured: true, ..Default::default() }
    }

    #[test]
    fn the_masters_agent_leads_also_while_it_cannot_read() {
        let now = Instant::now();
        let mut reports = Reports::default();
        reports.take(FabricStatus { is_read: false, ..status(1, &[]) }, Timestamp::now(), now);
        reports.take(status(2, &[1, 2]), Timestamp::now(), now);
        assert_eq!(reports.leading(now).unwrap().status.own_ports, [1]);
    }

    #[test]
    fn the_masters_agent_leads_until_it_is_silent_or_another_takes_over() {
        let start = Instant::now();
        let later = start + MAX_AGENT_SILENCE;
        let leader = |reports: &Reports, now| reports.leading(now).unwrap().status.own_ports[0];
        let mut reports = Reports::default();
        assert!(reports.take(status(1, &[1, 2]), Timestamp::now(), start));
        assert!(reports.take(status(2, &[1, 2]), Timestamp::now(), start));
        assert!(!reports.take(status(2, &[1, 2]), Timestamp::now(), later));
        assert_eq!(leader(&reports, later), 1);
        assert_eq!(leader(&reports, later + Duration::from_secs(1)), 2);
        reports.take(status(2, &[2]), Timestamp::now(), later);
        assert_eq!(leader(&reports, later), 2);
    }
}
