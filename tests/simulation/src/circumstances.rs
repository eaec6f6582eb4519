//! Follows what edited rules and lost databases have done to each host. A violation names these circumstances, so that
//! a known fault explains only what it has caused.

use anyhow::Result;
use controller::store::{HostRecord, TransitionRecord};
use rules::{Decision, Purpose, Snapshot};

use crate::{config::versions, machines::Instruction, site::Site, violation::Check};

impl Site {
    /// Records a violation together with its host's circumstances.
    pub(crate) fn violation_on(&self, at: usize, check: Check, text: &str) {
        self.violation(check, text, format!("{text}{}", self.circumstances(at)));
    }

    /// Returns the end of a sentence about a host. It is empty if neither has touched the host.
    pub(crate) fn circumstances(&self, at: usize) -> String {
        let mut text = String::new();
        if let Some(moves) = self.world.rule_edits.wrong_moves.get(&at) {
            let moves = Vec::from_iter(moves.iter().map(String::as_str)).join(" and ");
            text += &format!(", after edited rules have moved it {moves}");
        } else if self.has_edited_rules() {
            text += ", under edited rules";
        }
        if self.world.recovery.lost_hand_overs.contains(&at) {
            text += ", after the database has gone back to before its hand-over";
        }
        if self.world.recovery.lost_installations.contains(&at) {
            text += ", after the database has gone back during its installation";
        }
        if self.world.recovery.accepted_hosts.contains(&at) {
            text += ", after an operator has accepted its fenced DPU";
        }
        if self.has_inherited_dpu(at) {
            text += ", while its DPU runs what a lost database gave it";
        }
        text
    }

    /// Returns the end of a sentence that names a host's real power and its state.
    pub(crate) fn whereabouts(&self, at: usize) -> String {
        let host = &self.hosts[at];
        let power = if self.machines.with(&host.bmc, |machine| machine.on) { "on" } else { "off" };
        let state = self.truth.host(&host.id).map_or("no state", |record| record.life.state.as_str());
        format!(", while the host is {power} in {state}")
    }

    /// Whether the site may leave a host's requests waiting: during a pause or a hold, or because of wrong rules.
    pub(crate) fn is_held(&self, at: usize) -> bool {
        self.controller.store.paused_since().is_some()
            || self.holds.contains_key(&at)
            || self.has_inherited_dpu(at)
            || self.has_edited_rules()
            || self.is_misled(at)
    }

    pub(crate) fn has_edited_rules(&self) -> bool {
        self.is_edited(self.controller.rules.current().hash())
    }

    fn is_edited(&self, hash: &str) -> bool {
        hash != self.setup.packs[0].rules.hash() && self.setup.edited.iter().any(|rules| rules.hash() == hash)
    }

    /// Whether edited rules have sent a host where the unedited ones would not have.
    pub(crate) fn is_misled(&self, at: usize) -> bool {
        self.world.rule_edits.wrong_moves.contains_key(&at)
    }

    /// Whether a DPU has its configuration from a lost database.
    pub(crate) fn is_inherited(&self, dpu: usize) -> bool {
        self.world.recovery.inherited_dpus.contains(&dpu)
    }

    pub(crate) fn has_inherited_dpu(&self, at: usize) -> bool {
        self.world.recovery.inherited_dpus.iter().any(|dpu| self.dpus[*dpu].host == at)
    }

    /// A DPU belongs to the present database once it has acknowledged what that has told it.
    pub(crate) fn follow_inherited_dpus(&mut self) {
        self.world.recovery.inherited_dpus.retain(|at| {
            let dpu = &self.dpus[*at];
            // A fenced DPU can be told of a quarantine, and stays fenced.
            if self.truth.host_of_dpu(&dpu.id).is_some_and(|record| record.numbers_of(&dpu.id).held.is_some()) {
                return true;
            }
            match &dpu.instruction {
                // An isolated DPU keeps its loopback address and its AS number.
                Instruction::Nothing | Instruction::Isolate => true,
                Instruction::Run(config) => dpu.given.first().map(versions) != Some(versions(config)),
            }
        });
    }

    /// Notes the hosts that serve an instance to which the database has yet to hand them over.
    pub(crate) fn note_lost_hand_overs(&mut self) {
        for at in 0..self.hosts.len() {
            if let Some(record) = self.truth.host(&self.hosts[at].id)
                && let Some(instance) = &record.instance
                && instance.deletion_requested_at.is_none()
                && self.served_instance(at) == Some(instance.id.to_string())
                && !self.setup.packs[0].rules.is_for(Purpose::InUse, &record.life.state)
            {
                self.world.recovery.lost_hand_overs.insert(at);
            }
        }
    }

    /// Asks the unedited rules about a move that edited ones have made.
    pub(crate) fn note_move(&mut self, at: usize, transition: &TransitionRecord) -> Result<()> {
        if !self.is_edited(&transition.pack_hash) {
            return Ok(());
        }
        let Some(snapshot) = &transition.snapshot else { return Ok(()) };
        let snapshot: Snapshot = serde_json::from_str(snapshot)?;
        if !matches!(self.setup.packs[0].rules.decision(&snapshot), Decision::Go(go) if go.to == transition.to) {
            let moves = self.world.rule_edits.wrong_moves.entry(at).or_default();
            moves.insert(format!("from {} to {}", transition.from, transition.to));
            self.world.rule_edits.wrong_move_count += 1;
            self.count("moves by edited rules");
        }
        Ok(())
    }

    /// A host that has become free and is wiped begins anew.
    pub(crate) fn forget_circumstances(&mut self, at: usize, record: &HostRecord) {
        let is_free = record.instance.is_none() && self.setup.packs[0].rules.is_for(Purpose::Free, &record.life.state);
        if is_free && self.hosts[at].disk.is_none() {
            self.world.rule_edits.wrong_moves.remove(&at);
            self.world.recovery.accepted_hosts.remove(&at);
            self.world.recovery.lost_hand_overs.remove(&at);
            self.world.recovery.lost_installations.remove(&at);
        }
    }
}
