//! Views of a host beside its decision: what its tenant sees, what it boots, what its discovery image should do, and
//! which alerts prevent something.

use crate::{
    eval::{RuleSet, env::Env, evidence::seen, health::Content},
    ir::{
        decision::Decision,
        diagnostic::Place,
        expr::ReportRef,
        snapshot::{HealthAlert, Snapshot},
        trace::AlertSeen,
        view::{BootChoice, BootView, ConsoleUse, Prevented, ScoutTask, ScoutView, TenantState, TenantView},
    },
};

impl RuleSet {
    /// The status that the tenant sees of the instance on the host, with details if the status alone is not enough.
    /// If no line holds, the status follows from whether the tenant has had the host.
    #[must_use]
    pub fn tenant_sees(&self, snapshot: &Snapshot) -> (TenantState, &str) {
        match self.tenant_line(snapshot) {
            Some(view) => (view.state, &view.detail),
            None if !self.can_have_tenant(&snapshot.state.path) => (TenantState::Invalid, ""),
            None if snapshot.tenancy.in_use => (TenantState::Configuring, ""),
            None => (TenantState::Provisioning, ""),
        }
    }

    /// The place of the `tenant_sees` line that applies.
    #[must_use]
    pub fn tenant_sees_at(&self, snapshot: &Snapshot) -> Option<&Place> {
        self.tenant_line(snapshot).map(|view| &view.guard.place)
    }

    fn tenant_line(&self, snapshot: &Snapshot) -> Option<&TenantView> {
        let env = self.env(snapshot);
        self.views.tenant.iter().find(|view| view.guard.holds(&env) == Ok(true))
    }

    /// The task of the discovery image, if there is one: of the image on the host, or on the DPU with this id.
    #[must_use]
    pub fn scout_task(&self, snapshot: &Snapshot, dpu: Option<&str>) -> Option<ScoutTask> {
        self.scout_line(snapshot, dpu).map(|view| view.task)
    }

    /// The place of the `scout_task` line that applies.
    #[must_use]
    pub fn scout_task_at(&self, snapshot: &Snapshot, dpu: Option<&str>) -> Option<&Place> {
        self.scout_line(snapshot, dpu).map(|view| &view.guard.place)
    }

    fn scout_line(&self, snapshot: &Snapshot, dpu: Option<&str>) -> Option<&ScoutView> {
        let env = match dpu {
            Some(id) => Env::of_dpu(snapshot, snapshot.dpus.iter().find(|dpu| dpu.id == id)?, &self.reports),
            None => self.env(snapshot),
        };
        let mut views = self.views.scout.iter().filter(|view| view.guard.of_dpu == dpu.is_some());
        views.find(|view| view.guard.holds(&env) == Ok(true))
    }

    /// What the host boots. `None` if no line holds, or if one before it cannot be evaluated: a later line must not
    /// decide only because a fact is unknown.
    #[must_use]
    pub fn boots(&self, snapshot: &Snapshot) -> Option<BootChoice> {
        let (_, view) = self.boot_line(snapshot)?;
        Some(BootChoice { target: view.target, at: view.guard.place.clone() })
    }

    /// Whether a `console` line allows this use. One that cannot be evaluated does not.
    #[must_use]
    pub fn console_allows(&self, used: ConsoleUse, snapshot: &Snapshot) -> bool {
        let env = self.env(snapshot);
        self.views.consoles.iter().any(|(allowed, guard)| *allowed == used && guard.holds(&env) == Ok(true))
    }

    /// Whether the host is to be in its instance's InfiniBand partitions. `None` if the pack does not say, or if no line
    /// holds and one cannot be evaluated.
    #[must_use]
    pub fn is_infiniband_member(&self, snapshot: &Snapshot) -> Option<bool> {
        let env = self.env(snapshot);
        let answers: Vec<_> = self.views.infiniband_members.iter().map(|guard| guard.holds(&env).ok()).collect();
        if answers.contains(&Some(true)) { Some(true) } else { answers.into_iter().min().flatten() }
    }

    /// True if a `pins_firmware` line keeps automatic updates from the host. One that cannot be evaluated does.
    #[must_use]
    pub fn pins_firmware(&self, snapshot: &Snapshot) -> bool {
        let env = self.env(snapshot);
        self.views.pins.iter().any(|guard| guard.holds(&env) != Ok(false))
    }

    /// True if the controller would offer the host to `instance.tenant`, as far as the rules decide that.
    pub(crate) fn offers(&self, host: &Snapshot) -> bool {
        !host.host.cleaning_due
            && self.prevented_by(Prevented::Allocation, &without_tenant(host)).is_none()
            && self.takes_instance(host)
    }

    /// The controller's test of a free host: the rules leave it where it is, and would move it for an instance.
    pub(crate) fn takes_instance(&self, host: &Snapshot) -> bool {
        !host.instance.present
            && !host.instance.deletion_requested
            && !self.is_dpu_state(&host.state.path)
            && !self.purposes.keeps_tenants_off(host.state.path.as_str())
            && matches!(self.decision(&without_tenant(host)), Decision::Wait(_))
            && matches!(self.decision(&with_instance(host)), Decision::Go(_))
    }

    /// Whether the pack has an `infiniband_member` line.
    #[must_use]
    pub fn declares_infiniband_members(&self) -> bool {
        !self.views.infiniband_members.is_empty()
    }

    /// Whether the pack has a `boots` line.
    #[must_use]
    pub fn declares_boots(&self) -> bool {
        !self.views.boots.is_empty()
    }

    /// The `boots` line that applies, with its number.
    pub(crate) fn boot_line(&self, snapshot: &Snapshot) -> Option<(usize, &BootView)> {
        let env = self.env(snapshot);
        for (number, view) in self.views.boots.iter().enumerate() {
            if view.guard.holds(&env).ok()? {
                return Some((number, view));
            }
        }
        None
    }

    /// The alerts that the rules raise themselves in the report that hosts are judged by. No stored report has them.
    #[must_use]
    pub fn raised_alerts(&self, snapshot: &Snapshot) -> Vec<AlertSeen> {
        self.alerts_from(snapshot, |content| matches!(content, Content::Made(_)))
    }

    /// Returns all alerts of the report that hosts are judged by. Those of a report that another replaces are not in it.
    #[must_use]
    pub fn judged_alerts(&self, snapshot: &Snapshot) -> Vec<AlertSeen> {
        self.alerts_from(snapshot, |_| true)
    }

    fn alerts_from(&self, snapshot: &Snapshot, is_wanted: fn(&Content<'_>) -> bool) -> Vec<AlertSeen> {
        let mut alerts = Vec::new();
        let Some(report) = self.views.judged_by else { return alerts };
        let env = self.env(snapshot);
        // `prevented_by` tells of a report that cannot be composed.
        let _ = self.reports.visit(ReportRef { report, dpu: None }, &env, &mut |part| {
            if is_wanted(&part.content) {
                alerts.extend(part.alerts().iter().map(|alert| seen(&part.worded(alert, &env), &part)));
            }
            true
        });
        alerts
    }

    /// The classifications that prevent this.
    pub fn classifications_preventing(&self, what: Prevented) -> impl Iterator<Item = &str> {
        self.views.prevents.iter().filter(move |(prevented, _)| *prevented == what).map(|(_, class)| &**class)
    }

    /// The first alert that prevents this, with the classification that does. A report that cannot be composed
    /// might hide such an alert, so it counts as one.
    #[must_use]
    pub fn prevented_by(&self, what: Prevented, snapshot: &Snapshot) -> Option<(HealthAlert, &str)> {
        self.prevented_by_one_of(what, snapshot, |_| true)
    }

    /// Works like [`Self::prevented_by`], but looks only at the alerts that `counts` selects.
    #[must_use]
    pub fn prevented_by_one_of(
        &self,
        what: Prevented,
        snapshot: &Snapshot,
        counts: impl Fn(&HealthAlert) -> bool,
    ) -> Option<(HealthAlert, &str)> {
        let env = self.env(snapshot);
        let alerts = self.reports.merged_alerts(ReportRef { report: self.views.judged_by?, dpu: None }, &env);
        let classes: Vec<&str> = self.classifications_preventing(what).collect();
        let Ok(alerts) = alerts else {
            let message = "a condition of the health report needs a fact that is unknown, or fails: check that the \
                           configuration sets all switches in [site]";
            let alert = HealthAlert { id: "HealthUnknown".into(), message: message.into(), ..HealthAlert::default() };
            return Some((alert, *classes.first()?));
        };
        alerts.into_iter().filter(counts).find_map(|alert| {
            let class = *classes.iter().find(|class| alert.classifications.iter().any(|has| has == **class))?;
            Some((alert, class))
        })
    }
}

/// Returns a free host as it is before `instance.tenant` asks for it.
fn without_tenant(host: &Snapshot) -> Snapshot {
    let mut free = host.clone();
    free.instance.tenant.clear();
    free
}

/// Returns a free host as it is once `instance.tenant` has got it.
pub(crate) fn with_instance(host: &Snapshot) -> Snapshot {
    let mut allocated = host.clone();
    allocated.instance.present = true;
    allocated
}
