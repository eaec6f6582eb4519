//! Who gets in, what they may call, and how much of the controller one of them may take.

mod crowd;
mod enrolment;
mod pki;
mod renewal;
mod revocation;
mod roles;
mod services;
pub(crate) mod tokens;
mod viewer;
