//! Answers a DPU's poll for its desired configuration.

use fleet::network::{DesiredInput, boot_rules, close_walls_by_overrides, desired_config, relay_boots};
use prost::{Message as _, bytes::Bytes};
use proto::MachineId;
use store::StoreError;
use types::Timestamp;

use super::{
    caller::{Caller, Permission},
    context::Operations,
    error::OpError,
    fencing::{RunningVersions, fence, fenced},
};

/// What a DPU says about itself when it polls.
#[derive(Debug, Clone, Copy, Default)]
pub struct ConfigPoll<'a> {
    /// The versions that it runs.
    pub running: RunningVersions,
    /// Whether its agent enforces isolation itself. Others get it as security rules.
    pub reads_walls: bool,
    /// The tag of the configuration that it has.
    pub known_tag: Option<&'a [u8]>,
}

/// A DPU's desired configuration.
#[derive(Debug, Clone)]
pub struct DpuConfig {
    /// An encoded `ManagedHostNetworkConfigResponse`; empty if the DPU has the one with this tag.
    pub encoded: Bytes,
    /// Changes whenever the configuration does.
    pub tag: String,
}

impl Operations {
    /// The configuration that a DPU has to run. It needs the database only for a DPU that is unknown or has to be
    /// fenced.
    ///
    /// # Errors
    /// [`OpError::NotFound`] only if the site is sure that the DPU does not belong to it.
    pub async fn dpu_config(
        &self,
        caller: &Caller,
        id: &MachineId,
        poll: ConfigPoll<'_>,
    ) -> Result<DpuConfig, OpError> {
        caller.require(Permission::RunDpuAgent)?;
        caller.authorize_for(id)?;
        let cache = self.store.cached().await?;
        let (record, revision) = cache.host_with_revision(id).unzip();
        let Some((record, dpu)) = record.as_ref().and_then(|record| Some((record, record.dpu(id)?))) else {
            return Err(self.unknown_dpu(id).await);
        };
        let (host, instance, numbers) = (&record.host, record.instance.as_ref(), record.numbers_of(id));
        if let Some(held) = &numbers.held {
            return Err(fenced(id, &dpu.name, held));
        }
        if let Some(held) = poll.running.never_assigned(&self.store, dpu, record, Timestamp::now()) {
            let mut tx = self.begin_even_if_paused(caller).await?;
            fence(&mut tx, dpu, &held, self.queries.fencing_classifications(record)).await?;
            tx.commit().await?;
            return Err(fenced(id, &dpu.name, &held));
        }
        let site = self.network()?;
        let loopback = numbers.loopback.ok_or_else(|| lacks(id, "loopback"))?;
        let admin_address = numbers.admin_address.ok_or_else(|| lacks(id, "admin"))?;
        if site.routed.is_some() && numbers.asn.is_none() {
            return Err(OpError::FailedPrecondition(format!("DPU {id} is known but has no AS number yet")));
        }
        if site.intercept.is_some() && numbers.intercept_vtep.is_none() {
            return Err(lacks(id, "intercept_vtep"));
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
        let reads_walls = poll.reads_walls;
        let encode = || {
            let mut config = desired_config(input);
            if let Some(boot) = self.boot_service() {
                boot.announce(&mut config);
                relay_boots(&mut config, &boot_rules(site, record, boot.url()));
            }
            if !reads_walls {
                close_walls_by_overrides(site, &mut config);
            }
            config.encode_to_vec()
        };
        let encoded = match poll.known_tag {
            None if !reads_walls => cache.answers.get(id, revisions, encode),
            // An agent that names what it has needs each answer only once.
            known => {
                cache.answers.remove(id);
                if known == Some(tag.as_bytes()) { Bytes::new() } else { encode().into() }
            }
        };
        Ok(DpuConfig { encoded, tag })
    }

    /// The error for an unknown DPU. [`OpError::NotFound`] makes a DPU isolate its host, so a site that never had a DPU
    /// does not return it: with the wrong database, it would disconnect every tenant.
    pub(super) async fn unknown_dpu(&self, dpu: &MachineId) -> OpError {
        let store = &self.store;
        let asked = async {
            let mut tx = store.read().await?;
            // The database decides, not the cache.
            Ok::<_, StoreError>((tx.dpu(dpu).await?, tx.has_had_dpus().await?))
        };
        match asked.await {
            Ok((Some(dpu), _)) => OpError::Unavailable(format!("DPU {} has just been added: ask again", dpu.id)),
            Ok((None, _)) if store.paused_since().is_some() => {
                store.note_unknown_dpu(dpu);
                OpError::FailedPrecondition(format!(
                    "the site's database was restored, and may be older than DPU {dpu}"
                ))
            }
            Ok((None, true)) => OpError::NotFound(format!("the site does not know DPU {dpu}")),
            Ok((None, false)) => OpError::FailedPrecondition(format!(
                "the site knows no DPU at all, so {dpu} may still belong to it: the site is new, or its database is the \
                 wrong one"
            )),
            Err(error) => OpError::Store(error),
        }
    }
}

fn lacks(dpu: &MachineId, what: &str) -> OpError {
    OpError::FailedPrecondition(format!("DPU {dpu} is known but has no {what} address yet"))
}
