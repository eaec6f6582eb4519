//! Pages of hosts in an order.

use std::{str::FromStr, sync::Arc};

use app::ops::{OpError, invalid, invalid_page_token};
use fleet::{HostRecord, SiteCache};
use proto::site;

use super::{
    host_filter::HostFilter,
    page::{SCANNED_PER_ENTRY, page_of},
    service::SiteService,
};

#[derive(Debug, Clone, Copy, PartialEq, Eq)]
enum HostOrder {
    Name,
    State,
    Rack,
    Since,
}

impl FromStr for HostOrder {
    type Err = OpError;

    fn from_str(text: &str) -> Result<Self, OpError> {
        match text {
            "" | "name" => Ok(Self::Name),
            "state" => Ok(Self::State),
            "rack" => Ok(Self::Rack),
            "since" => Ok(Self::Since),
            _ => Err(invalid("order", "is not `name`, `state`, `rack` or `since`")),
        }
    }
}

impl HostOrder {
    /// A host's position in the order, which is also the token of the page after it.
    fn key(self, record: &HostRecord) -> String {
        let name = &record.host.name;
        match self {
            Self::Name => name.clone(),
            Self::State => format!("{}\n{name}", record.life.state),
            Self::Rack => format!("{}\n{name}", record.host.rack.as_deref().unwrap_or_default()),
            Self::Since => format!("{:020}\n{name}", record.life.version.micros()),
        }
    }

    /// Whether a token has the form of this order's keys.
    fn accepts(self, token: &str) -> bool {
        token.is_empty() || token.contains('\n') == (self != Self::Name)
    }

    /// The hosts that a page can look at, in order, and one more.
    async fn after(self, site: &SiteCache, filter: &HostFilter, token: &str, size: usize) -> Vec<Arc<HostRecord>> {
        let mut hosts = Vec::new();
        for record in site.after("") {
            tokio::task::consume_budget().await;
            let key = filter.may_match(&record).then(|| self.key(&record));
            hosts.extend(key.filter(|key| key.as_str() > token).map(|key| (key, record)));
        }
        let max = size.saturating_mul(SCANNED_PER_ENTRY).saturating_add(1);
        if size > 0 && max < hosts.len() {
            hosts.select_nth_unstable_by(max, |one, other| one.0.cmp(&other.0));
            hosts.truncate(max);
        }
        hosts.sort_unstable_by(|one, other| one.0.cmp(&other.0));
        hosts.into_iter().map(|(_, record)| record).collect()
    }
}

impl SiteService {
    pub(super) async fn list(&self, request: site::ListHostsRequest) -> Result<site::ListHostsResponse, OpError> {
        let site = self.ops.cached().await?;
        let (filter, order) = (self.host_filter(&request)?, request.order.parse::<HostOrder>()?);
        let (token, size) = (request.page_token.as_str(), request.page_size);
        if !order.accepts(token) {
            return Err(invalid_page_token());
        }
        let view = |record: &HostRecord| self.matching(&filter, &site, record);
        let key = |record: &HostRecord| order.key(record);
        let (hosts, next_page_token) = match order {
            HostOrder::Name => page_of(site.after(token), size, key, view).await,
            _ => page_of(order.after(&site, &filter, token, size as usize).await.into_iter(), size, key, view).await,
        };
        Ok(site::ListHostsResponse { hosts, next_page_token })
    }
}
