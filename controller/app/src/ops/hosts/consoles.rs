//! Who may use a console, the audit of that, and the site's recordings.

use fleet::{Finding, FindingId, HostRecord, InstanceId};
use proto::site::ConsoleLog;
use types::Timestamp;

use crate::ops::{
    caller::{Caller, Permission},
    context::Operations,
    detailed_error::{DetailedError, invalid_field},
    error::OpError,
};

impl Operations {
    /// What was recorded of a host's console while no tenant had it.
    pub async fn host_console_log(&self, caller: &Caller, host: &str) -> Result<ConsoleLog, OpError> {
        caller.require(Permission::Read)?;
        let record = self.cached().await?.find(host)?;
        Ok(ConsoleLog { text: self.store.read().await?.console_log(&record.host.id, None).await? })
    }

    pub(crate) async fn host_for_console(&self, caller: &Caller, host: &str) -> Result<HostRecord, OpError> {
        caller.require(Permission::Operate)?;
        Ok(self.cached().await?.find(host)?)
    }

    pub(crate) async fn instance_for_console(
        &self,
        caller: &Caller,
        id: &str,
    ) -> Result<(HostRecord, InstanceId), DetailedError> {
        caller.require(Permission::ManageInstances)?;
        let id: InstanceId = id.parse().map_err(|_| invalid_field("instance_id", "is no UUID"))?;
        let site = self.cached().await?;
        let record = site.host_of_instance(id).and_then(|host| site.current(&host));
        let record = record.filter(|record| {
            record.instance.as_ref().is_some_and(|instance| instance.id == id && caller.sees(&instance.tenant))
        });
        Ok((record.ok_or_else(|| OpError::NotFound(format!("there is no instance {id}")).about("instance_id"))?, id))
    }

    /// Records the audit event, without which nobody gets a console.
    pub(crate) async fn note_console(&self, caller: &Caller, record: &HostRecord, what: &str) -> Result<(), OpError> {
        let (mut tx, now) = (self.begin_even_if_paused(caller).await?, Timestamp::now());
        let host = tx.find_host(record.host.id.as_str()).await?;
        tx.put_finding(&host.id, &Finding::new(FindingId::CONSOLE_USED, now.micros(), now)).await?;
        tx.describe(what.to_owned());
        if let Some(instance) = &record.instance {
            tx.tell_tenant(&instance.tenant, format!("instance {}: {what}", instance.id_and_name()));
        }
        tx.commit().await
    }
}
