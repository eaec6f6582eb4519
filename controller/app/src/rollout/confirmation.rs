//! Only a DPU's own report tells which fleet configuration it runs.
//!
//! A report names a network version, and the host's mark says which configuration was served under it. That works for
//! agents of every release. The report must also show the templates and the build that the DPU takes from the controller.

use fleet::{Dpu, HostRecord};

use super::{config::FleetConfig, rollouts::Rollouts};
use crate::findings::Reached;

/// Why a DPU does not count as running a configuration. The text continues a sentence that begins with its name.
#[derive(Debug, Clone, Copy, PartialEq, Eq, thiserror::Error)]
pub(super) enum Lag<'a> {
    #[error("is fenced, and gets no configuration")]
    Fenced,
    #[error("has never reported")]
    NeverReported,
    #[error("has not confirmed its configuration")]
    Unconfirmed,
    #[error("has not applied its configuration: {0}")]
    Failed(&'a str),
    #[error("cannot run the agent's {0}")]
    FailedBuild(&'a str),
    #[error("does not run the {0} of its configuration")]
    Software(&'static str),
    /// The DPU calls a former address of the controller, and this is its reason.
    #[error("{0}")]
    FormerAddress(&'a str),
}

impl Rollouts {
    /// Returns `None` if a DPU has confirmed the configuration that its host is `served`.
    pub(super) fn lag<'a>(&self, record: &'a HostRecord, dpu: &Dpu, served: &FleetConfig) -> Option<Lag<'a>> {
        if record.numbers_of(&dpu.id).held.is_some() {
            return Some(Lag::Fenced);
        }
        let Some(report) = record.observations.get(&dpu.id) else { return Some(Lag::NeverReported) };
        if self.config_by_version(record, dpu, served) != Some(served.number) {
            return Some(report.network_error.as_deref().map_or(Lag::Unconfirmed, Lag::Failed));
        }
        let running = report.details.software.as_deref()?;
        if !running.controller_error.is_empty() {
            return Some(Lag::FormerAddress(&running.controller_error));
        }
        let part = served.missing_software(running)?;
        Some(if running.agent_error.is_empty() { Lag::Software(part) } else { Lag::FailedBuild(&running.agent_error) })
    }

    /// Returns the number of the configuration that a DPU's last report shows. It is `None` if that is not known, or if
    /// the DPU runs only a part of its configuration.
    pub(crate) fn running_config(&self, record: &HostRecord, dpu: &Dpu) -> Option<u32> {
        let served = self.fleet.config_of(record)?;
        match self.lag(record, dpu, &served) {
            None => Some(served.number),
            Some(Lag::Unconfirmed | Lag::Failed(_)) => self.config_by_version(record, dpu, &served),
            Some(Lag::Fenced | Lag::NeverReported | Lag::FailedBuild(_) | Lag::Software(_) | Lag::FormerAddress(_)) => {
                None
            }
        }
    }

    /// Returns the served configuration only for a version since it was last given. A DPU that has been silent since
    /// before a rollout and its rollback may have applied the one and missed the other.
    fn config_by_version(&self, record: &HostRecord, dpu: &Dpu, served: &FleetConfig) -> Option<u32> {
        let observed = record.observations.get(&dpu.id)?.observed_network_version?;
        if observed == record.host.desired_network_version {
            return Some(served.number);
        }
        // A version from before a restore may be one that the restored database has never given.
        if self.store.last_restored_at().is_some_and(|restored_at| observed.micros() <= restored_at.micros()) {
            return None;
        }
        let mark = Reached::of_config(record, served.number)?.mark;
        let config = mark.config_under(observed.number())?;
        if config == served.number && observed.number() < mark.version {
            return None;
        }
        Some(config)
    }
}
