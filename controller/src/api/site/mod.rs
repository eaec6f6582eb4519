//! The operator interface. `handlers` has all calls; the other files have the views and conversions of one topic each.

mod addresses;
mod api_tokens;
mod bmcs;
mod canary;
mod console;
mod discover;
mod dpus;
mod drivers;
mod explain;
mod extension_services;
mod follow;
mod handlers;
mod host_filter;
mod host_order;
mod host_watch;
mod hosts;
mod instances;
mod leases;
mod page_login;
mod results;
mod rule_packs;
mod security_groups;
mod service;
mod summary;
mod vpcs;
mod wipes;
mod work;

pub(crate) use security_groups::group_to_proto;
pub use service::SiteService;
pub(crate) use service::{DaemonParts, PageEntrance};
pub(crate) use vpcs::vpc_to_proto;
