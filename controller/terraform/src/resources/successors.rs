//! Asks the site again during an apply, just before a server is deleted for its successor.
//!
//! A saved plan can be hours old. Meanwhile the site may have lowered a quota, or given the last host to another tenant.

use std::{
    collections::{BTreeMap, BTreeSet},
    sync::{Mutex, MutexGuard, PoisonError},
    time::Duration,
};

use serde_json::{Value as Json, json};

use super::demand::Demand;
use crate::{
    api::{Api, is_shortage},
    error::{Error, Result, with_causes},
    object::{Object, items, text},
};

/// The other steps of an apply run meanwhile, so a shortage counts only if it is still there after this time.
const SETTLING_TIME: Duration = Duration::from_secs(2);

/// The successors whose predecessors this apply has let go, and that it has not created yet.
#[derive(Default)]
pub(super) struct Successors(Mutex<Promised>);

#[derive(Default)]
struct Promised {
    /// The map has what each successor asks for, by its name.
    demands: BTreeMap<String, Demand>,
    /// The plan releases these servers, as far as its checks show.
    released: BTreeSet<String>,
    broken: BTreeSet<String>,
}

impl Successors {
    fn promised(&self) -> MutexGuard<'_, Promised> {
        self.0.lock().unwrap_or_else(PoisonError::into_inner)
    }

    pub(super) fn note_created(&self, name: &str) {
        self.promised().demands.remove(name);
    }

    /// Repeats the plan's check of a successor, and counts that one for the later checks if it passes.
    pub(super) async fn admit(&self, api: &Api, planned_check: &Json) -> Result<()> {
        let name = text(&planned_check["request"]["name"]);
        let mut answer = self.ask(api, planned_check).await;
        if answer.as_ref().is_err_and(is_shortage) {
            let mut wait = api.wait();
            wait.lengthen_next_pause(SETTLING_TIME);
            wait.pause(format!("the site has no room for `{name}`")).await?;
            answer = self.ask(api, planned_check).await;
        }
        match answer {
            Err(refusal @ Error::Refused { .. }) => Err(Error::Contradiction(format!(
                "it is kept, because the site has changed since the plan, and would now refuse the successor `{name}`: {}",
                with_causes(&refusal)
            ))),
            answer => answer,
        }
    }

    async fn ask(&self, api: &Api, planned_check: &Json) -> Result<()> {
        let check = self.promised().add(planned_check);
        match api.check("servers", check).await {
            Ok(_) => Ok(()),
            // The plan has made sure that the name becomes free.
            Err(refusal) if refusal.has_reason("name_taken") => Ok(()),
            Err(error) => {
                self.promised().demands.remove(text(&planned_check["request"]["name"]));
                Err(error)
            }
        }
    }
}

impl Promised {
    /// Returns a plan's check with the successors that wait now, in place of those that had been planned before it.
    fn add(&mut self, planned_check: &Json) -> Json {
        let ids = |field: &str| Vec::from_iter(items(&planned_check[field]).iter().map(|id| text(id).to_owned()));
        self.released.extend(ids("released"));
        self.broken.extend(ids("broken"));

        let request = Object::from(planned_check["request"].clone());
        let demand = Demand::of(&request);
        let mut check = planned_check.clone();
        check["released"] = json!(self.released);
        check["broken"] = json!(self.broken);
        demand.count_rivals(self.demands.values(), &mut check);
        self.demands.insert(request.text("name").to_owned(), demand);
        check
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn a_check_counts_the_successors_that_wait_in_this_apply() {
        let planned =
            |name: &str, same: &str| json!({"request": {"name": name, "same": same}, "released": [name], "others": 9});
        let mut promised = Promised::default();
        assert_eq!(promised.add(&planned("a", "rack=r1"))["others"], 0);
        promised.add(&planned("b", "rack=r2"));
        let check = promised.add(&planned("c", "rack=r1"));
        assert_eq!([&check["others"], &check["others_elsewhere"], &check["others_in_vpc"]], [1, 1, 2]);
        assert_eq!(check["released"], json!(["a", "b", "c"]));
    }
}
