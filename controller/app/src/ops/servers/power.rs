//! Stops and starts servers. This module only stores a request; the reconciler switches the power.
//!
//! # Invariant
//!
//! A request is stored only if it is due at once. It replaces no operator's request, and starts no host that an operator has
//! turned off.
//!
//! # The failure that it prevents
//!
//! A request that waits would switch the host off at some later time. A host has only one request for power, so a tenant's
//! could overwrite the one that an operator's work depends on.
//!
//! # Order of steps
//!
//! 1. Find the server among those that the caller sees, and read it again in the transaction.
//! 2. Refuse if it is being released, if an operator keeps it off, or if its host is busy.
//! 3. For a stop, drop an open restart, which would power the server on again.
//! 4. Store the request, unless it would change nothing.

use std::{collections::BTreeMap, time::Duration};

use fleet::{HostRecord, Request, RequestKind};
use proto::tenants::{Server, ServerRef, ShutDownServerRequest};
use rules::RuleSet;
use types::Timestamp;

use super::find::find_server;
use crate::{
    ops::{
        caller::{Caller, Permission},
        context::Operations,
        detailed_error::{DetailedError, invalid_field},
        error::OpError,
        instances::{
            ended::check_not_ended,
            lookup::known_instance,
            open_requests::end_for_stop,
            power::{check_not_kept_off, new_request},
        },
        reason::Reason,
        tenant_name::TenantFilter,
    },
    power::{self, GRACE_PERIOD, OFF_BY_TENANT, Order, Owner},
};

/// A system gets so long to shut down, unless the request says otherwise.
const USUAL_GRACE_SECONDS: u32 = 300;

#[derive(Debug, Clone, Copy, PartialEq, Eq)]
enum Switch {
    On,
    Off,
    /// The power is cut once the system has shut down, or after this time.
    ShutDown(Duration),
}

impl Switch {
    /// Its request does not wait for the tenant's approval, since it is made on the tenant's behalf.
    fn arguments(self) -> BTreeMap<String, String> {
        let operation = if self == Self::On { "power_on" } else { "power_off" };
        let mut arguments = vec![("operation", operation.to_owned()), ("approved", "true".to_owned())];
        if let Self::ShutDown(grace_period) = self {
            arguments.push((GRACE_PERIOD, grace_period.as_secs().to_string()));
        }
        arguments.into_iter().map(|(name, value)| (name.to_owned(), value)).collect()
    }

    fn cause(self) -> &'static str {
        match self {
            Self::On => "start requested",
            Self::Off => "stop requested",
            Self::ShutDown(_) => "shutdown requested",
        }
    }
}

/// What a request for a server's power has to store.
enum Change {
    Nothing,
    Request,
    /// An operator's request turns the host off already, so only the tenant's wish is added.
    Wish,
}

impl Operations {
    /// Stores the request to power a server on or off. A repeat changes nothing.
    pub async fn set_server_power_detailed(
        &self,
        caller: &Caller,
        request: &ServerRef,
        is_on: bool,
    ) -> Result<Server, DetailedError> {
        caller.require(Permission::ManageInstances)?;
        self.switch_server(caller, request, if is_on { Switch::On } else { Switch::Off }).await
    }

    /// Stores the request to shut a server's system down, and to cut its power afterwards. A repeat changes nothing.
    pub async fn shut_down_server(
        &self,
        caller: &Caller,
        request: ShutDownServerRequest,
    ) -> Result<Server, DetailedError> {
        caller.require(Permission::ManageInstances)?;
        let seconds = request.grace_period_seconds.unwrap_or(USUAL_GRACE_SECONDS);
        let grace_period = power::grace_period(&seconds.to_string()).map_err(|why| invalid_field(GRACE_PERIOD, why))?;
        let server = ServerRef { server: request.server, tenant: request.tenant };
        self.switch_server(caller, &server, Switch::ShutDown(grace_period)).await
    }

    async fn switch_server(
        &self,
        caller: &Caller,
        server: &ServerRef,
        switch: Switch,
    ) -> Result<Server, DetailedError> {
        let cache = self.store.cached().await?;
        let id = find_server(&cache, caller, &TenantFilter::from_request(&server.tenant), &server.server)?.id;
        let mut tx = self.begin(caller).await?;
        let instance = known_instance(&mut tx, caller, id).await?;
        let record = tx.host_record(&instance.host).await?;
        if instance.deletion_requested_at.is_some() {
            return Err(OpError::FailedPrecondition("the instance is being deleted".to_owned()).into());
        }
        check_not_ended(&record, "the instance")?;
        if switch == Switch::On {
            check_not_kept_off(&record, "the instance")?;
        }
        let asked = Request { arguments: switch.arguments(), ..new_request(caller, &record, RequestKind::Maintenance) };
        let change = change_by(&record, &self.queries.rules().of(&record), &asked)?;
        let drops_restart = switch != Switch::On && end_for_stop(&mut tx, &instance).await?;
        match change {
            Change::Nothing => {}
            Change::Request => tx.put_request(&instance.host, &asked).await?,
            Change::Wish => {
                let wish = power::Wish { author: caller.name(), ..Default::default() };
                tx.put_finding(&instance.host, &OFF_BY_TENANT.finding(&wish, asked.at)).await?;
            }
        }
        if matches!(change, Change::Nothing) && !drops_restart {
            drop(tx);
        } else {
            tx.note_instance(&instance, switch.cause(), &caller.to_string(), Timestamp::now()).await?;
            tx.describe_for(&instance.tenant, format!("instance {id}: {}", switch.cause()));
            tx.commit().await?;
        }
        self.server_detailed(caller, &ServerRef { server: id.to_string(), tenant: instance.tenant }).await
    }
}

/// Decides what becomes of a tenant's request, by the host's open order and its state.
fn change_by(record: &HostRecord, rules: &RuleSet, asked: &Request) -> Result<Change, OpError> {
    let busy = || {
        let why = "the site works on the instance's host: try again later";
        OpError::FailedPrecondition(why.to_owned()).because(Reason::TryAgain)
    };
    let wanted = Order::read(record, asked).ok_or_else(busy)?;
    let is_stopped = Owner::Tenant.wants_off(record) && !power::was_found_off(record);
    let if_due = || if wanted.is_due(record, rules) { Ok(Change::Request) } else { Err(busy()) };
    match Order::of(record) {
        Some(open) if open.owner == Owner::Operator => match (open.turns_off(), wanted.turns_off()) {
            (true, true) if is_stopped => Ok(Change::Nothing),
            (true, true) => Ok(Change::Wish),
            _ if open.operation == wanted.operation && !is_stopped => Ok(Change::Nothing),
            _ => Err(busy()),
        },
        // A stop cuts a shutdown short, but a shutdown neither delays a stop nor begins again.
        Some(open) if open.operation == wanted.operation => {
            let is_sooner = open.grace_period().is_some() && wanted.grace_period().is_none();
            Ok(if is_sooner { Change::Request } else { Change::Nothing })
        }
        Some(_) if wanted.turns_on() => Ok(Change::Request),
        None if wanted.turns_off() && is_stopped && power::is_off(record) => Ok(Change::Nothing),
        None if wanted.turns_off() && Owner::Operator.wants_off(record) && power::is_off(record) => Ok(Change::Wish),
        _ => if_due(),
    }
}
