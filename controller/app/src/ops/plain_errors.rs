//! The operations that return a `DetailedError`, for callers that want an [`OpError`] as from all other operations.
//! These methods only forward. A new operation needs no entry here.

use fleet::SecurityGroup;
use proto::{forge, site, tenants};

use super::{caller::Caller, context::Operations, error::OpError};

impl Operations {
    /// Calls [`Self::create_tenant_detailed`], and returns its error as an [`OpError`].
    pub async fn create_tenant(
        &self,
        caller: &Caller,
        request: tenants::CreateTenantRequest,
    ) -> Result<tenants::Tenant, OpError> {
        Ok(Box::pin(self.create_tenant_detailed(caller, request)).await?)
    }

    /// Calls [`Self::update_tenant_detailed`], and returns its error as an [`OpError`].
    pub async fn update_tenant(
        &self,
        caller: &Caller,
        request: tenants::UpdateTenantRequest,
    ) -> Result<tenants::Tenant, OpError> {
        Ok(Box::pin(self.update_tenant_detailed(caller, request)).await?)
    }

    /// Calls [`Self::delete_tenant_detailed`], and returns its error as an [`OpError`].
    pub async fn delete_tenant(&self, caller: &Caller, name: &str) -> Result<(), OpError> {
        Ok(Box::pin(self.delete_tenant_detailed(caller, name)).await?)
    }

    /// Calls [`Self::tenants_detailed`], and returns its error as an [`OpError`].
    pub async fn tenants(
        &self,
        caller: &Caller,
        request: &tenants::ListTenantsRequest,
    ) -> Result<tenants::Tenants, OpError> {
        Ok(Box::pin(self.tenants_detailed(caller, request)).await?)
    }

    /// Calls [`Self::usage_detailed`], and returns its error as an [`OpError`].
    pub async fn usage(
        &self,
        caller: &Caller,
        request: &tenants::ListUsageRequest,
    ) -> Result<tenants::UsageRecords, OpError> {
        Ok(Box::pin(self.usage_detailed(caller, request)).await?)
    }

    /// Calls [`Self::instance_types_detailed`], and returns its error as an [`OpError`].
    pub async fn instance_types(&self, caller: &Caller, tenant: &str) -> Result<Vec<tenants::InstanceType>, OpError> {
        Ok(Box::pin(self.instance_types_detailed(caller, tenant)).await?)
    }

    /// Calls [`Self::put_image_detailed`], and returns its error as an [`OpError`].
    pub async fn put_image(&self, caller: &Caller, request: tenants::Image) -> Result<tenants::Image, OpError> {
        Ok(Box::pin(self.put_image_detailed(caller, request)).await?)
    }

    /// Calls [`Self::put_ssh_key_detailed`], and returns its error as an [`OpError`].
    pub async fn put_ssh_key(&self, caller: &Caller, request: tenants::SshKey) -> Result<tenants::SshKey, OpError> {
        Ok(Box::pin(self.put_ssh_key_detailed(caller, request)).await?)
    }

    /// Calls [`Self::delete_item_detailed`], and returns its error as an [`OpError`].
    pub async fn delete_item(&self, caller: &Caller, kind: &str, request: &tenants::NamedRef) -> Result<(), OpError> {
        Ok(Box::pin(self.delete_item_detailed(caller, kind, request)).await?)
    }

    /// Calls [`Self::images_detailed`], and returns its error as an [`OpError`].
    pub async fn images(&self, caller: &Caller, tenant: &str) -> Result<Vec<tenants::Image>, OpError> {
        Ok(Box::pin(self.images_detailed(caller, tenant)).await?)
    }

    /// Calls [`Self::ssh_keys_detailed`], and returns its error as an [`OpError`].
    pub async fn ssh_keys(&self, caller: &Caller, tenant: &str) -> Result<Vec<tenants::SshKey>, OpError> {
        Ok(Box::pin(self.ssh_keys_detailed(caller, tenant)).await?)
    }

    /// Calls [`Self::put_security_group_detailed`], and returns its error as an [`OpError`].
    pub async fn put_security_group(
        &self,
        caller: &Caller,
        request: site::SecurityGroup,
    ) -> Result<SecurityGroup, OpError> {
        Ok(Box::pin(self.put_security_group_detailed(caller, request)).await?)
    }

    /// Calls [`Self::update_instance_detailed`], and returns its error as an [`OpError`].
    pub async fn update_instance(
        &self,
        caller: &Caller,
        request: forge::InstanceConfigUpdateRequest,
    ) -> Result<forge::Instance, OpError> {
        Ok(Box::pin(self.update_instance_detailed(caller, request)).await?)
    }

    /// Calls [`Self::list_servers_detailed`], and returns its error as an [`OpError`].
    pub async fn list_servers(
        &self,
        caller: &Caller,
        request: &tenants::ListServersRequest,
    ) -> Result<tenants::Servers, OpError> {
        Ok(Box::pin(self.list_servers_detailed(caller, request)).await?)
    }

    /// Calls [`Self::server_detailed`], and returns its error as an [`OpError`].
    pub async fn server(&self, caller: &Caller, request: &tenants::ServerRef) -> Result<tenants::Server, OpError> {
        Ok(Box::pin(self.server_detailed(caller, request)).await?)
    }

    /// Calls [`Self::set_server_power_detailed`], and returns its error as an [`OpError`].
    pub async fn set_server_power(
        &self,
        caller: &Caller,
        request: &tenants::ServerRef,
        is_on: bool,
    ) -> Result<tenants::Server, OpError> {
        Ok(Box::pin(self.set_server_power_detailed(caller, request, is_on)).await?)
    }

    /// Calls [`Self::update_server_detailed`], and returns its error as an [`OpError`].
    pub async fn update_server(
        &self,
        caller: &Caller,
        request: &tenants::UpdateServerRequest,
    ) -> Result<tenants::Server, OpError> {
        Ok(Box::pin(self.update_server_detailed(caller, request)).await?)
    }

    /// Calls [`Self::delete_server_detailed`], and returns its error as an [`OpError`].
    pub async fn delete_server(&self, caller: &Caller, request: &tenants::ServerRef) -> Result<(), OpError> {
        Ok(Box::pin(self.delete_server_detailed(caller, request)).await?)
    }

    /// Calls [`Self::create_servers_detailed`], and returns its error as an [`OpError`].
    pub async fn create_servers(
        &self,
        caller: &Caller,
        request: &tenants::CreateServersRequest,
    ) -> Result<Vec<tenants::Server>, OpError> {
        Ok(Box::pin(self.create_servers_detailed(caller, request)).await?)
    }
}
