//! Items that exist only because a release has offered them. The product calls none, and each names its successor.

use std::{
    collections::{BTreeMap, BTreeSet},
    path::PathBuf,
    sync::Arc,
};

use fleet::{
    ApiToken, HostRecord, InstanceId, InterlockSettings, NewHost, Observation, OthersFulfil, SecurityGroup, SiteCache,
    VirtualFunctions, Vpc, VpcId, VpcPrefix, WipeSettings, hardware::WipeRecord, network::SiteNetwork,
};
use proto::{common, forge, health, site, site::PendingRequest, tenants};
use rules::Purposes;
use serde::{Serialize, de::DeserializeOwned};
use store::{AuditEvent, PackUse, StoredCanary, TokenSecret};
use tokio::sync::watch;

use crate::{
    boot::BootService,
    consoles::{Consoles, Viewer},
    interlocks::Interlock,
    management::{Leases, ManagementNetwork},
    network::AdoptError,
    ops::{Caller, OpError, OperationSettings, Operations, Page},
    reconcile::ReconcileCounters,
    rollout::{Rollouts, Started},
    site::Site,
    site_file::{SiteFile, SiteFileError, SpecFault, check_new_addresses_beside},
    status::pending::{pending_requests_with, reason_with_macs},
};

impl Consoles {
    /// Opens the console of an instance's host.
    #[deprecated(note = "use `open_instance_detailed`, whose error names its field")]
    pub async fn open_instance(&self, caller: &Caller, instance: &str) -> Result<Viewer, OpError> {
        Ok(self.open_instance_detailed(caller, instance).await?)
    }

    /// Returns an instance's recording.
    #[deprecated(note = "use `instance_log_detailed`, whose error names its field")]
    pub async fn instance_log(&self, caller: &Caller, instance: &str) -> Result<site::ConsoleLog, OpError> {
        Ok(self.instance_log_detailed(caller, instance).await?)
    }

    /// Types for a viewer.
    #[deprecated(note = "use `write_detailed`, whose error names its field")]
    pub async fn write(&self, caller: &Caller, request: site::WriteConsoleRequest) -> Result<(), OpError> {
        Ok(self.write_detailed(caller, request).await?)
    }
}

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
    #[deprecated(note = "it cannot return the token of the next page: use `partition_page`")]
    pub async fn find_partition_ids(
        &self,
        caller: &Caller,
        filter: &forge::IbPartitionSearchFilter,
    ) -> Result<Vec<common::IbPartitionId>, OpError> {
        Ok(self.partition_page(caller, filter).await?.ib_partition_ids)
    }

    /// Returns the settings for a change. Clones that were made before keep theirs.
    fn settings_mut(&mut self) -> &mut OperationSettings {
        Arc::make_mut(&mut self.settings)
    }
}

/// Declares operations that call their successors, and drop the field that a `DetailedError` names.
macro_rules! without_field {
    ($($released:ident => $successor:ident($($argument:ident: $type:ty),*) -> $result:ty;)*) => {
        impl Operations {$(
            #[doc = concat!("Calls [`Self::", stringify!($successor), "`], and drops the details of its error.")]
            #[deprecated(note = "its error lacks the field: use the operation that its documentation names")]
            pub async fn $released(&self, caller: &Caller, $($argument: $type),*) -> Result<$result, OpError> {
                Ok(Box::pin(self.$successor(caller, $($argument),*)).await?)
            }
        )*}
    };
}

without_field! {
    allocate_any_host => allocate_any_host_detailed(request: forge::InstanceAllocationRequest) -> forge::Instance;
    allocate_any_hosts => allocate_any_hosts_detailed(requests: Vec<forge::InstanceAllocationRequest>)
        -> Vec<forge::Instance>;
    allocate_batch_once => allocate_batch_once_detailed(requests: Vec<forge::InstanceAllocationRequest>)
        -> Vec<forge::Instance>;
    allocate_instance => allocate_instance_detailed(request: forge::InstanceAllocationRequest) -> forge::Instance;
    allocate_instances => allocate_instances_detailed(requests: Vec<forge::InstanceAllocationRequest>)
        -> Vec<forge::Instance>;
    allocate_once => allocate_once_detailed(key: Option<&str>, request: forge::InstanceAllocationRequest)
        -> forge::Instance;
    attach_security_group => attach_security_group_detailed(vpc: &str, group: Option<&str>) -> ();
    audit_events => audit_events_detailed(request: &site::ListActsRequest) -> (Vec<AuditEvent>, String);
    canaries => canary_page(request: &site::ListCanariesRequest) -> (Vec<StoredCanary>, String);
    create_api_token => create_api_token_detailed(request: site::CreateApiTokenRequest) -> (ApiToken, TokenSecret);
    create_partition => create_partition_detailed(request: forge::IbPartitionCreationRequest) -> forge::IbPartition;
    create_segment => create_segment_detailed(request: &site::CreateSegmentRequest) -> VpcPrefix;
    create_servers => create_servers_detailed(request: &tenants::CreateServersRequest) -> Vec<tenants::Server>;
    create_tenant => create_tenant_detailed(request: tenants::CreateTenantRequest) -> tenants::Tenant;
    create_vpc => create_vpc_detailed(request: &site::CreateVpcRequest) -> Vpc;
    delete_item => delete_item_detailed(kind: &str, request: &tenants::NamedRef) -> ();
    delete_partition => delete_partition_detailed(id: Option<&common::IbPartitionId>) -> ();
    delete_server => delete_server_detailed(request: &tenants::ServerRef) -> ();
    delete_tenant => delete_tenant_detailed(name: &str) -> ();
    find_instance_ids => find_instance_ids_detailed(filter: &forge::InstanceSearchFilter) -> Vec<InstanceId>;
    find_instances => find_instances_detailed(ids: &[common::InstanceId]) -> Vec<forge::Instance>;
    find_partitions => find_partitions_detailed(ids: &[common::IbPartitionId]) -> Vec<forge::IbPartition>;
    images => images_detailed(tenant: &str) -> Vec<tenants::Image>;
    instance_types => instance_types_detailed(tenant: &str) -> Vec<tenants::InstanceType>;
    list_claims => claim_page(request: &site::ListClaimsRequest) -> site::ListClaimsResponse;
    list_held_hosts => held_host_page(request: &site::ListHeldHostsRequest) -> site::HeldHosts;
    list_instances => list_instances_detailed(request: &site::ListInstancesRequest) -> site::ListInstancesResponse;
    list_servers => list_servers_detailed(request: &tenants::ListServersRequest) -> tenants::Servers;
    pack_activations => pack_activation_page(request: &site::ListRulePackActivationsRequest) -> (Vec<PackUse>, String);
    partition_id_page => partition_page(filter: &forge::IbPartitionSearchFilter) -> forge::IbPartitionIdList;
    peer_vpcs => peer_vpcs_detailed(request: &site::PeerVpcsRequest) -> ();
    put_image => put_image_detailed(request: tenants::Image) -> tenants::Image;
    put_security_group => put_security_group_detailed(request: site::SecurityGroup) -> SecurityGroup;
    put_ssh_key => put_ssh_key_detailed(request: tenants::SshKey) -> tenants::SshKey;
    release_instance => release_instance_detailed(request: forge::InstanceReleaseRequest) -> ();
    restart_instance => restart_instance_detailed(request: forge::InstancePowerRequest) -> ();
    security_groups => security_group_page(tenant: &str, page: Page<'_>) -> (Vec<SecurityGroup>, String);
    server => server_detailed(request: &tenants::ServerRef) -> tenants::Server;
    set_server_power => set_server_power_detailed(request: &tenants::ServerRef, is_on: bool) -> tenants::Server;
    ssh_keys => ssh_keys_detailed(tenant: &str) -> Vec<tenants::SshKey>;
    tenants => tenants_detailed(request: &tenants::ListTenantsRequest) -> tenants::Tenants;
    update_instance => update_instance_detailed(request: forge::InstanceConfigUpdateRequest) -> forge::Instance;
    update_partition => update_partition_detailed(request: forge::IbPartitionUpdateRequest) -> forge::IbPartition;
    update_server => update_server_detailed(request: &tenants::UpdateServerRequest) -> tenants::Server;
    update_tenant => update_tenant_detailed(request: tenants::UpdateTenantRequest) -> tenants::Tenant;
    update_vpc => update_vpc_detailed(request: &site::UpdateVpcRequest) -> VpcId;
    usage => usage_detailed(request: &tenants::ListUsageRequest) -> tenants::UsageRecords;
    vpcs => vpc_page(tenant: &str, page: Page<'_>) -> (Vec<(Vpc, Vec<String>)>, String);
    wipe_records => wipe_records_detailed(request: &site::ListWipesRequest) -> (Vec<WipeRecord>, String);
}

impl Page<'_> {
    /// Calls [`Self::last_key`], and drops the details of its error.
    #[deprecated(note = "its error lacks the field: use `last_key`")]
    pub fn after<K: DeserializeOwned>(self) -> Result<Option<K>, OpError> {
        Ok(self.last_key()?)
    }

    /// Calls [`Self::last_key_or_plain`], and drops the details of its error.
    #[deprecated(note = "its error lacks the field: use `last_key_or_plain`")]
    pub fn after_or_plain<K: DeserializeOwned>(
        self,
        plain: impl FnOnce(&str) -> Option<K>,
    ) -> Result<Option<K>, OpError> {
        Ok(self.last_key_or_plain(plain)?)
    }

    /// Calls [`Self::pick`], and drops the details of its error.
    #[deprecated(note = "its error lacks the field: use `pick`")]
    pub fn select<T, K: Ord + Serialize + DeserializeOwned>(
        self,
        entries: impl IntoIterator<Item = T>,
        key: impl FnMut(&T) -> K,
    ) -> Result<(Vec<T>, String), OpError> {
        Ok(self.pick(entries, key)?)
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
