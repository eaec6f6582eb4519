//! Attaches, moves and detaches public addresses.

use fleet::{Instance, PublicAddress, SiteCache, network::public_addresses};
use proto::tenants;
use store::Tx;
use types::Timestamp;

use super::{lookup::find_address, view::Viewer};
use crate::ops::{
    caller::{Caller, Permission},
    context::Operations,
    detailed_error::{DetailedError, field_error, invalid_field},
    error::OpError,
    fields::required_text,
    reason::Reason,
    servers::find::find_server,
    tenant_name::{TenantFilter, TenantName},
};

impl Operations {
    /// Routes an address to a server of its tenant, in place of any other. A repeated request changes nothing.
    pub async fn attach_public_address(
        &self,
        caller: &Caller,
        request: &tenants::AttachPublicAddressRequest,
    ) -> Result<tenants::PublicAddress, DetailedError> {
        caller.require(Permission::ManageBelongings)?;
        required_text("server", &request.server)?;
        let is_repair = self.repairs_paused_site(caller)?;
        let (mut tx, cache) = self.changes(caller)?.begin_alone().await?;
        let mut public = find_address(&cache, caller, &request.tenant, &request.name)?;
        let server = named_server(&cache, caller, TenantName::new(&public.tenant), &request.server)?;
        if public_addresses(&tx.host_record(&server.host).await?).contains(&public.address) {
            tx.confirm().await?;
            return Ok(Viewer::new(self, &cache, caller).show(&public));
        }
        if is_repair {
            self.check_routed_today(&cache, &public, &server)?;
        }
        self.check_attachment(&mut tx, &public, &server).await?;
        tx.move_public_address(&public, Some(server.id), &caller.to_string(), Timestamp::now()).await?;
        let verb = if public.instance.is_some() { "moved" } else { "attached" };
        let PublicAddress { address, name, tenant, .. } = &public;
        tx.describe_for(
            tenant,
            format!("{verb} public address {address} ({name}) to instance {}", server.id_and_name()),
        );
        tx.commit().await?;
        public.instance = Some(server.id);
        Ok(Viewer::new(self, &cache, caller).show(&public))
    }

    /// Takes an address from its server, if it has one.
    pub async fn detach_public_address(
        &self,
        caller: &Caller,
        request: &tenants::PublicAddressRef,
    ) -> Result<tenants::PublicAddress, DetailedError> {
        caller.require(Permission::ManageBelongings)?;
        self.repairs_paused_site(caller)?;
        let (mut tx, cache) = self.changes(caller)?.begin_alone().await?;
        let mut public = find_address(&cache, caller, &request.tenant, &request.name)?;
        if let Some(instance) = public.instance {
            tx.move_public_address(&public, None, &caller.to_string(), Timestamp::now()).await?;
            let PublicAddress { address, name, tenant, .. } = &public;
            tx.describe_for(tenant, format!("detached public address {address} ({name}) from instance {instance}"));
            tx.commit().await?;
            public.instance = None;
        } else {
            tx.confirm().await?;
        }
        Ok(Viewer::new(self, &cache, caller).show(&public))
    }

    async fn check_attachment(
        &self,
        tx: &mut Tx,
        public: &PublicAddress,
        server: &Instance,
    ) -> Result<(), DetailedError> {
        if server.deletion_requested_at.is_some() {
            return Err(field_error(OpError::FailedPrecondition, "server", "is being deleted"));
        }
        let mut others = tx.public_addresses_on(server.id).await?;
        others.retain(|other| other.address != public.address);
        if others.len() >= PublicAddress::MAX_OF_INSTANCE {
            let why = format!("has {} public addresses, and can have no more", others.len());
            return Err(field_error(OpError::Exhausted, "server", why).because(Reason::LimitReached));
        }
        if self.other_tenant_of(public).is_some() {
            let why = "since a restore of the site's database, the address is in use elsewhere: ask an operator";
            return Err(OpError::FailedPrecondition(why.to_owned()).into());
        }
        match self.unfit_for_public(tx, server).await? {
            Some(unfit) => Err(field_error(OpError::FailedPrecondition, "server", unfit)),
            None => Ok(()),
        }
    }
}

/// Finds a server among those of the address's tenant, also for an operator.
fn named_server(
    cache: &SiteCache,
    caller: &Caller,
    tenant: TenantName,
    id_or_name: &str,
) -> Result<Instance, DetailedError> {
    match find_server(cache, caller, &TenantFilter::Only(tenant), id_or_name) {
        Err(error) if matches!(error.error(), OpError::NotFound(_)) => {
            Err(invalid_field("server", error).because(Reason::UnknownName))
        }
        found => found,
    }
}
