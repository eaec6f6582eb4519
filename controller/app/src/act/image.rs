//! Work orders of discovery images. Rules ask for them with `scout_task`, not with arms, so that a state's arms remain
//! free to restart a host whose image does not report.

use std::time::Duration;

use fleet::{EventKind, HostRecord, StateVisit, WorkEnd, WorkOrder, WorkResult};
use proto::MachineId;
use rules::{RuleSet, ScoutTask, Snapshot};
use store::{Result, Tx};
use types::Timestamp;

use super::{
    journal::{target, visit_of},
    journal_entry::{JournalEntry, Step},
    registry::{ActionSpec, spec, spec_of_task},
};

/// The open order of the image on a host or DPU, with its task.
pub(crate) fn image_order<'a>(record: &'a HostRecord, machine: &MachineId) -> Option<(&'a WorkOrder, ScoutTask)> {
    let mut own = record.work.iter().filter(|order| order.machine() == machine);
    own.find_map(|order| Some((order, spec(&order.line.name)?.task?)))
}

/// Whether an action is the image's order to wipe the host.
pub(crate) fn is_cleaning(action: &str) -> bool {
    spec(action).is_some_and(|spec| spec.task == Some(ScoutTask::Clean))
}

/// The event from which rules learn the result of a task.
pub(crate) fn event_of_task(task: ScoutTask) -> Option<EventKind> {
    match task {
        ScoutTask::Discover => Some(EventKind::Discovered),
        ScoutTask::Clean => Some(EventKind::Cleaned),
        ScoutTask::Validate => Some(EventKind::Validated),
        ScoutTask::Measure | ScoutTask::Retry => None,
    }
}

/// What has to change so that the images of a host and its DPUs have the orders that the rules ask for.
#[derive(Debug, Default)]
pub(crate) struct ImagePlan {
    withdraw: Vec<WorkOrder>,
    offer: Vec<(&'static ActionSpec, StateVisit, JournalEntry)>,
    /// Time until work that is asked for once more can be offered.
    pub pause: Option<Duration>,
}

impl ImagePlan {
    /// A task that `permits` refuses counts as not asked for.
    pub(crate) fn of(
        record: &HostRecord,
        rules: &RuleSet,
        snapshot: &Snapshot,
        mut permits: impl FnMut(ScoutTask) -> bool,
    ) -> Self {
        let (mut plan, now) = (Self::default(), Timestamp::from_micros(snapshot.now));
        for dpu in std::iter::once(None).chain(record.dpus.iter().map(|dpu| Some(&dpu.id))) {
            let wanted = rules.scout_task(snapshot, dpu.map(MachineId::as_str)).filter(|task| permits(*task));
            match image_order(record, dpu.unwrap_or(&record.host.id)) {
                Some((_, task)) if Some(task) == wanted => continue,
                Some((order, _)) => plan.withdraw.push(order.clone()),
                None => {}
            }
            let Some(spec) = wanted.and_then(spec_of_task) else { continue };
            let step = if dpu.is_some() { Step::dpu(None) } else { Step::host(None) }.to_string();
            let entry = JournalEntry { step, dpus: Vec::from_iter(dpu.map(ToString::to_string)), ..Default::default() };
            let stay = visit_of(record, dpu);
            match next_try(record, spec, &stay, &entry).filter(|next| *next > now) {
                Some(next) => plan.pause = plan.pause.into_iter().chain([next.since(now)]).min(),
                None => plan.offer.push((spec, stay, entry)),
            }
        }
        plan
    }

    /// Whether there is nothing to write.
    pub(crate) fn is_empty(&self) -> bool {
        self.withdraw.is_empty() && self.offer.is_empty()
    }

    /// Withdraws and offers orders, none for longer than `limit`.
    pub(crate) async fn write(&self, tx: &mut Tx, record: &HostRecord, limit: Duration, now: Timestamp) -> Result<()> {
        let end = Some(WorkEnd { result: WorkResult::Withdrawn, at: now });
        for order in &self.withdraw {
            tx.store_work(&WorkOrder { end, ..order.clone() }).await?;
        }
        let (host, version) = (&record.host.id, record.life.version);
        for (spec, stay, entry) in &self.offer {
            let number =
                tx.intend_action(host, version, spec.name, &target(record, entry), &entry.stored()?, now).await?;
            tx.offer_work(host, number, stay, spec.limit.min(limit)).await?;
        }
        Ok(())
    }
}

/// When work can be offered again that has ended before in the same stay.
fn next_try(record: &HostRecord, spec: &ActionSpec, stay: &StateVisit, entry: &JournalEntry) -> Option<Timestamp> {
    let same = record.actions.iter().filter(|line| line.name == spec.name && line.intended_at >= stay.since);
    let mut same = same.filter(|line| JournalEntry::of(line).dpus == entry.dpus);
    let last = same.next()?;
    let tries = u32::try_from(1 + same.count()).unwrap_or(u32::MAX);
    Some(last.finished_at?.after(spec.retry.rest(tries, (record.host.id.as_str(), last.number))))
}
