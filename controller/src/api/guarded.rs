//! The proof that a service refuses requests without a caller.
//!
//! The gatekeeper gives each request its caller. A service from a public constructor lets a request without one do
//! everything, because programs call such a service in process. In the daemon, a request that missed the gatekeeper
//! must be able to do nothing. So the daemon's routes and its web page take only [`Guarded`] services.

/// A service that can be guarded.
pub(super) trait Guard {
    /// Takes all permissions from requests that have no caller.
    fn refuse_unnamed_callers(&mut self);
}

/// A service that permits nothing to a request without a caller. It has no setters, so its settings are the site's.
#[derive(Clone)]
pub(crate) struct Guarded<S>(S);

impl<S> Guarded<S> {
    /// Guards a service. This is the only way to make the type.
    pub(super) fn new(mut service: S) -> Self
    where
        S: Guard,
    {
        service.refuse_unnamed_callers();
        Self(service)
    }

    /// Returns the service, which keeps its guard.
    pub(crate) fn into_inner(self) -> S {
        self.0
    }
}
