//! What an edit leads to in later steps, because it sends hosts to another state.

use std::collections::{BTreeMap, BTreeSet};

use super::{
    behaviour::Taken,
    blame::{Blamed, HostsIn},
    change::{Change, Gravity, is_retiring},
    effect::{Effect, ImpactOf},
    encode::Subject,
    logic::Bit,
    memory::{Reach, successors},
    onward::{Ahead, Onward, Position, is_destination},
};
use crate::ir::{
    pack::{Pack, arm_guards, targets},
    snapshot::{FactType, Requests},
};

/// Something that follows from a new move.
pub(super) struct Later {
    pub(super) gravity: Gravity,
    pub(super) ahead: Ahead,
    /// The move, and the hosts that make it.
    pub(super) entry: Change,
    pub(super) from: Vec<HostsIn>,
}

/// A new move by one arm in one state.
struct Move {
    hosts: HostsIn,
    before: Vec<Position>,
    after: Vec<Position>,
}

/// Follows hosts through both packs.
pub(super) struct Follower<'a> {
    old: &'a Pack,
    new: Subject<'a>,
    impacts: ImpactOf,
    old_ways: Onward<'a>,
    new_ways: Onward<'a>,
}

impl<'a> Follower<'a> {
    pub(super) fn new(old: Subject<'a>, new: Subject<'a>, impacts: ImpactOf) -> Self {
        Self { old: old.pack, new, impacts, old_ways: Onward::new(old, new.pack), new_ways: Onward::new(new, old.pack) }
    }

    /// Returns, of each gravity, the nearest effect that an edit's new moves lead to and the old ways did not.
    pub(super) fn follow(&mut self, blamed: &Blamed, reach: &mut Reach<'a>) -> Vec<Later> {
        let mut all = BTreeMap::<Gravity, Later>::new();
        for (entry, places) in blamed.changes.iter().filter(|(change, _)| change.is_new) {
            let Effect::Enters(to) = &entry.effect else { continue };
            let Some(to) = self.new.pack.by_path.get(to) else { continue };
            let moves: Vec<_> = places.iter().flat_map(|hosts| self.moves(*hosts, *to, blamed, reach)).collect();
            for one in moves {
                let hosts = one.hosts;
                for (gravity, ahead) in self.news(one, &entry.effect) {
                    let effect = ahead.effect.clone();
                    let later = all.entry(gravity).or_insert_with(|| Later {
                        gravity,
                        ahead,
                        entry: entry.clone(),
                        from: Vec::new(),
                    });
                    if later.entry == *entry && later.ahead.effect == effect {
                        later.from.push(hosts);
                    }
                }
            }
        }
        all.into_values().collect()
    }

    /// Returns the moves by which some hosts get to the state `to`.
    fn moves(&self, hosts: HostsIn, to: usize, blamed: &Blamed, reach: &mut Reach<'a>) -> Vec<Move> {
        let Subject { logic, pack, .. } = self.new;
        let mut all = Vec::new();
        let Some((behaviour, solver)) = reach.states.get_mut(hosts.state) else { return all };
        let visits: Vec<_> = reach.visits.iter().filter(|visit| visit.state == hosts.state).collect();
        // Nothing was ahead of a host that was at rest.
        let was_at_rest = is_destination(pack, behaviour.state) || behaviour.state.sla.is_none();
        let old_state = if was_at_rest { None } else { self.old.by_path.get(behaviour.state.path.as_str()) };
        for taken in behaviour.taken.iter().filter(|taken| targets(taken.arm, pack).contains(&to)) {
            let is_edited = blamed.arms.contains(&taken.number);
            if taken.arm.rule.is_some() && !is_edited {
                continue;
            }
            let unasked = self.unasked(taken, is_edited);
            let when = logic.all([hosts.when, taken.when, unasked]);
            let mut one = Move { hosts: HostsIn { when, ..hosts }, before: Vec::new(), after: Vec::new() };
            // An old arm that more tenants reach leads on to their ordinary way. Only a new harm on it is told.
            for visit in visits.iter().filter(|visit| is_edited || !visit.memory.has_instance) {
                let memory = &visit.memory;
                if solver.may_hold(&[&visit.bits[..], &[when]].concat()) {
                    one.before.extend(old_state.map(|state| Position {
                        state: *state,
                        memory: memory.clone(),
                        unasked,
                    }));
                    let arrivals =
                        successors(pack, hosts.state, memory, taken).into_iter().filter(|(state, _)| *state == to);
                    one.after.extend(arrivals.map(|(state, memory)| Position { state, memory, unasked }));
                }
            }
            all.push(one);
        }
        all.retain(|one| !one.after.is_empty());
        all
    }

    /// Returns the formula that says that nothing is requested, except what an edited arm asks about.
    fn unasked(&self, taken: &Taken<'_>, is_edited: bool) -> Bit {
        let Subject { logic, pack, .. } = self.new;
        let mut requests: Vec<_> = Requests::FACTS.iter().filter(|fact| fact.kind == FactType::Bool).collect();
        if is_edited {
            for read in arm_guards(taken.arm, &pack.gates).flat_map(|guard| &guard.reads.facts) {
                requests.retain(|fact| fact.id != read.id);
            }
        }
        logic.all(requests.into_iter().map(|fact| !logic.holds(fact.id)))
    }

    /// Returns what is worth telling of a move, the nearest first.
    fn news(&mut self, one: Move, entry: &Effect) -> Vec<(Gravity, Ahead)> {
        let itself = Ahead { state: one.hosts.state, effect: entry.clone(), hosts: vec![one.hosts.when] };
        let new_ways = self.new_ways.ways_from(one.after);
        let mut seen = BTreeSet::new();
        let mut news = Vec::new();
        for ahead in std::iter::once(&itself).chain(new_ways.iter().flat_map(|outlook| &outlook.deeds)) {
            if seen.insert((ahead.state, &ahead.effect)) {
                news.extend(self.gravity(ahead).map(|gravity| (gravity, ahead.clone())));
            }
        }
        if !news.is_empty() {
            let old_ways = self.old_ways.ways_from(one.before);
            let old_deeds = old_ways.iter().flat_map(|outlook| &outlook.deeds);
            let known: BTreeSet<_> = old_deeds.map(|ahead| (path(self.old, ahead.state), &ahead.effect)).collect();
            // If the host could get to that state before, whatever is new behind it has another cause.
            let is_new_way = known.iter().all(|(_, effect)| *effect != entry);
            news.retain(|(_, ahead)| {
                ahead.effect == *entry
                    || (is_new_way && !known.contains(&(path(self.new.pack, ahead.state), &ahead.effect)))
            });
        }
        news
    }

    /// Returns `None` for what is not worth telling. A harmless action is told only if its state is new.
    fn gravity(&self, ahead: &Ahead) -> Option<Gravity> {
        let pack = self.new.pack;
        let state = path(pack, ahead.state);
        if matches!(&ahead.effect, Effect::Enters(to) if is_retiring(pack, to) && !is_retiring(pack, state)) {
            return Some(Gravity::Retires);
        }
        let gravity = Change { is_new: true, effect: ahead.effect.clone() }.gravity(pack, self.impacts);
        let mildest = if self.old.by_path.contains_key(state) { Gravity::Interrupts } else { Gravity::Acts };
        if gravity <= mildest { Some(gravity) } else { None }
    }
}

/// Returns the path of the state with this number.
pub(super) fn path(pack: &Pack, state: usize) -> &str {
    pack.states.get(state).map_or("", |state| state.path.as_str())
}
