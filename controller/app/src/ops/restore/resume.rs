//! Ends the pause after a restore, once all DPUs have confirmed what the restored database says.

use std::time::Duration;

use fleet::{DatabaseTrust, Dpu, Outcome, OutcomeKind, Transition, infiniband::HostPorts};
use proto::{MachineId, site};
use types::Timestamp;

use super::{fencing::unfence, holdings::differs_only_by_rollouts, survey::fresh_start};
use crate::{
    act::MAX_LEASE_SECONDS,
    infiniband::LackingKeys,
    interlocks::lost_hand_over,
    inventory::give_missing_addresses,
    ops::{
        caller::{Caller, Permission},
        context::{Change, Operations},
        error::OpError,
        infiniband::change_ports,
    },
    status::lasting_counters::lasting_counters,
};

/// Unconfirmed DPUs that one response names.
const MAX_LISTED_DPUS: usize = 1_000;

/// Each list of sentences in a response has at most this length.
const MAX_SENTENCES: usize = 1_000;

/// Hosts that one transaction marks, so that reports get their turn.
const DOUBTS_PER_COMMIT: usize = 500;

impl Operations {
    /// Why no host moves, while the site is paused.
    #[must_use]
    pub fn pause_notice(&self) -> Option<String> {
        self.store.pause_notice()
    }

    /// Returns the time after which a DPU's report cannot be from a restored backup, or `None` if there was no restore.
    #[must_use]
    pub fn reports_are_fresh_after(&self) -> Option<Timestamp> {
        self.store.reports_are_fresh_after()
    }

    /// Lists the DPUs that have not confirmed the restored database, and ends the pause if there are none or it is
    /// forced.
    pub async fn resume_site(
        &self,
        caller: &Caller,
        request: &site::ResumeSiteRequest,
    ) -> Result<site::ResumeSiteResponse, OpError> {
        caller.require(Permission::Operate)?;
        let since = self
            .store
            .paused_since()
            .ok_or_else(|| OpError::FailedPrecondition("the site is not paused".to_owned()))?;
        let site = self.store.cached().await?;
        let mut survey = self.survey_restore(&site, self.store.reports_are_fresh_after().unwrap_or(since)).await;
        survey.openings.sort();
        survey.cuts.sort();
        let mut unconfirmed = survey.take_unconfirmed();
        let all = unconfirmed.len();
        let resumed = !request.dry_run && (request.force || (all == 0 && !survey.opens_infiniband));
        if resumed {
            self.doubt(caller, &survey.silent_hosts, since).await?;
            self.hold_lost_hand_overs(caller, &survey.lost_hand_overs).await?;
            self.doubt_ports(caller, &survey.lacking_keys).await?;
            self.begin_work_again(caller, &survey.fresh_starts).await?;
            self.await_lost_leases(caller, &survey.served_hosts, since).await?;
            for some in survey.unconfirmed_ids.chunks(DOUBTS_PER_COMMIT) {
                self.store.suspect_holdings(some).await?;
            }
            self.unfence_all(caller, &survey.rollout_dpus).await?;
            let what = format!(
                "resumed the restored site; {all} DPUs had not confirmed it, and {} differed only by rollouts",
                survey.rollout_dpus.len()
            );
            self.store.resume(caller.author(), what).await?;
            if let Some(network) = &self.rollouts.network() {
                give_missing_addresses(&self.store, network, Timestamp::now()).await?;
            }
        }
        unconfirmed.truncate(MAX_LISTED_DPUS);
        Ok(site::ResumeSiteResponse {
            restored_at: since.to_string(),
            resumed,
            confirmed_dpus: survey.confirmed_dpus,
            rollout_dpus: u32::try_from(survey.rollout_dpus.len()).unwrap_or(u32::MAX),
            openings: abridged(survey.openings),
            cuts: abridged(survey.cuts),
            next_steps: abridged(survey.next_steps),
            unconfirmed_dpus: u32::try_from(all).unwrap_or(u32::MAX),
            unconfirmed,
        })
    }

    /// Gives the site's configuration to DPUs that differ from it only by rollouts.
    async fn unfence_all(&self, caller: &Caller, dpus: &[Dpu]) -> Result<(), OpError> {
        for some in dpus.chunks(DOUBTS_PER_COMMIT) {
            let mut tx = self.begin_step(caller).await?;
            for dpu in some {
                if let Some(held) = tx.held(&dpu.id).await?
                    && differs_only_by_rollouts(&self.store, &dpu.id)
                {
                    unfence(&mut tx, &self.store, dpu, &held, Timestamp::now()).await?;
                }
            }
            tx.commit().await?;
        }
        Ok(())
    }

    async fn hold_lost_hand_overs(&self, caller: &Caller, hosts: &[MachineId]) -> Result<(), OpError> {
        for some in hosts.chunks(DOUBTS_PER_COMMIT) {
            let mut tx = self.begin_step(caller).await?;
            for host in some {
                let record = tx.host_record(host).await?;
                if !lost_hand_over::is_open(&record) {
                    tx.put_finding(host, &lost_hand_over::finding(&record, Timestamp::now())).await?;
                }
            }
            tx.commit().await?;
        }
        Ok(())
    }

    /// The partners come second, because their doubts last only as long as one of the first.
    async fn doubt_ports(&self, caller: &Caller, lacking: &LackingKeys) -> Result<(), OpError> {
        let now = Timestamp::now();
        for some in lacking.doubts.chunks(DOUBTS_PER_COMMIT).chain(lacking.to_compare.chunks(DOUBTS_PER_COMMIT)) {
            let mut tx = self.begin_step(caller).await?;
            for doubt in some {
                change_ports(&mut tx, &doubt.host, |ports| ports.doubt_after_restore(doubt.guid, doubt.key, now))
                    .await?;
            }
            tx.commit().await?;
        }
        let Some(first) = lacking.doubts.first() else { return Ok(()) };
        for some in lacking.partners.chunks(DOUBTS_PER_COMMIT) {
            let mut tx = self.begin_step(caller).await?;
            for (host, guids) in some {
                let doubt = |ports: &mut HostPorts| {
                    for guid in guids {
                        ports.doubt_as_partner(*guid, &first.host_name, now);
                    }
                };
                change_ports(&mut tx, host, doubt).await?;
            }
            tx.commit().await?;
        }
        Ok(())
    }

    /// Takes hosts back to the start of their cleaning or proof. The move changes no machine, and the interlock `database`
    /// holds all that follows until their DPUs have shown that no tenant has come since.
    async fn begin_work_again(&self, caller: &Caller, hosts: &[MachineId]) -> Result<(), OpError> {
        for some in hosts.chunks(DOUBTS_PER_COMMIT) {
            let mut tx = self.begin_step(caller).await?;
            for host in some {
                let record = tx.host_record(host).await?;
                let rules = self.queries.rules().of(&record);
                let Some((start, reason)) = fresh_start(&record, &self.queries) else { continue };
                let now = Timestamp::now();
                let transition = Transition {
                    to: start,
                    counters: lasting_counters(&record.life, &rules),
                    notes: record.life.notes.clone(),
                    outcome: Outcome {
                        kind: OutcomeKind::Go,
                        reason: reason.to_owned(),
                        at: now,
                        ..Outcome::default()
                    },
                    pack_hash: rules.hash().to_owned(),
                    ..Transition::default()
                };
                tx.commit_transition(host, record.life.version, &transition, now).await?;
            }
            tx.commit().await?;
        }
        Ok(())
    }

    /// Keeps hosts from tenants for as long as a lease can last that the lost database has given.
    async fn await_lost_leases(
        &self,
        caller: &Caller,
        hosts: &[MachineId],
        restored_at: Timestamp,
    ) -> Result<(), OpError> {
        let until = restored_at.after(Duration::from_secs(MAX_LEASE_SECONDS.into()));
        for some in hosts.chunks(DOUBTS_PER_COMMIT) {
            let mut tx = self.begin_step(caller).await?;
            for host in some {
                tx.note_withdrawn_lease(host, until, Timestamp::now()).await?;
            }
            tx.commit().await?;
        }
        Ok(())
    }

    /// Begins a change without an audit event, because the resume has one for all its steps.
    async fn begin_step(&self, caller: &Caller) -> Result<Change<'_>, OpError> {
        let mut tx = self.begin_even_if_paused(caller).await?;
        tx.set_author(None);
        Ok(tx)
    }

    /// Has the interlock `database` hold hosts until their primary DPUs have reported, or an operator lets them pass.
    async fn doubt(&self, caller: &Caller, hosts: &[MachineId], restored_at: Timestamp) -> Result<(), OpError> {
        for some in hosts.chunks(DOUBTS_PER_COMMIT) {
            let mut tx = self.begin_step(caller).await?;
            for host in some {
                tx.put_unless_unreadable(host, &DatabaseTrust::FINDING, &DatabaseTrust::InDoubt, restored_at).await?;
            }
            tx.commit().await?;
        }
        Ok(())
    }
}

/// Shortens a list that is too long for a response. Its last sentence then says how many are missing.
fn abridged(mut sentences: Vec<String>) -> Vec<String> {
    if sentences.len() > MAX_SENTENCES {
        let left_out = sentences.split_off(MAX_SENTENCES - 1).len();
        sentences.push(format!("and {left_out} more, which are not listed"));
    }
    sentences
}

#[cfg(test)]
mod tests {
    use super::abridged;

    fn sentences(count: usize) -> Vec<String> {
        (1..=count).map(|number| format!("host-{number} is erased")).collect()
    }

    #[test]
    fn a_list_that_fits_is_whole() {
        assert_eq!(abridged(sentences(1_000)), sentences(1_000));
    }

    #[test]
    fn a_longer_list_says_how_much_is_missing() {
        let listed = abridged(sentences(1_001));
        assert_eq!(listed[..999], sentences(999));
        assert_eq!(listed[999..], ["and 2 more, which are not listed"]);
    }
}
