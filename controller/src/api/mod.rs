//! The gRPC services. A handler parses its request, calls one operation of [`app::ops`], and converts the result. Lists
//! and other views for operators are read from the site in memory. Nothing here opens a transaction.

mod call;
pub(crate) mod forge;
mod health_reports;
mod issuer;
pub(crate) mod site;

pub(crate) use call::{as_viewer, site_status, viewer};
