//! Refuses requests and changes that a DPU could not run.

use fleet::{
    HostRecord, Instance, InstanceInterface, PortFunction, Used, Vpc, VpcId,
    network::{
        DesiredInterface, Excess, InterfaceFault, NetworkSizes, SiteNetwork, address_in, desired_interfaces,
        missing_functions, shared_vnis,
    },
};
use proto::forge;
use store::Tx;

use super::precount::{Overflow, Precount};
use crate::ops::{
    context::Operations,
    detailed_error::{DetailedError, FieldFault, field_error, invalid_field, invalid_fields},
    error::OpError,
    tenant_name::TenantName,
};

impl Operations {
    /// The interfaces that a tenant asks for, if the host's DPUs can have them.
    pub(in crate::ops) fn admitted_interfaces(
        &self,
        network: &forge::InstanceNetworkConfig,
        vpcs: &[Vpc],
        tenant: &TenantName,
        host: &HostRecord,
        in_use: &[InstanceInterface],
    ) -> Result<Vec<DesiredInterface>, DetailedError> {
        let site = self.active_network()?;
        let wanted = desired_interfaces(&site, network, vpcs, tenant.as_str(), host).map_err(invalid_interfaces)?;
        for vpc in vpcs.iter().filter(|vpc| in_use.iter().all(|port| port.vpc != vpc.id)) {
            self.check_vpc_stays(vpc).map_err(|error| error.about("config.network.interfaces"))?;
        }
        if let Some(target) = self.rollouts.fleet.view().and_then(|view| view.target.clone()) {
            let shared = shared_vnis(&target.network, &Vec::from_iter(wanted.iter().cloned().enumerate()), vpcs);
            if !shared.is_empty() {
                return Err(invalid_interfaces(shared));
            }
        }
        // A host boots by the first port of its primary DPU.
        let boots_by = wanted.iter().find(|port| port.dpu_position == 0 && port.function == PortFunction::Physical);
        let vpc = boots_by
            .and_then(|port| vpcs.iter().find(|vpc| vpc.prefixes.iter().any(|prefix| prefix.id == port.prefix)));
        let server = self.boot_service().and_then(|boot| address_in(boot.url())).or_else(|| site.boot_server());
        if let Some((vpc, server)) = vpc.filter(|vpc| in_use.iter().all(|port| port.vpc != vpc.id)).zip(server)
            && !site.may_route(vpc, server)
        {
            let why = format_args!(
                "the routing profile of VPC `{}` gives the host no route to the boot server {server}, so it could never be \
                 released: add that to `accepted_leaks_from_underlay`",
                vpc.name
            );
            return Err(invalid_field("config.network.interfaces", why));
        }
        let missing = missing_functions(&wanted, in_use, self.settings.virtual_functions.count());
        if missing.is_empty() { Ok(wanted) } else { Err(invalid_interfaces(missing)) }
    }

    /// Refuses a change of VPCs or groups, made in `tx`, that takes a DPU of one of these instances past a limit, or
    /// further past it. `field` names the change in the error.
    pub(super) async fn check_change(&self, tx: &mut Tx, field: &str, users: &[Instance]) -> Result<(), DetailedError> {
        Box::pin(self.check_public_users(tx, field, users)).await?;
        self.check_sizes(tx, field, users).await
    }

    /// [`Self::check_change`] for the users of a security group. It does not count again what `precount` has.
    pub(super) async fn check_group_change(
        &self,
        tx: &mut Tx,
        group: &str,
        precount: Option<&Precount>,
    ) -> Result<(), DetailedError> {
        let Some(site) = &self.rollouts.network() else { return Ok(()) };
        let field = "rules";
        let mut used = vec![Used::Group(group)];
        used.extend(tx.vpcs_with_group(group).await?.iter().map(|vpc| Used::Vpc(vpc.id)));
        let mut users = tx.instances_using_any(&used).await?;
        Box::pin(self.check_public_users(tx, field, &users)).await?;
        if let Some(precount) = precount {
            let passed: Vec<_> = users.extract_if(.., |user| precount.has_passed(user)).collect();
            let (vpcs, groups) = tx.networks_of(&passed).await?;
            if !precount.holds_for(site, &vpcs, &groups) {
                users.extend(passed);
            }
        }
        self.check_sizes(tx, field, &users).await
    }

    async fn check_sizes(&self, tx: &mut Tx, field: &str, users: &[Instance]) -> Result<(), DetailedError> {
        let Some(site) = &self.rollouts.network() else { return Ok(()) };
        for (instance, excess) in excesses(tx, site, users).await? {
            let before = self.store.cached_now().and_then(|cache| {
                let networks = cache.networks();
                let (vpcs, groups) = networks.of(instance);
                NetworkSizes::new(site, &vpcs, &groups).excess(instance)
            });
            if before.is_none_or(|before| before.rules < excess.rules) {
                return Err(overflow_error(field, Overflow { instance: instance.id, excess }));
            }
        }
        Ok(())
    }

    /// [`Self::check_change`] for the instances in VPCs.
    pub(super) async fn check_change_of(&self, tx: &mut Tx, field: &str, vpcs: &[VpcId]) -> Result<(), DetailedError> {
        let users = tx.instances_using_any(&Vec::from_iter(vpcs.iter().copied().map(Used::Vpc))).await?;
        self.check_change(tx, field, &users).await
    }
}

/// Refuses an instance whose DPUs could not run the interfaces that it has or is to have, unless it was no better
/// `before`.
pub(in crate::ops) async fn check_size(
    tx: &mut Tx,
    site: &SiteNetwork,
    instance: &Instance,
    before: Option<&Instance>,
) -> Result<(), DetailedError> {
    let Some((_, excess)) = excesses(tx, site, std::slice::from_ref(instance)).await?.pop() else { return Ok(()) };
    let former = excesses(tx, site, before.map(std::slice::from_ref).unwrap_or_default()).await?.pop();
    if former.is_some_and(|(_, former)| former.rules >= excess.rules) {
        return Ok(());
    }
    let keeps_network = before.is_some_and(|before| before.config.network == instance.config.network);
    let field = if keeps_network { "config.network_security_group_id" } else { "config.network.interfaces" };
    Err(invalid_field(field, format_args!("a DPU would have {excess}")))
}

async fn excesses<'a>(
    tx: &mut Tx,
    site: &SiteNetwork,
    instances: &'a [Instance],
) -> Result<Vec<(&'a Instance, Excess)>, OpError> {
    let (vpcs, groups) = tx.networks_of(instances).await?;
    let vpcs = Vec::from_iter(&vpcs);
    let groups = Vec::from_iter(&groups);
    let mut sizes = NetworkSizes::new(site, &vpcs, &groups);
    Ok(instances.iter().filter_map(|instance| Some((instance, sizes.excess(instance)?))).collect())
}

pub(super) fn overflow_error(field: &str, Overflow { instance, excess }: Overflow) -> DetailedError {
    field_error(OpError::FailedPrecondition, field, format!("a DPU of instance {instance} would have {excess}"))
}

fn invalid_interfaces(faults: Vec<InterfaceFault>) -> DetailedError {
    invalid_fields(faults.into_iter().map(|fault| FieldFault { field: fault.field, why: fault.fault }).collect())
}
