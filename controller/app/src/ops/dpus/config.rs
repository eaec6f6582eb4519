//! Answers a DPU's poll for its desired configuration.

use fleet::{
    Dpu, HostRecord, Networks, SiteCache,
    network::{
        DesiredInput, add_vpc_dns, boot_rules, close_walls_by_overrides, desired_config, dns_vpc, relay_boots,
        route_public_addresses,
    },
};
use prost::{Message as _, bytes::Bytes};
use proto::MachineId;
use store::StoreError;
use types::Timestamp;

use crate::{
    interlocks::{Served, is_contradicted, is_refused_as_fenced},
    ops::{
        caller::{Caller, Permission},
        context::Operations,
        error::OpError,
        restore::fencing::{RunningVersions, fence, fenced, version_since_fencing},
    },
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
    /// The configuration that a DPU has to run. It needs the database only for a DPU that is unknown, has to be
    /// fenced, or gets its first quarantine while it is fenced.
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
            return Err(self.unknown_dpu(id, poll.running).await);
        };
        let held = record.numbers_of(id).held;
        if let Some(found) = poll.running.never_assigned(&self.store, dpu, record, Timestamp::now())
            && held.is_none_or(|former| version_since_fencing(&former, &found).is_some())
        {
            let mut tx = self.begin_even_if_paused(caller).await?;
            // An operator may have accepted the DPU while this poll waited for the database. The poll is refused even then,
            // because its record is from before that.
            let current = tx.host_record(&dpu.host).await?;
            if poll.running.never_assigned(&self.store, dpu, &current, found.since).is_some() {
                fence(&mut tx, dpu, &found, poll.running, &current, &self.queries).await?;
                tx.commit().await?;
            }
            return Err(fenced(id, &dpu.name, &found));
        }
        let mut after_witness = None;
        if let Some(held) = held {
            if cache.current(id).is_none_or(|current| is_refused_as_fenced(&current, id)) {
                return Err(fenced(id, &dpu.name, &held));
            }
            if Served::before_quarantine(record, id).is_none() || is_contradicted(record) {
                Box::pin(self.note_what_fenced_dpu_serves(caller, dpu, poll.running)).await?;
                let current = self.store.cached().await?.host_with_revision(id);
                let current = current.filter(|(record, _)| !is_refused_as_fenced(record, id));
                after_witness = Some(current.ok_or_else(|| fenced(id, &dpu.name, &held))?);
            }
        }
        let (record, revision) = match &after_witness {
            Some((record, revision)) => (record, Some(*revision)),
            None => (record, revision),
        };
        let (networks, reads_walls) = (cache.networks(), poll.reads_walls);
        let (networks_revision, encode) = self.config_encoder(&cache, record, dpu, &networks, reads_walls)?;
        let revisions = (revision.unwrap_or_default(), networks_revision);
        let tag = config_tag(revisions);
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

    /// Returns true if a DPU is fenced, so that a quarantine is the only configuration which it can have got.
    #[must_use]
    pub fn is_fenced(&self, id: &MachineId) -> bool {
        let record = self.cached_now().and_then(|site| site.host_of_dpu(id));
        record.is_some_and(|record| record.numbers_of(id).held.is_some())
    }

    /// The revision in which the networks of a DPU's configuration last changed, and a function that encodes it.
    pub(super) fn config_encoder<'a>(
        &'a self,
        cache: &'a SiteCache,
        record: &'a HostRecord,
        dpu: &'a Dpu,
        networks: &'a Networks,
        reads_walls: bool,
    ) -> Result<(u64, impl FnOnce() -> Vec<u8> + use<'a>), OpError> {
        let (id, instance) = (&dpu.id, record.instance.as_ref());
        let numbers = record.numbers_of(id);
        let shared = self.config_of(record)?;
        let site = &shared.network;
        let loopback = numbers.loopback.ok_or_else(|| lacks(id, "loopback"))?;
        let admin_address = numbers.admin_address.ok_or_else(|| lacks(id, "admin"))?;
        if site.routed.is_some() && numbers.asn.is_none() {
            return Err(OpError::FailedPrecondition(format!("DPU {id} is known but has no AS number yet")));
        }
        if site.intercept.is_some() && numbers.intercept_vtep.is_none() {
            return Err(lacks(id, "intercept_vtep"));
        }
        let (asn, intercept_vtep) = (numbers.asn, numbers.intercept_vtep);
        let (vpcs, groups) = instance.map(|instance| networks.of(instance)).unwrap_or_default();
        // A host that is added as a rollout ends gets another configuration without a change of its own.
        let revision = networks.revision_of(&vpcs, &groups) ^ (u64::from(shared.number - 1) << 40);
        let encode = move || {
            let site = &*shared.network;
            let mut config = desired_config(DesiredInput {
                site,
                host: &record.host_for_dpus(),
                dpu,
                loopback,
                admin_address,
                asn,
                intercept_vtep,
                instance,
                requests: &record.requests,
                vpcs: &vpcs,
                groups: &groups,
            });
            if let Some(boot) = self.boot_service() {
                boot.announce(&mut config);
                relay_boots(&mut config, &boot_rules(site, record, boot.url()));
            }
            if reads_walls {
                route_public_addresses(record, &mut config);
                config.software = shared.software();
                config.servers = shared.servers.on_the_wire();
            } else {
                close_walls_by_overrides(site, &mut config);
            }
            if let Some(vpc) = instance.and_then(dns_vpc) {
                add_vpc_dns(&mut config, record, &cache.dns_of(vpc));
            }
            config.encode_to_vec()
        };
        Ok((revision, encode))
    }

    /// The error for an unknown DPU. [`OpError::NotFound`] makes a DPU isolate its host, so one that may serve a
    /// tenant gets it only if the site has forgotten it: with the wrong database, it would disconnect every tenant.
    pub(in crate::ops) async fn unknown_dpu(&self, dpu: &MachineId, runs: RunningVersions) -> OpError {
        let store = &self.store;
        let asked = async {
            let mut tx = store.read().await?;
            // The database decides, not the cache.
            Ok::<_, StoreError>((tx.dpu(dpu).await?, tx.has_had_dpus().await?, tx.forgotten_at(dpu).await?))
        };
        let asked = asked.await;
        // NICo's agent does not say what it runs when it polls.
        let has_lost_memory = store.undeclared_since().or(store.last_restored_at()).is_some();
        let may_serve = runs.instance.is_some() || (runs.network.is_none() && has_lost_memory);
        // A later version is from a database that has had the DPU again.
        let is_forgotten = |at: &Option<Timestamp>| {
            at.is_some_and(|at| !has_lost_memory || runs.network.is_none_or(|version| version.micros() <= at.micros()))
        };
        let keeps_tenant = may_serve && matches!(&asked, Ok((None, _, forgotten_at)) if !is_forgotten(forgotten_at));
        if keeps_tenant && runs.instance.is_some() {
            store.remember_unknown_tenant(Timestamp::now());
        }
        match asked {
            Ok((Some(dpu), ..)) => OpError::Unavailable(format!("DPU {} has just been added: ask again", dpu.id)),
            Ok((None, ..)) if store.paused_since().is_some() => {
                store.note_unknown_dpu(dpu);
                OpError::FailedPrecondition(format!(
                    "the site's database was restored, and may be older than DPU {dpu}"
                ))
            }
            Ok((None, true, _)) if keeps_tenant => OpError::FailedPrecondition(format!(
                "the site does not know DPU {dpu}, which may serve a tenant, and has not deleted it: its database may be \
                 an old or a wrong one. The DPU keeps what it runs until its host is added"
            )),
            Ok((None, true, _)) => OpError::NotFound(format!("the site does not know DPU {dpu}")),
            Ok((None, false, _)) => OpError::FailedPrecondition(format!(
                "the site knows no DPU at all, so {dpu} may still belong to it: the site is new, or its database is the \
                 wrong one"
            )),
            Err(error) => OpError::Store(error),
        }
    }
}

/// The tag for the revisions in which a host and its networks last changed.
pub(super) fn config_tag((host, networks): (u64, u64)) -> String {
    format!("{host:x}-{networks:x}")
}

fn lacks(dpu: &MachineId, what: &str) -> OpError {
    OpError::FailedPrecondition(format!("DPU {dpu} is known but has no {what} address yet"))
}
