//! A host's place under the site's limit for concurrent updates.
//!
//! It is kept as an argument of the host's update requests, so it survives a restart and ends with them. Periodic work
//! has no request, so its slot is a finding.

use rules::Purposes;

use super::{
    finding::FindingId,
    host_record::HostRecord,
    request::{Request, RequestKind},
};

/// The argument. Callers cannot send it.
const ARGUMENT: &str = "slot";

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

    /// True if the host has a slot for periodic work, such as a rotation of old passwords.
    pub fn has_periodic_work_slot(&self) -> bool {
        self.finding(&self.host.id, FindingId::PERIODIC_WORK_SLOT).is_some()
    }

    /// True if the host counts against the limit. In a state of an update it does so even if its request was withdrawn.
    pub fn holds_update_slot_with(&self, purposes: &Purposes) -> bool {
        purposes.is_update(self.life.state.as_str()) || self.update_slot() == Some(UpdateSlot::Granted)
    }
}
