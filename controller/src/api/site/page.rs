//! Pages of lists that have something for each host. For the handlers of this module.

use crate::store::{HostRecord, SiteCache};

/// Hosts that are looked at for each place of a page, so that a search for a few costs no more on a large site.
const SEARCHED_PER_PLACE: usize = 20;

/// Views of the next `size` wanted hosts by name, or of all for 0, and the token of the page after them.
pub(super) async fn page<T>(
    site: &SiteCache,
    (token, size): (&str, u32),
    wanted: impl Fn(&HostRecord) -> bool,
    view: impl Fn(&HostRecord) -> T,
) -> (Vec<T>, String) {
    let (mut views, mut last) = (Vec::new(), String::new());
    for (searched, record) in site.after(token).enumerate() {
        // DPUs must not wait for a long list.
        tokio::task::consume_budget().await;
        let (is_wanted, size) = (wanted(&record), size as usize);
        if size > 0 && ((is_wanted && views.len() == size) || searched == size.saturating_mul(SEARCHED_PER_PLACE)) {
            return (views, last);
        }
        if is_wanted {
            views.extend(site.current(&record.host.id).as_ref().map(&view));
        }
        last.clone_from(&record.host.name);
    }
    (views, String::new())
}
