//! The filters that the lists of several nouns share.

use std::collections::HashSet;

use proto::site::{HostSummary, ListHostsRequest};

use crate::{connect::Controller, failure::Failure};

/// The filter of things that belong to tenants.
#[derive(clap::Args)]
pub(crate) struct TenantFilter {
    /// Only those of this tenant
    #[arg(long, default_value = "", hide_default_value = true)]
    pub(crate) tenant: String,
}

impl TenantFilter {
    pub(crate) fn admits(&self, owner: &str) -> bool {
        self.tenant.is_empty() || self.tenant == owner
    }
}

/// The filter of things that belong to hosts. A host has to match all options that are given.
#[derive(Default, PartialEq, clap::Args)]
pub(crate) struct HostFilter {
    /// Only this host, by name or machine id
    #[arg(long)]
    pub(crate) host: Option<String>,
    /// Only hosts in this rack
    #[arg(long)]
    rack: Option<String>,
    /// Only hosts that this tenant rents
    #[arg(long)]
    tenant: Option<String>,
    /// Only hosts with these labels, as in `host list`: KEY=A, KEY=A|B, KEY!=A, KEY, !KEY
    #[arg(long, short = 'l')]
    selector: Vec<String>,
}

impl HostFilter {
    pub(crate) fn is_set(&self) -> bool {
        *self != Self::default()
    }

    /// Returns the hosts that match. It fails if `--host` names no host.
    pub(crate) async fn hosts(&self, controller: &mut Controller) -> Result<Vec<HostSummary>, Failure> {
        let mut terms = self.selector.clone();
        terms.extend(self.rack.iter().map(|rack| format!("rack={rack}")));
        let mut request = ListHostsRequest {
            selector: terms.join(","),
            tenant: self.tenant.clone().unwrap_or_default(),
            ..Default::default()
        };
        let Some(typed) = &self.host else { return controller.matching_hosts(&request).await };
        let named = controller.host(typed).await?.ok_or_else(|| Failure::missing("host", typed))?;
        request.name_prefix = named.name;
        let mut hosts = controller.matching_hosts(&request).await?;
        hosts.retain(|host| host.machine_id == named.machine_id);
        Ok(hosts)
    }

    /// Keeps the items whose host matches. `host_of` returns the name of an item's host.
    pub(crate) async fn retain<T>(
        &self,
        controller: &mut Controller,
        items: &mut Vec<T>,
        host_of: fn(&T) -> &str,
    ) -> Result<(), Failure> {
        if self.is_set() {
            let names: HashSet<String> = self.hosts(controller).await?.into_iter().map(|host| host.name).collect();
            items.retain(|item| names.contains(host_of(item)));
        }
        Ok(())
    }
}

/// Parses the value of an option `--label`.
pub(crate) fn label(text: &str) -> Result<(String, String), &'static str> {
    text.split_once('=').map(|(key, value)| (key.to_owned(), value.to_owned())).ok_or("expected KEY=VALUE")
}
