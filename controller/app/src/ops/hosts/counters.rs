//! Resets a counter that a host keeps for good.

use proto::site;

use crate::{
    ops::{
        caller::{Caller, Permission},
        context::Operations,
        error::{OpError, invalid},
        names::stored_host,
    },
    status::lasting_counters::lasting_counters,
};

impl Operations {
    /// Sets a lasting counter of a host to 0. Other counters are refused, because they are steps of work under way.
    pub async fn reset_counter(&self, caller: &Caller, request: &site::ResetCounterRequest) -> Result<(), OpError> {
        caller.require(Permission::Operate)?;
        let mut tx = self.begin(caller).await?;
        let host = stored_host(&mut tx, &request.host).await?;
        let record = tx.host_record(&host.id).await?;
        let rules = self.queries.rules().of(&record);
        let name = request.counter.trim();
        let mut life = record.life;

        if let Some(value) = lasting_counters(&life, &rules).remove(name) {
            life.counters.remove(name);
            tx.store_stay(&host.id, &life).await?;
            tx.describe(format!("reset the counter {name}, which was {value}"));
            return tx.commit().await;
        }
        let declared: Vec<&str> = rules.lasting_counters().collect();
        if declared.contains(&name) {
            tx.confirm().await?;
            return Ok(());
        }
        let name = types::excerpt(name);
        let hint = if declared.is_empty() { String::new() } else { types::did_you_mean(&name, &declared) };
        Err(invalid("counter", format_args!("the rules keep no counter `{}` for good{hint}", name.escape_default())))
    }
}
