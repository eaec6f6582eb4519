//! Chooses the hosts whose instances are adopted, and gives each its transaction and its answer.

use std::{
    collections::{BTreeSet, HashMap},
    net::IpAddr,
};

use fleet::{HostRecord, natural_key};
use proto::{MachineId, site};
use store::StoreError;
use types::Timestamp;

use super::{
    adoption::{Adoption, Reports, refusal},
    host::end_former_instance,
    reported::ReportedInstance,
};
use crate::{
    interlocks::lost_instance,
    ops::{
        caller::{Caller, Permission},
        context::Operations,
        error::{OpError, invalid},
        names::cached_host,
    },
};

impl Operations {
    /// Adopts the instances that the named hosts run, or all that the database lacks. The refusal of one host does not
    /// stop the others.
    pub async fn adopt_instances(
        &self,
        caller: &Caller,
        request: &site::AdoptInstancesRequest,
    ) -> Result<site::AdoptInstancesResponse, OpError> {
        caller.require(Permission::Operate)?;
        if request.all != request.hosts.is_empty() {
            return Err(invalid("hosts", "give either these or `all`"));
        }
        let cache = self.store.cached().await?;
        let mut fenced = Vec::from_iter(cache.all().iter().filter(|record| record.fenced_dpu().is_some()).cloned());
        fenced.sort_by_cached_key(|record| natural_key(&record.host.name));
        let reports: Reports = fenced.iter().map(|record| (record.host.id.clone(), self.reported_on(record))).collect();
        let mut wanted = Vec::new();
        for name in &request.hosts {
            wanted.push(cached_host(&cache, name)?.host.id.clone());
        }
        let candidates = Vec::from_iter(fenced.iter().map(AsRef::as_ref).filter(|it| lost_instance(it).is_some()));
        if request.all {
            wanted.extend(candidates.iter().map(|record| record.host.id.clone()));
        }
        let former_owners = former_owners(&candidates);
        let mut answered = BTreeSet::new();
        let mut adoptions = Vec::new();
        for host in wanted {
            if answered.contains(&host) {
                continue;
            }
            let Some(record) = cache.host(&host) else { continue };
            let together = with_former_owners(&host, &reports, &former_owners, &answered);
            match Box::pin(self.adopt_together(caller, request, &together, &reports)).await {
                Ok(done) => {
                    answered.extend(together);
                    adoptions.extend(done);
                }
                Err(OpError::Store(error)) if !matches!(error, StoreError::Taken { .. }) => return Err(error.into()),
                Err(error) => {
                    answered.insert(host.clone());
                    let refusal = types::one_line(&error.to_string());
                    adoptions.push(site::Adoption { refusal, ..described(&record, reports.get(&host)) });
                }
            }
        }
        Ok(site::AdoptInstancesResponse { adoptions })
    }

    /// Adopts the instances of these hosts, or none. The first is the one that was asked for.
    async fn adopt_together(
        &self,
        caller: &Caller,
        request: &site::AdoptInstancesRequest,
        hosts: &[MachineId],
        reports: &Reports,
    ) -> Result<Vec<site::Adoption>, OpError> {
        let now = Timestamp::now();
        let (tx, cache) = self.changes(caller)?.begin_alone().await?;
        let mut tx = tx.with_error::<OpError>();
        let mut ready = Vec::new();
        for host in hosts {
            let record = tx.host_record(host).await?;
            let reported = adoptable(&record, reports).map_err(|error| of_host(&record, hosts, error))?;
            let ended = end_former_instance(&mut tx, &record, reported, now).await?;
            ready.push((record, reported, ended));
        }
        let mut adoptions = Vec::new();
        for (record, reported, ended) in &ready {
            let config = self.config_of(record)?;
            let mut adoption = Adoption {
                ops: self,
                tx: &mut tx,
                cache: &cache,
                network: &config.network,
                reported,
                reports,
                now,
                steps: Vec::from_iter(ended.clone()),
                lost: Vec::new(),
            };
            adoption.run(caller, request.force).await.map_err(|error| of_host(record, hosts, error))?;
            let Adoption { mut steps, lost, .. } = adoption;
            steps.dedup();
            adoptions.push(site::Adoption { steps, lost, ..described(record, reports.get(&record.host.id)) });
        }
        if request.dry_run {
            return Ok(adoptions);
        }
        for (record, ..) in &ready {
            self.unfence_host(&mut tx, record, now).await?;
        }
        let named = adoptions.iter().map(|one| format!("{} of {} on {}", one.instance_id, one.tenant, one.host));
        tx.describe(format!("adopted instance {}", Vec::from_iter(named).join(", ")));
        tx.commit().await?;
        Ok(adoptions)
    }
}

/// Returns the instance that a host can adopt now.
fn adoptable<'r>(record: &HostRecord, reports: &'r Reports) -> Result<&'r ReportedInstance, OpError> {
    let Some(served) = lost_instance(record) else {
        return Err(refusal(
            "no fenced DPU of this host reports an instance that the site lacks. The DPUs of a host that is off report only \
             after `sitectl host power HOST on`",
        ));
    };
    match reports.get(&record.host.id) {
        Some(Ok(reported)) if reported.id == served => {
            reported.check_lasts(record).map_err(refusal)?;
            Ok(reported)
        }
        Some(Err(why)) => Err(refusal(why)),
        _ => Err(refusal("its DPUs have just reported something new: repeat the command")),
    }
}

/// Says in the refusal of a host that only came along which host that is.
fn of_host(record: &HostRecord, together: &[MachineId], error: OpError) -> OpError {
    if together.first() == Some(&record.host.id) || matches!(error, OpError::Store(_)) {
        return error;
    }
    refusal(format!("it needs an address of the ended instance on {}, which is refused: {error}", record.host.name))
}

fn described(record: &HostRecord, report: Option<&Result<ReportedInstance, String>>) -> site::Adoption {
    let reported = report.and_then(|report| report.as_ref().ok());
    site::Adoption {
        host: record.host.name.clone(),
        instance_id: lost_instance(record).map(|id| id.to_string()).unwrap_or_default(),
        name: reported.map(|reported| reported.metadata.name.clone()).unwrap_or_default(),
        tenant: reported.map(|reported| reported.tenant.clone()).unwrap_or_default(),
        ..Default::default()
    }
}

/// Maps the addresses of the ended instances on these hosts to their hosts.
fn former_owners(hosts: &[&HostRecord]) -> HashMap<IpAddr, MachineId> {
    let mut owners = HashMap::new();
    for record in hosts {
        for interface in record.instance.iter().flat_map(fleet::Instance::all_interfaces) {
            let addresses = interface.addresses().chain(interface.vrf_loopback);
            owners.extend(addresses.map(|address| (address, record.host.id.clone())));
        }
    }
    owners
}

/// Returns a host, and then those whose ended instances have to give up an address for it. Two hosts can each have got an
/// address of the other's former instance, so no order would do.
fn with_former_owners(
    host: &MachineId,
    reports: &Reports,
    former_owners: &HashMap<IpAddr, MachineId>,
    answered: &BTreeSet<MachineId>,
) -> Vec<MachineId> {
    let mut together = vec![host.clone()];
    let mut next = 0;
    while let Some(member) = together.get(next) {
        next += 1;
        let Some(Ok(reported)) = reports.get(member) else { continue };
        for owner in reported.addresses().filter_map(|address| former_owners.get(&address)) {
            if !together.contains(owner) && !answered.contains(owner) {
                together.push(owner.clone());
            }
        }
    }
    together
}
