//! The calls of the site protocol, by topic. Each parses its request, calls one operation, and converts the result.
//!
//! A handler is a function with the name of its call in `proto/forge.proto`. A call without one does not compile.

mod convert;
mod discovery;
mod dpus;
mod health;
mod infiniband;
mod instances;
mod version;

use proto::forge::forge_server::Forge;

use self::{discovery::*, dpus::*, health::*, infiniband::*, instances::*, version::*};
use super::service::ForgeService;
use crate::api::forward::forward_to_handler;

impl Forge for ForgeService {
    proto::for_each_forge_call!(forward_to_handler, ForgeService);
}
