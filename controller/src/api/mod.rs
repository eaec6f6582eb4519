//! The gRPC services. A handler parses its request, calls one operation of [`app::ops`], and converts the result. Lists
//! and other views for operators are read from the site in memory. Nothing here opens a transaction.

mod call;
pub(crate) mod forge;
mod forward;
mod guarded;
mod health_reports;
mod issuer;
mod routes;
pub(crate) mod site;

pub(crate) use call::{as_viewer, site_status, viewer};
pub(crate) use guarded::Guarded;
pub(crate) use routes::add_services;
