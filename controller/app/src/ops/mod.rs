//! The use cases of a site, one method of [`Operations`] each, one topic a file. Every interface calls these, so
//! admission, versions and permissions are decided here and nowhere else.
//!
//! An operation takes its [`Caller`], requires a [`Permission`] of it, and returns an [`OpError`]. One that a
//! tenant may call keeps to what `scope` lets it see. One that changes the
//! site does so between `Operations::begin`, in `context`, and `Change::commit`: these respect the pause after a
//! restore, record the audit event, and hand the changed hosts to the reconciler. Operations never move a host to
//! another state; the rules do.
//!
//! To add one: declare its call with its permission in `proto/`, write the method in its topic's file here, and call it from the service's
//! `handlers.rs` in the daemon. `quarantine` is a short example.

mod addresses;
mod allocate;
mod api_tokens;
mod arguments;
mod bmcs;
mod boot;
mod boot_relay;
mod boot_without_dpus;
mod caller;
mod capacity;
mod config_watch;
mod console;
mod context;
mod dhcp_evidence;
mod dhcp_suppression;
mod discovery;
mod dpu_bundle;
mod dpu_config;
mod dpu_report;
mod dpus;
mod enrolment;
mod error;
mod event;
mod extension_service;
mod fencing;
mod fields;
mod firmware;
mod hardware;
mod hardware_report;
mod health;
mod health_report;
mod history;
mod host_claims;
mod hosts;
mod image_order;
mod image_status;
mod infiniband;
mod install_setup;
mod install_view;
mod instance_config;
mod instance_features;
mod instance_os;
mod instance_power;
mod instance_services;
mod instances;
mod interface_view;
mod interlocks;
mod limits;
mod measured_boot;
mod named_items;
mod names;
mod packs;
mod paging;
mod pending_update;
mod placement;
mod quarantine;
mod reach;
mod release;
mod repeats;
mod request;
mod request_refusal;
mod results;
mod resume;
mod rollout;
mod scope;
mod search;
mod security_group;
mod servers;
mod supernics;
mod tenant_view;
mod tenants;
mod update;
mod usage;
mod vacancies;
mod validation;
mod vpc;
mod waiver;
mod wipes;
mod work;

pub use caller::{Caller, Permission, Role, WorkScope};
pub use config_watch::{ConfigDigest, ConfigState};
pub use context::Operations;
pub use dpu_bundle::BundleRequest;
pub use dpu_config::{ConfigPoll, DpuConfig};
pub use enrolment::IssuedToken;
pub use error::{OpError, invalid};
pub use fencing::RunningVersions;
pub use fields::{check_length, dpu_id, instance_id, machine_id, optional_version};
pub use health::StoredReport;
pub use history::HostDetails;
pub use hosts::host_labels;
pub use image_order::validation_id;
pub(crate) use names::cached_host;
pub use paging::{Page, PageSize, invalid_page_token};
pub use work::{WorkDetails, names_segments, reportable_facts};
