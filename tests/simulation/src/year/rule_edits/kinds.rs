//! An operator makes a few careless edits of the rules, and takes them back.

use crate::{
    edits::{new_line, shortcut},
    year::{
        events::{Event, rule_edits::RuleEditsEvent},
        scene::{Kind, Scene, Trouble},
    },
};

/// The proofs of an edit take as long as several episodes.
pub(super) const TROUBLES: &[Kind<Trouble>] = &[Kind::new(2, edits)];

fn edits(scene: &mut Scene<'_>) -> Option<Trouble> {
    let actions: Vec<&str> = scene.site.setup.packs[0].rules.actions().collect();
    let mut beginning = Vec::new();
    for label in 0..scene.rng.usize(1..=2) {
        let edit = match scene.rng.u32(..6) {
            0 => RuleEditsEvent::Slip { seed: scene.rng.u32(..) },
            1 => RuleEditsEvent::AddLine { line: new_line(label, &actions, scene.rng), ran_before: false },
            _ => RuleEditsEvent::AddLine { line: shortcut(label, scene.rng), ran_before: false },
        };
        let hosts = some_hosts(scene);
        beginning.extend([RuleEditsEvent::Label { key: format!("m{label}"), hosts }.into(), edit.into()]);
    }
    Some(vec![beginning, vec![Event::Wait(300)], vec![RuleEditsEvent::TakeBack.into()]])
}

/// Returns the numbers of all hosts, or of about half of them.
fn some_hosts(scene: &mut Scene<'_>) -> Vec<usize> {
    let mut numbers = Vec::from_iter(1..=scene.site.hosts.len());
    if scene.rng.bool() {
        numbers.retain(|_| scene.rng.bool());
    }
    numbers
}
