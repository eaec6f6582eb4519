//! Changes a running instance; its DPUs have to confirm it.

use fleet::{
    Instance, InstanceId, NetworkUpdate, SiteCache, UpdateStage,
    network::{requested_prefixes, settles_for_tenant},
};
use proto::forge;
use types::Timestamp;

use super::{
    config::{check_config, check_group, scope_config},
    features::check_interfaces_serve,
    lookup::known_instance,
    os::{follow_update, keep_unsent_os, normalize_os},
    pending_update::{check_replacement, renew_host_network},
    reserved_labels::metadata_after_update,
    services::{change_services, wanted_services},
    tenant_view::tenant_view,
};
use crate::{
    network::{Wanted, allocate_sparing},
    ops::{
        bounds::WantedInstances,
        caller::{Caller, Permission},
        context::Operations,
        detailed_error::{DetailedError, invalid_field},
        error::OpError,
        fields::{check_metadata, instance_id, optional_version},
        networks::limits::check_size,
        reason::Reason,
        restore::holdings::check_uncontested,
        tenant_name::TenantName,
    },
};

impl Operations {
    /// Records a changed config. A changed network becomes a network update: its new addresses are allocated at once,
    /// in addition to the current ones; the rules activate the update and release the former addresses. It replaces
    /// an update that is under way.
    pub async fn update_instance_detailed(
        &self,
        caller: &Caller,
        request: forge::InstanceConfigUpdateRequest,
    ) -> Result<forge::Instance, DetailedError> {
        caller.require(Permission::ManageInstances)?;
        let id = instance_id("instance_id", request.instance_id.as_ref())?;
        let wanted_version = optional_version("if_version_match", request.if_version_match.as_deref())?;
        let mut config = request.config.ok_or_else(|| invalid_field("config", "is missing"))?;
        if let Some(own) = caller.tenant() {
            let site = self.store.cached().await?;
            let record = site.host_of_instance(id).and_then(|host| site.host(&host));
            let present = record.as_ref().and_then(|record| record.instance.as_ref()).filter(|one| one.tenant == own);
            scope_config(caller, &mut config, present.map(|instance| &instance.config))?;
        }
        let tenant = check_config(&config)?;
        let network = &config.network.clone().ok_or_else(|| invalid_field("config.network", "is missing"))?;
        let metadata = request.metadata.map(check_metadata).transpose()?;
        self.check_update_bounds(caller, &*self.store.cached().await?, id, &config, metadata.as_ref())?;
        let site = &*self.active_network()?;
        let now = Timestamp::now();
        let mut tx = self.begin(caller).await?;
        let mut instance = known_instance(&mut tx, caller, id).await?;
        let normalized = self.normalize_update(&mut tx, &mut config, &tenant, &instance).await;
        let metadata = metadata_after_update(&instance, &config, metadata)?;
        let changed = instance.config != config || instance.metadata != metadata;
        // A request that is repeated after a timeout has an outdated version, but changes nothing.
        if let Some(wanted) = wanted_version
            && wanted != instance.config_version
            && (changed || normalized.is_err())
        {
            let why = format!("instance {id} is at config version {}, not {wanted}", instance.config_version);
            return Err(OpError::FailedPrecondition(why).because(Reason::StaleVersion).into());
        }
        normalized?;
        if metadata.name != instance.metadata.name {
            self.check_no_server_has(&tenant, &metadata.name)?;
        }
        let mut prefixes = requested_prefixes(network);
        prefixes.extend(instance.all_interfaces().map(|interface| interface.prefix));
        let mut vpcs = tx.vpcs_of_prefixes(&prefixes).await?;
        vpcs.retain(|vpc| caller.sees(&vpc.tenant));
        let before = instance.clone();
        let (mut replaces_update, mut is_deferred) = (false, false);
        if instance.config.network.as_ref() != Some(network) {
            let record = tx.host_record(&instance.host).await?;
            let present = instance.interfaces_by_age();
            let wanted = self.admitted_interfaces(network, &vpcs, &tenant, &record, &present)?;
            check_uncontested(&mut tx, &vpcs, &present).await?;
            let wanted = Wanted { interfaces: &wanted, present: &present, spared: &[] };
            let interfaces = allocate_sparing(&mut tx, site, &vpcs, id, wanted, now).await.map_err(OpError::from)?;
            let differs = interfaces != instance.target_interfaces();
            replaces_update = differs && instance.network_update.is_some();
            if replaces_update {
                let rules = self.queries.rules().of(&record);
                check_replacement(&record, &rules, &instance, &interfaces, self.queries.has_segment_service())?;
                instance.replace_update(interfaces, now);
            } else if differs {
                instance.network_update =
                    Some(NetworkUpdate { stage: UpdateStage::Requested, interfaces, requested_at: now });
            }
        }
        check_interfaces_serve(&config, &instance, Some(&before), self.queries.switches())?;
        if instance.config.dpu_extension_services != config.dpu_extension_services {
            let record = tx.host_record(&instance.host).await?;
            change_services(&mut instance, wanted_services(&mut tx, &config, &tenant, &record).await?, now);
        }
        let (read_config_version, read_instance_version) = (instance.config_version, instance.desired_instance_version);
        if changed {
            let reaches_dpus = confirmed_by_dpus(&instance.config) != confirmed_by_dpus(&config);
            // A new version would put off the host's first restart.
            let defers =
                reaches_dpus && !replaces_update && settles_for_tenant(&tx.host_record(&instance.host).await?, now);
            if replaces_update || reaches_dpus && !defers {
                instance.desired_instance_version = read_instance_version.next(now.micros());
            }
            let cause = format!("changed {}", changed_fields(&instance, &config, &metadata).join(", "));
            instance.config = config;
            instance.metadata = metadata;
            instance.config_version = read_config_version.next(now.micros());
            check_size(&mut tx, site, &instance, Some(&before)).await?;
            Box::pin(self.check_public_update(&mut tx, &before, &instance)).await?;
            tx.store_instance(&instance, read_config_version, read_instance_version).await?;
            if defers {
                tx.renew_or_defer(vec![instance.clone()], &cause, &caller.to_string(), now).await?;
                is_deferred = true;
            }
            if replaces_update {
                renew_host_network(&mut tx, &instance.host, now).await?;
            }
            if before.config.os != instance.config.os {
                self.check_keys_served(&tx.host_record(&instance.host).await?, &instance, Some(&before))?;
                follow_update(&mut tx, &before, now).await?;
            }
            tx.note_instance(&instance, &cause, &caller.to_string(), now).await?;
        }
        let record = tx.host_record(&instance.host).await?;
        let is_due = is_deferred || self.store.cached_now().is_none_or(|site| site.networks().is_renewal_due(id));
        let [before, after] = [read_config_version, instance.config_version].map(|version| version.number());
        tx.describe_for(
            &instance.tenant,
            format!("changed instance {}: config V{before} → V{after}", instance.id_and_name()),
        );
        tx.commit_if_changed().await?;
        Ok(tenant_view(instance, &record, &vpcs, is_due, &self.queries))
    }

    /// Stores the operating system and the labels of `wanted` under the next version. This installs nothing.
    pub(in crate::ops) async fn store_operating_system(
        &self,
        tx: &mut store::Tx,
        before: &Instance,
        mut wanted: Instance,
        now: Timestamp,
    ) -> Result<Instance, DetailedError> {
        check_config(&wanted.config)?;
        normalize_os(&mut wanted.config, Some(&before.config))?;
        self.check_fulfilled(&wanted.config, Some(&before.config))?;
        check_interfaces_serve(&wanted.config, &wanted, Some(before), self.queries.switches())?;
        wanted.metadata = check_metadata(wanted.metadata)?;
        wanted.config_version = before.config_version.next(now.micros());
        let site = self.active_network()?;
        check_size(tx, &site, &wanted, Some(before)).await?;
        tx.store_instance(&wanted, before.config_version, before.desired_instance_version).await?;
        self.check_keys_served(&tx.host_record(&wanted.host).await?, &wanted, Some(before))?;
        follow_update(tx, before, now).await?;
        Ok(wanted)
    }

    /// Refuses an update that makes an instance too large, together with the parts that it keeps.
    fn check_update_bounds(
        &self,
        caller: &Caller,
        site: &SiteCache,
        id: InstanceId,
        sent: &forge::InstanceConfig,
        metadata: Option<&forge::Metadata>,
    ) -> Result<(), DetailedError> {
        let record = site.host_of_instance(id).and_then(|host| site.host(&host));
        let former = record.as_ref().and_then(|record| record.instance.as_ref());
        // The transaction reports an instance that the caller does not see.
        let Some(stored) = former.filter(|instance| caller.sees(&instance.tenant)) else { return Ok(()) };
        let mut config = sent.clone();
        keep_unsent_os(&mut config, stored);
        let metadata = metadata.unwrap_or(&stored.metadata);
        self.check_instance_bounds(caller, site, WantedInstances { config: &config, metadata, count: 1, former })
    }

    /// Checks the new config of an instance, and brings it into the form in which it is stored.
    async fn normalize_update(
        &self,
        tx: &mut store::Tx,
        config: &mut forge::InstanceConfig,
        tenant: &TenantName,
        instance: &Instance,
    ) -> Result<(), DetailedError> {
        if instance.deletion_requested_at.is_some() {
            return Err(OpError::FailedPrecondition(format!("instance {} is being deleted", instance.id)).into());
        }
        if !tenant.is(&instance.tenant) {
            return Err(invalid_field("config.tenant.tenant_organization_id", "must stay as it is"));
        }
        keep_unsent_os(config, instance);
        normalize_os(config, Some(&instance.config))?;
        self.check_fulfilled(config, Some(&instance.config))?;
        check_group(tx, config, tenant).await?;
        if config.infiniband != instance.config.infiniband {
            let record = tx.host_record(&instance.host).await?;
            self.admit_infiniband(tx, config, tenant, &record).await?;
        }
        Ok(())
    }
}

/// Names of what differs from the present instance.
fn changed_fields(
    instance: &Instance,
    config: &forge::InstanceConfig,
    metadata: &forge::Metadata,
) -> Vec<&'static str> {
    let before = &instance.config;
    let fields = [
        ("tenant", before.tenant != config.tenant),
        ("os", before.os != config.os),
        ("network", before.network != config.network),
        ("infiniband", before.infiniband != config.infiniband),
        ("network_security_group_id", before.network_security_group_id != config.network_security_group_id),
        ("dpu_extension_services", before.dpu_extension_services != config.dpu_extension_services),
        ("metadata", instance.metadata != *metadata),
    ];
    fields.into_iter().filter(|(_, differs)| *differs).map(|(field, _)| field).collect()
}

/// The parts of a config, besides its interfaces, that DPUs apply and therefore have to confirm.
fn confirmed_by_dpus(config: &forge::InstanceConfig) -> (Option<&str>, Option<&str>) {
    let hostname = config.tenant.as_ref().and_then(|tenant| tenant.hostname.as_deref());
    (config.network_security_group_id.as_deref(), hostname.filter(|name| !name.is_empty()))
}
