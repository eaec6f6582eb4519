//! A host's place under the site's limit for concurrent updates.
//!
//! It is kept as an argument of the host's update requests, so it survives a restart and ends with them.

use super::{
    host_record::HostRecord,
    request::{Request, RequestKind},
};

/// The argument. Callers cannot send it.
const ARGUMENT: &str = "slot";

/// Top states in which a host is being updated, also if its request was withdrawn meanwhile.
const UPDATE_STATES: [&str; 2] = ["HostReprovision", "DPUReprovision"];

/// Whether a requested update may begin.
#[derive(Debug, Clone, Copy, PartialEq, Eq, PartialOrd, Ord)]
pub enum UpdateSlot {
    /// It waits until other updates have ended.
    Queued,
    /// It may.
    Granted,
}

impl UpdateSlot {
    fn name(self) -> &'static str {
        match self {
            Self::Queued => "queued",
            Self::Granted => "granted",
        }
    }

    /// The slot that is noted in a request.
    #[must_use]
    pub fn of(request: &Request) -> Option<Self> {
        [Self::Queued, Self::Granted].into_iter().find(|slot| request.argument(ARGUMENT) == Some(slot.name()))
    }

    /// The request with this slot noted in it.
    #[must_use]
    pub fn note_in(self, mut request: Request) -> Request {
        request.arguments.insert(ARGUMENT.to_owned(), self.name().to_owned());
        request
    }
}

impl HostRecord {
    /// The requests to update the host or its DPUs that do not wait for a tenant's approval.
    pub fn due_updates(&self) -> impl Iterator<Item = &Request> {
        self.requests.iter().filter(|request| {
            matches!(request.kind, RequestKind::HostReprovision | RequestKind::DpuReprovision)
                && (self.instance.is_none() || request.is_approved())
        })
    }

    /// The slot of these requests; `None` until the reconciler has seen one.
    pub fn update_slot(&self) -> Option<UpdateSlot> {
        self.due_updates().filter_map(UpdateSlot::of).max()
    }

    /// Whether the host is in a state of an update.
    pub fn is_in_update_state(&self) -> bool {
        UPDATE_STATES.iter().any(|top| self.life.state.is_within(top))
    }

    /// Whether the host counts against the limit.
    pub fn holds_update_slot(&self) -> bool {
        self.is_in_update_state() || self.update_slot() == Some(UpdateSlot::Granted)
    }
}
