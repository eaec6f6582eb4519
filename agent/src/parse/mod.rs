//! Parsers of command output: one per file, from `&str` to plain data. Any module may call them; they call none.
//!
//! They never panic and never guess: output that is not understood is an error with its position and what was expected
//! there, not an empty result.

mod bgp;
mod bgp_json;
mod bgp_text;
mod crictl;
mod df;
mod dhcp_file;
mod dhcp_requests;
mod dns;
mod fault;
pub(crate) mod ib_diags;
pub(crate) mod ib_managers;
mod ip;
mod kinds;
mod mlxprivhost;
mod nv_bgp;
mod nv_config;
mod nv_document;
mod nv_objects;
mod nv_revision;
mod nv_show;
pub(crate) mod opensm;
mod ss;
mod supervisorctl;
mod uptime;

pub use bgp::{BgpPeer, BgpSummary, BgpTable, FailedSession, Family, PeerState};
pub use bgp_json::bgp_json;
pub use bgp_text::bgp_text;
pub use crictl::{Container, Image, containers, image_tags, images, running};
pub use df::{FileSystem, df};
pub(crate) use dhcp_file::{DhcpFile, Ipv4Port, Ipv6Port, LeaseTimes};
pub use dhcp_requests::{LeaseRequest, dhcp_timestamps, kea_leases};
pub(crate) use dns::{Resolver, dns_addresses, host_addresses};
pub(crate) use fault::excerpt;
pub use fault::{EXCERPT_BYTES, ParseFault};
pub use ip::{FdbEntry, Link, fdb, links};
pub use kinds::{KINDS, Kind};
pub use mlxprivhost::privilege_level;
pub use nv_bgp::{NvFamily, NvNeighbor, nv_bgp};
pub use nv_config::{ApplyAnswer, Diff, RevisionId, apply_answer, diff, is_unknown_option, json_diff};
pub use nv_document::{NvDocument, changed_places, nv_document};
pub use nv_objects::{LinkState, MacEntry, SystemVersion, link_states, mac_table, system_version};
pub use nv_revision::{Revision, RevisionState, is_applied, nv_revisions, revision_applied, revision_state};
pub use nv_show::{NvAnswer, NvProperty, NvRow, NvTable, nv_answer, nv_tables};
pub(crate) use ss::SS_ARGUMENTS;
pub use ss::{Socket, sockets};
pub use supervisorctl::{Program, supervisorctl};
