//! The HTTP API: JSON under `/api/v1`, on the port of gRPC.
//!
//! A request is transcoded into a gRPC call to the same service that gRPC clients reach, so roles, limits, audit events
//! and metrics are the same. Routes, parameters and the OpenAPI document come from the `google.api.http` options in the
//! .proto files; nothing here knows a single call.

mod bindings;
mod cross_site;
mod failure;
mod fields;
mod gateway;
mod headers;
mod json;
mod json_parts;
mod loose;
mod openapi;
mod request;
mod response;

pub(crate) use gateway::gateway;
