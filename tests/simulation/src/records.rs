//! What the controller records agrees with itself and with what happened: states, history, journal and versions.

use anyhow::{Result, ensure};
use controller::store::{ActionStatus, HostRecord, TransitionRecord};
use proto::ConfigVersion;
use rules::{Purpose, StateKind};

use crate::{site::Site, truth::Truth, violation::Check};

/// Where decommissioning ends.
pub(crate) const DECOMMISSIONED: &str = "Decommissioning/Decommissioned";

impl Site {
    /// Compares the hosts with what they were at the last look.
    pub(crate) async fn check_records(&mut self, before: &Truth) -> Result<()> {
        for at in 0..self.hosts.len() {
            let host = &self.hosts[at];
            let boots = self.machines.with(&host.bmc, |machine| machine.boots);
            let (former, record) = (before.host(&host.id), self.truth.host(&host.id).cloned());
            match (former, record) {
                (Some(former), Some(record)) if !std::sync::Arc::ptr_eq(former, &record) => {
                    self.check_journal(at, former, &record, boots)?;
                    self.check_release(before, former, &record)?;
                    let is_let_out = former.host.quarantine.is_some() && record.host.quarantine.is_none();
                    ensure!(
                        !is_let_out || host.may_leave_quarantine,
                        "nobody has ended the quarantine of {}",
                        host.name
                    );
                    if former.life.version.number() != record.life.version.number() {
                        for transition in self.check_history(former, &record).await? {
                            self.note_move(at, &transition)?;
                        }
                        self.check_arrival(at, &record, boots)?;
                        self.forget_circumstances(at, &record);
                        self.hosts[at].boots_before_state = self.hosts[at].boots_at_look;
                    }
                    if former.instance.is_some() && record.instance.is_none() {
                        self.count("instances released");
                    }
                }
                (Some(_), None) => self.judge_deletion(at),
                _ => {}
            }
            self.hosts[at].boots_at_look = boots;
        }
        Ok(())
    }

    /// Only a forced deletion takes a host out of the site with its data: docs/decommission.md says that it changes
    /// nothing on the host.
    fn judge_deletion(&mut self, at: usize) {
        self.count("hosts deleted");
        if !self.world.recovery.forced_deletions.remove(&at) {
            self.judge_departure(at, "deleted unasked");
        }
        if self.has_edited_rules() || self.is_misled(at) {
            self.world.rule_edits.lost_hosts.insert(at);
        }
    }

    fn judge_departure(&self, at: usize, how: &str) {
        let host = &self.hosts[at];
        if let Some(owner) = &host.disk {
            self.violation_on(at, Check::Wipe, &format!("{} is {how} with data of {owner}", host.name));
        }
    }

    /// An instance's address is released only after every DPU of its host has acknowledged the desired versions, also one
    /// that never used the address.
    fn check_release(&self, before: &Truth, former: &HostRecord, record: &HostRecord) -> Result<()> {
        let Some(instance) = &former.instance else { return Ok(()) };
        let owner = instance.id.to_string();
        let is_kept = |address| self.truth.addresses.iter().any(|held| held.address == address && held.owner == owner);
        let released = before.addresses.iter().find(|held| held.owner == owner && !is_kept(held.address));
        let Some(released) = released else { return Ok(()) };
        self.count("releases of addresses");
        // The desired versions can have risen since the last look. On the admin network, the instance's is empty.
        let reaches = |said: &str, desired: ConfigVersion| {
            said.parse::<ConfigVersion>().ok().is_none_or(|said| said.number() >= desired.number())
        };
        let kept = former.dpus.iter().filter(|dpu| record.dpus.contains(dpu));
        for dpu in kept.filter_map(|known| self.dpus.iter().find(|dpu| dpu.id == known.id)) {
            let has_acknowledged = dpu.ran.iter().any(|(network, own)| {
                reaches(network, former.host.desired_network_version) && reaches(own, instance.desired_instance_version)
            });
            ensure!(has_acknowledged, "{} is released before {} has acknowledged that", released.address, dpu.name);
        }
        Ok(())
    }

    fn check_journal(&self, at: usize, former: &HostRecord, record: &HostRecord, boots: u32) -> Result<()> {
        let (name, state) = (&record.host.name, record.life.version.number());
        let rises = |of: fn(&HostRecord) -> ConfigVersion| of(former).number() <= of(record).number();
        ensure!(rises(|it| it.life.version), "the version of the state of {name} has fallen");
        ensure!(rises(|it| it.host.desired_network_version), "the version of the network of {name} has fallen");
        for line in record.actions.iter().take(4) {
            let (action, of) = (&line.name, line.state_version.number());
            ensure!(of <= state, "the journal of {name} has {action} for a state that it has not reached");
            let has_restarted = action.ends_with("force_restart") && line.status == ActionStatus::Done;
            ensure!(
                !has_restarted || of < former.life.version.number() || boots > self.hosts[at].boots_before_state,
                "the journal of {name} has {action} as done, but it was not restarted"
            );
        }
        Ok(())
    }

    /// The history leads from the former state to this one, one version at a time. Returns these moves.
    async fn check_history(&self, former: &HostRecord, record: &HostRecord) -> Result<Vec<TransitionRecord>> {
        let (mut state, mut number) = (&record.life.state, record.life.version.number());
        let moves = u32::try_from(number - former.life.version.number())?;
        let read = async { self.controller.store.read().await?.history(&record.host.id, moves + 1).await };
        let (history, name) = (self.watch(read).await?, &record.host.name);
        for entry in &history {
            let (to, version) = (&entry.to, entry.version.number());
            ensure!(
                (to, version) == (state, number),
                "the history of {name} has {to} V{version} for {state} V{number}"
            );
            let leaks =
                [&entry.reason].into_iter().chain(&entry.snapshot).any(|text| text.contains(crate::logs::SECRET));
            ensure!(!leaks, "the history of {name} has a secret");
            let seen = entry.snapshot.as_deref().map(serde_json::from_str::<serde_json::Value>).transpose()?;
            let is_stale = seen.is_some_and(|seen| seen["state"]["path"] != entry.from.as_str());
            ensure!(!is_stale, "{name} went from {} to {to} by a decision for another state", entry.from);
            (state, number) = (&entry.from, number - 1);
        }
        ensure!(number <= former.life.version.number(), "the history of {name} lacks {state} V{number}");
        Ok(history.into_iter().take(moves as usize).collect())
    }

    pub(crate) fn is_decommissioned(&self, record: &HostRecord) -> bool {
        let rules = &self.setup.packs[0].rules;
        let state = &record.life.state;
        rules.is_for(Purpose::Decommissioning, state) && rules.state_kind(state) == Some(StateKind::Terminal)
    }

    /// A host is what its new state says.
    fn check_arrival(&mut self, at: usize, record: &HostRecord, boots: u32) -> Result<()> {
        self.count("transitions");
        let (host, name) = (&self.hosts[at], &record.host.name);
        let dpus = || self.dpus.iter().filter(|dpu| record.dpus.iter().any(|known| known.id == dpu.id));
        let is_in_use = self.setup.packs[0].rules.is_for(Purpose::InUse, &record.life.state);
        match &record.instance {
            Some(instance) if is_in_use && instance.deletion_requested_at.is_none() => {
                let has_booted = host.rented.as_ref().is_some_and(|(_, before)| boots > *before);
                let id = instance.id.to_string();
                let runs_it = |config: &crate::config::Config| config.instance_id.iter().any(|of| of.value == id);
                let is_served =
                    dpus().any(|dpu| dpu.given.first().is_some_and(runs_it)) || self.is_adopted_in_quarantine(at);
                if !has_booted && host.has_run.as_ref() != Some(&id) {
                    self.violation_on(
                        at,
                        Check::Ready,
                        &format!("{name} is ready for its tenant, but was not restarted"),
                    );
                }
                if !is_served {
                    let text = format!("{name} is ready for its tenant, but no DPU has acknowledged the instance");
                    self.violation_on(at, Check::Ready, &text);
                }
                self.count("instances ready");
            }
            _ if self.is_decommissioned(record) => {
                self.judge_departure(at, "decommissioned");
                for bmc in dpus().map(|dpu| &dpu.bmc).chain([&host.bmc]) {
                    let machine = self.machines.with(bmc, |machine| machine.clone());
                    ensure!(machine.is_reset, "{name} is decommissioned, but {bmc} was not reset");
                    ensure!(*bmc == host.bmc || machine.is_plain, "{name} is decommissioned, but {bmc} has its image");
                }
                let mut logins = record.dpus.iter().map(|dpu| &dpu.bmc).chain([&record.host.bmc]);
                ensure!(logins.all(|bmc| bmc.password.is_empty()), "{name} is decommissioned, but its logins are kept");
                self.count("hosts decommissioned");
            }
            _ => {}
        }
        Ok(())
    }
}
