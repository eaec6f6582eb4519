//! Evaluates two rule sets for every host and compares their decisions, without acting. For this module.

use std::{sync::Arc, thread, time::Duration};

use fleet::HostRecord;
use rules::{RuleSet, Snapshot};
use store::{Store, StoreError};
use types::Timestamp;

use super::{
    choice::{PackChoice, stranded},
    difference::{Changed, Difference, Rewordings, cause},
    offload::offload,
};
use crate::facts;

/// Effects of new rules on the site as it is now.
#[derive(Debug, Clone, Default, PartialEq, Eq)]
pub(super) struct Shadow {
    pub(super) hosts: u32,
    pub(super) changes: Vec<Changed>,
    pub(super) reworded: Rewordings,
    /// Names and states of hosts whose state the new rules lack.
    pub(super) stranded: Vec<(String, String)>,
}

/// Hosts that are evaluated without a pause.
const BATCH_SIZE: usize = 48;

/// Evaluates both rule sets for every host, on the same snapshot, without acting.
pub(super) async fn shadow(
    store: &Store,
    switches: &rules::Site,
    now: Arc<PackChoice>,
    then: Arc<RuleSet>,
) -> Result<Shadow, StoreError> {
    let (site, switches, at) = (store.cached().await?, switches.clone(), Timestamp::now());
    let doing = "trying the rules on all hosts";
    let compared = offload(doing, move || {
        let mut shadow = Shadow::default();
        for hosts in site.host_ids().chunks(BATCH_SIZE) {
            let records = hosts.iter().filter_map(|host| site.current(host));
            for record in records.filter(|record| !record.life.state.as_str().is_empty()) {
                shadow.compare(&record, &facts::snapshot(&record, &switches, at), now.of(&record), &then);
            }
            // A low priority is not enough: Linux wakes other threads on idle cores, and this one would never be idle.
            thread::sleep(Duration::from_millis(1));
        }
        shadow.changes.sort_by(|one, other| one.host.cmp(&other.host));
        shadow.stranded.sort();
        shadow
    });
    compared.await.map_err(|fault| StoreError::Unavailable { doing, fault })
}

impl Shadow {
    fn compare(&mut self, record: &HostRecord, snapshot: &Snapshot, now: &RuleSet, then: &RuleSet) {
        self.hosts += 1;
        if let Some(stranded) = stranded(record, then) {
            self.stranded.push(stranded);
            return;
        }
        let before = now.decision(snapshot);
        if before == then.decision(snapshot) {
            return;
        }
        let after = then.explain(snapshot);
        match Difference::of(&before, &cause(&now.explain(snapshot).arms), &after) {
            Difference::None => {}
            Difference::Words(before, after) => self.reworded.add(before, after, &record.host.name),
            Difference::Effect => self.changes.push(Changed::of(&record.host.name, &before, &after)),
        }
    }
}
