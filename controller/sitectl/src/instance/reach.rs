//! `sitectl instance reach`.

use std::net::IpAddr;

use proto::site::{Reach, ReachRequest};

use super::lookup::find;
use crate::{connect::Controller, failure::Failure, output::Format};

const EXAMPLES: &str = "\
Examples:
  sitectl instance reach web db --port tcp/5432
  sitectl instance reach web 192.0.2.53 --port udp/53
  sitectl instance reach 198.51.100.7 web --port tcp/22

The answer is for the desired configuration; `instance show` says whether the DPUs have applied it.";

#[derive(clap::Args)]
#[command(after_help = EXAMPLES)]
pub(crate) struct ReachArgs {
    /// Source: an instance, its host, or an IP address, which can be that of a client outside the site
    from: String,
    /// Destination: an instance, its host, or an IP address
    to: String,
    /// `tcp/PORT`, `udp/PORT` or `icmp`
    #[arg(long, value_name = "PROTOCOL/PORT", default_value = "icmp", value_parser = port)]
    port: (String, u16),
    /// Asks about InfiniBand instead, between two instances
    #[arg(long, conflicts_with_all = ["port", "ipv6", "source"])]
    ib: bool,
    /// Uses the instances' IPv6 addresses
    #[arg(long)]
    ipv6: bool,
    /// Source IP address, to choose an interface or to test a spoofed address
    #[arg(long, value_name = "ADDRESS", value_parser = crate::arguments::address)]
    source: Option<IpAddr>,
}

fn port(text: &str) -> Result<(String, u16), &'static str> {
    let text = text.trim().to_lowercase();
    let with_port = |protocol: &str, port: &str| {
        Some((protocol.to_owned(), port.parse().ok().filter(|port| *port > 0 && ["tcp", "udp"].contains(&protocol))?))
    };
    let parsed = match text.split_once('/') {
        Some((one, other)) => with_port(one, other).or_else(|| with_port(other, one)),
        None => (text == "icmp").then(|| (text.clone(), 0)),
    };
    parsed.ok_or("expected tcp/PORT, udp/PORT or icmp, with a port from 1 to 65535")
}

impl ReachArgs {
    pub(super) async fn run(self, controller: &mut Controller, format: Format) -> Result<String, Failure> {
        let (instance_id, source) = match crate::arguments::address(&self.from) {
            Ok(_) if self.source.is_some() || self.ib => {
                return Err(Failure::Usage("--source and --ib need an instance as the source".to_owned()));
            }
            Ok(address) => (String::new(), Some(address)),
            Err(_) => (find(controller, &self.from).await?.id.unwrap_or_default().value, self.source),
        };
        let destination = match crate::arguments::address(&self.to) {
            Ok(address) => address.to_string(),
            Err(_) => find(controller, &self.to).await?.id.unwrap_or_default().value,
        };
        let (protocol, port) = if self.ib { ("infiniband".to_owned(), 0) } else { self.port };
        let source = source.map(|source| source.to_string()).unwrap_or_default();
        let request = ReachRequest { instance_id, destination, protocol, port: port.into(), ipv6: self.ipv6, source };
        let failure = controller.failure();
        format.answer(&controller.site.explain_reach(request).await.map_err(failure)?.into_inner(), text)
    }
}

fn text(reach: &Reach) -> String {
    let word = |permitted| if permitted { "permitted" } else { "denied" };
    let mut text = format!("{}: {}\nbecause {}", word(reach.permitted), reach.packet, reach.reason);
    if reach.permitted && !reach.replies_permitted {
        text += &format!("\nbut replies are denied, because {}", reach.replies_reason);
    }
    if !reach.replies_need.is_empty() {
        text += &format!("\nbut replies have no route without {}", reach.replies_need);
    }
    text
}
