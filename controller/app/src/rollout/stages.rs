//! [`next_stage`] chooses the hosts of a rollout's next stage. It does no I/O.
//!
//! Each group of similar hosts begins with a few, however far other groups have come. Otherwise a change that is
//! harmless to free hosts could reach many tenants' hosts at once. The choice goes in this order:
//!
//! 1. The first stage leaves out tenants' hosts, if there is a free candidate.
//! 2. The candidates are grouped by their kind and by whether they have a tenant.
//! 3. Each group adds hosts up to its quota: healthy ones first, and from each rack in turn.
//! 4. In the first stage, a host is skipped once its rack has given half of its candidates, or its only one.

use std::collections::{BTreeMap, HashMap};

/// A stage takes this many hosts of a group for each one that has been reached.
const GROWTH: usize = 3;
/// A group begins with at most one in this many of its hosts, rounded up.
const FIRST_SHARE_DIVISOR: usize = 4;

/// A host for which the rollout changes something, and whose DPUs can show whether the change is good.
#[derive(Debug)]
pub(super) struct Candidate<'a, T> {
    pub(super) host: T,
    /// The host's primary DPU is of this kind. Success with one kind says little about another.
    pub(super) kind: String,
    pub(super) has_tenant: bool,
    /// One of the host's DPUs is not working or has a blocking alert.
    pub(super) is_unhealthy: bool,
    /// All hosts without a rack count as one rack.
    pub(super) rack: Option<&'a str>,
    /// An earlier stage has taken the host.
    pub(super) is_reached: bool,
}

/// What the hosts of a group have in common. Groups of free hosts sort first.
#[derive(PartialEq, Eq, PartialOrd, Ord)]
struct GroupKey {
    has_tenant: bool,
    kind: String,
}

/// Returns the hosts of the next stage, or none once all candidates are reached. Each group begins with at most
/// `first_hosts` hosts.
pub(super) fn next_stage<T>(mut candidates: Vec<Candidate<'_, T>>, first_hosts: usize) -> Vec<T> {
    let is_first_stage = candidates.iter().all(|candidate| !candidate.is_reached);
    let mut rack_allowances = first_stage_allowances(&candidates);
    if is_first_stage && candidates.iter().any(|candidate| !candidate.has_tenant) {
        candidates.retain(|candidate| !candidate.has_tenant);
    }

    let mut stage = Vec::new();
    for mut group in into_groups(candidates).into_values() {
        let mut quota = group_quota(&group, first_hosts);
        group.retain(|candidate| !candidate.is_reached);
        for candidate in in_order_of_preference(group) {
            if quota == 0 {
                break;
            }
            if is_first_stage {
                let allowance = rack_allowances.entry(candidate.rack).or_default();
                if *allowance == 0 {
                    continue;
                }
                *allowance -= 1;
            }
            quota -= 1;
            stage.push(candidate.host);
        }
    }
    stage
}

/// Returns how many hosts the first stage may take from each rack: half of its candidates, but at least one.
fn first_stage_allowances<'a, T>(candidates: &[Candidate<'a, T>]) -> HashMap<Option<&'a str>, usize> {
    let mut rack_sizes: HashMap<_, usize> = HashMap::new();
    for candidate in candidates {
        *rack_sizes.entry(candidate.rack).or_default() += 1;
    }
    rack_sizes.into_iter().map(|(rack, size)| (rack, (size / 2).max(1))).collect()
}

fn into_groups<T>(candidates: Vec<Candidate<'_, T>>) -> BTreeMap<GroupKey, Vec<Candidate<'_, T>>> {
    let mut groups: BTreeMap<_, Vec<_>> = BTreeMap::new();
    for candidate in candidates {
        let key = GroupKey { has_tenant: candidate.has_tenant, kind: candidate.kind.clone() };
        groups.entry(key).or_default().push(candidate);
    }
    groups
}

/// Returns how many hosts of a group the next stage may take.
fn group_quota<T>(group: &[Candidate<'_, T>], first_hosts: usize) -> usize {
    let reached = group.iter().filter(|candidate| candidate.is_reached).count();
    if reached == 0 {
        return first_hosts.min(group.len().div_ceil(FIRST_SHARE_DIVISOR));
    }
    GROWTH * reached
}

/// Puts healthy hosts before unhealthy ones, and within each part takes one host from each rack in turn.
fn in_order_of_preference<T>(candidates: Vec<Candidate<'_, T>>) -> impl Iterator<Item = Candidate<'_, T>> {
    let mut counts: HashMap<_, usize> = HashMap::new();
    let mut ranked = Vec::new();
    for candidate in candidates {
        let place_in_rack = counts.entry((candidate.is_unhealthy, candidate.rack)).or_default();
        *place_in_rack += 1;
        ranked.push((*place_in_rack, candidate));
    }
    ranked.sort_by_key(|(place_in_rack, candidate)| (candidate.is_unhealthy, *place_in_rack));
    ranked.into_iter().map(|(_, candidate)| candidate)
}

#[cfg(test)]
mod tests {
    use super::*;

    /// Returns all stages as indices into `hosts`. Each host is given as its rack and whether it has a tenant.
    fn stages(hosts: &[(&'static str, bool)]) -> Vec<Vec<usize>> {
        let mut stages: Vec<Vec<usize>> = Vec::new();
        loop {
            let candidate = |(host, &(rack, has_tenant)): (usize, &(&'static str, bool))| Candidate {
                host,
                kind: String::new(),
                has_tenant,
                is_unhealthy: false,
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
