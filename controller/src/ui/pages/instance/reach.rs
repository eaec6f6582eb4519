//! What an instance can reach, as `sitectl instance reach` judges it. No packet is sent.

use std::collections::BTreeSet;

use fleet::{Instance, InstanceId, SiteCache, Used};
use maud::{Markup, html};
use proto::site::{Reach, ReachRequest, site_server::Site as _};
use serde::Serialize;
use tonic::Status;

use super::lookup::find;
use crate::api::as_viewer;
use crate::ui::{
    order::natural_key,
    parts::{badge, clipped, filter_form, instance_link, table},
    route::Filters,
    sources::PageSources,
};

/// Instances of its own and of peered VPCs that are judged without being asked for.
const MAX_NEIGHBOURS: usize = 20;

/// Public addresses, which stand for the internet. Those for documentation are often among a site's own prefixes.
const OUTSIDE_IPV4: &str = "1.1.1.1";
const OUTSIDE_IPV6: &str = "2606:4700:4700::1111";

#[derive(Serialize, Default)]
pub(super) struct Reachability {
    destinations: Vec<Destination>,
    /// Instances of its own and of peered VPCs that are not among them.
    omitted: usize,
    /// Why the question in the filters has no answer.
    error: Option<String>,
}

#[derive(Serialize, Default)]
struct Destination {
    name: String,
    instance_id: Option<InstanceId>,
    /// `None` if it cannot be judged, for the reason in `error`.
    reach: Option<Reach>,
    error: Option<String>,
}

impl Destination {
    fn of(instance: &Instance) -> Self {
        Self { name: instance.metadata.name.clone(), instance_id: Some(instance.id), ..Self::default() }
    }

    fn address(address: &str) -> Self {
        Self { name: address.to_owned(), ..Self::default() }
    }

    fn html(&self) -> Markup {
        html! {
            td {
                @match self.instance_id {
                    Some(id) => { (instance_link(&id.to_string(), &self.name)) }
                    None => {
                        (self.name)
                        @if [OUTSIDE_IPV4, OUTSIDE_IPV6].contains(&self.name.as_str()) { span.muted { " (the internet)" } }
                    }
                }
            }
            @match &self.reach {
                Some(reach) => {
                    td {
                        @match (reach.permitted, reach.replies_permitted) {
                            (true, true) => { (badge("good", "permitted")) }
                            (true, false) => { (badge("late", "replies denied")) }
                            (false, _) => { (badge("bad", "denied")) }
                        }
                    }
                    td { (reach.packet) }
                    td.text {
                        "Because " (clipped(&reach.reason, 400))
                        @if reach.permitted && !reach.replies_permitted {
                            "; but replies are denied, because " (clipped(&reach.replies_reason, 400))
                        }
                    }
                }
                None => {
                    td { (badge("empty", "unknown")) }
                    td {}
                    td.text { (self.error.as_deref().unwrap_or_default()) }
                }
            }
        }
    }
}

impl Reachability {
    /// For the filters `to` and `port`. A mistake in them is shown beside the form, and leaves the page as it is.
    pub(super) async fn of(sources: &PageSources, cache: &SiteCache, from: &Instance, filters: &Filters) -> Self {
        let judged = Self::judge(sources, cache, from, filters).await;
        judged.unwrap_or_else(|error| Self { error: Some(error.message().to_owned()), ..Self::default() })
    }

    async fn judge(
        sources: &PageSources,
        cache: &SiteCache,
        from: &Instance,
        filters: &Filters,
    ) -> Result<Self, Status> {
        let (protocol, port) = parse_port(filters.get("port"))?;
        let ipv6 = !from.interfaces.is_empty() && from.interfaces.iter().all(|port| port.address.is_ipv6());
        let (mut destinations, omitted) = match filters.get("to") {
            "" => {
                let (mut near, omitted) = neighbours(cache, from);
                near.push(Destination::address(if ipv6 { OUTSIDE_IPV6 } else { OUTSIDE_IPV4 }));
                (near, omitted)
            }
            to if to.parse::<types::Address>().is_ok() => (vec![Destination::address(to)], 0),
            to => (find(cache, to).await?.instance.iter().map(Destination::of).collect(), 0),
        };
        for to in &mut destinations {
            let request = ReachRequest {
                instance_id: from.id.to_string(),
                destination: to.instance_id.map_or_else(|| to.name.clone(), |id| id.to_string()),
                protocol: protocol.to_owned(),
                port: port.into(),
                ipv6: ipv6 && to.instance_id.is_some(),
                source: String::new(),
            };
            match sources.site.explain_reach(as_viewer(request)).await {
                Ok(reach) => to.reach = Some(reach.into_inner()),
                Err(error) => to.error = Some(error.message().to_owned()),
            }
        }
        Ok(Self { destinations, omitted, error: None })
    }

    pub(super) fn html(&self, path: &str, filters: &Filters) -> Markup {
        let fields = [("to", "To", "instance or IP"), ("port", "Port", "icmp, tcp/22")];
        html! {
            (filter_form(path, filters, &fields))
            @if let Some(error) = &self.error { p.notice.bad { (error) } }
            (table(&["Destination", "Verdict", "Packet", "Reason"], self.destinations.iter().map(Destination::html), ""))
            p.muted {
                @if self.omitted > 0 { (self.omitted) " more instances are in its VPCs and their peers: ask for one. " }
                "Verdicts are for the desired configuration. No packet is sent."
            }
        }
    }
}

/// The first other instances in the VPCs of an instance and in their peers, with some of each VPC, and how many more
/// there are.
fn neighbours(cache: &SiteCache, from: &Instance) -> (Vec<Destination>, usize) {
    let vpcs: Vec<_> = cache.networks().of(from).0.iter().map(|vpc| vpc.id).collect();
    let of_each = (MAX_NEIGHBOURS / vpcs.len().max(1)).max(1);
    let (mut near, mut seen) = (Vec::new(), BTreeSet::from([from.id]));
    for vpc in vpcs {
        let hosts = cache.hosts_using(Used::Vpc(vpc));
        let limit = (near.len() + of_each).min(MAX_NEIGHBOURS);
        for other in hosts.iter().filter_map(|record| record.instance.as_ref()) {
            if other.interfaces.iter().any(|port| port.vpc == vpc) && seen.insert(other.id) && near.len() < limit {
                near.push(Destination::of(other));
            }
        }
    }
    near.sort_by_cached_key(|other| natural_key(&other.name));
    let omitted = seen.len() - 1 - near.len();
    (near, omitted)
}

/// A port alone is one of TCP.
fn parse_port(text: &str) -> Result<(&'static str, u16), Status> {
    let text = text.to_lowercase();
    let port =
        |protocol: &'static str, port: &str| Some((protocol, port.parse::<u16>().ok().filter(|port| *port > 0)?));
    let parsed = match text.split_once('/') {
        None if text.is_empty() || text == "icmp" => Some(("icmp", 0)),
        None => port("tcp", &text),
        Some(("tcp", number) | (number, "tcp")) => port("tcp", number),
        Some(("udp", number) | (number, "udp")) => port("udp", number),
        Some(_) => None,
    };
    parsed.ok_or_else(|| {
        Status::invalid_argument("port: expected tcp/PORT, udp/PORT or icmp, with a port from 1 to 65535")
    })
}
