//! Changes a running instance.
//!
//! # Invariant
//!
//! Each change that a DPU applies gives the instance a network version that the DPU has to confirm. An update takes its new
//! addresses at once, and frees none: the rules free the former ones after that confirmation.
//!
//! # The failure that it prevents
//!
//! Without a new version, a narrowed security group would read as applied while the DPU still runs the wide one. An
//! address that was freed early could go to another instance while the former one still answers on it.
//!
//! # Order of steps
//!
//! 1. Check the request by itself, before the database's writer is taken.
//! 2. Bring the config into its stored form, and refuse an outdated version unless nothing changes.
//! 3. Admit a changed network, and take its addresses.
//! 4. Store the instance under its next versions, if anything has changed.

use fleet::{
    Instance, InstanceId, NetworkUpdate, SiteCache, UpdateStage, Vpc,
    network::{requested_prefixes, settles_for_tenant},
};
use proto::forge;
use store::Tx;
use types::Timestamp;

use super::{
    config::{check_config, scope_config},
    ended::check_not_ended,
    features::check_interfaces_serve,
    lookup::known_instance,
    os::{follow_update, keep_unsent_os, normalize_os},
    pending_update::{check_replacement, renew_host_network},
    reserved_labels::{ImageLabel, metadata_after_update},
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
        fields::{check_metadata, parse_instance_id, parse_version},
        networks::limits::check_size,
        reason::Reason,
        restore::holdings::check_uncontested,
        tenant_name::TenantName,
    },
};

/// What an update does to an instance's interfaces.
#[derive(Clone, Copy, PartialEq, Eq)]
enum NetworkChange {
    /// They stay as they are, or a network update begins, which the rules carry out.
    LeftToRules,
    /// The update takes the place of one that is under way, so the DPUs are told at once.
    ReplacesUpdate,
}

/// When the DPUs get the version of a stored change.
#[derive(Clone, Copy, PartialEq, Eq)]
enum Renewal {
    NowOrNever,
    /// A new version would put off the host's first restart, so it comes after that.
    Deferred,
}

impl Operations {
    /// Records a changed config. A changed network becomes a network update: its new addresses are allocated at once,
    /// in addition to the current ones; the rules activate the update and release the former addresses. It replaces
    /// an update that is under way.
    pub async fn update_instance_detailed(
        &self,
        caller: &Caller,
        request: forge::InstanceConfigUpdateRequest,
    ) -> Result<forge::Instance, DetailedError> {
        self.update_instance_as(caller, request, ImageLabel::MayBeOutdated).await
    }

    /// Works like [`Self::update_instance_detailed`], also for a caller that keeps the name of the image up to date.
    pub(in crate::ops) async fn update_instance_as(
        &self,
        caller: &Caller,
        request: forge::InstanceConfigUpdateRequest,
        image_label: ImageLabel,
    ) -> Result<forge::Instance, DetailedError> {
        caller.require(Permission::ManageInstances)?;
        let id = parse_instance_id("instance_id", request.instance_id.as_ref())?;
        let wanted_version = parse_version("if_version_match", request.if_version_match.as_deref())?;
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

        let now = Timestamp::now();
        let is_repair = self.repairs_paused_site(caller)?;
        let mut tx = if is_repair { self.begin_even_if_paused(caller).await? } else { self.begin(caller).await? };
        let before = known_instance(&mut tx, caller, id).await?;
        let normalized = self.normalize_update(&mut tx, &mut config, &tenant, &before).await;
        let metadata = metadata_after_update(&before, &config, metadata, image_label)?;
        let is_changed = before.config != config || before.metadata != metadata;
        // A request that is repeated after a timeout has an outdated version, but changes nothing.
        if let Some(wanted) = wanted_version
            && wanted != before.config_version
            && (is_changed || normalized.is_err())
        {
            let why = format!("instance {id} is at config version {}, not {wanted}", before.config_version);
            return Err(OpError::FailedPrecondition(why).because(Reason::StaleVersion).about("if_version_match"));
        }
        normalized?;
        // Its labels can still change, because a protection has to end before the deletion.
        if before.config != config && !is_repair {
            check_not_ended(&tx.host_record(&before.host).await?, "the instance")?;
        }
        if metadata.name != before.metadata.name {
            self.check_no_server_has(&tenant, &metadata.name)?;
        }

        let mut prefixes = requested_prefixes(network);
        prefixes.extend(before.all_interfaces().map(|interface| interface.prefix));
        let mut vpcs = tx.vpcs_of_prefixes(&prefixes).await?;
        vpcs.retain(|vpc| caller.sees(&vpc.tenant));
        let mut instance = before.clone();
        let network_change = self.change_network(&mut tx, &mut instance, network, &vpcs, now).await?;
        check_interfaces_serve(&config, &instance, Some(&before), self.queries.switches())?;
        if before.config.dpu_extension_services != config.dpu_extension_services {
            let record = tx.host_record(&instance.host).await?;
            change_services(&mut instance, wanted_services(&mut tx, &config, &tenant, &record).await?, now);
        }
        instance.config = config;
        instance.metadata = metadata;
        if is_repair {
            Box::pin(self.check_partition_repair(&mut tx, &before, &instance)).await?;
        }

        let mut renewal = Renewal::NowOrNever;
        if is_changed {
            renewal = self.store_update(&mut tx, caller, &before, &mut instance, network_change, now).await?;
        }
        let record = tx.host_record(&instance.host).await?;
        let is_due = renewal == Renewal::Deferred
            || self.store.cached_now().is_none_or(|site| site.networks().is_renewal_due(id));
        let versions = format!("V{} → V{}", before.config_version.number(), instance.config_version.number());
        tx.describe_for(&instance.tenant, format!("changed instance {}: config {versions}", instance.id_and_name()));
        tx.commit_if_changed().await?;
        Ok(tenant_view(instance, &record, &vpcs, is_due, &self.queries))
    }

    /// Takes the addresses of a changed network, and notes its interfaces in the instance as a network update.
    async fn change_network(
        &self,
        tx: &mut Tx,
        instance: &mut Instance,
        network: &forge::InstanceNetworkConfig,
        vpcs: &[Vpc],
        now: Timestamp,
    ) -> Result<NetworkChange, DetailedError> {
        if instance.config.network.as_ref() == Some(network) {
            return Ok(NetworkChange::LeftToRules);
        }
        let site = &*self.active_network()?;
        let record = tx.host_record(&instance.host).await?;
        let present = instance.interfaces_by_age();
        let wanted = self.admitted_interfaces(network, vpcs, &TenantName::new(&instance.tenant), &record, &present)?;
        check_uncontested(tx, vpcs, &present).await?;
        let wanted = Wanted { interfaces: &wanted, present: &present, spared: &[] };
        let interfaces = allocate_sparing(tx, site, vpcs, instance.id, wanted, now).await;
        let interfaces = interfaces.map_err(|error| OpError::from(error).about("config.network.interfaces"))?;
        if interfaces == instance.target_interfaces() {
            return Ok(NetworkChange::LeftToRules);
        }
        if instance.network_update.is_none() {
            instance.network_update =
                Some(NetworkUpdate { stage: UpdateStage::Requested, interfaces, requested_at: now });
            return Ok(NetworkChange::LeftToRules);
        }
        let rules = self.queries.rules().of(&record);
        check_replacement(&record, &rules, instance, &interfaces, self.queries.has_segment_service())?;
        instance.replace_update(interfaces, now);
        Ok(NetworkChange::ReplacesUpdate)
    }

    /// Gives a changed instance its next versions, and stores it with an entry in its history.
    async fn store_update(
        &self,
        tx: &mut Tx,
        caller: &Caller,
        before: &Instance,
        instance: &mut Instance,
        network_change: NetworkChange,
        now: Timestamp,
    ) -> Result<Renewal, DetailedError> {
        let replaces_update = network_change == NetworkChange::ReplacesUpdate;
        let reaches_dpus = confirmed_by_dpus(&before.config) != confirmed_by_dpus(&instance.config);
        let mut renewal = Renewal::NowOrNever;
        if reaches_dpus && !replaces_update && settles_for_tenant(&tx.host_record(&instance.host).await?, now) {
            renewal = Renewal::Deferred;
        } else if reaches_dpus || replaces_update {
            instance.desired_instance_version = before.desired_instance_version.next(now.micros());
        }
        instance.config_version = before.config_version.next(now.micros());

        let site = self.active_network()?;
        check_size(tx, &site, instance, Some(before)).await?;
        Box::pin(self.check_public_update(tx, before, instance)).await?;
        tx.store_instance(instance, before.config_version, before.desired_instance_version).await?;

        let cause = format!("changed {}", changed_fields(before, instance).join(", "));
        if renewal == Renewal::Deferred {
            tx.renew_or_defer(vec![instance.clone()], &cause, &caller.to_string(), now).await?;
        }
        if replaces_update {
            renew_host_network(tx, &instance.host, now).await?;
        }
        if before.config.os != instance.config.os {
            self.check_keys_served(&tx.host_record(&instance.host).await?, instance, Some(before))?;
            follow_update(tx, before, now).await?;
        }
        tx.note_instance(instance, &cause, &caller.to_string(), now).await?;
        Ok(renewal)
    }

    /// Stores the operating system and the labels of `wanted` under the next version. This installs nothing.
    pub(in crate::ops) async fn store_operating_system(
        &self,
        tx: &mut Tx,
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
        tx: &mut Tx,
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
        self.check_group(tx, config, tenant, instance.own_group()).await?;
        if config.infiniband != instance.config.infiniband {
            let record = tx.host_record(&instance.host).await?;
            self.admit_infiniband(tx, config, tenant, &record).await?;
        }
        Ok(())
    }
}

/// Returns the names of the fields in which an instance differs from its former self.
fn changed_fields(former: &Instance, instance: &Instance) -> Vec<&'static str> {
    let before = &former.config;
    let config = &instance.config;
    let fields = [
        ("tenant", before.tenant != config.tenant),
        ("os", before.os != config.os),
        ("network", before.network != config.network),
        ("infiniband", before.infiniband != config.infiniband),
        ("network_security_group_id", before.network_security_group_id != config.network_security_group_id),
        ("dpu_extension_services", before.dpu_extension_services != config.dpu_extension_services),
        ("metadata", former.metadata != instance.metadata),
    ];
    fields.into_iter().filter(|(_, differs)| *differs).map(|(field, _)| field).collect()
}

/// The parts of a config, besides its interfaces, that DPUs apply and therefore have to confirm.
fn confirmed_by_dpus(config: &forge::InstanceConfig) -> (Option<&str>, Option<&str>) {
    let hostname = config.tenant.as_ref().and_then(|tenant| tenant.hostname.as_deref());
    (config.network_security_group_id.as_deref(), hostname.filter(|name| !name.is_empty()))
}
