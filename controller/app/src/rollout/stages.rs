//! Which hosts the next stage of a rollout takes. Pure.

use std::collections::{BTreeMap, HashMap};

/// Each stage takes so many times the hosts of a kind that have been reached.
const GROWTH: usize = 3;

/// A host for which the rollout changes something, and whose DPUs can show whether that is good.
#[derive(Debug)]
pub(super) struct Candidate<'a, T> {
    pub(super) host: T,
    /// What is good for one kind says little about another.
    pub(super) kind: String,
    pub(super) has_tenant: bool,
    pub(super) has_alerts: bool,
    pub(super) rack: Option<&'a str>,
    pub(super) is_reached: bool,
}

/// The hosts of the next stage; none once all are reached. Each kind begins with at most `first` hosts, and the first
/// stage has no tenant's host if there is a free one.
pub(super) fn next_stage<'a, T>(candidates: Vec<Candidate<'a, T>>, first: usize) -> Vec<T> {
    let is_first = candidates.iter().all(|one| !one.is_reached);
    let spares_tenants = is_first && candidates.iter().any(|one| !one.has_tenant);
    let mut in_rack: HashMap<Option<&str>, usize> = HashMap::new();
    candidates.iter().for_each(|one| *in_rack.entry(one.rack).or_default() += 1);
    // A rack keeps half of its hosts until a stage has proved the change.
    let mut room: HashMap<_, _> = in_rack.into_iter().map(|(rack, hosts)| (rack, (hosts / 2).max(1))).collect();
    let mut kinds: BTreeMap<_, Vec<_>> = BTreeMap::new();
    for one in candidates.into_iter().filter(|one| !(spares_tenants && one.has_tenant)) {
        kinds.entry((one.has_tenant, one.kind.clone())).or_default().push(one);
    }
    let mut stage = Vec::new();
    for of_kind in kinds.into_values() {
        let (reached, left): (Vec<_>, Vec<_>) = of_kind.into_iter().partition(|one| one.is_reached);
        let most = if reached.is_empty() { first.min(left.len().div_ceil(4)) } else { GROWTH * reached.len() };
        let has_room = |one: &Candidate<'a, T>| {
            let left = room.entry(one.rack).or_default();
            !is_first || left.checked_sub(1).map(|less| *left = less).is_some()
        };
        stage.extend(across_racks(left).filter(has_room).take(most).map(|one| one.host));
    }
    stage
}

/// Healthy hosts first, and of these one from each rack in turn.
fn across_racks<T>(hosts: Vec<Candidate<'_, T>>) -> impl Iterator<Item = Candidate<'_, T>> {
    let mut seen: HashMap<_, usize> = HashMap::new();
    let mut ranked: Vec<_> = hosts
        .into_iter()
        .map(|one| {
            let turn = seen.entry((one.has_alerts, one.rack)).or_default();
            *turn += 1;
            ((one.has_alerts, *turn), one)
        })
        .collect();
    ranked.sort_by_key(|(rank, _)| *rank);
    ranked.into_iter().map(|(_, one)| one)
}

#[cfg(test)]
mod tests {
    use super::*;

    /// The stages of hosts that are given as rack and whether they have a tenant, by their places.
    fn stages(hosts: &[(&'static str, bool)]) -> Vec<Vec<usize>> {
        let mut stages: Vec<Vec<usize>> = Vec::new();
        loop {
            let candidate = |(host, &(rack, has_tenant)): (usize, &(&'static str, bool))| Candidate {
                host,
                kind: String::new(),
                has_tenant,
                has_alerts: false,
                rack: Some(rack),
                is_reached: stages.iter().any(|stage| stage.contains(&host)),
            };
            match next_stage(hosts.iter().enumerate().map(candidate).collect(), 2) {
                stage if stage.is_empty() => return stages,
                stage => stages.push(stage),
            }
        }
    }

    #[test]
    fn free_hosts_of_different_racks_come_first_and_tenants_begin_small() {
        let hosts: Vec<_> = (0..200).map(|n| (["a", "b", "c", "d"][n / 50], n % 2 == 0)).collect();
        let stages = stages(&hosts);
        assert_eq!(stages[0], [1, 51]);
        let count = |tenants: bool| -> Vec<_> {
            stages.iter().map(|stage| stage.iter().filter(|at| hosts[**at].1 == tenants).count()).collect()
        };
        assert_eq!((count(false), count(true)), (vec![2, 6, 24, 68, 0], vec![0, 2, 6, 24, 68]));
    }

    #[test]
    fn a_small_site_begins_with_one_host() {
        assert_eq!(stages(&[("a", true), ("a", true), ("a", true)]), [vec![0], vec![1, 2]]);
        assert_eq!(stages(&[("a", true), ("a", false)]), [[1], [0]]);
    }
}
