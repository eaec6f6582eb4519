//! The life of an instance, from its allocation to its release.

pub(super) mod actual_status;
pub(super) mod allocate;
pub(super) mod config;
pub(super) mod ended;
mod extension_service;
mod features;
pub(super) mod install_setup;
pub(super) mod install_view;
pub(super) mod installed_system;
mod interface_view;
pub(super) mod lookup;
pub(super) mod named_items;
pub(super) mod open_requests;
pub(super) mod os;
mod pending_update;
pub(super) mod placement;
pub(super) mod power;
pub(super) mod release;
mod repeats;
mod reported_issue;
pub(super) mod reserved_labels;
pub(super) mod services;
mod supposition;
mod tenant_view;
mod update;
pub(super) mod warnings;
