//! Sign-in with the tokens of an OpenID Connect issuer.
//!
//! A token is verified with the issuer's keys in memory. A driver reads those regularly, and when a token names an
//! unknown one. While the issuer is away the last keys stay, and certificates and API tokens do not depend on it.

mod claims;
mod code_flow;
mod endpoints;
mod http;
mod keys;
mod reader;
mod verifier;

pub(crate) use claims::SignIn;
pub(crate) use code_flow::{Attempt, CodeFlow};
pub(crate) use reader::KeyReader;
pub(crate) use verifier::Verifier;
