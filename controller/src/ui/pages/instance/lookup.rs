//! Finds an instance as `sitectl` does.

use std::sync::Arc;

use fleet::{AmbiguousName, HostRecord, SiteCache};
use tonic::Status;

/// The host of the instance with this id or name, or the host of this name if it has an instance.
pub(super) async fn find(cache: &SiteCache, text: &str) -> Result<Arc<HostRecord>, Status> {
    let missing = || Status::not_found(format!("There is no instance `{text:.80}`."));
    if let Ok(id) = text.parse() {
        return cache.host_of_instance(id).and_then(|host| cache.host(&host)).ok_or_else(missing);
    }
    let (wanted, mut fitting) = (text.to_lowercase(), Vec::new());
    for record in cache.after("") {
        tokio::task::consume_budget().await;
        let Some(instance) = &record.instance else { continue };
        if instance.metadata.name.to_lowercase() == wanted || record.host.name == wanted {
            let words = format!("`{}` of {} on {}", instance.metadata.name, instance.tenant, record.host.name);
            fitting.push(((instance.id.to_string(), words), record));
        }
    }
    fleet::leave_out_succeeded(&mut fitting, |(_, record)| match &record.instance {
        Some(instance) if record.host.name != wanted => (&instance.tenant, instance.deletion_requested_at.is_some()),
        _ => ("", false),
    });
    let found = AmbiguousName::check(text, "instance", fitting, |(described, _)| described.clone());
    found.map_err(|several| Status::invalid_argument(several.to_string()))?.map(|(_, host)| host).ok_or_else(missing)
}
