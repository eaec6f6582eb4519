//! The daemon's listeners: connections of gRPC clients, browsers and scrapers, with their limits and TLS.

mod accept;
pub(crate) mod bodies;
mod browsers;
pub(crate) mod certificate;
mod grpc;
mod http_api;
mod long_errors;
mod named_refusals;
mod pending;
mod rated;
mod reasons;
mod scrape;
mod stream;
mod tls;
mod truncate;

pub(crate) use accept::{ACCEPT_RETRY_DELAY, accept, bind, is_of_this_machine, raise_file_limit};
pub(crate) use browsers::serve_browsers;
pub(crate) use grpc::{CALL_TIMEOUT, serve_grpc};
pub(crate) use http_api::HttpHandler;
pub(crate) use long_errors::shortened;
pub(crate) use rated::Rated;
pub(crate) use reasons::{general_reason, with_reason};
pub(crate) use scrape::Scrapers;
pub(crate) use stream::PeerInfo;
pub use tls::TlsFault;
pub(crate) use tls::{Modified, TlsFiles};
pub(crate) use truncate::truncate;
