//! The use cases of a site, one method of [`Operations`] each, one topic a file. Every interface calls these, so
//! admission, versions and permissions are decided here and nowhere else.
//!
//! An operation takes its [`Caller`], requires a [`Permission`] of it, and returns an [`OpError`]. One that a
//! tenant may call keeps to what `scope` lets it see. One that changes the
//! site does so between `Operations::begin`, in `context`, and `Change::commit`: these respect the pause after a
//! restore, record the audit event, and hand the changed hosts to the reconciler. The rules move hosts between
//! states. Only `restore` and `adopt` do that themselves, where a backup has a host in a state that is over.
//!
//! An operation whose clients are told the refused field returns a [`DetailedError`].
//!
//! To add one: declare its call with its permission in `proto/`, write the method in its topic's file here, and call it
//! from the service's `handlers` in the daemon. `hosts::quarantine` is a short example.

mod adopt;
mod boot;
mod bounds;
mod caller;
mod claims;
mod context;
mod detailed_error;
mod disk_share;
mod dpus;
mod error;
mod evidence;
mod fields;
mod free_hosts;
mod held_release;
mod host_claims;
mod hosts;
mod in_use;
mod infiniband;
mod instances;
mod keyed_id;
mod names;
mod networks;
mod paging;
mod public_addresses;
mod quiet_hosts;
mod reason;
mod request_check;
mod reservations;
mod restore;
mod retention;
mod rollout;
mod rule_packs;
mod scope;
mod servers;
mod settings;
mod tenant_name;
mod tenants;
mod vacancies;

pub use caller::{Caller, Permission, Role, WorkScope};
pub use context::Operations;
pub use detailed_error::{DetailedError, invalid_field};
pub use dpus::bundle::BundleRequest;
pub use dpus::config::{ConfigPoll, DpuConfig};
pub use dpus::config_watch::{ConfigDigest, ConfigState};
pub use dpus::enrolment::IssuedToken;
pub use error::{OpError, invalid};
pub use evidence::image_order::validation_id;
pub use fields::{check_length, dpu_id, instance_id, machine_id, optional_version};
pub use hosts::health::StoredReport;
pub use hosts::history::HostDetails;
pub use hosts::inventory::host_labels;
pub use hosts::request::{MUST_BE_OPEN, NOTHING_OPEN};
pub use hosts::steps::PassableStep;
pub use hosts::work::{WorkDetails, names_segments, reportable_facts};
pub use instances::installed_system::parts_not_installed;
pub use instances::reserved_labels::is_protected;
pub use instances::warnings::{config_warning, system_warning};
pub(crate) use names::cached_host;
pub use networks::deletion::network_state;
#[allow(deprecated, reason = "a released name stays")]
pub use paging::invalid_page_token;
pub use paging::{Page, PageSize};
pub use quiet_hosts::{QuietHost, QuietHosts};
pub use reason::Reason;
pub use restore::fencing::RunningVersions;
pub use servers::request::is_server_name;
pub use settings::OperationSettings;
