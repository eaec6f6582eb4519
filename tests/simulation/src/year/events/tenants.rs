//! What tenants ask for, and the quarantines of operators. The `name` of a server can also be the name under which
//! several were created.

use serde::{Deserialize, Serialize};

/// Each tenant has a bridged VPC with this name from the first day.
pub(crate) const FIRST_VPC: &str = "net";

#[derive(Debug, Clone, Serialize, Deserialize)]
#[serde(tag = "do", rename_all = "snake_case", deny_unknown_fields)]
pub(crate) enum TenantEvent {
    CreateVpc {
        tenant: String,
        name: String,
        #[serde(default)]
        routed: bool,
    },
    /// Gives a VPC this name server, and a domain.
    SetNameserver {
        tenant: String,
        vpc: String,
        address: String,
    },
    /// Adds a prefix with room for one or two servers. `part` counts such prefixes from the end of the tenant's block.
    GrowVpc {
        tenant: String,
        vpc: String,
        part: usize,
    },
    DeleteVpc {
        tenant: String,
        name: String,
    },
    /// Several servers are named `NAME-1`, `NAME-2`, and so on.
    CreateServer {
        tenant: String,
        name: String,
        #[serde(default = "one")]
        count: u32,
        #[serde(default = "first_vpc")]
        vpc: String,
        #[serde(skip_serializing_if = "Option::is_none")]
        partition: Option<String>,
        #[serde(skip_serializing_if = "Option::is_none")]
        group: Option<String>,
        /// The site installs its image.
        #[serde(default)]
        image: bool,
        /// An operator steers the request to the host with this number.
        #[serde(skip_serializing_if = "Option::is_none")]
        host: Option<usize>,
    },
    /// Brings the group of this server to `count` servers, in its rack.
    Grow {
        tenant: String,
        name: String,
        count: u32,
    },
    /// The tenant protects the server, tries by mistake to delete and to reinstall it, and ends the protection.
    SlipWhileProtected {
        tenant: String,
        name: String,
    },
    GiveBack {
        tenant: String,
        name: String,
        /// The host has a fault that no sensor shows, and the tenant reports that.
        #[serde(default)]
        broken: bool,
    },
    /// Whoever rents this host gives it back.
    Vacate {
        host: usize,
    },
    Stop {
        tenant: String,
        name: String,
        /// The system is first asked to shut down.
        #[serde(default)]
        graceful: bool,
    },
    Start {
        tenant: String,
        name: String,
    },
    Restart {
        tenant: String,
        name: String,
        /// The tenant uses NICo's call.
        #[serde(default)]
        as_in_nico: bool,
    },
    /// This does nothing to a server without an image.
    Reinstall {
        tenant: String,
        name: String,
    },
    /// The tenant logs in, and turns the server off without telling the site.
    ShutDown {
        tenant: String,
        name: String,
    },
    SetPartition {
        tenant: String,
        name: String,
        partition: Option<String>,
    },
    SetGroup {
        tenant: String,
        name: String,
        group: Option<String>,
    },
    /// Creates a security group, or replaces its rules.
    PutGroup {
        tenant: String,
        name: String,
        stateful: bool,
        rules: Vec<GroupRule>,
    },
    /// Replaces or removes one rule of a group. Places are counted from 1.
    ChangeRule {
        tenant: String,
        name: String,
        place: u32,
        rule: Option<GroupRule>,
    },
    DeleteGroup {
        tenant: String,
        name: String,
    },
    /// The group applies to those servers of the VPC that have none of their own.
    SetVpcGroup {
        tenant: String,
        vpc: String,
        group: Option<String>,
    },
    /// Begins or ends the peering of two VPCs of the tenant.
    Peer {
        tenant: String,
        vpc: String,
        peer: String,
        #[serde(default)]
        end: bool,
    },
    /// The tenant tries all kinds of requests on the host's server, and on whatever else that server's tenant has.
    Trespass {
        tenant: String,
        host: usize,
    },
    /// The host's tenant and an operator ask for things that would pull the ground from under its server.
    Overreach {
        host: usize,
    },
    /// Attaches or moves the public address with this name, which the tenant takes first unless it has it.
    AttachAddress {
        tenant: String,
        name: String,
        server: String,
    },
    /// Detaches a public address, and gives it back.
    DeleteAddress {
        tenant: String,
        name: String,
    },
    /// Sets the server's label `job`.
    Label {
        tenant: String,
        name: String,
        job: String,
    },
    /// By mistake, the tenant asks for another server with this name, and an operator for another VPC with its VPC's name.
    ReuseNames {
        tenant: String,
        name: String,
    },
    /// The tenant creates its next token with its newest. If that no longer works, it first gets one from an operator.
    RenewToken {
        tenant: String,
    },
    /// The tenant revokes a token from which its newest descends, and so loses all from there on.
    RevokeToken {
        tenant: String,
        /// The revoked token is so many generations older, or else the first.
        #[serde(default = "one")]
        generations: usize,
    },
    /// An operator reserves hosts for a tenant, unless the site has its reservation already.
    Reserve {
        tenant: String,
        count: u32,
        /// They have to be in the rack of the host with this number.
        #[serde(skip_serializing_if = "Option::is_none")]
        rack_of: Option<usize>,
    },
    EndReservation {
        tenant: String,
    },
    Quarantine {
        host: usize,
    },
    EndQuarantine {
        host: usize,
    },
}

/// A rule of a security group, in the words of docs/networks.md.
#[derive(Debug, Clone, Serialize, Deserialize)]
#[serde(deny_unknown_fields)]
pub(crate) struct GroupRule {
    pub(crate) direction: String,
    pub(crate) action: String,
    pub(crate) protocol: String,
    /// The destination port, or a range such as `80-90`.
    #[serde(default, skip_serializing_if = "String::is_empty")]
    pub(crate) ports: String,
    /// The prefix of the other end.
    #[serde(default, skip_serializing_if = "String::is_empty")]
    pub(crate) remote: String,
}

fn one<T: From<u8>>() -> T {
    1.into()
}

fn first_vpc() -> String {
    FIRST_VPC.to_owned()
}
