//! Remembers the servers that an apply has released, so that their successors go back to the same racks.

use std::{
    collections::BTreeMap,
    time::{Duration, Instant},
};

use crate::object::Object;

#[derive(Default)]
pub(super) struct Releases {
    servers: Vec<Released>,
    /// The map has the successor of each replaced server, by the id of that server.
    successors: BTreeMap<String, Object>,
    last_at: Option<Instant>,
}

struct Released {
    id: String,
    name: String,
    placement_group: String,
    /// It was in a placement group or had `same`, so a successor may have no choice of racks.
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

    pub(super) fn note_successor(&mut self, id: &str, successor: Object) {
        self.successors.insert(id.to_owned(), successor);
    }

    /// Returns the id of the server to whose rack a new one should go.
    pub(super) fn predecessor_of(&mut self, planned: &Object) -> Option<String> {
        let group = planned.text("placement_group");
        if !group.is_empty() {
            let former_member = self.servers.iter().rfind(|server| server.placement_group == group);
            return former_member.or_else(|| self.replaced_by(planned)).map(|server| server.id.clone());
        }
        // A server without a placement may go anywhere, unless it could take the only host that suits another.
        let has_bound_server =
            self.servers.iter().any(|server| server.is_bound) || self.successors.values().any(is_bound);
        if is_bound(planned) || !has_bound_server {
            return None;
        }
        if let Some(server) = self.replaced_by(planned) {
            return Some(server.id.clone());
        }
        // A resource at a new address is no replacement to OpenTofu. It takes the place of a server that nothing follows.
        let is_left = |server: &&Released| !server.is_bound && !self.successors.contains_key(&server.id);
        let id = self.servers.iter().find(is_left)?.id.clone();
        self.note_successor(&id, planned.clone());
        Some(id)
    }

    /// The plan names no successor for a tainted server, so that one is known by its name.
    fn replaced_by(&self, planned: &Object) -> Option<&Released> {
        self.servers.iter().find(|server| {
            let successor = self.successors.get(&server.id).map_or(server.name.as_str(), |one| one.text("name"));
            successor == planned.text("name")
        })
    }
}

pub(super) fn is_bound(server: &Object) -> bool {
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
        releases.note_successor("2", member("new", "other"));
        assert_eq!(releases.predecessor_of(&member("new", "other")).unwrap(), "2");
    }

    #[test]
    fn a_successor_returns_to_its_rack_beside_one_that_becomes_bound() {
        let mut releases = Releases::default();
        releases.note("1", Some(&named("a")));
        releases.note("2", Some(&named("b")));
        releases.note_successor("1", json!({"name": "a", "same": "rack=r2"}).into());
        releases.note_successor("2", named("c"));
        assert_eq!(releases.predecessor_of(&named("c")).unwrap(), "2");
    }
}
