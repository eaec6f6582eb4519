//! Pages of hosts in an order.

use std::{str::FromStr, sync::Arc};

use app::ops::{DetailedError, OpError, Page, invalid};
use fleet::{HostRecord, SiteCache};
use proto::site;

use super::{host_filter::HostFilter, service::SiteService};

/// Hosts that are looked at for each entry of a page, so that a search for a few costs no more on a large site.
const SCANNED_PER_ENTRY: usize = 20;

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
    /// A host's position in the order.
    fn key(self, record: &HostRecord) -> String {
        let name = &record.host.name;
        match self {
            Self::Name => name.clone(),
            Self::State => format!("{}\n{name}", record.life.state),
            Self::Rack => format!("{}\n{name}", record.host.rack.as_deref().unwrap_or_default()),
            Self::Since => format!("{:020}\n{name}", record.life.version.micros()),
        }
    }

    /// The name of the list in this order.
    fn list(self) -> &'static str {
        match self {
            Self::Name => "hosts",
            Self::State => "hosts-by-state",
            Self::Rack => "hosts-by-rack",
            Self::Since => "hosts-by-since",
        }
    }

    /// The hosts that a page can look at, in order, and one more.
    async fn after(self, site: &SiteCache, filter: &HostFilter, last: &str, size: usize) -> Vec<Arc<HostRecord>> {
        let mut hosts = Vec::new();
        for record in site.after("") {
            tokio::task::consume_budget().await;
            let key = filter.may_match(&record).then(|| self.key(&record));
            hosts.extend(key.filter(|key| key.as_str() > last).map(|key| (key, record)));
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
    pub(super) async fn list(
        &self,
        site: &SiteCache,
        request: site::ListHostsRequest,
    ) -> Result<site::ListHostsResponse, DetailedError> {
        let (filter, order) = (self.host_filter(site, &request)?, request.order.parse::<HostOrder>()?);
        let (token, size) = (request.page_token.as_str(), request.page_size);
        let view = |record: &HostRecord| self.matching(&filter, site, record);
        let (hosts, next_page_token) = if order == HostOrder::Name {
            self.page_by_name(site, token, size, view).await?
        } else {
            let page = Page::new(order.list(), token, size);
            let last =
                page.last_key_or_plain(|token| token.contains('\n').then(|| token.to_owned()))?.unwrap_or_default();
            let hosts = order.after(site, &filter, &last, size as usize).await;
            scan(hosts.into_iter(), size, |record| page.token_after(order.key(record)), view).await
        };
        Ok(site::ListHostsResponse { hosts, next_page_token })
    }

    /// A page of views of the hosts by name, and the next page's token. The name of a host, which may be deleted, is a
    /// token, too.
    pub(super) async fn page_by_name<T>(
        &self,
        site: &SiteCache,
        token: &str,
        size: u32,
        view: impl Fn(&HostRecord) -> Option<T>,
    ) -> Result<(Vec<T>, String), DetailedError> {
        let page = Page::new(HostOrder::Name.list(), token, size);
        let last: String = match page.last_key_or_plain(|name| site.has_name(name).then(|| name.to_owned())) {
            Ok(last) => last.unwrap_or_default(),
            Err(error) => self.ops.deleted_host_error(token).await.map(|_| token.to_owned()).ok_or(error)?,
        };
        Ok(scan(site.after(&last), size, |record| page.token_after(&record.host.name), view).await)
    }
}

/// Views of the next `size` wanted hosts, or of all for 0, and the `token` of the last one that was looked at, if more
/// follow. `view` has none for those that are not wanted.
async fn scan<T>(
    hosts: impl Iterator<Item = Arc<HostRecord>>,
    size: u32,
    token: impl Fn(&HostRecord) -> String,
    view: impl Fn(&HostRecord) -> Option<T>,
) -> (Vec<T>, String) {
    let (mut views, mut last, size) = (Vec::new(), None::<Arc<HostRecord>>, size as usize);
    for (searched, record) in hosts.enumerate() {
        // DPUs must not wait for a long list.
        tokio::task::consume_budget().await;
        let view = view(&record);
        if size > 0 && ((view.is_some() && views.len() == size) || searched == size.saturating_mul(SCANNED_PER_ENTRY)) {
            return (views, last.as_deref().map(token).unwrap_or_default());
        }
        views.extend(view);
        last = Some(record);
    }
    (views, String::new())
}
