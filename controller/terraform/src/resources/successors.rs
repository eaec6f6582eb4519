//! Asks the site again during an apply, just before a server is deleted for its successor.
//!
//! A saved plan can be hours old. Meanwhile the site may have lowered a quota, or given the last host to another tenant.
//! Then the old servers stay, and no additional server takes what a successor needs.

use std::{
    collections::{BTreeMap, BTreeSet},
    sync::{Mutex, MutexGuard, PoisonError},
    time::Duration,
};

use serde_json::{Value as Json, json};
use tokio::sync::{Mutex as AsyncMutex, MutexGuard as AsyncMutexGuard};

use super::{
    demand::Demand,
    shortage::{explained, with_premises},
};
use crate::{
    api::{Api, is_shortage},
    error::{Error, Result, with_causes},
    object::{Object, items, text},
};

/// The other steps of an apply run meanwhile, so a shortage counts only if it is still there after this time.
const SETTLING_TIME: Duration = Duration::from_secs(2);

/// The successors that this apply knows of, and has not created yet.
#[derive(Default)]
pub(super) struct Successors {
    promised: Mutex<Promised>,
    /// No successor is admitted between the check of an additional server and its creation.
    turn: AsyncMutex<()>,
}

#[derive(Default)]
struct Promised {
    /// The map has what each successor asks for, by its name.
    demands: BTreeMap<String, Demand>,
    /// The plan releases these servers, as far as its checks show.
    released: BTreeSet<String>,
    broken: BTreeSet<String>,
    /// The servers with these names need nothing any more, although later checks of the plan list them.
    settled: BTreeSet<String>,
    /// The servers with these ids stay, because their successors would be refused.
    kept: BTreeSet<String>,
}

impl Successors {
    fn promised(&self) -> MutexGuard<'_, Promised> {
        self.promised.lock().unwrap_or_else(PoisonError::into_inner)
    }

    pub(super) fn note_created(&self, name: &str) {
        self.promised().settle(name);
    }

    /// Repeats the plan's check of the successor of the server `id`, beside the `others` that were planned before it.
    pub(super) async fn admit(&self, api: &Api, id: &str, planned_check: &Json, others: &Json) -> Result<()> {
        let name = text(&planned_check["request"]["name"]);
        self.promised().add(planned_check, others);
        let answer = self.ask_until_settled(api, name, planned_check).await;
        if answer.is_err() {
            self.promised().keep(id, name);
        }
        match answer {
            Err(refusal @ Error::Refused { .. }) => Err(Error::Contradiction(format!(
                "it is kept, because the site has changed since the plan, and would now refuse the successor `{name}`: {}",
                with_causes(&refusal)
            ))),
            answer => answer,
        }
    }

    async fn ask_until_settled(&self, api: &Api, name: &str, planned_check: &Json) -> Result<()> {
        let answer = self.ask(api, planned_check).await;
        if !answer.as_ref().is_err_and(is_shortage) {
            return answer;
        }
        let mut wait = api.wait();
        wait.lengthen_next_pause(SETTLING_TIME);
        wait.pause(format!("the site has no room for `{name}`")).await?;
        self.ask(api, planned_check).await
    }

    async fn ask(&self, api: &Api, planned_check: &Json) -> Result<()> {
        let _turn = self.turn.lock().await;
        let check = self.promised().counted_in(planned_check.clone());
        match api.check("servers", check.clone()).await {
            Ok(_) => Ok(()),
            // The plan has made sure that the name becomes free.
            Err(refusal) if refusal.has_reason("name_taken") => Ok(()),
            Err(error) => Err(explained(error, &check)),
        }
    }

    /// Refuses to create a server now if it is no successor, and would leave one without room. The result has to be held
    /// until the site has answered the creation.
    pub(super) async fn leave_room(&self, api: &Api, request: &Json) -> Result<AsyncMutexGuard<'_, ()>> {
        let turn = self.turn.lock().await;
        let check = {
            let promised = self.promised();
            if promised.demands.is_empty() || promised.demands.contains_key(text(&request["name"])) {
                return Ok(turn);
            }
            promised.counted_in(json!({ "request": request }))
        };
        match api.check("servers", check.clone()).await {
            Err(refusal) if is_shortage(&refusal) => Err(with_premises(refusal, &check)),
            _ => Ok(turn),
        }
    }
}

impl Promised {
    /// Takes in a successor with the others that the plan knew. Their predecessors are among its releases.
    fn add(&mut self, planned_check: &Json, others: &Json) {
        let ids = |field: &str| Vec::from_iter(items(&planned_check[field]).iter().map(|id| text(id).to_owned()));
        self.released.extend(ids("released").into_iter().filter(|id| !self.kept.contains(id)));
        self.broken.extend(ids("broken").into_iter().filter(|id| !self.kept.contains(id)));
        for server in items(others).iter().chain([&planned_check["request"]]) {
            let name = text(&server["name"]);
            if !self.settled.contains(name) {
                self.demands.insert(name.to_owned(), Demand::of(&Object::from(server.clone())));
            }
        }
    }

    fn settle(&mut self, name: &str) {
        self.demands.remove(name);
        self.settled.insert(name.to_owned());
    }

    fn keep(&mut self, id: &str, successor: &str) {
        self.settle(successor);
        self.released.remove(id);
        self.broken.remove(id);
        self.kept.insert(id.to_owned());
    }

    /// Returns a check with the releases and the successors that are known now.
    fn counted_in(&self, mut check: Json) -> Json {
        let request = Object::from(check["request"].clone());
        let others = self.demands.iter().filter(|(name, _)| *name != request.text("name"));
        Demand::of(&request).count_rivals(others.map(|(_, demand)| demand), &mut check);
        check["released"] = json!(self.released);
        check["broken"] = json!(self.broken);
        check
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    fn server(name: &str, same: &str) -> Json {
        json!({"name": name, "same": same})
    }

    #[test]
    fn a_check_counts_a_successor_for_each_predecessor_that_it_counts_as_released() {
        let last = json!({"request": server("c", "rack=r1"), "released": ["old-a", "old-b", "old-c"], "others": 9});
        let earlier = json!([server("a", "rack=r1"), server("b", "rack=r2")]);
        let counts = |check: &Json| ["others", "others_elsewhere", "others_in_vpc"].map(|field| check[field].clone());
        let mut promised = Promised::default();
        promised.add(&last, &earlier);
        assert_eq!(counts(&promised.counted_in(last.clone())), [1, 1, 2]);

        promised.keep("old-a", "a");
        promised.settle("b");
        promised.add(&last, &earlier);
        let check = promised.counted_in(last);
        assert_eq!(counts(&check), [0, 0, 0]);
        assert_eq!(check["released"], json!(["old-b", "old-c"]));
    }
}
