//! Questions to health reports as formulas. It follows `eval::health`.

use std::{collections::BTreeSet, sync::Arc};

use super::{
    encode::{Encoder, at, bind},
    logic::{Atom, Bit, NO, YES},
    operators::Answer,
    term::{Bound, Slot},
};
use crate::ir::{
    expr::Query,
    guard::Guard,
    health::{Part, Source, StoredSource},
    pack::Pack,
};

/// A source for each kind that the `only` and `except` of these packs tell apart.
pub(super) fn sources(packs: &[&Pack]) -> Vec<Arc<str>> {
    let parts = packs.iter().flat_map(|pack| &pack.reports.reports).flat_map(|report| &report.parts);
    let patterns: BTreeSet<&str> =
        parts.flat_map(|part| part.only.iter().chain(&part.except)).map(String::as_str).collect();
    let below = |start: &str| {
        // No longer pattern goes on with this letter.
        let is_free = |name: &String| patterns.iter().all(|pattern| !pattern.starts_with(name.as_str()));
        ('a'..=char::MAX).map(|letter| format!("{start}{letter}")).find(is_free).unwrap_or_default()
    };
    let named = patterns.iter().map(|pattern| pattern.strip_suffix('*').map_or_else(|| (*pattern).to_owned(), below));
    std::iter::once(below("")).chain(named).map(Arc::from).collect()
}

impl Encoder<'_> {
    /// Whether a report has such an alert, or for [`Query::Missing`] any stored report.
    pub(super) fn search(&self, report: usize, dpu: Option<u8>, query: &Query, bound: Bound) -> Answer {
        let (logic, mut found) = (self.logic, Answer::of(NO));
        let Some(report) = self.subject.pack.reports.reports.get(report) else { return found };
        let bound = if report.of_dpu { bind(bound, 0, at(bound, dpu.unwrap_or(0))) } else { bound };
        let guard =
            |guard: Option<&Guard>, without| guard.map_or(Answer::of(without), |guard| self.guard(guard, bound));
        // `found.no` also says that the search has come so far, unless a part has replaced all others.
        let mut going = YES;
        for part in &report.parts {
            let condition = if matches!(part.source, Source::Dpus(_)) { None } else { part.when.as_ref() };
            let when = guard(condition, YES);
            let unclassified = guard(part.unclassified.as_ref(), NO);
            let (present, inside) = self.search_part(part, query, unclassified.no, bound);
            let (reached, has_class) = (logic.and(going, when.yes), logic.or(unclassified.yes, unclassified.no));
            let visited = logic.and(reached, has_class);
            let errors = [
                logic.and(going, when.error),
                logic.and(reached, unclassified.error),
                logic.and(visited, inside.error),
            ];
            let passed = logic.or(when.no, logic.all([when.yes, has_class, inside.no]));
            found = Answer {
                yes: logic.or(found.yes, logic.and(visited, inside.yes)),
                no: logic.and(found.no, logic.or(!going, passed)),
                error: logic.any([found.error].into_iter().chain(errors)),
            };
            going = logic.all([going, passed, !logic.and(when.yes, if part.instead { present } else { NO })]);
        }
        found
    }

    /// Whether a part is present, and whether it has what is searched.
    fn search_part(&self, part: &Part, query: &Query, classified: Bit, bound: Bound) -> (Bit, Answer) {
        let logic = self.logic;
        let counts = if matches!(query, Query::Has { class: Some(_), .. }) { classified } else { YES };
        let made = |alert| if query.finds(alert, true) { counts } else { NO };
        let (present, found) = match &part.source {
            Source::Alert(alert) => (YES, Answer::of(made(alert))),
            Source::Stored(place) => {
                let slots = self.slots(part, *place, bound);
                let has = logic.any(slots.iter().map(|slot| self.has(slot, query)));
                (
                    logic.any(slots.into_iter().map(|slot| logic.atom(Atom::Stored(slot)))),
                    Answer::of(logic.and(has, counts)),
                )
            }
            Source::Dpus(report) => {
                let of_dpu = |bound| {
                    let when = part.when.as_ref().map_or(Answer::of(YES), |guard| self.guard(guard, bound));
                    let inside = self.search(*report, Some(0), query, bound);
                    let given = |bit| logic.and(when.yes, bit);
                    Answer {
                        yes: given(inside.yes),
                        no: logic.or(when.no, given(inside.no)),
                        error: logic.or(when.error, given(inside.error)),
                    }
                };
                (logic.has_dpu(0), self.any_dpu(bound, 0, true, of_dpu))
            }
        };
        let instead = part.or_alert.as_ref().map_or(NO, |alert| logic.and(!present, made(alert)));
        (present, logic.either([found, Answer::of(instead)]))
    }

    fn slots(&self, part: &Part, place: StoredSource, bound: Bound) -> Vec<Slot> {
        let slot = |source| Slot { dpu: place.is_of_dpu().then(|| at(bound, 0)), place, source };
        if matches!(place, StoredSource::HostMerge | StoredSource::RackMerge | StoredSource::DpuMerge) {
            self.subject
                .sources
                .iter()
                .filter(|source| part.takes(source))
                .map(|source| slot(Some(Arc::clone(source))))
                .collect()
        } else {
            vec![slot(None)]
        }
    }

    /// Each narrower statement includes the wider ones.
    fn has(&self, slot: &Slot, query: &Query) -> Bit {
        let (logic, stored) = (self.logic, self.logic.atom(Atom::Stored(slot.clone())));
        let Query::Has { probe, class } = query else { return stored };
        let kinds = [(probe, &None), (&None, class), (probe, class)]
            .into_iter()
            .filter(|(probe, class)| probe.is_some() || class.is_some());
        logic.all(
            kinds
                .map(|(probe, class)| logic.atom(Atom::Alert(slot.clone(), probe.clone(), class.clone())))
                .chain([stored]),
        )
    }
}
