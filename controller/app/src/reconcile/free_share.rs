//! Says whether enough hosts of a type stay on offer if work takes one more.

use std::{
    collections::HashMap,
    time::{Duration, Instant},
};

use fleet::{HostRecord, SiteCache};
use rules::Purpose;
use types::{Timestamp, steady_now};

use crate::{
    periodic_work::{percent_free, room},
    rule_packs::{Availability, RuleQueries},
};

/// Counting looks at every host, so the hosts that wait share one refusal for this long.
const REFUSAL_LASTS: Duration = Duration::from_secs(10);

/// A host that is back from work can stay off offer for a while, as when its DPUs check their configuration. For at most
/// this long, it still counts as at work.
const SETTLING: Duration = Duration::from_secs(5 * 60);

/// The free share of all instance types.
#[derive(Default)]
pub(super) struct FreeShare {
    /// When each instance type was last found to have no room.
    refused_at: HashMap<Option<String>, Instant>,
}

impl FreeShare {
    /// True if work may take this host. One that no tenant can get is no part of the share.
    pub(super) fn can_spare(&mut self, site: &SiteCache, queries: &RuleQueries, record: &HostRecord) -> bool {
        if queries.availability(record, false) != Availability::Free {
            return true;
        }
        let instance_type = &record.host.instance_type;
        if self.refused_at.get(instance_type).is_some_and(|at| steady_now() < *at + REFUSAL_LASTS) {
            return false;
        }
        let has_room = has_room(site, queries, instance_type.as_deref());
        if !has_room {
            self.refused_at.insert(instance_type.clone(), steady_now());
        }
        has_room
    }

    /// Has the hosts counted again, because work on one has ended.
    pub(super) fn forget_refusals(&mut self) {
        self.refused_at.clear();
    }
}

fn has_room(site: &SiteCache, queries: &RuleQueries, instance_type: Option<&str>) -> bool {
    let percent_free = percent_free(&queries.rules().current());
    let is_on_offer = |record: &HostRecord| {
        site.current(&record.host.id).is_some_and(|current| queries.availability(&current, false) == Availability::Free)
    };
    let mut at_work = 0;
    let mut resting = Vec::new();
    for record in site.all() {
        if record.instance.is_some() || record.host.instance_type.as_deref() != instance_type {
            continue;
        }
        let rules = queries.rules_of(&record);
        if record.has_periodic_work_slot() || record.holds_update_slot_with(rules.purposes()) {
            at_work += 1;
        } else if rules.is_for(Purpose::Free, &record.life.state) {
            let is_just_back = Timestamp::now().since(record.life.entered_by(&record.host.id)) < SETTLING;
            if is_just_back && !is_on_offer(&record) {
                at_work += 1;
            } else {
                resting.push(record);
            }
        }
    }
    // Asking the rules is costly, so this stops as soon as enough hosts are found.
    let mut on_offer = 0;
    for record in &resting {
        if is_on_offer(record) {
            on_offer += 1;
        }
        if at_work < room(at_work + on_offer, percent_free) {
            return true;
        }
    }
    false
}
