//! Which hosts may begin an update, and which tenants are offered one. Pure.

use std::collections::{BTreeSet, HashMap};

use fleet::{
    RequestKind::{self, DpuReprovision, HostReprovision},
    hardware::{Installed, Standing, Trial},
};

use crate::{firmware::progress::Progress, periodic_work};

/// What a host does, the busiest first.
#[derive(Debug, Clone, Copy, PartialEq, Eq, PartialOrd, Ord)]
pub(super) enum Use {
    /// It is in an update, has yet to prove one, or is in periodic work.
    Updating,
    /// It is free, and an update is requested.
    Requested,
    /// A tenant can get it, but for its firmware.
    Free,
    /// It has a tenant, and rests.
    Rented,
    Other,
}

pub(super) struct Host<'a> {
    pub(super) instance_type: &'a str,
    pub(super) is_free: bool,
    pub(super) used: Use,
    /// Its BMCs were read in its present state, and with the present catalogue.
    pub(super) is_read: bool,
    /// The rules keep automatic updates from it. An offer would make the other hosts wait for its trial.
    pub(super) is_pinned: bool,
    pub(super) standing: &'a Standing,
}

impl Host<'_> {
    /// What a request would install, if that is something and nothing forbids it.
    fn updates(&self, kind: RequestKind, progress: &Progress) -> Option<BTreeSet<String>> {
        let own: Vec<&Installed> = self.standing.outdated().filter(|one| one.request() == kind).collect();
        let updates: BTreeSet<_> = own.iter().map(|one| one.key()).collect();
        let has_failed = |one: &Installed| {
            let failed = &self.standing.failed;
            !failed.is_empty() && (failed.contains(&one.key()) || failed.contains(&one.update()))
        };
        let is_stopped = own.iter().any(|one| progress.stopped_by(one).is_some() || has_failed(one));
        let is_possible = self.is_read && self.standing.fault.is_empty() && own.iter().all(|one| !one.by_hand);
        (is_possible && !self.is_pinned && !updates.is_empty() && !is_stopped).then_some(updates)
    }
}

/// The offers for each host. Hosts that have one keep it before others get theirs.
pub(super) fn offers(hosts: &[Host<'_>], progress: &Progress, percent_free: usize) -> Vec<Vec<RequestKind>> {
    let mut room: HashMap<&str, usize> = HashMap::new();
    for host in hosts.iter().filter(|host| host.is_free && host.used <= Use::Free) {
        *room.entry(host.instance_type).or_default() += 1;
    }
    room.values_mut().for_each(|free| *free = periodic_work::room(*free, percent_free));
    let mut order: Vec<_> = hosts.iter().enumerate().collect();
    order.sort_by_key(|(_, host)| (host.used, host.standing.offered.is_empty()));
    let mut all = vec![Vec::new(); hosts.len()];
    let mut on_trial = BTreeSet::new();
    for Host { standing, .. } in hosts {
        let begun = standing.tried.iter().cloned().chain(standing.trials.iter().map(Trial::key));
        on_trial.extend(begun.filter(|update| !standing.failed.contains(update)));
    }
    for (place, host) in order {
        let possible = [HostReprovision, DpuReprovision].map(|kind| Some((kind, host.updates(kind, progress)?)));
        let mut possible = possible.into_iter().flatten();
        let room = room.entry(host.instance_type).or_default();
        match host.used {
            Use::Requested | Use::Free if *room > 0 => {
                let waits = |update: &String| on_trial.contains(update) && !progress.proven.contains(update);
                if let Some((kind, updates)) = possible.find(|(_, updates)| !updates.iter().any(waits)) {
                    on_trial.extend(updates);
                    all[place].push(kind);
                }
            }
            // No tenant's host is the first.
            Use::Rented => {
                all[place]
                    .extend(possible.filter(|(_, updates)| updates.is_subset(&progress.proven)).map(|(kind, _)| kind));
            }
            _ => {}
        }
        if host.is_free && (host.used < Use::Free || !all[place].is_empty()) {
            *room = room.saturating_sub(1);
        }
    }
    all
}

#[cfg(test)]
mod tests {
    use super::{Use::*, *};

    const UPDATE: &str = "m uefi 2";

    /// The places of the hosts with an offer, all of which are outdated. Those that are updating try that version.
    fn offered(uses: &[Use], progress: &Progress, percent_free: usize) -> Vec<usize> {
        let (mut one, mut standing) = (Installed::default(), Standing::default());
        (one.model, one.component, one.wanted, one.is_outdated) = ("m".into(), "uefi".into(), "2".into(), true);
        standing.installed = vec![one];
        let mut trying = standing.clone();
        trying.tried.insert(UPDATE.to_owned());
        let of = |used: Use| if used == Updating { &trying } else { &standing };
        let host = |&used: &Use| Host {
            instance_type: "t",
            is_free: used != Rented,
            used,
            is_read: true,
            is_pinned: false,
            standing: of(used),
        };
        let all = offers(&Vec::from_iter(uses.iter().map(host)), progress, percent_free);
        (0..uses.len()).filter(|place| !all[*place].is_empty()).collect()
    }

    #[test]
    fn one_free_host_is_first_then_a_share_follows_and_a_failure_stops_all() {
        let mut progress = Progress::default();
        assert_eq!(offered(&[Rented, Other, Free, Free, Free, Free], &progress, 50), [2]);
        assert_eq!(offered(&[Free, Free, Requested, Free], &progress, 50), [2]);
        assert_eq!(offered(&[Free, Free, Updating, Free], &progress, 50), [0; 0]);
        progress.proven.insert(UPDATE.into());
        assert_eq!(offered(&[Rented, Other, Free, Free, Free, Free], &progress, 50), [0, 2, 3]);
        assert_eq!(offered(&[Free, Free, Updating, Free], &progress, 50), [0]);
        assert_eq!(offered(&[Free], &progress, 50), [0]);
        assert_eq!(offered(&[Free, Free], &progress, 100), [0; 0]);
        progress.stopped.insert(UPDATE.into(), ["h".to_owned()].into());
        assert_eq!(offered(&[Rented, Requested, Free], &progress, 0), [0; 0]);
    }
}
