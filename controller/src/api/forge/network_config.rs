//! `GetManagedHostNetworkConfig`: a DPU's desired configuration, or `NOT_FOUND` if the site does not know the DPU.

use prost::{Message as _, bytes::Bytes};
use proto::{MachineId, forge};
use tonic::{Response, Status, metadata::MetadataMap};

use super::{
    ForgeService,
    answer::from_store,
    fields::dpu_id,
    held::{Runs, hold, refusal},
};
use crate::{
    Timestamp,
    access::Caller,
    network::{DesiredInput, close_walls_by_overrides, desired_config},
    store::{Store, StoreError},
};

impl ForgeService {
    /// An encoded `ManagedHostNetworkConfigResponse`.
    pub(super) async fn network_config(
        &self,
        caller: &Caller,
        request: &forge::ManagedHostNetworkConfigRequest,
        metadata: &MetadataMap,
    ) -> Result<Response<Bytes>, Status> {
        let id = dpu_id("dpu_machine_id", request.dpu_machine_id.as_ref())?;
        caller.speaks_of(&id)?;
        let cache = self.store.cached().await.map_err(from_store)?;
        let (record, revision) = cache.host_with_revision(&id).unzip();
        let Some((record, dpu)) = record.as_ref().and_then(|record| Some((record, record.dpu(&id)?))) else {
            return Err(unknown(&self.store, &id).await);
        };
        let (host, instance, numbers) = (&record.host, record.instance.as_ref(), record.numbers_of(&id));
        if let Some(held) = &numbers.held {
            return Err(refusal(&id, &dpu.name, held));
        }
        if let Some(held) = Runs::of_request(metadata).never_given(&self.store, dpu, record, Timestamp::now()) {
            let mut tx = self.store.write().await.map_err(from_store)?;
            hold(&mut tx, dpu, &held).await.map_err(from_store)?;
            tx.commit().await.map_err(from_store)?;
            self.dirty.mark(dpu.host.clone());
            return Err(refusal(&id, &dpu.name, &held));
        }
        let site = self.site()?;
        let loopback = numbers.loopback.ok_or_else(|| lacks(&id, "loopback"))?;
        let admin_address = numbers.admin_address.ok_or_else(|| lacks(&id, "admin"))?;
        if site.routed.is_some() && numbers.asn.is_none() {
            return Err(Status::failed_precondition(format!("DPU {id} is known but has no AS number yet")));
        }
        if site.intercept.is_some() && numbers.intercept_vtep.is_none() {
            return Err(lacks(&id, "intercept_vtep"));
        }
        let networks = cache.networks();
        let (vpcs, groups) = instance.map(|instance| networks.of(instance)).unwrap_or_default();
        let revisions = (revision.unwrap_or_default(), networks.revision_of(&vpcs, &groups));
        let tag = format!("{:x}-{:x}", revisions.0, revisions.1);
        let input = DesiredInput {
            site,
            host,
            dpu,
            loopback,
            admin_address,
            asn: numbers.asn,
            intercept_vtep: numbers.intercept_vtep,
            instance,
            requests: &record.requests,
            vpcs: &vpcs,
            groups: &groups,
        };
        let reads_walls = metadata.contains_key(proto::READS_WALLS);
        let encode = || {
            let mut config = desired_config(input);
            if !reads_walls {
                close_walls_by_overrides(site, &mut config);
            }
            config.encode_to_vec()
        };
        let mut response = Response::new(match metadata.get(proto::CONFIG_TAG) {
            None if !reads_walls => cache.answers.get(&id, revisions, encode),
            // An agent that names what it has needs each answer only once.
            known => {
                cache.answers.remove(&id);
                if known.is_some_and(|known| *known == tag) { Bytes::new() } else { encode().into() }
            }
        });
        let tag = tag.try_into().map_err(|_| Status::internal("the tag of a configuration is no text"))?;
        response.metadata_mut().insert(proto::CONFIG_TAG, tag);
        Ok(response)
    }
}

/// The status for an unknown DPU. `NOT_FOUND` makes a DPU isolate its host, so a site that never had a DPU does not
/// return it: with the wrong database, it would disconnect every tenant.
pub(super) async fn unknown(store: &Store, dpu: &MachineId) -> Status {
    let asked = async {
        let mut tx = store.read().await?;
        // The last word is the database's.
        Ok::<_, StoreError>((tx.dpu(dpu).await?, tx.has_had_dpus().await?))
    };
    match asked.await {
        Ok((Some(dpu), _)) => Status::unavailable(format!("DPU {} has just been added: ask again", dpu.id)),
        Ok((None, _)) if store.paused_since().is_some() => {
            store.note_unknown_dpu(dpu);
            Status::failed_precondition(format!("the site's database was restored, and may be older than DPU {dpu}"))
        }
        Ok((None, true)) => Status::not_found(format!("the site does not know DPU {dpu}")),
        Ok((None, false)) => Status::failed_precondition(format!(
            "the site knows no DPU at all, so {dpu} may still belong to it: the site is new, or its database is the \
             wrong one"
        )),
        Err(error) => from_store(error),
    }
}

fn lacks(dpu: &MachineId, what: &str) -> Status {
    Status::failed_precondition(format!("DPU {dpu} is known but has no {what} address yet"))
}
