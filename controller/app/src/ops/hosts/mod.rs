//! What operators and external services ask of hosts, and report about them.

mod arguments;
mod bmcs;
mod consoles;
mod counters;
mod event;
mod finding_repair;
mod firmware;
pub(super) mod health;
pub(super) mod health_report;
pub(super) mod history;
pub(super) mod interlocks;
pub(super) mod inventory;
mod power;
mod quarantine;
pub(super) mod request;
mod request_refusal;
mod search;
pub(super) mod steps;
mod update;
pub(super) mod work;
