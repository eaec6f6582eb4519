//! The host's TPM 2.0: its keys, a quote of the boot, and its clearing. All passwords are empty, as nobody else uses it.

mod device;
mod endorsement;
mod quote;

pub(crate) use device::{Tpm, clear};
pub(crate) use quote::Attester;
