//! Authentication and authorisation of gRPC clients.
//!
//! The names in a client's certificate determine its role: a machine of the site, an operator, a viewer, a tenants'
//! service, an observer or another service. A call with an API token or an OIDC token has that token's role instead. A layer around all
//! services refuses calls that the role does not permit; operations check that again, and refuse machines that call on
//! behalf of another one. A refusal is never NOT_FOUND, which makes a DPU isolate its host.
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
pub(crate) use oidc::{KeyReader, Verifier};
pub(crate) use order::Order;
pub(crate) use page_logins::PageLogins;
pub(crate) use refusal::refuse;
pub(crate) use refused::RefusedCertificates;
