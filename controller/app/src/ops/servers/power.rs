//! Stops and starts servers.

use fleet::{Request, RequestKind};
use proto::tenants::{Server, ServerRef};
use types::Timestamp;

use super::list::find;
use crate::{
    ops::{
        caller::{Caller, Permission},
        context::Operations,
        error::OpError,
        instances::lookup::known_instance,
    },
    status::power::Power,
};

impl Operations {
    /// Stores the request to power a server on or off, which the rules carry out. A repeat changes nothing.
    pub async fn set_server_power(&self, caller: &Caller, request: &ServerRef, is_on: bool) -> Result<Server, OpError> {
        caller.require(Permission::ManageInstances)?;
        let id = find(&*self.store.cached().await?, caller, &request.tenant, &request.server)?.id;
        let (mut tx, now) = (self.begin(caller).await?, Timestamp::now());
        let instance = known_instance(&mut tx, caller, id).await?;
        let record = tx.host_record(&instance.host).await?;
        let (rules, state) = (self.queries.rules().of(&record), &record.life.state);
        let (operation, cause) = if is_on { ("power_on", "start requested") } else { ("power_off", "stop requested") };
        let refuse = |why: &str| Err(OpError::FailedPrecondition(format!("the server {why}")));
        let open = record
            .request(RequestKind::Maintenance)
            .filter(|open| open.is_approved() && open.at >= instance.created_at);
        if instance.deletion_requested_at.is_some() {
            return refuse("is being deleted");
        }
        if !rules.state_reads(state, "requests.maintenance_approved")
            || open.is_some_and(|it| it.argument("operation") != Some(operation))
        {
            return Err(OpError::FailedPrecondition("the site works on the server's host: try again later".to_owned())
                .because("try_again"));
        }
        if !rules.state_reads(state, rules::Bmc::power.name()) {
            return refuse("cannot be stopped or started until the site's operators have run `sitectl rules upgrade`");
        }
        if open.is_none() && (is_on || Power::of(&record, &rules, now) != Power::Off) {
            let arguments = [("operation", operation), ("approved", "true")]
                .map(|(name, value)| (name.to_owned(), value.to_owned()));
            let asked =
                Request { kind: RequestKind::Maintenance, at: now, author: caller.name(), arguments: arguments.into() };
            tx.put_request(&instance.host, &asked).await?;
            tx.note_instance(&instance, cause, &caller.to_string(), now).await?;
            tx.describe(format!("instance {id}: {cause}"));
            tx.commit().await?;
        } else {
            drop(tx);
        }
        self.server(caller, &ServerRef { server: id.to_string(), tenant: instance.tenant }).await
    }
}
