//! Creates and deletes extension services.

use fleet::{ExtensionService, ExtensionServiceId, Used};
use proto::{ConfigVersion, site};
use store::StoreError;
use types::Timestamp;

use crate::ops::{
    caller::{Caller, Permission},
    context::Operations,
    error::{OpError, invalid},
    fields::check_name,
};

/// Limit for a manifest in bytes: each instance with the service has a copy in memory.
const MAX_DATA_BYTES: usize = 32 << 10;

impl Operations {
    /// Creates a service, or gives it a new version if its manifest differs.
    pub async fn put_extension_service(
        &self,
        caller: &Caller,
        request: site::PutExtensionServiceRequest,
    ) -> Result<ExtensionService, OpError> {
        caller.require(Permission::Operate)?;
        let site::PutExtensionServiceRequest { name, tenant_organization_id: tenant, data } = request;
        check_name("name", &name)?;
        check_name("tenant_organization_id", &tenant)?;
        if name.contains('@') || name.parse::<ExtensionServiceId>().is_ok() {
            return Err(invalid("name", "must neither be a UUID nor contain `@`"));
        }
        if data.is_empty() || data.len() > MAX_DATA_BYTES || data.contains('\0') {
            return Err(invalid("data", format!("must be a text of 1 to {MAX_DATA_BYTES} bytes")));
        }
        let now = Timestamp::now().micros();
        let mut tx = self.begin(caller).await?;
        self.admit_tenant(&mut tx, caller, &tenant).await?;
        let (id, version) = match tx.extension_service(&name).await?.pop() {
            Some(newest) if newest.tenant != tenant => {
                return Err(OpError::Store(StoreError::taken("service name", name)));
            }
            Some(newest) if newest.data == data => {
                return tx.confirm().await.map(|()| newest);
            }
            Some(newest) => (newest.id, newest.version.next(now)),
            None => (ExtensionServiceId::random(), ConfigVersion::first(now)),
        };
        tx.describe_for(&tenant, format!("put version {version} of extension service {name}"));
        let service = ExtensionService { id, name, tenant, version, data };
        tx.add_extension_service(&service).await?;
        tx.commit().await?;
        Ok(service)
    }

    /// Deletes all versions of a service that no instance uses.
    pub async fn delete_extension_service(&self, caller: &Caller, service: &str) -> Result<(), OpError> {
        caller.require(Permission::Operate)?;
        check_name("service", service)?;
        let mut tx = self.begin(caller).await?;
        let found = tx.extension_service(service).await?.pop();
        let missing = || OpError::Store(StoreError::missing("extension service", service));
        let ExtensionService { id, name, tenant, .. } = found.ok_or_else(missing)?;
        if let Some(user) = tx.instances_using(Used::Service(id)).await?.first() {
            return Err(OpError::FailedPrecondition(format!(
                "extension service `{name}` is used by instance {}",
                user.id
            )));
        }
        tx.remove_extension_service(id).await?;
        tx.describe_for(&tenant, format!("deleted extension service {name}"));
        tx.commit().await
    }
}
