//! Derives from a host's records what people are told about it.

pub(crate) mod conditions;
pub mod cordon;
pub(crate) mod cycles;
pub mod dpu_health;
pub mod explanation;
pub(crate) mod gravity;
pub(crate) mod headline;
pub(crate) mod lasting_counters;
pub mod pending;
pub(crate) mod power;
pub mod trouble;
