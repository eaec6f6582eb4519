//! Draws an episode with a few edits, under which tenants come and go.

use fastrand::Rng;

use crate::{
    edits::{new_line, shortcut},
    site::Site,
    year::{
        events::{Event, rule_edits::RuleEditsEvent},
        visits::Visits,
    },
};

pub(super) fn episode(site: &mut Site) -> Vec<Event> {
    let actions: Vec<&str> = site.setup.packs[0].rules.actions().collect();
    let rng = &mut site.rng;
    let mut visits = Visits::default();
    let mut events = visits.arrival(rng);
    events.extend(visits.arrival(rng));
    events.push(Event::Rest);
    for label in 0..rng.usize(1..=3) {
        let edit = match rng.u32(..6) {
            0 => RuleEditsEvent::Slip { seed: rng.u32(..) },
            1 => RuleEditsEvent::AddLine { line: new_line(label, &actions, rng), ran_before: false },
            _ => RuleEditsEvent::AddLine { line: shortcut(label, rng), ran_before: false },
        };
        let hosts = some_hosts(site.hosts.len(), rng);
        events.push(Event::RuleEdits(RuleEditsEvent::Label { key: format!("m{label}"), hosts }));
        events.push(Event::RuleEdits(edit));
    }
    events.extend(visits.any_step(rng));
    events.push(Event::Wait(rng.u32(60..300)));
    events.extend(visits.departures());
    events.push(Event::Wait(rng.u32(300..1_200)));
    events.push(Event::RuleEdits(RuleEditsEvent::TakeBack));
    events.extend(visits.end());
    events
}

/// Returns the numbers of all hosts, or of about half of them.
fn some_hosts(count: usize, rng: &mut Rng) -> Vec<usize> {
    let mut numbers = Vec::from_iter(1..=count);
    if rng.bool() {
        numbers.retain(|_| rng.bool());
    }
    numbers
}
