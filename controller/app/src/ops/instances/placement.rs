//! Allocates any host: chooses a free one, or says in one sentence why there is none.

use std::{
    cmp::Reverse,
    collections::{BTreeMap, BTreeSet},
};

use fleet::HostRecord;
use proto::forge;
use store::Author;

use super::{allocate::MAX_BATCH_SIZE, lookup::tenant_in};
use crate::ops::{
    caller::{Caller, Permission},
    context::Operations,
    detailed_error::{DetailedError, field_error},
    error::OpError,
    free_hosts::{
        offer::{Verdict, Wish},
        outlook::Outlook,
    },
    reason::Reason,
    vacancies::{Horizon, host_type},
};

/// Hosts that look free and may refuse the request before the search ends: each try takes the writer.
const MAX_REFUSALS: usize = 100;

/// Causes that an answer names.
const MAX_CAUSES: usize = 5;

/// The hosts that are free but were not allocated.
#[derive(Default)]
pub(in crate::ops) struct SkippedHosts {
    states: BTreeSet<String>,
    causes: BTreeMap<String, usize>,
}

impl Operations {
    /// Allocates the first host that fits the request, in the order in which the site offers hosts to its tenant.
    pub async fn allocate_any_host_detailed(
        &self,
        caller: &Caller,
        request: forge::InstanceAllocationRequest,
    ) -> Result<forge::Instance, DetailedError> {
        caller.require(Permission::ManageInstances)?;
        caller.leave_to_operators("instance_id", request.instance_id.is_some(), "choosing an id")?;
        self.search_host(caller, request).await
    }

    /// The same with an id that the caller may not have chosen itself.
    pub(super) async fn search_host(
        &self,
        caller: &Caller,
        request: forge::InstanceAllocationRequest,
    ) -> Result<forge::Instance, DetailedError> {
        caller.leave_to_operators(
            "allow_unhealthy_machine",
            request.allow_unhealthy_machine,
            "taking an unhealthy host",
        )?;
        // These would be the refusals of each host.
        self.store.check_pause()?;
        caller.author().into_iter().try_for_each(Author::check_reason)?;
        let site = self.store.cached().await?;
        let id = request.instance_id.as_ref().and_then(|id| id.value.parse().ok());
        if let Some(id) = id.filter(|id| site.host_of_instance(*id).is_some()) {
            return Err(field_error(
                OpError::AlreadyExists,
                "instance_id",
                format!("there is an instance {id} already"),
            ));
        }
        let mut skipped = SkippedHosts::default();
        let mut refusals = 0;
        let outlook = Outlook::default();
        let wish = Wish { tenant: tenant_of(caller, &request), request: &request };
        let mut offer = self.offer(&site, wish.tenant, &outlook).await;
        let preference = offer.preference(wish);
        let mut full = BTreeMap::new();
        for stored in preference.sorted(site.after("").filter(|record| fits(record, &request))) {
            // DPUs must not wait for a long search.
            tokio::task::consume_budget().await;
            let id = &stored.host.id;
            if full.contains_key(host_type(&stored)) {
                continue;
            }
            let cause = match offer.ask(wish, &stored, Horizon::Now) {
                Verdict::No => continue,
                Verdict::Withheld(cause) => cause,
                Verdict::Yes(_) => {
                    let Some(_claim) = self.claims.claim(id) else { continue };
                    let named = forge::InstanceAllocationRequest { machine_id: Some(id.into()), ..request.clone() };
                    let refusal = match self.allocate_chosen(caller, named).await {
                        Ok(instance) => return Ok(instance),
                        Err(refusal) => refusal,
                    };
                    let cause = match refusal.error() {
                        OpError::HostTaken { .. } => continue,
                        OpError::Unallocatable { reason, .. } => format!("the host cannot be allocated: {reason}"),
                        OpError::FailedPrecondition(why) => why.clone(),
                        // The tenant may have room for a host of another type.
                        error if error.is_because(Reason::QuotaExceeded) => {
                            full.insert(host_type(&stored).to_owned(), refusal);
                            continue;
                        }
                        _ => return Err(refusal),
                    };
                    refusals += 1;
                    if refusals == MAX_REFUSALS {
                        return Err(match refusal.error() {
                            OpError::Unallocatable { reason, .. } if caller.tenant().is_some() => {
                                OpError::FailedPrecondition(reason.clone()).into()
                            }
                            _ => refusal,
                        });
                    }
                    cause
                }
            };
            skipped.add(&stored, cause);
        }
        if let Some(refusal) = full.into_values().next() {
            return Err(refusal);
        }
        // States and numbers of hosts are the operators'.
        let skipped = if caller.role().is_for_tenants() { SkippedHosts::default() } else { skipped };
        Err(OpError::FailedPrecondition(skipped.describe(&request)).because(Reason::NoCapacity).into())
    }

    /// Allocates all instances or none, and chooses a free host for each request that names none.
    pub async fn allocate_any_hosts_detailed(
        &self,
        caller: &Caller,
        requests: Vec<forge::InstanceAllocationRequest>,
    ) -> Result<Vec<forge::Instance>, DetailedError> {
        caller.require(Permission::ManageInstances)?;
        if caller.tenant().is_some() || requests.len() > MAX_BATCH_SIZE || !requests.iter().any(takes_any_host) {
            return self.allocate_instances_detailed(caller, requests).await;
        }
        let _placing = self.placing.lock().await;
        let mut refused = BTreeSet::new();
        loop {
            let named = self.with_hosts(caller, &requests, &refused).await?;
            let hosts = Vec::from_iter(named.iter().map(|one| one.machine_id.clone().unwrap_or_default().id));
            let refusal = match self.allocate_instances_detailed(caller, named).await {
                Ok(instances) => return Ok(instances),
                Err(refusal) => refusal,
            };
            match refusal.error() {
                OpError::InBatch { index, error }
                    if matches!(**error, OpError::HostTaken { .. } | OpError::Unallocatable { .. })
                        && requests.get(*index).is_some_and(takes_any_host)
                        && refused.len() < MAX_REFUSALS =>
                {
                    refused.extend(hosts.get(*index).cloned());
                }
                _ => return Err(refusal),
            }
        }
    }

    /// The requests of a batch, each with a host of its own that looks free.
    async fn with_hosts(
        &self,
        caller: &Caller,
        requests: &[forge::InstanceAllocationRequest],
        refused: &BTreeSet<String>,
    ) -> Result<Vec<forge::InstanceAllocationRequest>, OpError> {
        let site = self.store.cached().await?;
        let outlook = Outlook::default();
        let mut offer = self.offer(&site, "", &outlook).await;
        let mut taken = refused.clone();
        for request in requests {
            let chosen = request.machine_id.as_ref().and_then(|host| site.find(&host.id).ok());
            if let Some(record) = chosen.filter(|_| !takes_any_host(request)).and_then(|it| site.host(&it.host.id)) {
                offer.note_taken(tenant_of(caller, request), &record);
                taken.insert(record.host.id.to_string());
            }
        }
        let mut vacant = Vec::from_iter(site.after("").filter(|record| record.instance.is_none()));
        vacant.retain(|record| !taken.contains(record.host.id.as_str()));
        let mut named = requests.to_vec();
        // The requests of a batch are mostly alike, and then go on with the hosts where the last one has stopped.
        let mut candidates = Vec::new().into_iter();
        let mut last_need = None;
        for (index, request) in requests.iter().enumerate().filter(|(_, one)| takes_any_host(one)) {
            let wish = Wish { tenant: tenant_of(caller, request), request };
            let need = Some((&request.config, &request.instance_type_id, request.allow_unhealthy_machine));
            if need != last_need {
                let fitting = vacant.iter().filter(|record| fits(record, request)).cloned();
                candidates = Vec::from_iter(offer.preference(wish).sorted(fitting)).into_iter();
                last_need = need;
            }
            let host = loop {
                tokio::task::consume_budget().await;
                let Some(record) = candidates.next() else {
                    let error = OpError::FailedPrecondition(SkippedHosts::default().describe(request));
                    return Err(OpError::InBatch { index, error: Box::new(error) });
                };
                if !taken.contains(record.host.id.as_str())
                    && matches!(offer.take(wish, &record, Horizon::Now), Verdict::Yes(_))
                {
                    break record.host.id.clone();
                }
            };
            taken.insert(host.to_string());
            if let Some(one) = named.get_mut(index) {
                one.machine_id = Some((&host).into());
            }
        }
        Ok(named)
    }
}

pub(super) fn takes_any_host(request: &forge::InstanceAllocationRequest) -> bool {
    request.machine_id.as_ref().is_some_and(|host| host.id == proto::ANY_HOST)
}

/// The tenant that a request is for.
pub(super) fn tenant_of<'a>(caller: &'a Caller, request: &'a forge::InstanceAllocationRequest) -> &'a str {
    caller.tenant().or(request.config.as_ref().map(tenant_in)).unwrap_or_default()
}

/// Whether a host has no instance, and has the type and the DPUs that a request needs.
pub(in crate::ops) fn fits(record: &HostRecord, request: &forge::InstanceAllocationRequest) -> bool {
    record.instance.is_none() && is_built_for(record, request)
}

/// Returns true if a host has the type and the DPUs that a request needs.
pub(in crate::ops) fn is_built_for(record: &HostRecord, request: &forge::InstanceAllocationRequest) -> bool {
    let network = request.config.as_ref().and_then(|config| config.network.as_ref());
    let positions = network.iter().flat_map(|network| &network.interfaces).map(|one| one.device_instance as usize);
    wanted_type(request).is_none_or(|wanted| record.host.instance_type.as_deref() == Some(wanted))
        && record.dpu_positions().is_none() == network.is_some_and(|network| network.auto)
        && positions.max().is_none_or(|last| last == 0 || last < record.dpus.len())
}

fn wanted_type(request: &forge::InstanceAllocationRequest) -> Option<&str> {
    request.instance_type_id.as_deref().filter(|wanted| !wanted.is_empty())
}

impl SkippedHosts {
    pub(in crate::ops) fn add(&mut self, record: &HostRecord, cause: String) {
        self.states.insert(record.life.state.to_string());
        *self.causes.entry(cause).or_default() += 1;
    }

    pub(in crate::ops) fn is_empty(&self) -> bool {
        self.causes.is_empty()
    }

    pub(in crate::ops) fn describe(self, request: &forge::InstanceAllocationRequest) -> String {
        let of_type = if wanted_type(request).is_some() { " of that type" } else { "" };
        let hosts: usize = self.causes.values().sum();
        if hosts == 0 {
            return format!("no host{of_type} that fits the request is free");
        }
        let mut causes = Vec::from_iter(self.causes);
        causes.sort_by_key(|(_, hosts)| Reverse(*hosts));
        let more = if causes.len() > MAX_CAUSES { ", …" } else { "" };
        let causes: Vec<_> =
            causes.iter().take(MAX_CAUSES).map(|(cause, hosts)| format!("{hosts} × {cause}")).collect();
        let states = Vec::from_iter(self.states).join(" or ");
        format!("none of {hosts} {states} hosts{of_type} can be allocated: {}{more}", causes.join(", "))
    }
}
