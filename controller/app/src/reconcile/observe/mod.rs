//! Facts that only a BMC can supply. They are read only when rules need them.
//!
//! A decision's explanation lists the facts that it read. Those that a BMC supplies are then read from it and stored as
//! findings of their machine, and the host is decided again with them. A BMC that does not answer is a finding, too.

mod answers;
mod bios_differences;
mod bmc_query;
mod dpu_firmware;
mod firmware;
mod question;
mod words;

use std::{
    collections::{BTreeMap, BTreeSet},
    time::Duration,
};

use fleet::{Finding, FindingId, HostRecord};
use proto::MachineId;
use rules::{Explanation, RuleSet};
use store::StoreError;
use types::Timestamp;

use self::{
    answers::{BmcReader, KnownMachine, findings_of},
    question::Question,
};
use super::{context::Context, permits::Permit, schedule::Evaluated};
use crate::{
    act::FailedWork,
    bmc_identity,
    interlocks::{Cause, Hold, unknown_tenant_risk},
    rule_packs::POLL_TIMEOUT,
};

pub use bmc_query::{BmcOverview, BmcQuery};

/// Time between two reads of the same facts from a BMC, unless the rules set [`POLL_TIMEOUT`].
const POLL_INTERVAL: Duration = Duration::from_secs(10);
/// Up to which that time grows for a BMC that fails.
const MAX_BACKOFF: Duration = Duration::from_secs(60);

/// What a decision needs to know from BMCs.
#[derive(Debug, Clone, Default, PartialEq, Eq)]
pub(super) struct Questions(BTreeSet<Question>);

impl Questions {
    pub(super) fn is_empty(&self) -> bool {
        self.0.is_empty()
    }

    /// Returns the question that supplies the host's power.
    pub(super) fn of_power() -> Self {
        Self(BTreeSet::from([Question::HostSystem]))
    }

    /// The questions that supply the facts that a decision read. A vendor that is known is not asked for again: it
    /// changes only with the BMC.
    pub(super) fn of(explained: &Explanation) -> Self {
        let unknown = rules::Value::Unknown.to_string();
        let facts = explained.arms.iter().flat_map(|arm| &arm.facts);
        let facts = facts.filter(|fact| fact.name != rules::Bmc::vendor.name() || fact.value == unknown);
        Self(facts.filter_map(Question::for_read).collect())
    }

    /// Whether the decision read a fact that a BMC has not reported, could not report, or reports as not so.
    pub(super) fn are_open(explained: &Explanation) -> bool {
        let text = |word: &'static str| rules::Value::Text(word).to_string();
        let open = [
            rules::Value::Unknown.to_string(),
            rules::Value::Bool(false).to_string(),
            text(rules::Answer::No.as_str()),
            text(rules::Lockdown::Partial.as_str()),
            text(rules::JobState::QueryError.as_str()),
            text(rules::SecureBoot::Error.as_str()),
        ];
        let mut facts = explained.arms.iter().flat_map(|arm| &arm.facts);
        facts.any(|fact| open.contains(&fact.value) && Question::for_read(fact).is_some())
    }

    /// A host that waits for a fact from a BMC is evaluated again soon, as BMCs send no events. The longer one has
    /// been `failing`, the more rarely it is asked.
    pub(super) fn poll(&self, done: Evaluated, rules: &RuleSet, failing: Duration) -> Evaluated {
        match done {
            Evaluated::Stays(rest) if !self.0.is_empty() => {
                let set = rules.timeout(POLL_TIMEOUT).and_then(|seconds| u64::try_from(seconds).ok());
                let interval = set.map_or(POLL_INTERVAL, |seconds| Duration::from_secs(seconds.max(1)));
                let interval = interval.max((failing / 4).min(MAX_BACKOFF));
                Evaluated::Stays(Some(rest.unwrap_or(interval).min(interval)))
            }
            done => done,
        }
    }

    /// For how long all BMCs that are asked have been failing in the host's present state.
    pub(super) fn failing_for(&self, record: &HostRecord, now: Timestamp) -> Duration {
        let entered = Timestamp::from_micros(record.life.version.micros());
        let failing = |machine| {
            let fault = record.finding(machine, FindingId::BMC_FAULT).filter(|fault| !fault.value.is_null());
            fault.map_or(Duration::ZERO, |fault| now.since(fault.at.max(entered)))
        };
        self.0.iter().flat_map(|question| bmcs(record, *question)).map(failing).min().unwrap_or_default()
    }

    /// The hold on a host that needs facts from a BMC which may be another machine's, or an unknown tenant's. Even a read
    /// replaces a factory password.
    pub(super) fn hold(&self, context: &Context, record: &HostRecord) -> Option<Hold> {
        let risk = if self.is_empty() { None } else { unknown_tenant_risk(record, context.store.undeclared_since()) };
        let doubt = || self.in_doubt(record).iter().find_map(|machine| bmc_identity::login(record, machine).err());
        let cause = risk.map(Cause::Doubt).or_else(|| doubt().map(|doubt| Cause::OtherMachine(doubt.to_string())))?;
        Some(Hold { action: "reads of the BMC", cause })
    }

    /// The machines whose BMCs would be asked, but are in doubt.
    fn in_doubt(&self, record: &HostRecord) -> Vec<MachineId> {
        let asked = self.0.iter().flat_map(|question| bmcs(record, *question));
        let asked: BTreeSet<&MachineId> = asked.collect();
        asked.into_iter().filter(|machine| bmc_identity::login(record, machine).is_err()).cloned().collect()
    }

    /// Asks, and stores the answers as findings in the record and in the database. True if a BMC's reason for missing
    /// answers has changed.
    pub(super) async fn ask(
        &self,
        context: &Context,
        permit: &Permit,
        record: &mut HostRecord,
    ) -> Result<bool, StoreError> {
        if unknown_tenant_risk(record, context.store.undeclared_since()).is_some() {
            return Ok(false);
        }
        self.ask_whoever_has_it(context, permit, record).await
    }

    /// Works like [`Self::ask`], also for a host that may have a tenant whom the database does not know.
    pub(super) async fn ask_whoever_has_it(
        &self,
        context: &Context,
        permit: &Permit,
        record: &mut HostRecord,
    ) -> Result<bool, StoreError> {
        let in_doubt = self.in_doubt(record);
        if bmc_identity::is_due(record, &in_doubt, Timestamp::now()) {
            let verify = bmc_identity::verify(&context.store, context.bmc.as_ref(), record, &in_doubt);
            permit.release_while(Box::pin(verify)).await?;
            if let Some(read) = context.store.cached().await?.host(&record.host.id) {
                record.findings = read.findings.clone();
            }
        }
        match Box::pin(self.ask_once(context, permit, record, true)).await? {
            Some(errors_changed) => Ok(errors_changed),
            None => Ok(Box::pin(self.ask_once(context, permit, record, false)).await?.unwrap_or(true)),
        }
    }

    /// `None` if a BMC got a new password instead of answering.
    async fn ask_once(
        &self,
        context: &Context,
        permit: &Permit,
        record: &mut HostRecord,
        changes_passwords: bool,
    ) -> Result<Option<bool>, StoreError> {
        let mut shut_out = BTreeMap::new();
        let mut changed: Vec<(MachineId, Finding)> = Vec::new();
        let mut faults: BTreeMap<MachineId, Vec<String>> = BTreeMap::new();
        let mut failures = Vec::new();
        for question in &self.0 {
            for machine in bmcs(record, *question) {
                let access = match bmc_identity::login(record, machine) {
                    Ok(access) => access,
                    Err(doubt) => {
                        faults.insert(machine.clone(), vec![doubt.to_string()]);
                        continue;
                    }
                };
                let (known, entered) = (findings_of(record, machine), record.life.entered_by(machine));
                let mut failed = Vec::new();
                let mut reader = BmcReader {
                    bmc: context.bmc.as_ref(),
                    access,
                    machine: KnownMachine::new(record, machine),
                    firmware: &context.firmware,
                    faults: faults.entry(machine.clone()).or_default(),
                    failed: &mut failed,
                    shut_out: None,
                };
                let answer = permit.release_while(reader.ask(*question)).await;
                // The BMC may have presented a new key just now.
                let current = context.store.cached().await?.host(&record.host.id);
                if current.is_some_and(|current| bmc_identity::login(&current, machine).is_err()) {
                    continue;
                }
                shut_out.extend(reader.shut_out.filter(|_| changes_passwords).map(|error| (machine.clone(), error)));
                let now = Timestamp::now();
                let found = answer.into_iter().map(|(id, value)| Finding::new(id, value, now));
                let failed = failed.into_iter().map(|(fact, why)| FailedWork { machine: machine.clone(), fact, why });
                failures.extend(failed.filter(|failed| failed.is_news(record)));
                let found = found.filter(|found| is_new(found, known) || is_first_boot_seen(found, known, entered));
                changed.extend(found.map(|found| (machine.clone(), found)));
            }
        }
        let mut has_new_password = false;
        for (machine, error) in shut_out {
            let change = context.passwords().change_if_forced(context.bmc.as_ref(), record, &error);
            match permit.release_while(Box::pin(change)).await {
                Ok(Some(changed)) => (*record, has_new_password) = (*changed, true),
                Ok(None) => {}
                Err(error) => faults.entry(machine).or_default().push(error.to_string()),
            }
        }
        if has_new_password {
            return Ok(None);
        }
        let answered = changed.len();
        for (machine, faults) in faults {
            let fault = Some(faults.join("; ")).filter(|faults| !faults.is_empty());
            let finding = Finding::new(FindingId::BMC_FAULT, fault, Timestamp::now());
            if is_new(&finding, findings_of(record, &machine)) {
                changed.push((machine, finding));
            }
        }
        let errors_changed = changed.len() > answered;
        store_findings(context, record, changed, &failures).await?;
        Ok(Some(errors_changed))
    }
}

/// Returns the machines whose BMCs a question is for, without those that have no address.
fn bmcs(record: &HostRecord, question: Question) -> Vec<&MachineId> {
    let host = question.is_for_host().then_some((&record.host.id, &record.host.bmc));
    let dpus = record.dpus.iter().filter(|_| !question.is_for_host()).map(|dpu| (&dpu.id, &dpu.bmc));
    host.into_iter().chain(dpus).filter(|(_, bmc)| !bmc.url.is_empty()).map(|(machine, _)| machine).collect()
}

/// Stores findings in the database and in the record, where they replace those of the same name, and marks
/// failed work in the journal.
async fn store_findings(
    context: &Context,
    record: &mut HostRecord,
    changed: Vec<(MachineId, Finding)>,
    failures: &[FailedWork],
) -> Result<(), StoreError> {
    if changed.is_empty() && failures.is_empty() {
        return Ok(());
    }
    let mut tx = context.store.write().await?;
    for (machine, finding) in &changed {
        tx.put_finding(machine, finding).await?;
    }
    for failed in failures {
        failed.tell(&mut tx, record, Timestamp::now()).await?;
    }
    tx.commit().await?;
    for (machine, finding) in changed {
        let known = record.findings.entry(machine).or_default();
        known.retain(|known| known.name != finding.name);
        known.push(finding);
    }
    Ok(())
}

/// Whether a finding is new. After a power command, even the same value is: the earlier one was from before the
/// command.
fn is_new(finding: &Finding, known: &[Finding]) -> bool {
    let commands =
        known.iter().filter(|known| known.is(rules::Bmc::last_power_request) || known.is(FindingId::RESTART));
    let commanded = commands.map(|known| known.at).max();
    let same = known.iter().find(|known| known.name == finding.name && known.value == finding.value);
    same.is_none_or(|same| commanded.is_some_and(|commanded| commanded >= same.at))
}

/// Whether a DPU's operating system is found running for the first time since the DPU `entered` its state. Rules go by
/// the time of that finding, and it can be older than the state: all DPUs of a host are asked when one of them waits.
fn is_first_boot_seen(finding: &Finding, known: &[Finding], entered: Timestamp) -> bool {
    let is_running = |finding: &Finding| finding.is(FindingId::OS_RUNNING) && finding.value == true;
    is_running(finding) && !known.iter().any(|known| is_running(known) && known.at > entered)
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn only_facts_of_bmcs_are_asked_for() {
        let facts = |names: &[&str]| {
            let fact = |name: &&str| rules::FactSeen { name: (*name).to_owned(), value: String::new(), dpu: None };
            let arm = rules::ArmTrace {
                at: String::new(),
                arm: String::new(),
                result: rules::ArmResult::Skipped,
                dpu: None,
                error: None,
                facts: names.iter().map(fact).collect(),
            };
            Questions::of(&Explanation {
                state: "Ready".into(),
                decision: rules::Decision::Delete(rules::Delete { actions: vec![] }),
                sla_seconds: None,
                above_sla: false,
                arms: vec![arm],
                facts: vec![],
                alerts: vec![],
            })
        };
        assert_eq!(facts(&["instance.present", "dpu.observed_network_version"]), Questions::default());
        let asked = facts(&["bmc.power", "bmc.power_is_fresh", "dpu.secure_boot"]);
        assert_eq!(asked.0, BTreeSet::from([Question::HostSystem, Question::DpuSecureBoot]));
    }

    #[test]
    fn the_same_power_state_is_news_only_after_a_command() {
        let at = |name: &str, value: &str, at| Finding {
            name: name.into(),
            value: value.into(),
            at: Timestamp::from_micros(at),
        };
        let seen = at("bmc.power", "on", 9);
        assert!(is_new(&seen, &[]));
        assert!(!is_new(&seen, &[at("bmc.power", "on", 5)]));
        assert!(!is_new(&seen, &[at("bmc.power", "on", 5), at("bmc.last_power_request", "on", 4)]));
        assert!(is_new(&seen, &[at("bmc.power", "on", 5), at("bmc.last_power_request", "on", 6)]));
        assert!(is_new(&seen, &[at("bmc.power", "off", 5)]));
    }

    #[test]
    fn a_running_system_is_stored_once_in_each_state() {
        let at = Timestamp::from_micros;
        for (id, value, stored_at, is_stored_again) in [
            (FindingId::OS_RUNNING, true, 4, true),
            (FindingId::OS_RUNNING, true, 5, true),
            (FindingId::OS_RUNNING, true, 6, false),
            (FindingId::OS_RUNNING, false, 4, false),
            (rules::Dpu::reachable.into(), true, 4, false),
        ] {
            let (seen, known) = (Finding::new(id, value, at(9)), [Finding::new(id, value, at(stored_at))]);
            assert_eq!(is_first_boot_seen(&seen, &known, at(5)), is_stored_again, "{known:?}");
        }
    }

    #[test]
    fn the_rules_say_how_often_bmcs_are_asked() {
        let questions = Questions(BTreeSet::from([Question::HostSystem]));
        let stays = |seconds| Evaluated::Stays(Some(Duration::from_secs(seconds)));
        for (set, rest, expected) in [
            ("", 3600, stays(10)),
            ("", 4, stays(4)),
            (r#"timeout("bmc_poll_interval", minutes(2));"#, 3600, stays(120)),
            (r#"timeout("bmc_poll_interval", seconds(0));"#, 3600, stays(1)),
        ] {
            let pack = format!(r#"initial("A"); {set} state("A").terminal().no_sla().wait("nothing");"#);
            let rules = rules::load_files([("a.rhai".to_owned(), pack)], &rules::LoadOptions::default()).unwrap();
            assert_eq!(questions.poll(stays(rest), &rules, Duration::ZERO), expected, "{set}");
            assert_eq!(Questions::default().poll(stays(rest), &rules, Duration::ZERO), stays(rest), "nothing is asked");
        }
    }
}
