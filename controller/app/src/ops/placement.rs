//! Allocates any host: chooses a free one, or says in one sentence why there is none.

use std::{
    cmp::Reverse,
    collections::{BTreeMap, BTreeSet, VecDeque},
};

use fleet::{HostRecord, hardware::HardwareSummary};
use proto::forge::{self, instance_operating_system_config::Variant};
use store::Author;

use super::{
    caller::{Caller, Permission},
    capacity::host_type,
    context::Operations,
    error::OpError,
    infiniband::has_ports_for,
};
use crate::rule_packs::Availability;

/// Hosts that look free and may refuse the request before the search ends: each try takes the writer.
const MAX_REFUSALS: usize = 100;

/// Causes that an answer names.
const MAX_CAUSES: usize = 5;

/// The hosts that are free but were not allocated.
#[derive(Default)]
struct SkippedHosts {
    states: BTreeSet<String>,
    causes: BTreeMap<String, usize>,
}

impl Operations {
    /// Allocates the first host by name that fits the request and that a tenant can get. For an image, hosts
    /// without a disk for usual images come last.
    pub async fn allocate_any_host(
        &self,
        caller: &Caller,
        request: forge::InstanceAllocationRequest,
    ) -> Result<forge::Instance, OpError> {
        caller.require(Permission::ManageInstances)?;
        caller.leave_to_operators(
            "allow_unhealthy_machine",
            request.allow_unhealthy_machine,
            "taking an unhealthy host",
        )?;
        caller.leave_to_operators("instance_id", request.instance_id.is_some(), "choosing an id")?;
        // These would be the refusals of each host.
        self.store.check_pause()?;
        caller.author().into_iter().try_for_each(Author::check_reason)?;
        let site = self.store.cached().await?;
        let (mut skipped, mut refusals) = (SkippedHosts::default(), 0);
        let os = request.config.as_ref().and_then(|config| config.os.as_ref());
        let has_image = matches!(os.and_then(|os| os.variant.as_ref()), Some(Variant::Image(_)));
        let (mut by_name, mut last, mut full) = (site.after(""), VecDeque::new(), BTreeMap::new());
        while let Some((stored, is_last)) =
            by_name.next().map(|one| (one, false)).or_else(|| Some((last.pop_front()?, true)))
        {
            // DPUs must not wait for a long search.
            tokio::task::consume_budget().await;
            let id = &stored.host.id;
            let fits = fits(&stored, &request)
                && !full.contains_key(host_type(&stored))
                && has_ports_for(&stored, self.queries.switches(), request.config.as_ref());
            let Some(record) = fits.then(|| site.current(id)).flatten() else { continue };
            if has_image && !is_last && HardwareSummary::cached(&record).only_4k_sectors {
                last.push_back(stored);
                continue;
            }
            let cause = match self.queries.availability(&record, request.allow_unhealthy_machine) {
                Availability::Busy(_) => continue,
                Availability::Unallocatable(blocker) => blocker.cause(),
                Availability::Free => {
                    let Some(_claim) = self.claims.claim(id) else { continue };
                    let named = forge::InstanceAllocationRequest { machine_id: Some(id.into()), ..request.clone() };
                    let refusal = match self.allocate_chosen(caller, named).await {
                        Err(OpError::HostTaken { .. }) => continue,
                        Err(refusal @ (OpError::Unallocatable { .. } | OpError::FailedPrecondition(_))) => refusal,
                        // The tenant may have room for a host of another type.
                        Err(refusal @ OpError::Because { reason: "quota_exceeded", .. }) => {
                            full.insert(host_type(&stored).to_owned(), refusal);
                            continue;
                        }
                        done => return done,
                    };
                    refusals += 1;
                    if refusals == MAX_REFUSALS {
                        return Err(match refusal {
                            OpError::Unallocatable { reason, .. } if caller.tenant().is_some() => {
                                OpError::FailedPrecondition(reason)
                            }
                            refusal => refusal,
                        });
                    }
                    match refusal {
                        OpError::Unallocatable { reason, .. } => format!("the host cannot be allocated: {reason}"),
                        other => other.to_string(),
                    }
                }
            };
            skipped.states.insert(record.life.state.to_string());
            *skipped.causes.entry(cause).or_default() += 1;
        }
        if let Some(refusal) = full.into_values().next() {
            return Err(refusal);
        }
        // States and numbers of hosts are the operators'.
        let skipped = if caller.role().is_for_tenants() { SkippedHosts::default() } else { skipped };
        Err(OpError::FailedPrecondition(skipped.describe(&request)))
    }
}

/// Whether a host has no instance, and has the type and the DPUs that a request needs.
fn fits(record: &HostRecord, request: &forge::InstanceAllocationRequest) -> bool {
    let network = request.config.as_ref().and_then(|config| config.network.as_ref());
    let positions = network.iter().flat_map(|network| &network.interfaces).map(|one| one.device_instance as usize);
    record.instance.is_none()
        && wanted_type(request).is_none_or(|wanted| record.host.instance_type.as_deref() == Some(wanted))
        && record.dpu_positions().is_none() == network.is_some_and(|network| network.auto)
        && positions.max().is_none_or(|last| last == 0 || last < record.dpus.len())
}

fn wanted_type(request: &forge::InstanceAllocationRequest) -> Option<&str> {
    request.instance_type_id.as_deref().filter(|wanted| !wanted.is_empty())
}

impl SkippedHosts {
    fn describe(self, request: &forge::InstanceAllocationRequest) -> String {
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
