//! What the product tells an operator about its hosts.

use anyhow::Result;
use proto::site::{HostSummary, ListHostsRequest, site_server::Site as _};
use tonic::Request;

use crate::site::Site;

pub(super) struct ShownHost {
    pub(super) summary: HostSummary,
    /// A tenant can get it now.
    pub(super) is_on_offer: bool,
}

impl ShownHost {
    /// Whether its rules give its state this purpose.
    pub(super) fn is_for(&self, purpose: &str) -> bool {
        self.summary.purposes.iter().any(|own| own == purpose)
    }
}

pub(super) struct Shown {
    /// The hosts in the order of the site's. One that the controller does not know is `None`.
    pub(super) hosts: Vec<Option<ShownHost>>,
}

impl Shown {
    pub(super) async fn read(site: &Site) -> Result<Self> {
        let mut all = list(site, None).await?;
        let offered = list(site, Some(true)).await?;
        let mut hosts = Vec::new();
        for host in &site.hosts {
            let is_on_offer = offered.iter().any(|summary| summary.name == host.name);
            let place = all.iter().position(|summary| summary.name == host.name);
            hosts.push(place.map(|place| ShownHost { summary: all.swap_remove(place), is_on_offer }));
        }
        Ok(Self { hosts })
    }

    pub(super) fn is_on_offer(&self, at: usize) -> bool {
        self.hosts[at].as_ref().is_some_and(|host| host.is_on_offer)
    }

    /// Adds a line to the story for each host whose offer or alerts are not as last told.
    pub(super) fn tell_changes(&self, site: &Site, told: &mut Vec<String>) {
        told.resize(self.hosts.len(), String::new());
        for (host, last) in self.hosts.iter().zip(told) {
            let Some(ShownHost { summary, is_on_offer }) = host else { continue };
            let mut line = format!("{} is {}", summary.name, if *is_on_offer { "on offer" } else { "not on offer" });
            if !summary.alerts.is_empty() {
                line = format!("{line}, and has the alerts {}", summary.alerts.join(", "));
            }
            if line != *last {
                site.say(&line, "");
                *last = line;
            }
        }
    }

    /// Says why a host is not on offer, in words that many hosts can have in common.
    pub(super) fn cause(&self, at: usize) -> String {
        let Some(ShownHost { summary, .. }) = &self.hosts[at] else { return "unknown to the site".to_owned() };
        let phase = summary.state.split('/').next().unwrap_or_default();
        if summary.withheld.is_empty() { format!("in {phase}") } else { summary.gist.clone() }
    }
}

async fn list(site: &Site, allocatable: Option<bool>) -> Result<Vec<HostSummary>> {
    let request = Request::new(ListHostsRequest { allocatable, ..Default::default() });
    Ok(site.watch(site.controller.operators.list_hosts(request)).await?.into_inner().hosts)
}
