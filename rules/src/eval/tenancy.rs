//! What a pack shows of a host's tenant, and which of its decisions it exempts. The interlocks ask this.
//!
//! `prove::tenancy` has the same signs as formulas.

use std::collections::BTreeSet;

use crate::{
    eval::RuleSet,
    ir::{
        diagnostic::Place,
        purpose::Purpose,
        snapshot::Snapshot,
        trace::ArmResult,
        view::{BootTarget, TenantState},
    },
};

impl RuleSet {
    /// True if the rules treat the host as in use: by its state, by what it boots, or by what its tenant sees. One sign
    /// is enough, so one wrong line in the rules cannot hide a tenant.
    #[must_use]
    pub fn shows_in_use(&self, host: &Snapshot) -> bool {
        host.failure.cause.is_empty()
            && (self.is_in_state_of_use(host)
                || self.boots_for_tenant(host)
                || matches!(self.tenant_sees(host).0, TenantState::Ready | TenantState::Repairing))
    }

    /// True if a boot at this moment would start the tenant's system.
    #[must_use]
    pub fn lets_system_start(&self, host: &Snapshot) -> bool {
        let is_with_tenant = self.is_in_state_of_use(host) && !host.instance.deletion_requested;
        host.instance.present && !host.host.use_admin_network && (is_with_tenant || self.boots_for_tenant(host))
    }

    /// True if the host's state has the purpose `in_use`. A declaration counts only on the tenant's network. Otherwise a
    /// wrong one could make a host count as handed over before the interlock `wipe` has judged it.
    #[must_use]
    pub fn is_in_state_of_use(&self, host: &Snapshot) -> bool {
        Purpose::InUse.is_default_of(host.state.path.as_str())
            || (!host.host.use_admin_network && self.is_for(Purpose::InUse, &host.state.path))
    }

    fn boots_for_tenant(&self, host: &Snapshot) -> bool {
        self.boots(host).is_some_and(|choice| choice.target != BootTarget::Discovery)
    }

    /// True if every arm that acts in the host's decision says `may_interrupt`, or belongs to one of `exempt_rules`.
    #[must_use]
    pub fn may_interrupt(&self, host: &Snapshot, exempt_rules: &[String]) -> bool {
        let mut has_acted = false;
        for step in self.decide(host).trace.steps {
            let number = step.arm as usize;
            let has_actions = self.arms.get(number).is_some_and(|arm| !arm.actions.is_empty());
            if has_actions && matches!(step.result, ArmResult::Taken | ArmResult::Blocked) {
                if !self.is_exempt(number, exempt_rules) {
                    return false;
                }
                has_acted = true;
            }
        }
        has_acted
    }

    /// Returns each `may_interrupt` and `may_retire` of the pack, as the arm's place, that verb and its reason.
    #[must_use]
    pub fn exemptions(&self) -> BTreeSet<(&Place, &'static str, &str)> {
        let mut exemptions = BTreeSet::new();
        for arm in &self.arms {
            for (verb, reason) in [("may_interrupt", &arm.may_interrupt), ("may_retire", &arm.may_retire)] {
                exemptions.extend(reason.as_deref().map(|reason| (&arm.place, verb, reason)));
            }
        }
        exemptions
    }

    /// True if the arm with this number may interrupt tenants unasked.
    pub(crate) fn is_exempt(&self, number: usize, exempt_rules: &[String]) -> bool {
        let Some(arm) = self.arms.get(number) else { return false };
        let is_its_rule = |name: &String| match &arm.rule {
            Some(rule) => **rule == **name,
            None => self.state(&name.as_str().into()).is_some_and(|state| state.arms.contains(&number)),
        };
        arm.may_interrupt.is_some() || exempt_rules.iter().any(is_its_rule)
    }
}
