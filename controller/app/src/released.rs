//! Items that exist only because a release has offered them. The product calls none, and each names its successor.

use std::{
    collections::{BTreeMap, BTreeSet},
    path::PathBuf,
    sync::Arc,
};

use fleet::{
    HostRecord, InterlockSettings, NewHost, Observation, OthersFulfil, SecurityGroup, SiteCache, VirtualFunctions,
    WipeSettings, network::SiteNetwork,
};
use proto::{common, forge, health, site, site::PendingRequest, tenants};
use rules::Purposes;
use tokio::sync::watch;

use crate::{
    boot::BootService,
    interlocks::Interlock,
    management::{Leases, ManagementNetwork},
    network::AdoptError,
    ops::{Caller, OpError, OperationSettings, Operations},
    reconcile::ReconcileCounters,
    rollout::{Rollouts, Started},
    site::Site,
    site_file::{SiteFile, SiteFileError, SpecFault, check_new_addresses_beside},
    status::pending::{pending_requests_with, reason_with_macs},
};

impl Site {
    /// Gives the operations and the reconciler's settings that are made from now on these limits of the interlocks.
    #[must_use]
    #[deprecated(note = "use `with_settings`")]
    pub fn with_interlocks(mut self, interlocks: InterlockSettings) -> Self {
        self.ops.settings_mut().interlocks = interlocks;
        self
    }

    /// Has the operations that are made from now on ask this of wipes.
    #[must_use]
    #[deprecated(note = "use `with_settings`")]
    pub fn with_wipe(mut self, wipe: WipeSettings) -> Self {
        self.ops.settings_mut().wipe = wipe;
        self
    }

    /// Gives the operations that are made from now on a boot service, or none.
    #[must_use]
    #[deprecated(note = "use `with_settings`")]
    pub fn with_boot(mut self, boot: Option<Arc<BootService>>) -> Self {
        self.ops.settings_mut().boot = boot;
        self
    }

    /// Names the site file to the operations that are made from now on, so that they can say what it will undo.
    #[must_use]
    #[deprecated(note = "use `with_settings`")]
    pub fn with_site_file(mut self, file: Option<PathBuf>) -> Self {
        self.ops.settings_mut().site_file = file;
        self
    }
}

impl Operations {
    /// Also accepts features of instances that other systems on the site provide.
    #[must_use]
    #[deprecated(note = "use `Site::with_settings`")]
    pub fn delegating(mut self, features: BTreeSet<OthersFulfil>) -> Self {
        self.settings_mut().delegated = features;
        self
    }

    /// Accepts interfaces on so many virtual functions of each DPU.
    #[must_use]
    #[deprecated(note = "use `Site::with_settings`")]
    pub fn with_virtual_functions(mut self, virtual_functions: VirtualFunctions) -> Self {
        self.settings_mut().virtual_functions = virtual_functions;
        self
    }

    /// Whether a request that names an unknown tenant is refused. Otherwise it creates that.
    #[must_use]
    #[deprecated(note = "use `Site::with_settings`")]
    pub fn requiring_known_tenants(mut self, tenants_must_exist: bool) -> Self {
        self.settings_mut().tenants_must_exist = tenants_must_exist;
        self
    }

    /// Serves a site that has a boot service, or none.
    #[must_use]
    #[deprecated(note = "use `Site::with_settings`")]
    pub fn with_boot(mut self, boot: Option<Arc<BootService>>) -> Self {
        self.settings_mut().boot = boot;
        self
    }

    /// The network settings that the site has started with, or the error for a site that has none.
    #[deprecated(note = "a rollout outdates these settings: use `active_network`")]
    pub fn network(&self) -> Result<&SiteNetwork, OpError> {
        self.first_network()
    }

    /// Stores a DPU's report without its holdings, so a restored site does not learn all that the DPU uses.
    #[deprecated(note = "it cannot pass on a DPU's holdings: use `report_dpu_status_with_holdings`")]
    pub async fn report_dpu_status(
        &self,
        caller: &Caller,
        observation: Observation,
        health: health::HealthReport,
    ) -> Result<(), OpError> {
        self.report_dpu_status_with_holdings(caller, observation, health, None).await
    }

    /// The partitions that match a filter, by key.
    #[deprecated(note = "it cannot return the token of the next page: use `partition_id_page`")]
    pub async fn find_partition_ids(
        &self,
        caller: &Caller,
        filter: &forge::IbPartitionSearchFilter,
    ) -> Result<Vec<common::IbPartitionId>, OpError> {
        Ok(self.partition_id_page(caller, filter).await?.ib_partition_ids)
    }

    /// Returns the settings for a change. Clones that were made before keep theirs.
    fn settings_mut(&mut self) -> &mut OperationSettings {
        Arc::make_mut(&mut self.settings)
    }
}

/// An [`OpError`] cannot name the field of a request, as a `DetailedError` does.
impl Operations {
    /// Calls [`Self::create_tenant_detailed`], and drops the details of its error.
    #[deprecated(note = "its error lacks the field: use `create_tenant_detailed`")]
    pub async fn create_tenant(
        &self,
        caller: &Caller,
        request: tenants::CreateTenantRequest,
    ) -> Result<tenants::Tenant, OpError> {
        Ok(Box::pin(self.create_tenant_detailed(caller, request)).await?)
    }

    /// Calls [`Self::update_tenant_detailed`], and drops the details of its error.
    #[deprecated(note = "its error lacks the field: use `update_tenant_detailed`")]
    pub async fn update_tenant(
        &self,
        caller: &Caller,
        request: tenants::UpdateTenantRequest,
    ) -> Result<tenants::Tenant, OpError> {
        Ok(Box::pin(self.update_tenant_detailed(caller, request)).await?)
    }

    /// Calls [`Self::delete_tenant_detailed`], and drops the details of its error.
    #[deprecated(note = "its error lacks the field: use `delete_tenant_detailed`")]
    pub async fn delete_tenant(&self, caller: &Caller, name: &str) -> Result<(), OpError> {
        Ok(Box::pin(self.delete_tenant_detailed(caller, name)).await?)
    }

    /// Calls [`Self::tenants_detailed`], and drops the details of its error.
    #[deprecated(note = "its error lacks the field: use `tenants_detailed`")]
    pub async fn tenants(
        &self,
        caller: &Caller,
        request: &tenants::ListTenantsRequest,
    ) -> Result<tenants::Tenants, OpError> {
        Ok(Box::pin(self.tenants_detailed(caller, request)).await?)
    }

    /// Calls [`Self::usage_detailed`], and drops the details of its error.
    #[deprecated(note = "its error lacks the field: use `usage_detailed`")]
    pub async fn usage(
        &self,
        caller: &Caller,
        request: &tenants::ListUsageRequest,
    ) -> Result<tenants::UsageRecords, OpError> {
        Ok(Box::pin(self.usage_detailed(caller, request)).await?)
    }

    /// Calls [`Self::instance_types_detailed`], and drops the details of its error.
    #[deprecated(note = "its error lacks the field: use `instance_types_detailed`")]
    pub async fn instance_types(&self, caller: &Caller, tenant: &str) -> Result<Vec<tenants::InstanceType>, OpError> {
        Ok(Box::pin(self.instance_types_detailed(caller, tenant)).await?)
    }

    /// Calls [`Self::put_image_detailed`], and drops the details of its error.
    #[deprecated(note = "its error lacks the field: use `put_image_detailed`")]
    pub async fn put_image(&self, caller: &Caller, request: tenants::Image) -> Result<tenants::Image, OpError> {
        Ok(Box::pin(self.put_image_detailed(caller, request)).await?)
    }

    /// Calls [`Self::put_ssh_key_detailed`], and drops the details of its error.
    #[deprecated(note = "its error lacks the field: use `put_ssh_key_detailed`")]
    pub async fn put_ssh_key(&self, caller: &Caller, request: tenants::SshKey) -> Result<tenants::SshKey, OpError> {
        Ok(Box::pin(self.put_ssh_key_detailed(caller, request)).await?)
    }

    /// Calls [`Self::delete_item_detailed`], and drops the details of its error.
    #[deprecated(note = "its error lacks the field: use `delete_item_detailed`")]
    pub async fn delete_item(&self, caller: &Caller, kind: &str, request: &tenants::NamedRef) -> Result<(), OpError> {
        Ok(Box::pin(self.delete_item_detailed(caller, kind, request)).await?)
    }

    /// Calls [`Self::images_detailed`], and drops the details of its error.
    #[deprecated(note = "its error lacks the field: use `images_detailed`")]
    pub async fn images(&self, caller: &Caller, tenant: &str) -> Result<Vec<tenants::Image>, OpError> {
        Ok(Box::pin(self.images_detailed(caller, tenant)).await?)
    }

    /// Calls [`Self::ssh_keys_detailed`], and drops the details of its error.
    #[deprecated(note = "its error lacks the field: use `ssh_keys_detailed`")]
    pub async fn ssh_keys(&self, caller: &Caller, tenant: &str) -> Result<Vec<tenants::SshKey>, OpError> {
        Ok(Box::pin(self.ssh_keys_detailed(caller, tenant)).await?)
    }

    /// Calls [`Self::put_security_group_detailed`], and drops the details of its error.
    #[deprecated(note = "its error lacks the field: use `put_security_group_detailed`")]
    pub async fn put_security_group(
        &self,
        caller: &Caller,
        request: site::SecurityGroup,
    ) -> Result<SecurityGroup, OpError> {
        Ok(Box::pin(self.put_security_group_detailed(caller, request)).await?)
    }

    /// Calls [`Self::update_instance_detailed`], and drops the details of its error.
    #[deprecated(note = "its error lacks the field: use `update_instance_detailed`")]
    pub async fn update_instance(
        &self,
        caller: &Caller,
        request: forge::InstanceConfigUpdateRequest,
    ) -> Result<forge::Instance, OpError> {
        Ok(Box::pin(self.update_instance_detailed(caller, request)).await?)
    }

    /// Calls [`Self::list_servers_detailed`], and drops the details of its error.
    #[deprecated(note = "its error lacks the field: use `list_servers_detailed`")]
    pub async fn list_servers(
        &self,
        caller: &Caller,
        request: &tenants::ListServersRequest,
    ) -> Result<tenants::Servers, OpError> {
        Ok(Box::pin(self.list_servers_detailed(caller, request)).await?)
    }

    /// Calls [`Self::server_detailed`], and drops the details of its error.
    #[deprecated(note = "its error lacks the field: use `server_detailed`")]
    pub async fn server(&self, caller: &Caller, request: &tenants::ServerRef) -> Result<tenants::Server, OpError> {
        Ok(Box::pin(self.server_detailed(caller, request)).await?)
    }

    /// Calls [`Self::set_server_power_detailed`], and drops the details of its error.
    #[deprecated(note = "its error lacks the field: use `set_server_power_detailed`")]
    pub async fn set_server_power(
        &self,
        caller: &Caller,
        request: &tenants::ServerRef,
        is_on: bool,
    ) -> Result<tenants::Server, OpError> {
        Ok(Box::pin(self.set_server_power_detailed(caller, request, is_on)).await?)
    }

    /// Calls [`Self::update_server_detailed`], and drops the details of its error.
    #[deprecated(note = "its error lacks the field: use `update_server_detailed`")]
    pub async fn update_server(
        &self,
        caller: &Caller,
        request: &tenants::UpdateServerRequest,
    ) -> Result<tenants::Server, OpError> {
        Ok(Box::pin(self.update_server_detailed(caller, request)).await?)
    }

    /// Calls [`Self::delete_server_detailed`], and drops the details of its error.
    #[deprecated(note = "its error lacks the field: use `delete_server_detailed`")]
    pub async fn delete_server(&self, caller: &Caller, request: &tenants::ServerRef) -> Result<(), OpError> {
        Ok(Box::pin(self.delete_server_detailed(caller, request)).await?)
    }

    /// Calls [`Self::create_servers_detailed`], and drops the details of its error.
    #[deprecated(note = "its error lacks the field: use `create_servers_detailed`")]
    pub async fn create_servers(
        &self,
        caller: &Caller,
        request: &tenants::CreateServersRequest,
    ) -> Result<Vec<tenants::Server>, OpError> {
        Ok(Box::pin(self.create_servers_detailed(caller, request)).await?)
    }
}

impl Interlock {
    /// The interlocks of release 0.4.0. The array's type has no room for later ones, such as [`Self::Fleet`].
    #[deprecated(note = "it lacks `Fleet`: use `all`")]
    pub const ALL: [Self; 5] = [Self::Tenant, Self::Database, Self::Machine, Self::Budget, Self::Wipe];
}

impl Rollouts {
    /// Starts like [`Self::start_with_servers`], and keeps the servers that the site has.
    ///
    /// # Errors
    /// Fails as that does.
    #[deprecated(note = "it cannot change the site's servers: use `start_with_servers`")]
    pub async fn start_with(&self, file: &SiteNetwork) -> Result<Started, AdoptError> {
        let servers = self.stored_servers(file).await?;
        Box::pin(self.start_with_servers(file, &servers)).await
    }
}

impl SiteFile {
    /// Reads like [`Self::parse_network_and_servers`], and drops the servers.
    ///
    /// # Errors
    /// All errors in `network`.
    #[deprecated(note = "it cannot return the site's servers: use `parse_network_and_servers`")]
    pub fn parse_network(file: &str, text: &str) -> Result<Option<SiteNetwork>, SiteFileError> {
        Self::parse_network_and_servers(file, text).map(|(network, _)| network)
    }
}

impl ManagementNetwork {
    /// Notified whenever the leases change, which includes renewals.
    #[must_use]
    #[deprecated(note = "read `leases` when they are needed")]
    pub fn lease_changes(&self) -> watch::Receiver<Arc<Leases>> {
        self.watch_leases()
    }
}

impl ReconcileCounters {
    /// How many hosts have exceeded their state's time limit, by state.
    #[must_use]
    #[deprecated(note = "use `host_gauges().over_limit`")]
    pub fn overdue_by_state(&self) -> BTreeMap<String, u64> {
        self.host_gauges().over_limit
    }
}

/// Calls [`check_new_addresses_beside`] with only the claims that the cache knows of.
///
/// # Errors
/// All addresses that it refuses.
#[deprecated(note = "it does not know the claims of the settings: use `check_new_addresses_beside`")]
pub fn check_new_addresses(
    hosts: &[NewHost],
    network: Option<&SiteNetwork>,
    known: &SiteCache,
) -> Result<(), Vec<SpecFault>> {
    check_new_addresses_beside(hosts, network, known, &[])
}

/// Calls [`pending_requests_with`] for a pack that declares no purposes.
#[must_use]
#[deprecated(note = "it ignores the pack's purposes: use `pending_requests_with`")]
pub fn pending_requests(record: &HostRecord) -> Vec<PendingRequest> {
    pending_requests_with(record, &Purposes::default())
}

/// Calls [`reason_with_macs`] for a pack that declares no purposes.
#[must_use]
#[deprecated(note = "it ignores the pack's purposes: use `reason_with_macs`")]
pub fn with_pending_macs(record: &HostRecord, reason: &str) -> String {
    reason_with_macs(record, &Purposes::default(), reason)
}
