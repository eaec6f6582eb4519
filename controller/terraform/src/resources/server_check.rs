//! Asks the site whether it would accept a server, beside the others that the same run creates and releases.

use std::{
    collections::{BTreeMap, BTreeSet},
    sync::{Mutex, MutexGuard, PoisonError},
    time::Duration,
};

use serde_json::{Map, Value as Json, json};

use super::{
    demand::{Demand, PLACED_BY},
    releases::is_bound,
    shortage::{explained, lacks_hosts},
};
use crate::{
    api::{Api, is_shortage},
    check::{Run, Step},
    error::{Error, Result},
    object::{Object, items, text},
};

/// These attributes name resources of these types.
const NAMED: [(&str, &str); 3] =
    [("image", "rackgate_image"), ("security_group", "rackgate_security_group"), ("partition", "rackgate_partition")];
/// OpenTofu plans deletions beside creations, in no order. Those that can be planned now have come after this time.
const PLANNING_TIME: Duration = Duration::from_secs(1);

/// The servers that this run has planned to create or to release, and has not created yet.
#[derive(Default)]
pub(super) struct PlannedServers(Mutex<Planned>);

#[derive(Default)]
struct Planned {
    by_name: BTreeMap<String, NewServer>,
    released: BTreeSet<String>,
    broken: BTreeSet<String>,
}

struct NewServer {
    demand: Demand,
    /// It is the id of the server that this one replaces.
    predecessor: Option<String>,
    /// It is a successor that gets another placement group or `same`.
    moves: bool,
    /// The site has accepted this check of it.
    accepted_check: Json,
}

impl PlannedServers {
    fn planned(&self) -> MutexGuard<'_, Planned> {
        self.0.lock().unwrap_or_else(PoisonError::into_inner)
    }

    pub(super) fn note_release(&self, id: &str) {
        self.planned().released.insert(id.to_owned());
    }

    pub(super) fn note_created(&self, name: &str) {
        self.planned().by_name.remove(name);
    }

    /// Returns the check that the site has accepted for a new server, or null, and the successors planned so far. The check
    /// has the releases of the same moment, so that each successor goes with its predecessor.
    pub(super) fn accepted_check(&self, name: &str) -> (Json, Json) {
        let planned = self.planned();
        let Some(server) = planned.by_name.get(name) else { return Default::default() };
        let mut check = server.accepted_check.clone();
        planned.name_releases(&mut check);
        let mut successors = Vec::new();
        for (name, other) in planned.by_name.iter().filter(|(_, other)| other.predecessor.is_some()) {
            let mut attributes = other.demand.attributes();
            attributes.insert("name".to_owned(), name.as_str().into());
            successors.push(attributes);
        }
        (check, successors.into())
    }

    /// Checks a step, and counts it for the later ones. `request` would create the server of `config`.
    pub(super) async fn check(
        &self,
        api: &Api,
        run: &Run,
        step: Step<'_>,
        config: &Object,
        request: Map<String, Json>,
    ) -> Result<Option<String>> {
        if matches!(step, Step::Replacement { .. }) {
            note_needs(run, config)?;
            check_is_known(config)?;
        }
        // The creation itself follows at once, and knows more of the apply's deletions than this check.
        let is_being_applied = || matches!(step, Step::Creation) && run.is_applying();
        if is_being_applied() {
            return Ok(None);
        }
        let moves = match step {
            Step::Replacement { predecessor, .. } => moves_from(api, &predecessor.id, config).await?,
            Step::Creation | Step::Update { .. } => false,
        };
        let mut check = match step {
            Step::Update { prior } => update_check(prior, request),
            Step::Creation | Step::Replacement { .. } => self.creation_check(step, config, request, moves),
        };
        leave_out_new_names(run, config, &mut check);
        let mut answer = ask(api, run, config, check.clone()).await;
        let is_new = !matches!(step, Step::Update { .. });
        while is_new && answer.as_ref().is_err_and(is_shortage) && self.has_later_releases(&check).await {
            self.planned().name_releases(&mut check);
            answer = ask(api, run, config, check.clone()).await;
        }
        if let Some(server) = self.planned().by_name.get_mut(config.text("name")) {
            server.accepted_check = check.clone();
        }
        if moves && answer.is_ok() {
            self.check_move(api, config, check.clone()).await?;
        }
        match answer.map_err(|refusal| explained(refusal, &check)) {
            Err(refusal) if is_shortage(&refusal) && is_being_applied() => Ok(None),
            // Which of the new servers get what there is, only the apply would show.
            Err(refusal)
                if is_shortage(&refusal) && matches!(step, Step::Creation) && self.has_successor_like(config) =>
            {
                Err(Error::Contradiction(format!(
                    "this server could take the place of a successor in the same plan: {refusal}"
                )))
            }
            // No deletion in this plan is known to end such a refusal.
            Err(refusal)
                if (is_shortage(&refusal) || refusal.has_reason("unknown_name")) && matches!(step, Step::Creation) =>
            {
                match run.judge_beside_successors(&format!("the server `{}`", config.text("name")), Err(refusal)) {
                    Err(refusal) if lacks_hosts(&refusal) => Err(Error::Contradiction(refusal.to_string())),
                    answer => answer,
                }
            }
            answer => answer,
        }
    }

    /// Waits for the plan's other deletions. Returns true if a check lacks any of them.
    async fn has_later_releases(&self, check: &Json) -> bool {
        tokio::time::sleep(PLANNING_TIME).await;
        self.planned().released.len() > items(&check["released"]).len()
    }

    /// Refuses a successor with a new placement that needs a host to which another successor returns.
    async fn check_move(&self, api: &Api, config: &Object, mut check: Json) -> Result<()> {
        loop {
            self.count_for_move(config, &mut check);
            match api.check("servers", check.clone()).await {
                Err(refusal) if refusal.has_reason("no_capacity") => {
                    if !self.has_later_releases(&check).await {
                        return Err(Error::Contradiction(format!(
                            "its new placement needs hosts to which other successors of this plan return: free some there \
                             first ({refusal})"
                        )));
                    }
                }
                answer => return answer.map(drop),
            }
        }
    }

    /// Makes a check count the servers that have been planned so far, without the hosts to which successors return.
    fn count_for_move(&self, config: &Object, check: &mut Json) {
        let planned = self.planned();
        let others = || planned.by_name.iter().filter(|(name, _)| *name != config.text("name")).map(|(_, it)| it);
        let returning = others().filter(|other| !other.moves).filter_map(|other| other.predecessor.as_ref());
        let demand = Demand::of(config);
        let rivals = others()
            .filter(|other| other.demand.has_placement_of(&demand) && (other.moves || other.predecessor.is_none()));
        check["released"] = json!(planned.released);
        // The site does not count the hosts of broken servers.
        check["broken"] = returning.chain(&planned.broken).map(String::as_str).collect();
        check["others"] = rivals.count().into();
        check["others_elsewhere"] = 0.into();
    }

    fn has_successor_like(&self, config: &Object) -> bool {
        let demand = Demand::of(config);
        let is_alike = |other: &Demand| other.has_type_of(&demand) || other.shares_vpc_with(&demand);
        self.planned().by_name.values().any(|other| other.predecessor.is_some() && is_alike(&other.demand))
    }

    fn creation_check(&self, step: Step<'_>, config: &Object, request: Map<String, Json>, moves: bool) -> Json {
        let mut planned = self.planned();
        let mut replaced = None;
        if let Step::Replacement { predecessor, fault } = step {
            replaced = Some(predecessor.id.clone());
            planned.released.insert(predecessor.id.clone());
            planned.broken.extend(fault.map(|_| predecessor.id.clone()));
        }
        let mut check = json!({ "request": request, "skips_hosts": config.has_unknown(&PLACED_BY) });
        planned.name_releases(&mut check);
        let demand = Demand::of(config);
        demand.count_rivals(planned.by_name.values().map(|other| &other.demand), &mut check);
        let server = NewServer { demand, predecessor: replaced, moves, accepted_check: Json::Null };
        planned.by_name.insert(config.text("name").to_owned(), server);
        check
    }
}

impl Planned {
    fn name_releases(&self, check: &mut Json) {
        check["released"] = json!(self.released);
        check["broken"] = json!(self.broken);
    }
}

/// Returns true if a successor is bound to a place, and by something else than its predecessor was.
async fn moves_from(api: &Api, predecessor: &str, config: &Object) -> Result<bool> {
    if !is_bound(config) {
        return Ok(false);
    }
    let Some(former) = api.get(&["servers", predecessor]).await? else { return Ok(false) };
    Ok(["placement_group", "same"].into_iter().any(|name| former.text(name) != config.text(name)))
}

/// Asks about a server, and about the addresses of its VPC if that does not exist yet.
async fn ask(api: &Api, run: &Run, config: &Object, check: Json) -> Result<Option<String>> {
    if let Some(mut vpc_check) = run.new_vpc(config.text("vpc"))
        && let Some(others) = check["others_in_vpc"].as_u64()
    {
        vpc_check["servers_in_vpc"] = (others + 1).into();
        // Any other refusal is about the VPC itself, which exists once the apply has begun.
        if let Err(refusal) = api.check_on_premises(&vpc_check).await
            && (is_shortage(&refusal) || !matches!(refusal, Error::Refused { .. }))
        {
            return Err(refusal);
        }
    }
    api.check("servers", check).await
}

/// Refuses a successor of which the site cannot tell whether it has a host for it, and all that it names.
fn check_is_known(config: &Object) -> Result<()> {
    let names = NAMED.into_iter().map(|(attribute, _)| attribute).chain(["vpc", "ssh_keys"]);
    match PLACED_BY.into_iter().chain(names).find(|attribute| config.is_unknown(attribute)) {
        Some(attribute) => Err(Error::invalid(
            attribute,
            "is not known yet, so the site may refuse the successor: apply what it refers to first, with `-target`",
        )),
        None => Ok(()),
    }
}

fn note_needs(run: &Run, config: &Object) -> Result<()> {
    let successor = config.text("name");
    for (attribute, type_name) in [("vpc", "rackgate_vpc"), ("partition", "rackgate_partition")] {
        // The apply would refuse an id, after it has deleted the predecessor.
        if config.is_unknown(attribute) && run.count_created(type_name) > 0 {
            return Err(Error::invalid(
                attribute,
                "is not known yet: refer to the `name` of its resource, not to the id",
            ));
        }
    }
    run.note_successor(successor, config.get("vpc").is_null() && !config.is_unknown("vpc"))?;
    for (attribute, type_name) in NAMED.into_iter().chain([("vpc", "rackgate_vpc")]) {
        run.note_need(successor, type_name, config.text(attribute))?;
    }
    items(config.get("ssh_keys")).iter().try_for_each(|key| run.note_need(successor, "rackgate_ssh_key", text(key)))
}

/// A server that stays is checked like its own successor, in the place that it has.
fn update_check(prior: &Object, mut request: Map<String, Json>) -> Json {
    request.retain(|field, _| !PLACED_BY.contains(&field.as_str()));
    request.extend(prior.body(&["vpc", "type"]));
    // It keeps the system that it has, also if the image of that name has been deleted since.
    if request.get("image") == Some(prior.get("image")) {
        request.remove("image");
    }
    json!({"request": request, "released": [prior.text("id")], "skips_hosts": true})
}

/// Takes out of a check what the site cannot know before the apply.
fn leave_out_new_names(run: &Run, config: &Object, check: &mut Json) {
    let vpc = text(&check["request"]["vpc"]);
    check["skips_vpc"] = (config.is_unknown("vpc") || run.will_create("rackgate_vpc", vpc)).into();
    let request = &mut check["request"];
    for (attribute, type_name) in NAMED {
        if run.will_create(type_name, config.text(attribute)) {
            request[attribute] = "".into();
        }
    }
    let keys = items(config.get("ssh_keys")).iter();
    request["ssh_keys"] = keys.filter(|key| !run.will_create("rackgate_ssh_key", text(key))).cloned().collect();
}
