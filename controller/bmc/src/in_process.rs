//! BMCs that a simulation answers for, without a socket and without waiting. Only reading a resource reaches them.

use std::{
    fmt::Debug,
    sync::{Arc, Mutex, PoisonError},
    time::Duration,
};

use serde_json::Value;

use crate::Access;

/// The BMCs of a simulation. See [`crate::Redfish::in_process`].
pub trait InProcessBmcs: Debug + Send + Sync {
    /// How long the BMC at this address takes for a request.
    fn latency(&self, access: &Access) -> Duration;

    /// Answers a GET of `path`, which can have a query. It is not called if the answer would come too late.
    fn get(&self, access: &Access, path: &str) -> InProcessReply;
}

/// What a GET within the process results in.
#[derive(Debug, Clone)]
#[non_exhaustive]
pub enum InProcessReply {
    /// The BMC returns the resource.
    Resource(Value),
    /// The BMC returns this HTTP status of an error.
    Status(u16),
    /// Nothing listens at the address.
    Unreachable,
    /// The BMC does not answer in time.
    Late,
}

/// The requests of one operation. Their time is added up, because a simulation's clock stands still meanwhile.
pub(crate) struct InProcessCall {
    bmcs: Arc<dyn InProcessBmcs>,
    spent: Mutex<Duration>,
}

impl InProcessCall {
    pub(crate) fn new(bmcs: Arc<dyn InProcessBmcs>) -> Self {
        Self { bmcs, spent: Mutex::default() }
    }

    /// How long the requests would have taken so far.
    pub(crate) fn spent(&self) -> Duration {
        *self.spent.lock().unwrap_or_else(PoisonError::into_inner)
    }

    pub(crate) fn get(&self, access: &Access, path: &str, timeout: Duration) -> InProcessReply {
        let latency = self.bmcs.latency(access);
        *self.spent.lock().unwrap_or_else(PoisonError::into_inner) += latency.min(timeout);
        if latency > timeout { InProcessReply::Late } else { self.bmcs.get(access, path) }
    }
}
