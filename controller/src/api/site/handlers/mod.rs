//! The calls of the operator interface, by topic. Each parses its request, calls one operation or reads one view, and
//! converts the result.
//!
//! A handler is a function with the name of its call in `proto/site.proto`. A call without one does not compile.

mod access;
mod bmcs;
mod consoles;
mod convert;
mod dpus;
mod drivers;
mod evidence;
mod firmware;
mod health;
mod hosts;
mod infiniband;
mod instances;
mod interlocks;
mod networks;
mod public_addresses;
mod reservations;
mod retention;
mod rollout;
mod rule_packs;
mod security_groups;
mod sensors;
mod servers;
mod tenants;
mod work;

use proto::site::site_server::Site;

use self::{
    access::*, bmcs::*, consoles::*, dpus::*, drivers::*, evidence::*, firmware::*, health::*, hosts::*, infiniband::*,
    instances::*, interlocks::*, networks::*, public_addresses::*, reservations::*, retention::*, rollout::*,
    rule_packs::*, security_groups::*, sensors::*, servers::*, tenants::*, work::*,
};
use super::service::SiteService;
use crate::api::forward::forward_to_handler;

impl Site for SiteService {
    proto::for_each_site_call!(forward_to_handler, SiteService);
}
