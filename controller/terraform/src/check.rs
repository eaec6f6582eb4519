//! Asks the site about a planned change, so that nothing is deleted for a successor that the site would refuse.
//!
//! OpenTofu plans one resource at a time, and tells the provider nothing of the others. So the provider remembers what it
//! has seen in this run. A resource is planned after those that it refers to, which makes their new names known in time.

use std::{
    collections::{BTreeMap, BTreeSet},
    sync::{Mutex, MutexGuard, PoisonError},
};

use ipnet::IpNet;
use serde_json::Value as Json;

use crate::{
    error::{Error, Result, with_causes},
    object::{Object, text},
    plan::Warning,
    state::Predecessor,
};

/// What a plan does to a resource.
#[derive(Clone, Copy)]
pub(crate) enum Step<'a> {
    Creation,
    Update { prior: &'a Object },
    Replacement { predecessor: &'a Predecessor, fault: Option<&'a str> },
}

impl Step<'_> {
    /// Returns true if the resource, or its predecessor, has this name now.
    pub(crate) fn holds(self, name: &str) -> bool {
        match self {
            Self::Creation => false,
            Self::Update { prior } => prior.text("name") == name,
            Self::Replacement { predecessor, .. } => predecessor.name == name,
        }
    }
}

/// The type and the name of a resource.
type Key = (&'static str, String);

const SERVER: &str = "rackgate_server";
const VPC: &str = "rackgate_vpc";

fn name_of_type<'a>(keys: &'a BTreeSet<Key>, type_name: &str) -> Option<&'a str> {
    keys.iter().find(|(of_type, _)| *of_type == type_name).map(|(_, name)| name.as_str())
}

/// What the provider has seen of all resources in this run.
#[derive(Default)]
pub(crate) struct Run(Mutex<Seen>);

#[derive(Default)]
struct Seen {
    refreshed: BTreeMap<Key, Predecessor>,
    /// The plan gives these names to resources, or changes the resources that have them.
    new_names: BTreeSet<Key>,
    created: BTreeSet<Key>,
    /// The site would refuse these now, for these reasons.
    doubtful: BTreeMap<Key, String>,
    /// The plan deletes the resources with these names.
    given_up: BTreeSet<Key>,
    /// The plan replaces the resources with these names.
    replaced: BTreeSet<Key>,
    /// Successors or VPCs name these, which exist already. The map has one such user for each.
    needed: BTreeMap<Key, String>,
    /// The site has accepted these checks of the VPCs that the plan creates, by name.
    new_vpcs: BTreeMap<String, Json>,
    /// The plan gives these prefixes to these VPCs. Where the list is empty, the site chooses one.
    new_prefixes: BTreeMap<String, Vec<IpNet>>,
    /// This is one of the servers that the plan replaces.
    successor: Option<String>,
    /// This is one of them that leaves its VPC out, and so needs its tenant to have only one.
    successor_without_vpc: Option<String>,
    /// The site would refuse a step on which a successor may depend, for this reason.
    refusal: Option<String>,
    /// OpenTofu has begun to apply. It plans each creation once more, but tells of no deletion.
    is_applying: bool,
}

impl Seen {
    /// Returns a server that the plan replaces, or else one that it creates while it deletes another.
    fn successor(&self) -> Option<&str> {
        let renamed = name_of_type(&self.given_up, SERVER).and(name_of_type(&self.created, SERVER));
        self.successor.as_deref().or(renamed)
    }

    /// Refuses a plan whose other steps could leave a successor without what it needs. The provider cannot see which values
    /// a server takes from them, nor which of two would get what there is.
    fn check_successors(&self) -> Result<()> {
        let Some(successor) = self.successor() else { return Ok(()) };
        let refuse = |why: String| Err(Error::Contradiction(why));
        if let Some(refusal) = &self.refusal {
            return refuse(format!(
                "the plan deletes a server and creates `{successor}`, while {refusal}. Correct that, or change the two in \
                 separate applies"
            ));
        }
        if self.new_prefixes.len() > 1
            && let Some((vpc, _)) = self.new_prefixes.iter().find(|(_, prefixes)| prefixes.is_empty())
        {
            return refuse(format!(
                "the plan deletes a server and creates `{successor}`, while the VPC `{vpc}` could take a prefix that another \
                 VPC of the plan needs: set its `prefixes`, or apply the VPCs first"
            ));
        }
        let changes_vpcs = name_of_type(&self.created, VPC).or(name_of_type(&self.given_up, VPC)).is_some();
        match &self.successor_without_vpc {
            Some(successor) if changes_vpcs => refuse(format!(
                "the plan creates or deletes a VPC, so the successor `{successor}` has to name its own: set its `vpc`"
            )),
            _ => Ok(()),
        }
    }

    fn check_not_given_up(&self, key: &Key) -> Result<()> {
        let (type_name, name) = key;
        match self.needed.get(key) {
            Some(user) if self.given_up.contains(key) && !self.new_names.contains(key) => {
                Err(Error::Contradiction(format!("`{user}` names the {type_name} `{name}`, which this plan deletes")))
            }
            _ => Ok(()),
        }
    }

    /// OpenTofu would create the one while it deletes the other, so the name may still be taken.
    fn check_not_moved(&self, key: &Key) -> Result<()> {
        let (type_name, name) = key;
        if self.given_up.contains(key) && self.created.contains(key) {
            return Err(Error::Contradiction(format!(
                "one resource gives up the {type_name} `{name}`, and another creates it: add a `moved` block to keep it, \
                 or apply its deletion first"
            )));
        }
        Ok(())
    }
}

impl Run {
    fn seen(&self) -> MutexGuard<'_, Seen> {
        self.0.lock().unwrap_or_else(PoisonError::into_inner)
    }

    pub(crate) fn note_applying(&self) {
        self.seen().is_applying = true;
    }

    pub(crate) fn is_applying(&self) -> bool {
        self.seen().is_applying
    }

    pub(crate) fn note_refreshed(&self, type_name: &'static str, resource: Predecessor) {
        self.seen().refreshed.insert((type_name, resource.name.clone()), resource);
    }

    /// Returns the resource that the state has under a name. A tainted one is known only so: its successor is planned
    /// like a new resource.
    pub(crate) fn refreshed(&self, type_name: &'static str, name: &str) -> Option<Predecessor> {
        self.seen().refreshed.get(&(type_name, name.to_owned())).cloned()
    }

    /// Notes a step that leaves a resource with this name. It refuses a name that two new resources want.
    pub(crate) fn note_step(&self, type_name: &'static str, name: &str, step: Step<'_>) -> Result<()> {
        let key = (type_name, name.to_owned());
        self.seen().new_names.insert(key.clone());
        if !matches!(step, Step::Update { .. }) && !self.seen().created.insert(key.clone()) {
            return Err(Error::Contradiction(format!("two resources of the type {type_name} get the name `{name}`")));
        }
        self.seen().check_not_moved(&key)?;
        self.seen().check_successors()?;
        if let Step::Replacement { predecessor, .. } = step {
            self.seen().replaced.insert((type_name, predecessor.name.clone()));
        }
        match step {
            Step::Replacement { predecessor, .. } if predecessor.name != name => {
                self.note_deletion(type_name, &predecessor.name)
            }
            Step::Update { prior } if prior.text("name") != name => self.note_deletion(type_name, prior.text("name")),
            _ => Ok(()),
        }
    }

    pub(crate) fn note_doubt(&self, type_name: &'static str, name: &str, refusal: &Error) {
        self.seen().doubtful.insert((type_name, name.to_owned()), refusal.to_string());
    }

    /// Notes that the plan replaces a server.
    pub(crate) fn note_successor(&self, name: &str, leaves_vpc_out: bool) -> Result<()> {
        let mut seen = self.seen();
        seen.successor = Some(name.to_owned());
        if leaves_vpc_out {
            seen.successor_without_vpc = Some(name.to_owned());
        }
        seen.check_successors()
    }

    /// Passes on the site's answer about a step, but makes a refusal an error in a plan with a successor.
    pub(crate) fn judge_beside_successors(
        &self,
        title: &str,
        answer: Result<Option<String>>,
    ) -> Result<Option<String>> {
        if let Err(refusal @ Error::Refused { .. }) = &answer {
            let mut seen = self.seen();
            seen.refusal = Some(format!("the site would refuse {title}: {refusal}"));
            seen.check_successors()?;
        }
        answer
    }

    /// Returns how many resources of a type this run will create, successors included.
    pub(crate) fn count_created(&self, type_name: &str) -> usize {
        self.seen().created.iter().filter(|(of_type, _)| *of_type == type_name).count()
    }

    /// Returns true if this run creates the resource with this name, which has no predecessor of that name.
    pub(crate) fn will_create_anew(&self, type_name: &'static str, name: &str) -> bool {
        let key = (type_name, name.to_owned());
        let seen = self.seen();
        seen.created.contains(&key) && !seen.replaced.contains(&key)
    }

    /// Returns how many resources of a type this run will delete or replace.
    pub(crate) fn count_given_up(&self, type_name: &str) -> usize {
        let seen = self.seen();
        seen.given_up.union(&seen.replaced).filter(|(of_type, _)| *of_type == type_name).count()
    }

    /// Notes that a name will stand for nothing, and refuses that if a successor needs it.
    pub(crate) fn note_deletion(&self, type_name: &'static str, name: &str) -> Result<()> {
        let key = (type_name, name.to_owned());
        let mut seen = self.seen();
        seen.given_up.insert(key.clone());
        seen.check_not_moved(&key)?;
        seen.check_successors()?;
        seen.check_not_given_up(&key)
    }

    /// Notes that a successor or a VPC names a resource, and refuses it if the apply would leave none of that name.
    pub(crate) fn note_need(&self, user: &str, type_name: &'static str, name: &str) -> Result<()> {
        let key = (type_name, name.to_owned());
        let mut seen = self.seen();
        if let Some(refusal) = seen.doubtful.get(&key) {
            return Err(Error::Contradiction(format!("`{user}` needs the {type_name} `{name}`, but {refusal}")));
        }
        seen.needed.insert(key.clone(), user.to_owned());
        seen.check_not_given_up(&key)
    }

    /// Returns true if this run will replace the resource that has this name now.
    pub(crate) fn will_replace(&self, type_name: &'static str, name: &str) -> bool {
        self.seen().replaced.contains(&(type_name, name.to_owned()))
    }

    /// Notes the prefixes that a VPC gets, and refuses them if another VPC gets one of their addresses.
    pub(crate) fn note_new_prefixes(&self, name: &str, prefixes: &[Json]) -> Result<()> {
        let prefixes: Vec<IpNet> = prefixes.iter().filter_map(|prefix| text(prefix).parse().ok()).collect();
        let mut seen = self.seen();
        for (other, theirs) in seen.new_prefixes.iter().filter(|(other, _)| *other != name) {
            let overlaps = |own: &&IpNet| theirs.iter().any(|their| their.contains(*own) || own.contains(their));
            if let Some(shared) = prefixes.iter().find(overlaps) {
                return Err(Error::Contradiction(format!("the VPCs `{name}` and `{other}` would overlap in {shared}")));
            }
        }
        seen.new_prefixes.insert(name.to_owned(), prefixes);
        seen.check_successors()
    }

    /// Notes the check of a new VPC that the site would accept.
    pub(crate) fn note_new_vpc(&self, name: &str, check: Json) {
        self.seen().new_vpcs.insert(name.to_owned(), check);
    }

    /// Returns the check of a VPC that this run will create.
    pub(crate) fn new_vpc(&self, name: &str) -> Option<Json> {
        self.seen().new_vpcs.get(name).cloned()
    }

    /// Returns true if this run will give a name to a resource of a type. The empty name stands for any.
    pub(crate) fn will_create(&self, type_name: &str, name: &str) -> bool {
        self.seen().new_names.iter().any(|(of_type, new)| *of_type == type_name && (name.is_empty() || new == name))
    }
}

/// Turns the site's answer about a step into the plan's warning, or its error.
///
/// A wrong value is always an error. Whatever else the site refuses now, the same apply may mend by deleting something.
/// So that is a warning, unless the plan would delete a predecessor first.
pub(crate) fn judge(
    title: &str,
    name: &str,
    step: Step<'_>,
    answer: Result<Option<String>>,
) -> Result<Option<Warning>> {
    let refusal = match answer {
        Ok(warning) => {
            return Ok(warning.map(|detail| Warning { summary: format!("The site warns of {title}"), detail }));
        }
        Err(refusal @ Error::Refused { .. }) => refusal,
        Err(error) => return Err(error),
    };
    if refusal.has_reason("name_taken") && step.holds(name) {
        return Ok(None);
    }
    let is_wrong = refusal.has_reason("invalid") || refusal.has_reason("forbidden") || refusal.has_reason("");
    if is_wrong || matches!(step, Step::Replacement { .. }) {
        return Err(refusal);
    }
    Ok(Some(Warning { summary: format!("The site would refuse {title} now"), detail: with_causes(&refusal) }))
}

#[cfg(test)]
mod tests {
    use reqwest::StatusCode;

    use super::*;

    #[test]
    fn a_successor_cannot_name_what_the_plan_deletes_whichever_is_planned_first() {
        let run = Run::default();
        run.note_deletion("key", "ada").unwrap();
        assert!(run.note_need("web", "key", "ada").is_err());
        run.note_need("web", "key", "bob").unwrap();
        assert!(run.note_deletion("key", "bob").is_err());
    }

    #[test]
    fn a_name_goes_to_one_resource_and_moves_only_by_a_block() {
        let run = Run::default();
        run.note_step("key", "eve", Step::Creation).unwrap();
        assert!(run.note_step("key", "eve", Step::Creation).is_err());
        assert!(run.note_deletion("key", "eve").unwrap_err().to_string().contains("`moved`"));
        run.note_deletion("key", "ada").unwrap();
        assert!(run.note_step("key", "ada", Step::Creation).unwrap_err().to_string().contains("`moved`"));
    }

    fn shortage() -> Result<Option<String>> {
        Err(Error::Refused { status: StatusCode::CONFLICT, reason: "limit_reached".into(), message: String::new() })
    }

    #[test]
    fn a_successor_is_not_planned_beside_a_network_that_could_leave_it_without_its_own() {
        let is_contradiction = |answer: Result<Option<String>>| matches!(answer, Err(Error::Contradiction(_)));
        let run = Run::default();
        assert!(!is_contradiction(run.judge_beside_successors("it", shortage())));
        assert!(run.note_successor("web", false).is_err());
        assert!(is_contradiction(run.judge_beside_successors("it", shortage())));

        let run = Run::default();
        run.note_successor("web", true).unwrap();
        assert!(run.note_step("rackgate_vpc", "other", Step::Creation).is_err());
        assert!(run.note_successor("db", true).is_err());
    }

    #[test]
    fn two_vpcs_cannot_get_the_same_addresses() {
        let run = Run::default();
        run.note_new_prefixes("one", &["10.0.0.0/23".into()]).unwrap();
        run.note_new_prefixes("two", &["10.0.2.0/24".into()]).unwrap();
        assert!(run.note_new_prefixes("three", &["10.0.1.0/24".into()]).is_err());
    }

    #[test]
    fn beside_a_successor_the_site_chooses_a_prefix_only_if_no_other_vpc_gets_one() {
        let run = Run::default();
        run.note_successor("web", false).unwrap();
        run.note_new_prefixes("chosen", &[]).unwrap();
        assert!(run.note_new_prefixes("named", &["10.0.2.0/24".into()]).is_err());
    }

    #[test]
    fn a_new_server_beside_a_deleted_one_counts_as_its_successor() {
        let run = Run::default();
        run.note_step(SERVER, "new", Step::Creation).unwrap();
        assert!(matches!(run.judge_beside_successors("it", shortage()), Err(Error::Refused { .. })));
        assert!(run.note_deletion(SERVER, "old").is_err());
    }

    #[test]
    fn a_refusal_stops_a_replacement_and_only_a_wrong_value_stops_a_creation() {
        let predecessor = Predecessor { id: "1".into(), name: "web".into(), is_protected: false };
        let replacement = Step::Replacement { predecessor: &predecessor, fault: None };
        let stops = |step, name, reason: &str| {
            let refusal =
                Error::Refused { status: StatusCode::CONFLICT, reason: reason.into(), message: String::new() };
            judge("it", name, step, Err(refusal)).is_err()
        };
        for reason in ["unknown_name", "no_capacity", "quota_exceeded", "name_taken"] {
            assert!(stops(replacement, "db", reason) && !stops(Step::Creation, "db", reason), "{reason}");
        }
        assert!(stops(Step::Creation, "db", "invalid"));
        assert!(!stops(replacement, "web", "name_taken"));
    }
}
