//! What tenants have asked for and were shown, and which hosts an operator has cut off.

use std::{
    collections::{BTreeMap, BTreeSet},
    time::Duration,
};

use proto::site::SecurityGroup;

/// The details of a server have these words while a DPU of its host reports a fault.
pub(crate) const DPU_FAULT: &str = "network card reports a fault";

/// A server that its tenant has not given back.
#[derive(Debug, Clone)]
pub(crate) struct Server {
    /// The id of its instance, which is the key of its `Rental`. It is random, so it must decide nothing.
    pub(crate) id: String,
    pub(crate) tenant: String,
    pub(crate) name: String,
    /// The name in the request that created it, perhaps together with others.
    pub(crate) batch: String,
    /// The index of its host.
    pub(crate) at: usize,
    pub(crate) vpc: String,
    pub(crate) group: Option<String>,
    pub(crate) partition: Option<String>,
    /// Its tenant has stopped it, and has not started it since.
    pub(crate) is_stopped: bool,
    /// An installation, an update or a restart was open at its stop, and powers it on again (docs/instances.md).
    pub(crate) may_be_started: bool,
    /// What its tenant saw at the last look. All fields are empty if the site did not list it.
    pub(crate) shown: proto::tenants::Server,
    pub(crate) last_restart: Option<AcceptedRestart>,
    pub(crate) created: Moment,
}

/// A time, with how often the site's clock had stepped and its database had gone back by then.
#[derive(Debug, Clone, Copy)]
pub(crate) struct Moment {
    pub(crate) elapsed: Duration,
    pub(crate) clock_steps: u64,
    pub(crate) replacements: u32,
}

/// How things stood when the site accepted a request for a restart.
#[derive(Debug, Clone, Copy)]
pub(crate) struct AcceptedRestart {
    pub(crate) boots: u32,
    /// How often the database had gone back. A restore drops open restarts (docs/recovery.md).
    pub(crate) replacements: u32,
}

impl Server {
    /// Whether its tenant is shown that it is ready and on.
    pub(crate) fn is_said_to_run(&self) -> bool {
        self.shown.state == "ready" && self.shown.power == "on"
    }

    /// Whether its tenant is also told of no fault of its DPU, so that its traffic has to pass.
    pub(crate) fn is_said_to_work(&self) -> bool {
        self.is_said_to_run() && !self.is_told(DPU_FAULT)
    }

    /// Whether its details have these words.
    pub(crate) fn is_told(&self, words: &str) -> bool {
        self.shown.details.contains(words)
    }

    /// Whether the site had it at the tenant's last look. A restore can lose it.
    pub(crate) fn is_listed(&self) -> bool {
        !self.shown.id.is_empty()
    }

    /// Names it for people.
    pub(crate) fn title(&self) -> String {
        format!("{} of {} on host-{}", self.name, self.tenant, self.at + 1)
    }
}

/// An API token that a tenant was given.
#[derive(Debug, Clone)]
pub(crate) struct Token {
    pub(crate) name: String,
    /// The hash of its secret. It is random, so it must decide nothing.
    pub(crate) hash: String,
}

/// Tells whether the result of a costly look can be used again.
#[derive(Debug, Default)]
pub(crate) struct Freshness {
    counters: Vec<u64>,
    expires: Duration,
}

impl Freshness {
    /// Returns true if the caller has to look again, because a counter of changes has moved or the result has expired.
    pub(crate) fn renew(&mut self, counters: Vec<u64>, now: Duration, lifetime: Duration) -> bool {
        if self.counters == counters && now < self.expires {
            return false;
        }
        *self = Self { counters, expires: now + lifetime };
        true
    }
}

#[derive(Debug, Default)]
pub(crate) struct Tenants {
    /// The oldest comes first.
    pub(crate) servers: Vec<Server>,
    /// The name server that each of these servers, by id, has yet to be offered by its DPU.
    pub(crate) new_nameservers: BTreeMap<String, String>,
    /// Each tenant's security groups, by their names.
    pub(crate) groups: BTreeMap<String, BTreeMap<String, SecurityGroup>>,
    /// The names of the security groups of VPCs, by tenant and VPC.
    pub(crate) vpc_groups: BTreeMap<(String, String), String>,
    /// Each peering is here twice, as the tenant with either VPC first.
    pub(crate) peerings: BTreeSet<[String; 3]>,
    /// By instance, the numbers of the versions that requests for public addresses have brought about.
    pub(crate) address_versions: BTreeSet<(String, u64)>,
    /// Each tenant's tokens. The first is from an operator, and each further one was created with the one before it.
    pub(crate) tokens: BTreeMap<String, Vec<Token>>,
    pub(crate) revoked_tokens: Vec<Token>,
    /// The indexes of the hosts that an operator has quarantined.
    pub(crate) quarantined: BTreeSet<usize>,
    /// The indexes of the hosts with a fault that no sensor shows, and that a tenant has reported.
    pub(crate) reported_broken: BTreeSet<usize>,
    /// A tenant has taken a public address at some time.
    pub(crate) uses_public_addresses: bool,
    /// Counts the requests of tenants.
    pub(crate) requests: u64,
    /// When tenants next look for servers that they have given back in vain.
    pub(crate) next_clean_up: Duration,
    pub(crate) last_look: Freshness,
    pub(crate) last_probes: Freshness,
    /// The last probes have contradicted the product, so they are repeated in each round.
    pub(crate) has_contradictions: bool,
}

impl Tenants {
    pub(crate) fn on_host(&self, at: usize) -> Option<&Server> {
        self.servers.iter().rfind(|server| server.at == at)
    }

    /// Returns a tenant's server with this name, or all that were created together under it.
    pub(crate) fn named(&self, tenant: &str, name: &str) -> Vec<Server> {
        let own = self.servers.iter().filter(|server| server.tenant == tenant);
        own.filter(|server| server.name == name || server.batch == name).cloned().collect()
    }

    pub(crate) fn change(&mut self, id: &str, change: impl FnOnce(&mut Server)) {
        if let Some(server) = self.servers.iter_mut().find(|server| server.id == id) {
            change(server);
        }
    }

    pub(crate) fn group_of(&self, server: &Server) -> Option<&SecurityGroup> {
        self.groups.get(&server.tenant)?.get(self.group_name_of(server)?)
    }

    /// A server's own group takes the place of its VPC's.
    pub(crate) fn group_name_of<'a>(&'a self, server: &'a Server) -> Option<&'a str> {
        let of_vpc = || self.vpc_groups.get(&(server.tenant.clone(), server.vpc.clone()));
        server.group.as_ref().or_else(of_vpc).map(String::as_str)
    }

    pub(crate) fn are_peers(&self, tenant: &str, vpc: &str, peer: &str) -> bool {
        self.peerings.contains(&[tenant, vpc, peer].map(str::to_owned))
    }
}
