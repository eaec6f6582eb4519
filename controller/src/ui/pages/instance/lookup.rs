//! Finds an instance as `sitectl` does.

use std::sync::Arc;

use fleet::{HostRecord, SiteCache};
use tonic::Status;

/// The host of the instance with this id or name, or the host of this name if it has an instance.
pub(super) async fn find(cache: &SiteCache, text: &str) -> Result<Arc<HostRecord>, Status> {
    let missing = || Status::not_found(format!("There is no instance `{text:.80}`."));
    if let Ok(id) = text.parse() {
        return cache.host_of_instance(id).and_then(|host| cache.host(&host)).ok_or_else(missing);
    }
    let (mut named, mut on_host) = (None, None);
    for record in cache.after("") {
        tokio::task::consume_budget().await;
        let Some(instance) = &record.instance else { continue };
        if instance.metadata.name == text {
            if named.replace(record).is_some() {
                return Err(Status::invalid_argument(format!("Several instances are named `{text:.80}`: use an id.")));
            }
        } else if record.host.name == text {
            on_host = Some(record);
        }
    }
    named.or(on_host).ok_or_else(missing)
}
