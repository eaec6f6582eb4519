//! The placed maps of the active rules. Placing takes long, and has to be done only once for each pack.

use std::{collections::HashMap, sync::Arc};

use app::{MapLayout, MapScope, StateMap};
use rules::RuleSet;
use tokio::sync::Mutex;
use tonic::Status;

/// The hash of a pack, and its maps by their top state.
#[derive(Default)]
pub(super) struct MapCache(Mutex<(String, HashMap<String, Placed>)>);

/// `None` for a map that cannot be placed.
type Placed = Option<Arc<MapLayout>>;

impl MapCache {
    /// The map of one top state, or of all if that is empty.
    pub(super) async fn of(&self, rules: Arc<RuleSet>, top: &str) -> Result<Placed, Status> {
        if !top.is_empty() && !rules.states().any(|state| state.top() == top) {
            return Err(Status::not_found(format!("The active rules have no top state `{top:.80}`.")));
        }
        let mut cache = self.0.lock().await;
        if cache.0 != rules.hash() {
            *cache = (rules.hash().to_owned(), HashMap::new());
        }
        if let Some(known) = cache.1.get(top) {
            return Ok(known.clone());
        }
        let within = top.to_owned();
        let placed = tokio::task::spawn_blocking(move || {
            let scope = if within.is_empty() { MapScope::Tops } else { MapScope::Within(&within) };
            Arc::new(MapLayout::new(StateMap::new(&rules.graph(), scope), false))
        });
        // The library has assertions about its own results. The page is worth having without the map.
        let placed = placed.await.ok();
        cache.1.insert(top.to_owned(), placed.clone());
        Ok(placed)
    }
}
