//! What only the operator knows about a new site, from options or from questions on a terminal.

use std::{
    fmt::Display,
    io::{self, BufRead as _, Write as _},
    net::{IpAddr, Ipv4Addr},
    num::NonZeroU32,
    path::PathBuf,
    str::FromStr,
};

use fleet::network::{Claim, Claims, Holder};
use types::{HostName, Prefix};

use super::server::Server;
use crate::{failure::Failure, terminal};

#[derive(clap::Args)]
#[command(next_help_heading = "A whole site")]
pub(super) struct Options {
    /// IPv4 address, name or NAME=ADDRESS of the controller; without it, an example for this machine
    #[arg(long)]
    address: Option<Server>,
    /// AS number of the DPUs
    #[arg(long, requires = "address")]
    asn: Option<NonZeroU32>,
    /// Network of hosts without a tenant
    #[arg(long, requires = "address", value_name = "PREFIX")]
    admin_prefix: Option<Prefix>,
    /// One address for each DPU
    #[arg(long, requires = "address", value_name = "PREFIX")]
    loopback_prefix: Option<Prefix>,
    /// Holds all VPCs
    #[arg(long, requires = "address", value_name = "PREFIX")]
    tenant_prefix: Option<Prefix>,
    #[command(flatten)]
    more: More,
}

/// What a site can do without, or has a default for.
#[derive(clap::Args)]
pub(super) struct More {
    /// Name servers; a name is looked up once
    #[arg(long, requires = "address", value_delimiter = ',', value_name = "ADDRESS")]
    pub(super) dns: Vec<Server>,
    /// Time servers; a name is looked up once
    #[arg(long, requires = "address", value_delimiter = ',', value_name = "ADDRESS")]
    pub(super) ntp: Vec<Server>,
    /// EVPN route servers; without any, the top-of-rack switches carry EVPN
    #[arg(long, requires = "address", value_delimiter = ',', value_name = "ADDRESS")]
    pub(super) route_servers: Vec<Ipv4Addr>,
    /// Network of the BMCs and DPUs, whose first address is its gateway; turns the management DHCP on
    #[arg(long, requires = "address", value_name = "PREFIX")]
    pub(super) management_prefix: Option<Prefix>,
    /// Interface of this machine at which their DHCP requests arrive
    #[arg(long, requires = "management_prefix", value_name = "NAME")]
    pub(super) management_interface: Option<String>,
    /// Other networks of the site that tenants must not reach, such as those of BMCs, switches and servers
    #[arg(long, requires = "address", value_delimiter = ',', value_name = "PREFIX")]
    pub(super) site_prefixes: Vec<Prefix>,
    /// The site installs its DPUs in another way
    #[arg(long, requires = "address")]
    pub(super) external_dpu_install: bool,
    /// A trial with hosts that have no DPUs, in --management-prefix; it needs no AS number and no other prefix
    #[arg(long, requires = "management_prefix")]
    pub(super) without_dpus: bool,
    /// Name of the site
    #[arg(long, default_value = "site")]
    pub(super) name: HostName,
    /// Name of the first operator
    #[arg(long, default_value = "operator")]
    pub(super) operator: HostName,
    /// Directory for the CAs and the operator's certificate
    #[arg(long, default_value = "pki", value_name = "DIR")]
    pub(super) pki: PathBuf,
}

pub(super) struct Answers {
    pub(super) address: Ipv4Addr,
    /// DPUs and operators call the controller by this name, or by its address if it has none.
    pub(super) host: String,
    pub(super) asn: NonZeroU32,
    pub(super) admin: Prefix,
    pub(super) loopback: Prefix,
    pub(super) tenants: Prefix,
    pub(super) more: More,
}

pub(super) struct Yes(pub(super) bool);

impl FromStr for Yes {
    type Err = &'static str;

    fn from_str(answer: &str) -> Result<Self, Self::Err> {
        match answer.to_lowercase().as_str() {
            "y" | "yes" => Ok(Self(true)),
            "n" | "no" => Ok(Self(false)),
            _ => Err("expected yes or no"),
        }
    }
}

const ADMIN: &str = "--admin-prefix";
const LOOPBACK: &str = "--loopback-prefix";
const TENANTS: &str = "--tenant-prefix";
const MANAGEMENT: &str = "--management-prefix";

// A site file needs these values, although only DPUs use them. The AS number is private, and the prefixes are reserved
// for benchmarks (RFC 2544), so they are unlikely to collide with a real network.
const UNUSED_ASN: u32 = 4_200_000_000;
const UNUSED_ADMIN: &str = "198.18.0.0/24";
const UNUSED_LOOPBACK: &str = "198.18.1.0/24";
const UNUSED_TENANTS: &str = "198.19.0.0/16";

/// The site's prefixes so far, by their options.
struct Prefixes {
    address: Ipv4Addr,
    taken: Claims,
}

impl Prefixes {
    /// Adds a prefix, or says why it does not fit.
    fn take(&mut self, option: &'static str, prefix: Prefix) -> Result<Prefix, String> {
        let net = prefix.net();
        let claim = Claim::new(net, Holder::Pool { field: option });
        if let Some(other) = self.taken.rival_of(&claim) {
            Err(format!("{option} overlaps {}", other.holder))
        } else if option != MANAGEMENT && net.contains(&IpAddr::from(self.address)) {
            Err(format!("--address is in {option}, whose addresses the controller hands out"))
        } else if option == LOOPBACK && net.hosts().nth(1).is_none() {
            Err(format!("{option} needs an address for each DPU, and has only one"))
        } else {
            self.taken.insert(claim);
            Ok(prefix)
        }
    }

    /// Asks until the answer fits or is empty.
    fn ask(&mut self, option: &'static str, question: &str) -> Result<Option<Prefix>, Failure> {
        while let Some(prefix) = ask(question)?.pop() {
            match self.take(option, prefix) {
                Ok(prefix) => return Ok(Some(prefix)),
                Err(why) => terminal::warn(&why),
            }
        }
        Ok(None)
    }

    fn needed(&mut self, given: Option<Prefix>, option: &'static str, question: &str) -> Result<Prefix, Failure> {
        match given {
            Some(prefix) => self.take(option, prefix).map_err(unfit),
            None => self.ask(option, question)?.ok_or_else(|| missing(option)),
        }
    }
}

impl Options {
    /// Supplies what only DPUs need, and checks that the controller is on the hosts' network.
    fn prepare_trial(&mut self) -> Result<(), Failure> {
        if let Some(controller) = &self.address
            && let Some(prefix) = self.more.management_prefix
            && !prefix.net().contains(&IpAddr::from(controller.address))
        {
            return Err(unfit(
                "with --without-dpus, --address has to be this machine's address in --management-prefix",
            ));
        }
        self.asn = self.asn.or(NonZeroU32::new(UNUSED_ASN));
        self.admin_prefix.get_or_insert(UNUSED_ADMIN.parse::<Prefix>().map_err(unfit)?);
        self.loopback_prefix.get_or_insert(UNUSED_LOOPBACK.parse::<Prefix>().map_err(unfit)?);
        self.tenant_prefix.get_or_insert(UNUSED_TENANTS.parse::<Prefix>().map_err(unfit)?);
        self.more.external_dpu_install = true;
        Ok(())
    }

    /// `None` without an address. Whoever gives that as an option is asked only for what cannot be left out.
    pub(super) fn complete(mut self) -> Result<Option<Answers>, Failure> {
        if self.more.without_dpus {
            self.prepare_trial()?;
        }
        let (mut more, asks_all) = (self.more, self.address.is_none());
        let first = "IPv4 address or name of the controller (none for an example that serves only this machine)";
        let Some(Server { name, address }) = (if asks_all { ask(first)?.pop() } else { self.address }) else {
            return Ok(None);
        };
        let asn = needed(self.asn, "--asn", "AS number of the DPUs, in digits")?;
        let mut prefixes = Prefixes { address, taken: Claims::default() };
        let admin = prefixes.needed(self.admin_prefix, ADMIN, "Prefix for hosts without a tenant")?;
        let loopback = prefixes.needed(self.loopback_prefix, LOOPBACK, "Prefix with an address for each DPU")?;
        let tenants = prefixes.needed(self.tenant_prefix, TENANTS, "Prefix that holds all VPCs")?;
        if asks_all {
            (more.dns, more.ntp) = (ask("Name servers")?, ask("Time servers")?);
            more.route_servers = ask("EVPN route servers (none if the top-of-rack switches carry EVPN)")?;
            more.management_prefix =
                prefixes.ask(MANAGEMENT, "Prefix of the BMCs and DPUs (none if they have addresses already)")?;
            more.external_dpu_install =
                matches!(ask("Does the controller install the DPUs? [Y/n]")?.pop(), Some(Yes(false)));
        } else if let Some(prefix) = more.management_prefix {
            prefixes.take(MANAGEMENT, prefix).map_err(unfit)?;
        }
        if more.management_prefix.is_some() {
            let question = "Interface at which their DHCP requests arrive";
            more.management_interface = Some(needed(more.management_interface, "--management-interface", question)?);
        }
        if more.site_prefixes.is_empty() && (asks_all || more.management_prefix.is_none()) {
            more.site_prefixes = ask("Other networks that tenants must not reach, such as those of BMCs and switches")?;
        }
        if let Some(prefix) = more.site_prefixes.iter().find(|prefix| prefix.net().prefix_len() == 0) {
            return Err(unfit(format_args!("--site-prefixes: {prefix} would close every address to tenants")));
        }
        if name.is_some() && more.management_prefix.is_some() && more.dns.is_empty() && !more.without_dpus {
            return Err(unfit("DPUs need --dns to find the controller by its name"));
        }
        let host = name.unwrap_or_else(|| address.to_string());
        Ok(Some(Answers { address, host, asn, admin, loopback, tenants, more }))
    }
}

fn needed<T: FromStr<Err: Display>>(given: Option<T>, option: &str, question: &str) -> Result<T, Failure> {
    let answer = if given.is_some() { given } else { ask(question)?.pop() };
    answer.ok_or_else(|| missing(option))
}

fn missing(option: &str) -> Failure {
    Failure::Usage(format!("{option} is missing: nothing was written"))
}

pub(super) fn unfit(why: impl Display) -> Failure {
    Failure::Usage(format!("these values do not fit, and nothing was written:\n{why}"))
}

/// The values of an answer, asked again until all are valid; none without a terminal.
pub(super) fn ask<T: FromStr<Err: Display>>(question: &str) -> Result<Vec<T>, Failure> {
    while terminal::is_interactive() {
        let mut answer = String::new();
        write!(io::stderr(), "{question}: ")
            .and_then(|()| io::stdin().lock().read_line(&mut answer))
            .map_err(|error| Failure::Usage(format!("cannot ask: {error}")))?;
        let words = answer.split([',', ' ', '\t', '\r', '\n']).filter(|word| !word.is_empty() && *word != "none");
        match words.map(str::parse).collect() {
            Ok(values) => return Ok(values),
            Err(error) => terminal::warn(&format!("{error}")),
        }
    }
    Ok(Vec::new())
}
