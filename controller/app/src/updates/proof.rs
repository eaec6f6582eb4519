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
    rule_packs::{Availability, RuleQueries},
    site::Site,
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
        let firsts: Vec<String> = standing.first_trials().collect();
        if record.life.failure.is_some() {
            fail(standing);
        }
        if rules.is_for(Purpose::Decommissioning, state) {
            standing.failed.extend(firsts);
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
        let Some(lack) = self.lack(record, standing, &rules) else { return trials::prove(standing) };
        if is_overdue(record, &rules) {
            match lack {
                // The host has booted with files that are proven, so its trouble is its own.
                Lack::Sensors | Lack::Health(_) if firsts.is_empty() => return standing.trials.clear(),
                Lack::Sensors | Lack::Health(_) => standing.failed.extend(firsts),
                Lack::Bundle(_) => {}
                Lack::Reading if standing.fault.is_empty() => {}
                Lack::Restart | Lack::Boot | Lack::Reading => fail(standing),
            }
        }
        standing.is_restart_due = lack == Lack::Restart;
        standing.waits_for = lack.describe(&record.host.name);
    }

    fn lack(&self, record: &HostRecord, standing: &Standing, rules: &RuleSet) -> Option<Lack> {
        let site = self.queries.switches();
        if reboot::is_awaited(record, site) {
            return Some(Lack::Boot);
        }
        // Rules of earlier releases restart no host for a BMC's firmware, so its proof cannot wait for that.
        let needs_boot = standing.trials.iter().any(|trial| trial.is_first && !trial.target.of_dpu)
            && rules.state_reads(&record.life.state, rules::Updates::restart_due.name());
        if needs_boot
            && let Some(activated_at) = reboot::activated_at(record)
            && !reboot::has_booted_since(activated_at, record, site)
        {
            let was_started = record.started_at().max(record.booted_at()) > Some(activated_at);
            return Some(if was_started { Lack::Boot } else { Lack::Restart });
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

/// True if the host has been free for longer than a proof may take. Other states have time limits of their own.
fn is_overdue(record: &HostRecord, rules: &RuleSet) -> bool {
    let seconds = rules.timeout(BOOT_TIMEOUT).and_then(|seconds| u64::try_from(seconds).ok());
    let limit = seconds.map_or(DEFAULT_BOOT_TIME, Duration::from_secs).saturating_mul(BOOTS_PER_PROOF);
    let elapsed = Timestamp::now().since(record.life.entered_by(&record.host.id));
    rules.is_for(Purpose::Free, &record.life.state) && elapsed > limit
}
