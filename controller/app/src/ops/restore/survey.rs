//! Finds out where each DPU stands towards a restored database, and what an operator's decisions would open and cut.

use fleet::{
    Dpu, Enforced, HeldVersions, HostRecord, SiteCache,
    infiniband::Standing,
    network::{boot_rules, changes_by_accepting, unconverged},
};
use proto::{MachineId, site::UnconfirmedDpu};
use rules::{Impact, Purpose, RuleSet, SITE_ORDERS, StatePath};
use types::Timestamp;

use super::holdings::differs_only_by_rollouts;
use crate::{
    facts::awaits_call_home,
    infiniband::{KeyChanges, LackingKeys, cuts_by_resume, lacking_keys},
    interlocks::{Served, has_instance_ended, has_reported_since, is_instance_gone, lost_hand_over, lost_instance},
    ops::context::Operations,
    power,
    rule_packs::RuleQueries,
};

/// Says why a DPU has not confirmed a restored database.
#[derive(Clone, Copy, PartialEq, Eq)]
enum Unconfirmed {
    NotInBackup,
    OtherInstance,
    InstanceEnded,
    NewerVersion,
    Behind,
    Silent,
}

impl Unconfirmed {
    fn in_words(self) -> &'static str {
        match self {
            Self::NotInBackup => "is not in the backup: add its host",
            Self::OtherInstance => "serves an instance that is not in the backup",
            Self::InstanceEnded => "shows that the backup's instance has ended",
            Self::NewerVersion => "runs a newer version than the backup has",
            Self::Behind => "does not run the site's configuration yet",
            Self::Silent => "has not reported since the restore",
        }
    }
}

/// What the DPUs have said about a restored database.
#[derive(Default)]
pub(super) struct Survey {
    /// The number of DPUs that need no decision, with those in `rollout_dpus`.
    pub(super) confirmed_dpus: u32,
    /// These fenced DPUs differ only by rollouts.
    pub(super) rollout_dpus: Vec<Dpu>,
    unconfirmed: Vec<(Unconfirmed, UnconfirmedDpu)>,
    pub(super) unconfirmed_ids: Vec<MachineId>,
    /// The primary DPUs of these hosts have not reported.
    pub(super) silent_hosts: Vec<MachineId>,
    /// The backup has these hosts on their way to their tenants.
    pub(super) lost_hand_overs: Vec<MachineId>,
    /// The backup has these hosts in the middle of work that begins again.
    pub(super) fresh_starts: Vec<MachineId>,
    /// A service may have taken an order for these free hosts since the backup, which would harm a tenant.
    pub(super) served_hosts: Vec<MachineId>,
    pub(super) lacking_keys: LackingKeys,
    /// The resume itself would put a port back into a partition. No DPU stands in the way of that.
    pub(super) opens_infiniband: bool,
    pub(super) openings: Vec<String>,
    pub(super) cuts: Vec<String>,
    pub(super) next_steps: Vec<String>,
}

impl Survey {
    /// Takes the unconfirmed DPUs out, sorted by name. The silent ones come last, because at first all DPUs are silent.
    pub(super) fn take_unconfirmed(&mut self) -> Vec<UnconfirmedDpu> {
        self.unconfirmed.sort_by_cached_key(|(why, listed)| (*why == Unconfirmed::Silent, listed.dpu.clone()));
        self.unconfirmed.drain(..).map(|(_, listed)| listed).collect()
    }

    fn add_unconfirmed(&mut self, id: &MachineId, name: &str, host: &str, why: Unconfirmed) {
        let listed = UnconfirmedDpu { dpu: name.to_owned(), host: host.to_owned(), why: why.in_words().to_owned() };
        self.unconfirmed.push((why, listed));
        self.unconfirmed_ids.push(id.clone());
    }
}

impl Operations {
    /// Looks at every host once, and changes nothing.
    pub(super) async fn survey_restore(&self, site: &SiteCache, fresh_after: Timestamp) -> Survey {
        let mut survey = Survey::default();
        let suspended = site.api_tokens.all().iter().filter(|token| self.store.is_token_suspended(token)).count();
        if suspended > 0 {
            survey.next_steps.push(format!(
                "suspended API tokens: {suspended}. See `sitectl token list`, and revoke or confirm each"
            ));
        }
        for dpu in self.store.unknown_dpus() {
            if site.host_of_dpu(&dpu).is_none() {
                survey.add_unconfirmed(&dpu, dpu.as_str(), "", Unconfirmed::NotInBackup);
                if self.reported_tenant(&dpu).is_none() {
                    survey.cuts.push(format!("`resume --force` isolates the host of {dpu}, unless it has a tenant"));
                }
            }
        }
        if let Some(report) = self.fabric.last_complete_report() {
            survey.cuts.extend(cuts_by_resume(site, self.queries.switches(), &report));
            survey.lacking_keys = lacking_keys(site, self.queries.switches(), &report);
            survey.next_steps.extend(survey.lacking_keys.next_steps());
            survey.openings.extend(survey.lacking_keys.openings.iter().cloned());
            survey.opens_infiniband = !survey.openings.is_empty();
        } else if self.queries.switches().fabric.is_some() {
            survey
                .next_steps
                .push("InfiniBand has not been read, so its cuts are not known: see `sitectl ib status`".to_owned());
        }
        let mut lost_instances = 0;
        for record in site.all().iter().filter(|record| lost_instance(record).is_some()) {
            match self.why_never_adoptable(record) {
                Some(why) => survey.next_steps.push(format!("{} has nothing to adopt, since {why}", record.host.name)),
                None => lost_instances += 1,
            }
        }
        if lost_instances > 0 {
            survey.next_steps.push(format!(
                "instances that are not in the backup: {lost_instances}. Keep them with `sitectl instance adopt --all`, \
                 before you accept any DPU"
            ));
        }
        survey.next_steps.extend(self.address_steps(site));
        let position_of_usage = survey.next_steps.len();
        // The hosts come last, because a long list loses its end.
        for host in site.host_ids() {
            tokio::task::consume_budget().await;
            if let Some(record) = site.current(&host) {
                self.survey_host(&mut survey, site, &record, fresh_after);
            }
        }
        if !survey.served_hosts.is_empty() {
            let step = "no free host gets a tenant until an hour after the restore, since a service may still be at work \
                        on an order that the backup lacks";
            survey.next_steps.insert(position_of_usage, step.to_owned());
        }
        if !survey.unconfirmed.is_empty() {
            survey.next_steps.insert(position_of_usage, self.usage_step());
        }
        survey
    }

    /// Says which usage records cannot be trusted. An instance that has come or gone has changed its DPUs' versions.
    fn usage_step(&self) -> String {
        let since = self.store.newest_restored_report().map_or("the backup".to_owned(), |at| at.to_string());
        format!(
            "the usage records of the listed hosts cannot be trusted from {since} on: they lack later instances, and still \
             count those that have ended. Correct those bills by hand"
        )
    }

    fn survey_host(&self, survey: &mut Survey, site: &SiteCache, record: &HostRecord, fresh_after: Timestamp) {
        let host = &record.host;
        if !has_reported_since(record, fresh_after) {
            survey.silent_hosts.push(host.id.clone());
            if !record.dpus.is_empty() && power::is_off(record) {
                survey.next_steps.push(turned_off_step(record));
            }
        }
        let rules = self.queries.rules().of(record);
        if record.instance.is_none() && has_harmful_orders(&rules) {
            survey.served_hosts.push(host.id.clone());
        }
        if fresh_start(record, &self.queries).is_some() {
            survey.fresh_starts.push(host.id.clone());
        } else if is_at_work(record, &rules) {
            survey.next_steps.push(format!(
                "the backup has {0} in {1}, which may be over. If the host sticks there, run `sitectl host reset {0}`",
                host.name, record.life.state
            ));
        }
        if lost_hand_over::is_shown_by_backup(record, &rules) {
            survey.lost_hand_overs.push(host.id.clone());
        }
        survey.next_steps.extend(instance_steps(record, &rules));
        for dpu in &record.dpus {
            let held = record.numbers_of(&dpu.id).held;
            let has_reported = record.report_after(&dpu.id, Some(fresh_after)).is_some();
            if held.is_some() && has_reported && differs_only_by_rollouts(&self.store, &dpu.id) {
                survey.rollout_dpus.push(dpu.clone());
                survey.confirmed_dpus += 1;
            } else if let Some(why) = why_unconfirmed(record, dpu, fresh_after) {
                survey.add_unconfirmed(&dpu.id, &dpu.name, &host.name, why);
                if let Some(held) = held
                    && why != Unconfirmed::Silent
                {
                    self.survey_acceptance(survey, site, record, dpu, &held);
                }
            } else {
                survey.confirmed_dpus += 1;
            }
        }
    }

    /// Returns true if the site has a DPU's last report from a backup.
    pub(in crate::ops) fn is_last_report_restored(&self, site: &SiteCache, dpu: &MachineId) -> bool {
        let Some(record) = site.current(dpu) else { return false };
        record.observations.contains_key(dpu) && record.report_after(dpu, self.reports_are_fresh_after()).is_none()
    }

    /// Returns what `sitectl dpu accept` would open and cut, which is nothing unless the DPU is fenced.
    #[must_use]
    pub fn accept_effects(&self, site: &SiteCache, record: &HostRecord, dpu: &Dpu) -> Vec<String> {
        let mut survey = Survey::default();
        if let Some(held) = record.numbers_of(&dpu.id).held {
            if self.is_last_report_restored(site, &dpu.id) {
                survey
                    .openings
                    .push(format!("{} has not reported since the restore, so it may have another tenant", dpu.name));
            }
            self.survey_acceptance(&mut survey, site, record, dpu, &held);
            self.survey_keys(&mut survey, site, record, dpu);
        }
        [survey.openings, survey.cuts].concat()
    }

    /// Says which partitions the instance joins and leaves once its DPU is accepted. The dry run has lines of its own for that.
    fn survey_keys(&self, survey: &mut Survey, site: &SiteCache, record: &HostRecord, dpu: &Dpu) {
        if is_instance_gone(record) {
            return;
        }
        let Some(instance) = &record.instance else { return };
        let Some(standing) = Standing::of(record, self.queries.switches()) else { return };
        let KeyChanges { joined, lost } = KeyChanges::of(site, &standing);
        let whom = format!("instance {} of {}", instance.id_and_name(), instance.tenant);
        let sentence = |verb: &str, what: String| {
            types::one_line(&format!("`dpu accept {}` {verb} for {whom}: the InfiniBand {what}", dpu.name))
        };
        survey.openings.extend(joined.iter().map(|name| sentence("OPENS", format!("partition `{name}`"))));
        survey.cuts.extend(lost.iter().map(|key| sentence("cuts", format!("key {key}"))));
    }

    fn survey_acceptance(
        &self,
        survey: &mut Survey,
        site: &SiteCache,
        record: &HostRecord,
        dpu: &Dpu,
        held: &HeldVersions,
    ) {
        survey.cuts.push(self.cut_by_accepting(record, dpu, held));
        let command = format!("`dpu accept {}`", dpu.name);
        let today = self.store.with_holdings(|table| table.of(&dpu.id)?.enforced.clone());
        let served = Served::by(record, &dpu.id).instance;
        let Some(instance) = record.instance.as_ref().filter(|instance| Some(instance.id) == served) else {
            let tenant = self.reported_tenant(&dpu.id).unwrap_or_else(|| "an unknown tenant".to_owned());
            if today.as_ref().is_some_and(Enforced::is_quarantined) && !record.is_quarantined() {
                let what = "the backup lacks its quarantine, which ends with the host's restart at the latest";
                survey.openings.push(format!("{command} OPENS for {}: {what}", record.host.name));
            }
            for address in today.into_iter().flat_map(|today| today.public_addresses) {
                survey.cuts.push(format!("{command} cuts for {tenant}: the public address {address}"));
            }
            return;
        };
        let whom = format!("instance {} of {}", instance.id_and_name(), instance.tenant);
        let Ok(config) = self.config_of(record) else { return };
        // The acceptance leaves the host on its tenant's network, where the controller's own quarantine does not hold.
        let mut accepted = record.clone();
        if lost_hand_over::is_shown_by_dpus(record) {
            accepted.host.use_admin_network = false;
        }
        let record = &accepted;
        let for_boots =
            self.boot_service().map(|boot| boot_rules(&config.network, record, boot.url())).unwrap_or_default();
        let ways = changes_by_accepting(&config.network, record, dpu, &site.networks(), &for_boots, today.as_ref());
        let sentence = |verb: &str, what: &str| types::one_line(&format!("{command} {verb} for {whom}: {what}"));
        survey.openings.extend(ways.openings.iter().map(|what| sentence("OPENS", what)));
        survey.cuts.extend(ways.losses.iter().map(|what| sentence("cuts", what)));
    }

    /// Says in one sentence what `sitectl dpu accept` does to a fenced DPU's host.
    fn cut_by_accepting(&self, record: &HostRecord, dpu: &Dpu, held: &HeldVersions) -> String {
        let host = &record.host.name;
        let own = record.instance.as_ref().map(|instance| instance.id);
        let mut effect = match Served::by(record, &dpu.id).instance {
            Some(served) if Some(served) != own => {
                let tenant = self.reported_tenant(&dpu.id).unwrap_or_else(|| "an unknown tenant".to_owned());
                format!("disconnects instance {served} of {tenant}")
            }
            _ if has_instance_ended(record) => "lets the release of the ended instance go on".to_owned(),
            Some(served) => format!("gives instance {served} the configuration that the backup has"),
            None => format!("gives {host} the configuration that the backup has"),
        };
        let has_unknown_data = record.host.use_admin_network && self.may_have_unknown_data(record, dpu, held);
        if has_unknown_data || is_instance_gone(record) {
            effect += &format!(", and has {host} ERASED");
        }
        format!("`dpu accept {}` {effect}", dpu.name)
    }

    fn reported_tenant(&self, dpu: &MachineId) -> Option<String> {
        self.store.with_holdings(|table| table.of(dpu)?.tenant.clone())
    }
}

/// Says what is left to do about the instance that the backup has on a host.
fn instance_steps(record: &HostRecord, rules: &RuleSet) -> Vec<String> {
    let host = &record.host.name;
    let mut steps = Vec::new();
    let Some(instance) = record.instance.as_ref().filter(|instance| instance.deletion_requested_at.is_none()) else {
        return steps;
    };
    if is_instance_gone(record) {
        let unless = if lost_instance(record).is_some() { ", unless you adopt its successor" } else { "" };
        return vec![format!(
            "instance {} of {} has ended since the backup: run `sitectl instance delete {}` before you accept a DPU of \
             {host}{unless}",
            instance.id_and_name(),
            instance.tenant,
            instance.id
        )];
    }
    if lost_hand_over::is_shown_by_backup(record, rules) {
        steps.push(format!(
            "the tenant of {host} may have got it after the backup. If so, run `sitectl interlock return {host}` after the \
             resume. Otherwise wait until it is held, and run `sitectl interlock pass {host} database`"
        ));
    }
    if record.installation().is_some_and(|installation| installation.is_lost_in_restore()) {
        steps.push(format!(
            "the installation on {host} may have finished after the backup, but reads as failed. If the new system runs, \
             ask its tenant to call home again, as recovery.md in the manual shows"
        ));
    }
    if awaits_call_home(record) {
        steps.push(format!(
            "the system on {host} may have called home after the backup. If it runs, ask its tenant to repeat the call, \
             as recovery.md in the manual shows. Until then, the instance is not shown as ready"
        ));
    }
    steps
}

/// Returns the state in which a host without a tenant begins the work again that the backup has it in, and the reason.
pub(super) fn fresh_start(record: &HostRecord, queries: &RuleQueries) -> Option<(StatePath, &'static str)> {
    if record.instance.is_some() {
        return None;
    }
    let rules = queries.rules().of(record);
    let state = &record.life.state;
    // Since the backup, its BMC may have been locked again, and the jobs that it waits for may be gone.
    if rules.is_for(Purpose::PhaseCleaning, state) {
        let start = rules.first_state_for(Purpose::PhaseCleaning).filter(|start| *start != state)?;
        return Some((start.clone(), "the backup has it in the middle of its cleaning, which begins again"));
    }
    // The measurements of its boot may be lost, and the rules restart a host for its proof only once in a state.
    let is_idle = rules.is_for(Purpose::Free, state) && record.life.failure.is_none();
    if is_idle && queries.snapshot(record, Timestamp::now()).updates.unproven {
        return Some((state.clone(), "the backup has it before the proof of its firmware, which begins again"));
    }
    None
}

/// True if the backup has a host without a tenant in other work that changes its machine. Writing firmware twice can damage
/// it, so only an operator begins such work again.
fn is_at_work(record: &HostRecord, rules: &RuleSet) -> bool {
    let work = [Purpose::PhaseSetup, Purpose::HostUpdate, Purpose::DpuUpdate];
    record.instance.is_none() && work.into_iter().any(|purpose| rules.is_for(purpose, &record.life.state))
}

/// True if a site's steps can order work that restarts a host or erases it.
fn has_harmful_orders(rules: &RuleSet) -> bool {
    rules.actions().any(|name| name.starts_with(SITE_ORDERS) && rules.declared_impact(name) != Impact::Harmless)
}

/// Says how to hear the DPUs of a host that the backup has off. The paused site turns nothing on by itself.
fn turned_off_step(record: &HostRecord) -> String {
    let host = &record.host.name;
    let force = if record.instance.is_some() { " --force" } else { "" };
    let condition = if power::is_kept_off(record) {
        "An operator had turned it off. If that is over, run".to_owned()
    } else {
        format!(
            "Somebody may have turned it off since for a leak or for work, so read `sitectl host sensors {host}`, and ask. Then run"
        )
    };
    format!("the backup has {host} off, so its DPUs cannot report. {condition} `sitectl host power {host} on{force}`")
}

/// Why a DPU may use addresses, or serve a tenant, that the site does not know of.
fn why_unconfirmed(record: &HostRecord, dpu: &Dpu, fresh_after: Timestamp) -> Option<Unconfirmed> {
    let seen = record.report_after(&dpu.id, Some(fresh_after));
    let instance = record.instance.as_ref();
    let served = seen.and(Served::by(record, &dpu.id).instance);
    let other_instance = served.is_some_and(|id| instance.is_none_or(|own| own.id != id));
    match (record.numbers_of(&dpu.id).held, seen) {
        // The backup is from the middle of a recovery, and has that fence already.
        (Some(held), None) if held.since <= fresh_after => Some(Unconfirmed::Silent),
        (Some(_), _) if other_instance => Some(Unconfirmed::OtherInstance),
        (Some(_), _) if has_instance_ended(record) => Some(Unconfirmed::InstanceEnded),
        (Some(_), _) => Some(Unconfirmed::NewerVersion),
        (None, None) => Some(Unconfirmed::Silent),
        // It was added during the pause, and can be configured only after it.
        (None, Some(_)) if record.numbers_of(&dpu.id).loopback.is_none() => None,
        (None, Some(_)) => (unconverged(record, dpu).is_some() || other_instance).then_some(Unconfirmed::Behind),
    }
}
