//! Authentication and authorisation of gRPC clients.
//!
//! # Who is trusted on what evidence
//!
//! | Evidence | The caller is |
//! |---|---|
//! | A certificate of the site's CAs that has not expired and is not refused | What its names say: a machine, an operator, a viewer, a tenants' service, an observer or another service. |
//! | The certificate of a discovery image | That host, while the site still knows the certificate's serial number. |
//! | An API token, over TLS or from this machine | The token's role, while the site has it and has not suspended it. |
//! | An OIDC token that the issuer's keys verify | The role that its claims map to. |
//! | None, on a site without `tls.client_ca` | Anybody, who may do everything. |
//! | None, on any other site | Nobody, whose few calls, such as an enrolment, carry a proof of their own. |
//!
//! A token counts instead of a certificate, except for a machine.
//!
//! # Invariant
//!
//! A layer around all services refuses calls that the role does not permit. Operations check that again, and refuse
//! machines that call on behalf of another one. A refusal is never NOT_FOUND, which makes a DPU isolate its host.
//!
//! This module also renews machines' certificates. TLS refuses expired ones, so their owners connect without a
//! certificate, send the expired one in the call, and get a new one for the same key.

mod admission;
mod bearer;
mod clients;
mod credentials;
mod gatekeeper;
mod issuer;
mod layer;
mod methods;
mod oidc;
mod order;
mod page_logins;
mod rate;
mod refusal;
mod refused;
mod secret;
mod share;

pub(crate) use admission::Admission;
pub use clients::AccessFault;
pub(crate) use clients::Clients;
pub(crate) use credentials::Credentials;
pub(crate) use gatekeeper::{Gatekeeper, HEALTH_SERVICE};
pub use issuer::IssuerFault;
pub(crate) use issuer::{Issued, Issuer, RenewalRefusal};
pub(crate) use methods::WATCH_CONFIG;
#[cfg(test)]
pub(crate) use methods::permission_for;
pub(crate) use oidc::{Attempt, CodeFlow, KeyReader, Verifier};
pub(crate) use order::Order;
pub(crate) use page_logins::PageLogins;
pub(crate) use refusal::refuse;
pub(crate) use refused::RefusedCertificates;
pub(crate) use secret::new_secret;
