//! Pages of lists that have something for each host. For the handlers of this module.

use std::sync::Arc;

use fleet::{HostRecord, SiteCache};

/// Hosts that are looked at for each entry of a page, so that a search for a few costs no more on a large site.
pub(super) const SCANNED_PER_ENTRY: usize = 20;

/// Views of the next `size` wanted hosts by name, or of all for 0, and the token of the page after them.
pub(super) async fn page<T>(
    site: &SiteCache,
    (token, size): (&str, u32),
    wanted: impl Fn(&HostRecord) -> bool,
    view: impl Fn(&HostRecord) -> T,
) -> (Vec<T>, String) {
    let view = |record: &HostRecord| wanted(record).then(|| site.current(&record.host.id).as_ref().map(&view))?;
    page_of(site.after(token), size, |record| record.host.name.clone(), view).await
}

/// The same of hosts in any order. `view` has none for those that are not wanted; `token` names a host's position.
pub(super) async fn page_of<T>(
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
