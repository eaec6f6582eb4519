//! Remembers which hosts have changed lately, so that a count over all hosts has to look only at these again.

use std::collections::VecDeque;

use proto::MachineId;

/// This many changes are remembered. A reader that has missed more has to look at all hosts.
const KEPT: usize = 1 << 15;

/// A position in the sequence of one cache's changes of hosts.
#[derive(Debug, Clone, Copy, PartialEq, Eq)]
pub struct HostCursor {
    cache: uuid::Uuid,
    changes: u64,
}

#[derive(Debug)]
pub(super) struct RecentHosts {
    end: HostCursor,
    /// The newest change comes first.
    hosts: VecDeque<MachineId>,
}

impl Default for RecentHosts {
    fn default() -> Self {
        Self { end: HostCursor { cache: uuid::Uuid::new_v4(), changes: 0 }, hosts: VecDeque::new() }
    }
}

impl RecentHosts {
    pub(super) fn add(&mut self, host: &MachineId) {
        self.hosts.truncate(KEPT - 1);
        self.hosts.push_front(host.clone());
        self.end.changes += 1;
    }

    pub(super) fn end(&self) -> HostCursor {
        self.end
    }

    pub(super) fn since(&self, cursor: HostCursor) -> Option<Vec<MachineId>> {
        let missed = usize::try_from(self.end.changes.checked_sub(cursor.changes)?).ok()?;
        if cursor.cache != self.end.cache || missed > self.hosts.len() {
            return None;
        }
        Some(self.hosts.iter().take(missed).cloned().collect())
    }
}

#[cfg(test)]
mod tests {
    use testbed::host_id;

    use super::*;

    #[test]
    fn a_reader_gets_all_that_it_has_missed_or_learns_that_it_cannot() {
        let host = host_id(1);
        let mut recent = RecentHosts::default();
        let start = recent.end();
        assert_eq!(recent.since(start), Some(Vec::new()));
        assert_eq!(RecentHosts::default().since(start), None);
        for _ in 0..KEPT {
            recent.add(&host);
        }
        assert_eq!(recent.since(start).unwrap().len(), KEPT);
        let later = recent.end();
        recent.add(&host_id(2));
        assert_eq!(recent.since(start), None);
        assert_eq!(recent.since(later), Some(vec![host_id(2)]));
    }
}
