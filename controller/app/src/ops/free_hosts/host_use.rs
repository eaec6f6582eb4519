//! Says what a host is good for, and whether it will be free again by itself.

use std::sync::Arc;

use fleet::{HostRecord, SiteCache, TenantName};
use rules::{Prevented, Purpose};
use types::{HealthAlert, Timestamp};

use super::outlook::Outlook;
use crate::{
    ops::{
        context::Operations,
        held_release::{is_stuck, will_release_end},
        vacancies::{HostUse, Pool, Vacancy},
    },
    rule_packs::{Availability, Blocker},
    status::{headline::planned_work, power::is_stopped},
};

impl Operations {
    /// Returns what a host is good for. For most hosts, that takes no decision of the rules.
    pub(super) fn use_of(&self, site: &SiteCache, stored: &Arc<HostRecord>, outlook: &Outlook) -> HostUse {
        if stored.instance.as_ref().is_some_and(|instance| outlook.keeps(instance)) {
            return HostUse::Rented;
        }
        if self.vacancy(site, stored) == Vacancy::Free {
            return HostUse::Free(Pool::Open);
        }
        let Some(record) = site.current(&stored.host.id) else { return HostUse::OutOfService };
        let owner = record.host.reserved_for();
        let pool = match owner {
            _ if record.dpu_positions().is_none() => Pool::Apart,
            Some(tenant) => Pool::Labelled(tenant.to_owned()),
            None => Pool::Open,
        };
        let availability = self.queries.availability_for(&record, owner.map(TenantName::new).as_ref(), false);
        if availability == Availability::Free {
            // The host can have become free for everybody since `stored` was read.
            let is_restricted = pool == Pool::Open && Vacancy::of(&record, &self.queries) != Vacancy::Free;
            return HostUse::Free(if is_restricted { Pool::Apart } else { pool });
        }
        let is_coming = self.is_coming(&record, &availability, outlook);
        let is_cleaning = self.queries.rules_of(&record).is_for(Purpose::PhaseCleaning, &record.life.state);
        if record.instance.is_some() || (is_coming && is_cleaning) {
            HostUse::Releasing(is_coming.then_some(pool))
        } else if is_coming {
            HostUse::Busy(pool)
        } else {
            HostUse::OutOfService
        }
    }

    pub(super) fn vacancy(&self, site: &SiteCache, stored: &Arc<HostRecord>) -> Vacancy {
        if stored.instance.is_some() {
            return Vacancy::Unavailable;
        }
        match self.quiet_hosts().get(site, stored, Timestamp::now()) {
            Some(quiet) => quiet.vacancy,
            None => {
                site.current(&stored.host.id).map_or(Vacancy::Unavailable, |record| Vacancy::of(&record, &self.queries))
            }
        }
    }

    /// Returns true if nothing is known that would keep an unavailable host from becoming free by itself.
    pub(in crate::ops) fn is_coming(&self, record: &HostRecord, unavailable: &Availability, outlook: &Outlook) -> bool {
        let now = Timestamp::now();
        let rules = self.queries.rules_of(record);
        let will_finish = match (&record.instance, unavailable) {
            (Some(instance), _) if outlook.keeps(instance) || outlook.broken.contains(&instance.id) => false,
            (Some(_), _) => will_release_end(record, &self.queries, now),
            (None, Availability::Busy(_)) => {
                !is_stuck(record, &self.queries, now) && !rules.is_ending(&record.life.state)
            }
            (None, Availability::Unallocatable(Blocker::Alert(alert, _))) => rules.purposes().is_settling(&alert.id),
            (None, _) => false,
        };
        will_finish && !self.will_be_withheld(record, now)
    }

    /// Returns true if a host needs an operator before any tenant can get it.
    ///
    /// While a tenant's system runs, every alert that prevents allocations counts. Stops, restarts and updates raise such
    /// alerts too, which end by themselves. So at other times an alert counts only if a classification names its kind,
    /// beyond saying what it prevents.
    fn will_be_withheld(&self, record: &HostRecord, now: Timestamp) -> bool {
        let rules = self.queries.rules_of(record);
        let purposes = rules.purposes();
        let is_kept = record.instance.as_ref().is_some_and(|instance| instance.deletion_requested_at.is_none());
        let is_running = is_kept && !is_stopped(record, &rules);
        let effects = [Purpose::OutOfService, Purpose::HoldsHost, Purpose::NoPaging];
        let names_kind = |class: &String| !effects.iter().any(|effect| purposes.includes(*effect, class));
        let is_fault = |alert: &HealthAlert| {
            !purposes.is_settling(&alert.id) && (is_running || alert.classifications.iter().any(names_kind))
        };
        record.is_quarantined()
            || record.reported_issue().is_some()
            || planned_work(record, &rules).is_some()
            || rules.prevented_by_one_of(Prevented::Allocation, &self.queries.snapshot(record, now), is_fault).is_some()
    }
}
