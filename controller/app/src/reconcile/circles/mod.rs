//! Raises an alert for a host that goes round in a circle of states. No time limit shows that, as each stay is short.
//!
//! Ordinary life repeats states too, but always with something new: another tenancy, request, retry or firmware file.
//! All that is part of a host's position, and only a host that keeps returning to old positions is in a circle.
//!
//! Positions are kept in memory, and only while a host is on the move. The alert is a health report that expires unless
//! further turns renew it, so it also ends by itself after a restart of the controller.

mod trail;

use std::{
    collections::{BTreeMap, HashMap},
    hash::{DefaultHasher, Hash as _, Hasher as _},
    sync::{Mutex, MutexGuard, PoisonError},
    time::Duration,
};

use fleet::{AppliedReport, ApplyMode, CIRCLE_SOURCE, HostRecord, TransitionRecord};
use proto::MachineId;
use rules::{Purpose, Rotation, RuleSet};
use store::{Store, StoreError};
use tracing::warn;
use types::{HealthAlert, HealthReport, Timestamp};

use self::trail::{Circle, Position, Trail};
use crate::{act, firmware::UpdateStep};

const PROBE: &str = "StateCircle";
/// A host that is free or in use for this long has arrived. What moves it afterwards is periodic work.
const REST: Duration = Duration::from_secs(10 * 60);
/// Other states need longer to count as a rest, because a turn can include a wipe or a validation.
const REST_ON_THE_WAY: Duration = Duration::from_secs(6 * 60 * 60);
/// A counter shows progress up to this value. Beyond it, the retries are taken to have no bound.
const MAX_RETRIES: i64 = 25;
/// The alert is renewed at most this often.
const MIN_RENEWAL: Duration = Duration::from_secs(60);

/// Watches the hosts that are on the move.
#[derive(Debug, Default)]
pub(super) struct Circles(Mutex<HashMap<MachineId, Trail>>);

impl Circles {
    /// Notes that a host has moved on from `before`, and raises or renews its alert if it is in a circle.
    pub(super) async fn note_move(&self, store: &Store, before: &HostRecord) {
        let now = Timestamp::now();
        let position = position(before);
        let circle = self.trails().entry(before.host.id.clone()).or_default().leave(position, now);
        // The move is committed whatever happens here, and the next one tries again.
        if let Some(circle) = circle
            && let Err(error) = Box::pin(raise_alert(store, before, &circle, now)).await
        {
            warn!(host = %before.host.name, %error, "cannot store the alert of a host that goes round in a circle");
        }
    }

    /// Forgets the way of a host that has stayed in its state for long.
    pub(super) fn forget_if_rested(&self, record: &HostRecord, rules: &RuleSet) {
        let stay = Timestamp::now().since(Timestamp::from_micros(record.life.version.micros()));
        let is_for = |purpose| rules.is_for(purpose, &record.life.state);
        if stay >= REST_ON_THE_WAY || stay >= REST && (is_for(Purpose::Free) || is_for(Purpose::InUse)) {
            self.forget(&record.host.id);
        }
    }

    pub(super) fn forget(&self, host: &MachineId) {
        self.trails().remove(host);
    }

    fn trails(&self) -> MutexGuard<'_, HashMap<MachineId, Trail>> {
        self.0.lock().unwrap_or_else(PoisonError::into_inner)
    }
}

/// Returns the report that says that a host is in a circle.
pub(super) fn report(record: &HostRecord) -> Option<&HealthReport> {
    let mut reports = record.health.get(&record.host.id)?.iter().map(|applied| &applied.report);
    reports.find(|report| report.source == CIRCLE_SOURCE)
}

fn position(record: &HostRecord) -> Position {
    let mut hasher = DefaultHasher::new();
    record.life.state.hash(&mut hasher);
    hash_retries(&record.life.counters, &mut hasher);
    for dpu in record.life.dpus.values() {
        dpu.state.hash(&mut hasher);
        hash_retries(&dpu.counters, &mut hasher);
    }
    if let Ok(Some(step)) = UpdateStep::FINDING.read(record) {
        step.value.component.hash(&mut hasher);
        step.value.file.hash(&mut hasher);
    }
    hash_what_was_asked(record, &mut hasher);
    Position(hasher.finish())
}

fn hash_retries(counters: &BTreeMap<String, i64>, hasher: &mut DefaultHasher) {
    for (name, value) in counters {
        name.hash(hasher);
        MAX_RETRIES.min(*value).hash(hasher);
    }
}

/// Adds the times at which people, tenants and services have asked for something. A request that the rules never clear
/// keeps its time, and those that they make themselves do not count.
fn hash_what_was_asked(record: &HostRecord, hasher: &mut DefaultHasher) {
    if let Some(instance) = &record.instance {
        instance.config_version.micros().hash(hasher);
    }
    for request in record.requests.iter().filter(|request| request.author != act::RULES) {
        request.at.micros().hash(hasher);
    }
    // Rotations and new measurements are asked for by findings.
    for finding in record.findings.get(&record.host.id).into_iter().flatten() {
        if finding.value == Rotation::Due.as_str() {
            finding.at.micros().hash(hasher);
        }
    }
    if let Some(redo) = record.finding(&record.host.id, rules::Attestation::redo)
        && redo.value == true
    {
        redo.at.micros().hash(hasher);
    }
}

async fn raise_alert(store: &Store, record: &HostRecord, circle: &Circle, now: Timestamp) -> Result<(), StoreError> {
    // The alert lasts three periods and is renewed after one, so it outlasts a turn that takes twice as long.
    let period = circle.time_per_turn.max(MIN_RENEWAL);
    let former = report(record);
    if former.and_then(|report| report.expires_at).is_some_and(|end| end > now.after(2 * period)) {
        return Ok(());
    }
    let mut tx = store.write().await?;
    let last_turn = tx.history(&record.host.id, u32::try_from(circle.moves_per_turn).unwrap_or(u32::MAX)).await?;
    let way = in_words(&last_turn);
    let former_since = former.and_then(|report| report.alerts.first()?.in_alert_since);
    let alert = HealthAlert {
        id: PROBE.to_owned(),
        target: None,
        in_alert_since: Some(former_since.unwrap_or(circle.since)),
        message: format!("The host goes round in a circle: {way}"),
        tenant_message: None,
        classifications: Vec::new(),
    };
    let report = HealthReport {
        source: CIRCLE_SOURCE.to_owned(),
        observed_at: Some(now),
        expires_at: Some(now.after(3 * period)),
        alerts: vec![alert],
        ..HealthReport::default()
    };
    tx.put_health_report(&record.host.id, &AppliedReport { mode: ApplyMode::Merge, report }).await?;
    tx.commit().await?;
    if former.is_none() {
        warn!(host = %record.host.name, way, "host goes round in a circle");
    }
    Ok(())
}

/// Names the states of a turn, each with what has led there. `turn` has the newest move first.
fn in_words(turn: &[TransitionRecord]) -> String {
    let mut words = Vec::from_iter(turn.last().map(|oldest| oldest.from.to_string()));
    for transition in turn.iter().rev() {
        // A reason begins with the arm's file and line, or with the action that has failed.
        let cause = transition.reason.split(": ").next().unwrap_or_default();
        words.push(format!("{} ({cause})", transition.to));
    }
    words.join(" → ")
}
