//! A tenant's request to restart its host, to install it again, or to let pending updates run.

use std::collections::BTreeMap;

use fleet::{HostRecord, Instance, Request, RequestKind};
use proto::forge;
use rules::Purpose;
use store::Tx;
use types::Timestamp;

use super::{
    ended::check_not_ended, lookup::known_instance, reserved_labels::check_unprotected, tenant_view::unapproved_updates,
};
use crate::{
    facts,
    interlocks::{Unreadable, unknown_tenant_risk},
    ops::{
        caller::{Caller, Permission},
        context::Operations,
        detailed_error::{DetailedError, invalid_field},
        error::OpError,
        fields::{parse_instance_id, parse_machine_id},
        reason::Reason,
    },
    power::{self, Order},
    status::dpu_health::silent_dpus,
};

impl Operations {
    /// Stores the request, which the rules carry out. Consent to updates counts only for those that are pending now.
    pub async fn restart_instance_detailed(
        &self,
        caller: &Caller,
        request: forge::InstancePowerRequest,
    ) -> Result<(), DetailedError> {
        caller.require(Permission::ManageInstances)?;
        if request.operation != forge::instance_power_request::Operation::PowerReset as i32 {
            return Err(invalid_field("operation", "must be POWER_RESET"));
        }
        let now = Timestamp::now();
        let mut tx = self.begin(caller).await?;
        let instance = named_instance(&mut tx, caller, &request).await?;
        let record = tx.host_record(&instance.host).await?;
        let subject = format!("instance {}", instance.id);
        self.check_restartable(&record, &instance, &subject)?;
        let asked = |kind| new_request(caller, &record, kind);
        let mut causes = Vec::new();
        if request.boot_with_custom_ipxe {
            if instance.config.os.as_ref().is_none_or(|os| os.variant.is_none()) {
                let why = format!("{subject} has neither an image nor an iPXE script to install");
                return Err(OpError::FailedPrecondition(why).about("boot_with_custom_ipxe"));
            }
            tx.put_request(&instance.host, &self.reinstallation(&record, asked(RequestKind::CustomIpxe))?).await?;
            causes.push("reinstallation requested");
        }
        if request.apply_updates_on_reboot && self.approve_updates(&mut tx, &record, now).await? {
            causes.push("pending updates approved");
        }
        // Each of the others restarts the host, but an update waits while it is off.
        let is_stopped = power::is_off(&record) || Order::of(&record).is_some_and(|order| order.turns_off());
        if causes.is_empty() || (is_stopped && !request.boot_with_custom_ipxe) {
            self.check_rules_restart(&record, &subject)?;
            tx.put_request(&instance.host, &asked(RequestKind::InstanceReboot)).await?;
            causes.push("restart requested");
        }
        let cause = causes.join(", ");
        tx.note_instance(&instance, &cause, &caller.to_string(), now).await?;
        tx.describe_for(&instance.tenant, format!("instance {}: {cause}", instance.id_and_name()));
        Ok(tx.commit().await?)
    }

    /// Stores the tenant's consent to the updates that are pending now. Returns false if there are none.
    pub(in crate::ops) async fn approve_updates(
        &self,
        tx: &mut Tx,
        record: &HostRecord,
        now: Timestamp,
    ) -> Result<bool, OpError> {
        let updates = unapproved_updates(record, self.queries.switches());
        if updates.is_empty() {
            return Ok(false);
        }
        for (mut update, _) in updates {
            let was_automatic = update.arguments.remove(Request::AUTOMATIC).is_some();
            if was_automatic || record.request(update.kind).is_none() {
                update.arguments.insert(Request::OFFERED.to_owned(), "true".to_owned());
            }
            update.arguments.insert("approved".to_owned(), "true".to_owned());
            tx.put_request(&record.host.id, &update).await?;
        }
        crate::network::renew_for_site_image(tx, record, now).await?;
        Ok(true)
    }

    /// Refuses a restart or a reinstallation that the host cannot begin now. `subject` names the instance in refusals.
    pub(in crate::ops) fn check_restartable(
        &self,
        record: &HostRecord,
        instance: &Instance,
        subject: &str,
    ) -> Result<(), OpError> {
        let refusal = |why: &str| OpError::FailedPrecondition(format!("{subject} {why}"));
        if instance.deletion_requested_at.is_some() {
            return Err(refusal("is being deleted"));
        }
        check_not_ended(record, subject)?;
        check_not_kept_off(record, subject)?;
        if Unreadable::first(record).is_some() {
            return Err(refusal(
                "cannot be restarted until the site's operators have repaired the records of its host",
            ));
        }
        let rules = self.queries.rules().of(record);
        let state = &record.life.state;
        if rules.is_for(Purpose::InUse, state) || rules.is_for(Purpose::NetworkUpdate, state) {
            return Ok(());
        }
        if rules.first_state_for(Purpose::InUse).is_none() {
            return Err(refusal(
                "cannot be restarted until the site's operators have given a state the purpose `in_use`",
            ));
        }
        Err(refusal("cannot be restarted while the site works on its host: try again later").because(Reason::TryAgain))
    }

    /// Refuses a plain restart under rules that would never read its request.
    pub(in crate::ops) fn check_rules_restart(&self, record: &HostRecord, subject: &str) -> Result<(), OpError> {
        let rules = self.queries.rules().of(record);
        if rules.states().any(|state| rules.state_reads(state, "instance.reboot_requested")) {
            return Ok(());
        }
        let why = format!("{subject} cannot be restarted until the site's operators have run `sitectl rules upgrade`");
        Err(OpError::FailedPrecondition(why))
    }

    /// Completes a request `custom_ipxe`: it is for the boot service if that installs the host's instance.
    pub(in crate::ops) fn reinstallation(
        &self,
        record: &HostRecord,
        mut request: Request,
    ) -> Result<Request, DetailedError> {
        if let Some(instance) = &record.instance {
            check_unprotected(instance)?;
        }
        if let Some(instance) = record.instance.as_ref().filter(|instance| self.installs(instance)) {
            check_confirmed(record)?;
            // An alert replaces the report of a silent agent, so nobody knows whether that agent relays.
            let is_silent = silent_dpus(record, &self.queries.rules().of(record), request.at) > 0;
            if is_silent && !facts::agent_relays_boots(record) {
                let why = "the host's DPU does not relay boot requests while it is not reporting: if the instance is \
                           off, start it first";
                return Err(OpError::FailedPrecondition(why.to_owned()).into());
            }
            self.check_installable(record, instance)?;
            request.arguments.insert(Request::FOR_BOOT_SERVICE.to_owned(), "true".to_owned());
        }
        Ok(request)
    }
}

/// Refuses a reinstallation while a restored database may be wrong about the host. The request would wait, and then
/// overwrite the disk that the backup names, on which the tenant may have put data since.
fn check_confirmed(record: &HostRecord) -> Result<(), OpError> {
    if unknown_tenant_risk(record, None).is_none() {
        return Ok(());
    }
    let why = "the site was restored from a backup, and has not confirmed what this instance's host runs: if the instance \
               is off, start it first, and otherwise ask the site's operators";
    Err(OpError::FailedPrecondition(why.to_owned()))
}

/// Refuses to start a host that an operator has turned off. Tenants are not told the operator's reason.
pub(in crate::ops) fn check_not_kept_off(record: &HostRecord, subject: &str) -> Result<(), OpError> {
    if !power::is_kept_off(record) {
        return Ok(());
    }
    let why = format!(
        "{subject} cannot be started: the site's operators have turned its host off, and only they can turn it on"
    );
    Err(OpError::FailedPrecondition(why))
}

/// Returns a caller's request for a host, without arguments.
pub(in crate::ops) fn new_request(caller: &Caller, record: &HostRecord, kind: RequestKind) -> Request {
    let at = record.time_for_request(Timestamp::now());
    Request { kind, at, author: caller.name(), arguments: BTreeMap::new() }
}

/// The instance that a request names by its id, its host, or both.
async fn named_instance(
    tx: &mut Tx,
    caller: &Caller,
    request: &forge::InstancePowerRequest,
) -> Result<Instance, DetailedError> {
    let host = request.machine_id.as_ref().map(|host| parse_machine_id("machine_id", Some(host))).transpose()?;
    if let (None, Some(host)) = (&request.instance_id, &host) {
        let found = tx.instance_on(host).await?.filter(|instance| caller.sees(&instance.tenant));
        return found.ok_or_else(|| OpError::NotFound(format!("there is no instance on {host}")).about("machine_id"));
    }
    let instance = known_instance(tx, caller, parse_instance_id("instance_id", request.instance_id.as_ref())?).await?;
    if host.is_some_and(|host| host != instance.host) {
        return Err(invalid_field("machine_id", format_args!("is not the host of instance {}", instance.id)));
    }
    Ok(instance)
}
