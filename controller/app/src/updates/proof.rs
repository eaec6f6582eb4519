//! Decides whether a host has proven its new firmware: it has booted with it, and a tenant could get it.

use std::{collections::BTreeSet, sync::Arc, time::Duration};

use fleet::{
    HostRecord,
    boot::{Distrust, Verdict},
    hardware::{Standing, Trial},
};
use rules::{Purpose, RuleSet};
use types::Timestamp;

use crate::{
    findings::BootReading,
    firmware::{reboot, trials},
    power::Owner,
    rule_packs::{Availability, RuleQueries},
    site::Site,
    status::gravity::{Gravity, RankedAlerts},
};

/// The rules' name for how long a boot may take.
const BOOT_TIMEOUT: &str = "image_boot_wait";
const DEFAULT_BOOT_TIME: Duration = Duration::from_secs(20 * 60);
/// The shipped rules repeat a boot once, so a host has the time of two for its proof.
const BOOTS_PER_PROOF: u32 = 2;

/// What a proof still lacks.
#[derive(Debug, PartialEq, Eq)]
enum Lack {
    Restart,
    Boot,
    /// The host has booted, but the measurements of that boot have not arrived.
    Measurements,
    /// A boot is missing, and an operator has turned the host off.
    Power,
    /// A boot is missing, and this alert makes one dangerous.
    Safety(String),
    /// No bundle approves the boot with this PCR 0.
    Bundle(String),
    /// The versions have not been read since the last boot, before which somebody may have flashed the host.
    Reading,
    /// The health of the parts that could be read before has not been read since the last boot.
    Sensors,
    /// No tenant could get the host, for this reason.
    Health(String),
}

impl Lack {
    /// Completes the sentence "The update waits for ...".
    fn describe(&self, host: &str) -> String {
        match self {
            Self::Restart | Self::Boot => "the host to boot".to_owned(),
            Self::Measurements => "a boot with measurements: those of its last boot have not arrived".to_owned(),
            Self::Power => format!("the host to boot, but it was turned off: run `sitectl host power {host} on`"),
            Self::Safety(alert) => format!("the host to boot, which waits for the end of its alert {alert}"),
            Self::Bundle(pcr0) => {
                format!("the approval of the bundle with PCR 0 {pcr0:.12}, which `sitectl host bundle {host}` prints")
            }
            Self::Reading => "its BMCs to be read".to_owned(),
            Self::Sensors => format!("the health of its parts to be read: see `sitectl host sensors {host}`"),
            Self::Health(reason) => format!("the host to be fit for a tenant: {reason}"),
        }
    }
}

/// Judges the trials of hosts in one pass of the driver.
pub(super) struct Proofs {
    /// These answer as if the site compared no firmware, so that a trial does not stand in its own way.
    queries: RuleQueries,
    proven: BTreeSet<String>,
    is_automatic: bool,
}

impl Proofs {
    pub(super) fn new(site: &Site, standings: &[Standing], is_automatic: bool) -> Self {
        let switches = rules::Site { firmware_check: false, ..site.switches().clone() };
        let mut proven = BTreeSet::new();
        proven.extend(standings.iter().flat_map(|standing| &standing.reached).cloned());
        Self { queries: RuleQueries::new(Arc::clone(site.packs().rules()), switches), proven, is_automatic }
    }

    /// Ends a host's trials, counts them as failed, or notes what they wait for.
    pub(super) fn judge(&self, record: &HostRecord, standing: &mut Standing) {
        let rules = self.queries.rules_of(record);
        let state = &record.life.state;
        for trial in &mut standing.trials {
            trial.is_first = self.is_automatic && !self.proven.contains(&trial.key());
        }
        if record.life.failure.is_some() {
            fail(standing);
        }
        if rules.is_for(Purpose::Decommissioning, state) {
            fail_first_trials(standing);
            standing.trials.clear();
            return;
        }
        // The site does not see how a tenant's system boots, so a rented host proves nothing.
        if rules.is_for(Purpose::InUse, state) && standing.is_fresh(record) {
            standing.trials.clear();
        }
        if record.instance.is_some() || rules.purposes().is_update(state.as_str()) {
            return;
        }
        let now = Timestamp::now();
        let lack = self.lack(record, standing, &rules);
        follow_obstacle(lack.as_ref(), standing, now);
        let Some(lack) = lack else { return trials::prove(standing) };
        // Other states have time limits of their own.
        let is_free = rules.is_for(Purpose::Free, state);
        if is_free && time_used(record.life.entered_by(&record.host.id), standing, now) > time_limit(&rules) {
            judge_overdue(&lack, standing);
        }
        if !standing.trials.is_empty() {
            standing.is_restart_due = lack == Lack::Restart;
            standing.waits_for = lack.describe(&record.host.name);
        }
    }

    /// Returns what is missing of the boot that a proof needs.
    fn lack_of_boot(&self, record: &HostRecord, standing: &Standing, rules: &RuleSet) -> Option<Lack> {
        let site = self.queries.switches();
        let after_start = |since| if record.booted_at() > Some(since) { Lack::Measurements } else { Lack::Boot };
        if let Some(restarted_at) = reboot::awaited_since(record, site) {
            return Some(after_start(restarted_at));
        }
        // Rules of earlier releases restart no host for a BMC's firmware, so its proof cannot wait for that.
        if !rules.state_reads(&record.life.state, rules::Updates::restart_due.name()) {
            return None;
        }
        let activated_at = reboot::untried_since(record, standing, site)?;
        let was_started = record.started_at().max(record.booted_at()) > Some(activated_at);
        Some(if was_started { after_start(activated_at) } else { Lack::Restart })
    }

    /// Returns what keeps a host from booting, whatever its firmware is.
    fn obstacle_to_boot(&self, record: &HostRecord, rules: &RuleSet) -> Option<Lack> {
        let alerts = RankedAlerts::of(record, rules, &self.queries.snapshot(record, Timestamp::now()));
        if let Some((Gravity::Danger, seen)) = alerts.gravest() {
            return Some(Lack::Safety(seen.alert.id.clone()));
        }
        Owner::Operator.wants_off(record).then_some(Lack::Power)
    }

    fn lack(&self, record: &HostRecord, standing: &Standing, rules: &RuleSet) -> Option<Lack> {
        let site = self.queries.switches();
        if let Some(lack) = self.lack_of_boot(record, standing, rules) {
            return Some(self.obstacle_to_boot(record, rules).unwrap_or(lack));
        }
        if let Some(pcr0) = unapproved_pcr0(record, site) {
            return Some(Lack::Bundle(pcr0));
        }
        let is_tried = |target| standing.trials.iter().any(|trial| trial.target.is_for_same_component(target));
        if !is_read_since_boot(record, standing) || standing.unknown.iter().any(is_tried) {
            return Some(Lack::Reading);
        }
        if sensors_withhold(site) && BootReading::unread_boot(record).is_some() {
            return Some(Lack::Sensors);
        }
        match self.queries.availability(record, false) {
            Availability::Free => None,
            Availability::Unallocatable(blocker) => Some(Lack::Health(blocker.cause())),
            Availability::Busy(_) => Some(Lack::Health(format!("it is busy in {}", record.life.state))),
        }
    }
}

/// Returns true if the controller reads sensors, and their faults keep tenants off.
fn sensors_withhold(site: &rules::Site) -> bool {
    site.sensors && site.hardware_health.known().is_none_or(|mode| *mode != rules::HardwareHealth::MonitorOnly)
}

/// True if the host's BMCs were read in its present state, and since its last boot.
pub(super) fn is_read_since_boot(record: &HostRecord, standing: &Standing) -> bool {
    let read_at = Timestamp::from_micros(standing.read_at);
    // A time in the future is from a clock that was ahead.
    standing.is_fresh(record) && record.booted_at().unwrap_or_default() < read_at && read_at <= Timestamp::now()
}

/// Decides what becomes of a host's trials when the time for their proof is over.
fn judge_overdue(lack: &Lack, standing: &mut Standing) {
    let is_first = standing.first_trials().next().is_some();
    match lack {
        // The host has booted with files that are proven, so its trouble is its own. But only a trial can end a stop.
        Lack::Sensors | Lack::Health(_) if !is_first => {
            standing.trials.retain(|trial| standing.failed.contains(&trial.key()));
        }
        // A proven file is not to blame. An unproven one stops, so that an operator can give another host its trial.
        Lack::Sensors | Lack::Health(_) | Lack::Power | Lack::Safety(_) => fail_first_trials(standing),
        Lack::Bundle(_) => {}
        Lack::Reading if standing.fault.is_empty() => {}
        Lack::Restart | Lack::Boot | Lack::Measurements | Lack::Reading => fail(standing),
    }
}

/// Stops the files that the host is the first to get.
fn fail_first_trials(standing: &mut Standing) {
    let firsts = Vec::from_iter(standing.first_trials());
    standing.failed.extend(firsts);
}

/// Stops the files of all trials. They go on, so that a late success ends the stop.
fn fail(standing: &mut Standing) {
    standing.failed.extend(standing.trials.iter().map(Trial::key));
}

/// Returns PCR 0 of the host's last boot, if only an approval lets a tenant get the host.
fn unapproved_pcr0(record: &HostRecord, site: &rules::Site) -> Option<String> {
    if site.attestation.known() != Some(&true) {
        return None;
    }
    let policy = site.boot_policy.as_ref()?.current();
    let verdict = Verdict::of(record, &policy)?;
    match verdict.distrust()? {
        Distrust::Pending(_) => Some(verdict.quoted()?.pcr0.to_string()),
        _ => None,
    }
}

/// Notes whether something keeps the host from booting, and when that ends.
fn follow_obstacle(lack: Option<&Lack>, standing: &mut Standing, now: Timestamp) {
    let is_obstructed = matches!(lack, Some(Lack::Power | Lack::Safety(_)));
    if standing.is_boot_obstructed && !is_obstructed {
        standing.unobstructed_at = Some(now.micros());
    }
    standing.is_boot_obstructed = is_obstructed;
}

/// Returns how long a host that became free at this time has had for its proof.
fn time_used(free_since: Timestamp, standing: &Standing, now: Timestamp) -> Duration {
    let unobstructed_at = standing.unobstructed_at.map(Timestamp::from_micros).unwrap_or_default();
    now.since(free_since.max(unobstructed_at))
}

/// Returns how long a proof may take.
fn time_limit(rules: &RuleSet) -> Duration {
    let seconds = rules.timeout(BOOT_TIMEOUT).and_then(|seconds| u64::try_from(seconds).ok());
    seconds.map_or(DEFAULT_BOOT_TIME, Duration::from_secs).saturating_mul(BOOTS_PER_PROOF)
}

#[cfg(test)]
mod tests {
    use fleet::hardware::Installed;

    use super::*;

    /// Returns the standing of a host with one trial, whose proof has lacked this for too long.
    fn overdue(lack: &Lack, is_first: bool) -> Standing {
        let mut trial = Trial::new("m".into(), Installed::default().target(), 1);
        trial.is_first = is_first;
        let mut standing = Standing::default();
        standing.trials.push(trial);
        judge_overdue(lack, &mut standing);
        standing
    }

    fn is_stopped(lack: &Lack, is_first: bool) -> bool {
        !overdue(lack, is_first).failed.is_empty()
    }

    #[test]
    fn a_trial_that_has_stopped_its_file_stays_open_after_a_late_boot() {
        let mut late = overdue(&Lack::Boot, false);
        judge_overdue(&Lack::Sensors, &mut late);
        assert_eq!(late.trials.len(), 1);
        assert_eq!(overdue(&Lack::Sensors, false).trials.len(), 0);
    }

    #[test]
    fn the_time_for_a_proof_begins_again_when_a_leak_ends() {
        let at = |seconds: u64| Timestamp::from_micros(seconds * 1_000_000);
        let mut standing = Standing::default();
        follow_obstacle(Some(&Lack::Boot), &mut standing, at(20));
        follow_obstacle(Some(&Lack::Safety("Leak".into())), &mut standing, at(30));
        assert_eq!(time_used(at(10), &standing, at(90)), Duration::from_secs(80));

        follow_obstacle(Some(&Lack::Boot), &mut standing, at(100));
        follow_obstacle(Some(&Lack::Boot), &mut standing, at(104));
        assert_eq!(time_used(at(10), &standing, at(105)), Duration::from_secs(5));
    }

    #[test]
    fn a_host_that_may_not_boot_stops_no_proven_file() {
        for lack in [Lack::Power, Lack::Safety("Leak".into())] {
            assert!(!is_stopped(&lack, false), "{lack:?}");
            assert!(is_stopped(&lack, true), "{lack:?}");
        }
    }

    #[test]
    fn a_host_that_does_not_come_up_stops_even_a_proven_file() {
        for lack in [Lack::Boot, Lack::Measurements] {
            assert!(is_stopped(&lack, false), "{lack:?}");
        }
    }
}
