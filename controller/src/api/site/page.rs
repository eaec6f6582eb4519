//! Pages of lists that have something for each host. For the handlers of this module.

use crate::store::{HostRecord, SiteCache};

/// Views of the next `size` wanted hosts by name, or of all for 0, and the token of the page after them.
pub(super) async fn page<T>(
    site: &SiteCache,
    (token, size): (&str, u32),
    wanted: impl Fn(&HostRecord) -> bool,
    view: impl Fn(&HostRecord) -> T,
) -> (Vec<T>, String) {
    let (mut views, mut last) = (Vec::new(), String::new());
    for record in site.after(token) {
        // DPUs must not wait for a long list.
        tokio::task::consume_budget().await;
        if !wanted(&record) {
            continue;
        }
        if size > 0 && views.len() == size as usize {
            return (views, last);
        }
        views.extend(site.current(&record.host.id).as_ref().map(&view));
        last.clone_from(&record.host.name);
    }
    (views, String::new())
}
