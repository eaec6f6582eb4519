//! Remembers the servers that an apply has released, so that their successors go back to the same racks.

use std::{
    collections::BTreeMap,
    time::{Duration, Instant},
};

use crate::object::Object;

#[derive(Default)]
pub(super) struct Releases {
    servers: Vec<Released>,
    /// Each new server without a placement keeps one predecessor. The map has its id by the new server's name.
    claimed: BTreeMap<String, String>,
    last_at: Option<Instant>,
}

struct Released {
    id: String,
    name: String,
    placement_group: String,
    /// It was in a placement group or had `same`, so its successor may have no choice of racks.
    is_bound: bool,
}

impl Releases {
    /// Notes a release. `server` is `None` if the site no longer had it.
    pub(super) fn note(&mut self, id: &str, server: Option<&Object>) {
        self.last_at = Some(Instant::now());
        self.servers.extend(server.map(|server| Released {
            id: id.to_owned(),
            name: server.text("name").to_owned(),
            placement_group: server.text("placement_group").to_owned(),
            is_bound: is_bound(server),
        }));
    }

    pub(super) fn has_any_within(&self, time: Duration) -> bool {
        self.last_at.is_some_and(|at| at.elapsed() < time)
    }

    /// Returns the id of the server to whose rack a new one should go.
    pub(super) fn predecessor_of(&mut self, planned: &Object) -> Option<String> {
        let name = planned.text("name");
        if !is_bound(planned) {
            return self.claim_for(name);
        }
        let group = planned.text("placement_group");
        if group.is_empty() {
            return None;
        }
        // The servers of a renamed group are known by their own names.
        let latest_first = || self.servers.iter().rev();
        let former = latest_first()
            .find(|server| server.placement_group == group)
            .or_else(|| latest_first().find(|server| server.name == name));
        former.map(|server| server.id.clone())
    }

    /// A server without a placement may go anywhere, unless it could take the only host that suits another successor.
    fn claim_for(&mut self, name: &str) -> Option<String> {
        if !self.servers.iter().any(|server| server.is_bound) {
            return None;
        }
        if let Some(id) = self.claimed.get(name) {
            return Some(id.clone());
        }
        let unclaimed = || self.servers.iter().filter(|server| !self.claimed.values().any(|id| *id == server.id));
        let former =
            unclaimed().find(|server| server.name == name).or_else(|| unclaimed().find(|server| !server.is_bound));
        let id = former?.id.clone();
        self.claimed.insert(name.to_owned(), id.clone());
        Some(id)
    }
}

fn is_bound(server: &Object) -> bool {
    !server.text("placement_group").is_empty() || !server.text("same").is_empty()
}

#[cfg(test)]
mod tests {
    use serde_json::json;

    use super::*;

    fn named(name: &str) -> Object {
        json!({"name": name}).into()
    }

    #[test]
    fn a_successor_returns_to_its_rack_only_beside_one_that_is_bound_to_a_rack() {
        for bound in [json!({"name": "x", "same": "rack=r1"}), json!({"name": "x", "placement_group": "x"})] {
            let mut releases = Releases::default();
            releases.note("1", Some(&named("free")));
            assert_eq!(releases.predecessor_of(&named("free")), None);
            releases.note("2", Some(&bound.into()));
            assert_eq!(releases.predecessor_of(&named("free")).unwrap(), "1");
        }
    }

    #[test]
    fn each_renamed_server_keeps_one_predecessor_that_was_bound_to_no_rack() {
        let mut releases = Releases::default();
        releases.note("1", Some(&json!({"name": "a", "same": "rack=r1"}).into()));
        releases.note("2", Some(&named("b")));
        releases.note("3", Some(&named("c")));
        let found = ["x", "y", "x", "z"].map(|name| releases.predecessor_of(&named(name)));
        assert_eq!(found.each_ref().map(Option::as_deref), [Some("2"), Some("3"), Some("2"), None]);
    }

    #[test]
    fn a_renamed_group_follows_its_former_servers() {
        let member = |name: &str, group: &str| Object::from(json!({"name": name, "placement_group": group}));
        let mut releases = Releases::default();
        releases.note("1", Some(&member("a", "one")));
        releases.note("2", Some(&member("b", "two")));
        assert_eq!(releases.predecessor_of(&member("a", "renamed")).unwrap(), "1");
        assert_eq!(releases.predecessor_of(&member("a", "two")).unwrap(), "2");
    }
}
