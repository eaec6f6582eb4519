//! Reads a host's request `maintenance` as an order, and says when the controller carries it out.

use std::{ops::RangeInclusive, time::Duration};

use fleet::{HostRecord, Request, RequestKind};
use rules::{MaintenanceOperation, Purpose, RuleSet};
use types::Timestamp;

use super::{
    reading::is_off,
    wish::{Owner, Wish},
};

/// With this argument, an operator's request is one of many, as for a rack. Its `power_on` or `power_cycle` then starts
/// no host that is off for a reason of its own.
pub const IN_BULK: &str = "in_bulk";
/// The controller adds this argument to a `power_on` or `power_cycle` that is not to start what a tenant has stopped.
pub const KEEP_STOPPED: &str = "keep_stopped";
/// With this argument, a `power_off` asks the system to shut down, and cuts the power only after so many seconds.
pub const GRACE_PERIOD: &str = "grace_period_seconds";
const GRACE_PERIOD_SECONDS: RangeInclusive<u64> = 1..=3600;

/// Returns the time that a system gets to shut down, or what it has to be.
pub(crate) fn grace_period(seconds: &str) -> Result<Duration, &'static str> {
    let seconds = seconds.parse().ok().filter(|seconds| GRACE_PERIOD_SECONDS.contains(seconds));
    seconds.map(Duration::from_secs).ok_or("must be from 1 to 3600 seconds")
}

/// A request to switch a host's power, or to restart its BMC.
#[derive(Debug, Clone, Copy)]
pub(crate) struct Order<'a> {
    pub(crate) request: &'a Request,
    pub(crate) operation: MaintenanceOperation,
    pub(crate) owner: Owner,
}

impl<'a> Order<'a> {
    /// The controller adds this argument to an operator's request. Its value is the reason, which can be empty.
    pub(crate) const OPERATORS_REASON: &'static str = "operators_reason";
    /// With this argument, the order is carried out even where it can damage the host.
    pub(crate) const RISK_DAMAGE: &'static str = "risk_damage";

    /// Returns the request with which the rules turn a host off as an operator would.
    pub(crate) fn power_off_by_rules(reason: &str, at: Timestamp) -> Request {
        let arguments =
            [("operation", "power_off"), ("approved", "true"), ("immediate", "true"), (Self::OPERATORS_REASON, reason)];
        let arguments = arguments.map(|(name, value)| (name.to_owned(), value.to_owned())).into();
        Request { kind: RequestKind::Maintenance, at, author: Wish::RULES.to_owned(), arguments }
    }

    /// Returns the host's open order. One that is not approved for the present instance waits for its release.
    pub(crate) fn of(record: &'a HostRecord) -> Option<Self> {
        let request = record.request(RequestKind::Maintenance)?;
        if record.instance.as_ref().is_some_and(|instance| !request.is_approved() || request.at < instance.created_at) {
            return None;
        }
        Self::read(record, request)
    }

    /// Reads a request for this host, which need not be stored yet.
    pub(crate) fn read(record: &HostRecord, request: &'a Request) -> Option<Self> {
        let operation = serde_json::from_value(request.argument("operation").into()).ok()?;
        let is_operators = record.instance.is_none()
            || request.argument(Self::OPERATORS_REASON).is_some()
            || request.argument("immediate").is_some();
        Some(Self { request, operation, owner: if is_operators { Owner::Operator } else { Owner::Tenant } })
    }

    pub(crate) fn is_immediate(&self) -> bool {
        self.says("immediate")
    }

    pub(crate) fn is_in_bulk(&self) -> bool {
        self.says(IN_BULK)
    }

    pub(crate) fn turns_off(&self) -> bool {
        self.operation == MaintenanceOperation::PowerOff
    }

    pub(crate) fn turns_on(&self) -> bool {
        matches!(self.operation, MaintenanceOperation::PowerOn | MaintenanceOperation::PowerCycle)
    }

    /// True if the order only ends an operator's wish, because the tenant wants the host off too.
    pub(crate) fn keeps_stopped(&self, record: &HostRecord) -> bool {
        self.turns_on() && self.says(KEEP_STOPPED) && Owner::Tenant.wants_off(record)
    }

    pub(crate) fn grace_period(&self) -> Option<Duration> {
        grace_period(self.request.argument(GRACE_PERIOD)?).ok()
    }

    pub(crate) fn wish(&self) -> Wish {
        let reason = self.request.argument(Self::OPERATORS_REASON).unwrap_or_default();
        Wish {
            author: self.request.author.clone(),
            reason: reason.to_owned(),
            is_in_bulk: self.is_in_bulk(),
            was_found_off: false,
        }
    }

    /// True if the order would interrupt the writing of firmware, and nobody has accepted that.
    pub(crate) fn can_damage(&self, record: &HostRecord, rules: &RuleSet) -> bool {
        let is_harmless = self.operation == MaintenanceOperation::PowerOn || Owner::Operator.wants_off(record);
        !is_harmless && is_flashing(record, rules) && !self.says(Self::RISK_DAMAGE)
    }

    /// True if the controller carries the order out now. Otherwise it waits, or the rules carry it out on an idle host.
    pub(crate) fn is_due(&self, record: &HostRecord, rules: &RuleSet) -> bool {
        if is_without_bmc(record, rules) || self.can_damage(record, rules) {
            return false;
        }
        let state = &record.life.state;
        let is_for = |purpose| rules.is_for(purpose, state);
        if is_for(Purpose::InUse) {
            return true;
        }
        match self.owner {
            // An update turns the host off and on by itself.
            Owner::Tenant => {
                self.turns_on()
                    && is_off(record)
                    && !record.host.use_admin_network
                    && !rules.purposes().is_update(state.as_str())
            }
            Owner::Operator => {
                let is_idle = is_for(Purpose::Free) || is_for(Purpose::PowerOperation);
                self.is_immediate() || Owner::Operator.wants_off(record) || (is_idle && self.turns_off())
            }
        }
    }

    fn says(&self, argument: &str) -> bool {
        self.request.argument(argument) == Some("true")
    }
}

/// True if an operator's operation passes the pause after a restore and the interlock `database`.
///
/// A power-on does, since the DPUs of a host that is off cannot report. So does a power-off for which the operator has
/// agreed to interrupt a tenant, since the host may leak.
#[must_use]
pub fn passes_restore(operation: &str, is_forced: bool) -> bool {
    operation == "power_on" || (operation == "power_off" && is_forced)
}

/// True if firmware of the host, or the system of one of its DPUs, may be being written. DPUs lose power with their host.
#[must_use]
pub fn is_flashing(record: &HostRecord, rules: &RuleSet) -> bool {
    let of_dpus = record.life.dpus.values().map(|dpu| &dpu.state);
    of_dpus.chain([&record.life.state]).any(|state| rules.is_for(Purpose::Flashing, state))
}

/// True if the host is so far on its way out of the site that the controller no longer uses its BMC.
pub(crate) fn is_without_bmc(record: &HostRecord, rules: &RuleSet) -> bool {
    [Purpose::WithoutBmc, Purpose::Deletion].into_iter().any(|purpose| rules.is_for(purpose, &record.life.state))
}
