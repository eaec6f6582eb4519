//! `sitectl public-address`.

use proto::tenants::{
    AttachPublicAddressRequest, CreatePublicAddressRequest, CreateServersRequest, ListPublicAddressesRequest,
    PublicAddress, PublicAddressRef, PublicAddresses, Server,
};

use crate::{
    arguments::OfTenant,
    connect::{Controller, all_pages},
    failure::Failure,
    filter::TenantFilter,
    output::{Format, Listing},
    terminal::warn,
};

#[derive(clap::Subcommand)]
pub(crate) enum PublicAddressCommand {
    /// Takes an address from a pool, within the tenant's quota
    #[command(after_help = "Example:\n  sitectl public-address create front --tenant acme")]
    Create {
        /// Its name
        name: String,
        /// The pool, if the site has several
        #[arg(long)]
        pool: Option<String>,
        #[command(flatten)]
        of: OfTenant,
    },
    /// Lists public addresses with their instances and states
    #[command(after_help = "Example:\n  sitectl public-address list --tenant acme")]
    List(TenantFilter),
    /// Shows one address, and what it waits for
    #[command(after_help = "Example:\n  sitectl public-address show front --tenant acme")]
    Show(Named),
    /// Routes an address to an instance with a security group, in place of any other; nothing restarts
    #[command(after_help = "Example:\n  sitectl public-address attach front web-2")]
    Attach {
        #[command(flatten)]
        address: Named,
        /// Name or id of the instance
        #[arg(value_name = "INSTANCE")]
        server: String,
    },
    /// Takes an address from its instance; the tenant keeps it
    #[command(after_help = "Example:\n  sitectl public-address detach front --tenant acme")]
    Detach(Named),
    /// Gives back an address that has no instance
    #[command(after_help = "Example:\n  sitectl public-address delete front --tenant acme")]
    Delete(Named),
}

#[derive(clap::Args)]
pub(crate) struct Named {
    /// Its name, or the address itself
    name: String,
    #[command(flatten)]
    of: OfTenant,
}

impl Named {
    fn reference(&self) -> PublicAddressRef {
        PublicAddressRef { name: self.name.clone(), tenant: self.of.tenant.clone() }
    }
}

pub(crate) async fn run(
    command: PublicAddressCommand,
    mut controller: Controller,
    format: Format,
) -> Result<String, Failure> {
    let failure = controller.failure();
    let site = &mut controller.site;
    let response = match command {
        PublicAddressCommand::Create { name, pool, of } => {
            let request = CreatePublicAddressRequest { name, tenant: of.tenant, pool: pool.unwrap_or_default() };
            site.create_public_address(request).await
        }
        PublicAddressCommand::Show(address) => site.get_public_address(address.reference()).await,
        PublicAddressCommand::Attach { address, server } => {
            let request = AttachPublicAddressRequest { name: address.name, tenant: address.of.tenant, server };
            site.attach_public_address(request).await
        }
        PublicAddressCommand::Detach(address) => site.detach_public_address(address.reference()).await,
        PublicAddressCommand::Delete(address) => {
            site.delete_public_address(address.reference()).await.map_err(failure)?;
            return format.answer(&serde_json::json!({}), |_| format!("{} is deleted", address.name));
        }
        PublicAddressCommand::List(TenantFilter { tenant }) => {
            let pages = all_pages(async |page_token| {
                let request = ListPublicAddressesRequest { tenant: tenant.clone(), page_token, ..Default::default() };
                let page = site.list_public_addresses(request).await?.into_inner();
                Ok((page.public_addresses, page.next_page_token))
            });
            let all = PublicAddresses { public_addresses: pages.await.map_err(failure)?, ..Default::default() };
            return format.list(&all, list(&all.public_addresses));
        }
    };
    let response = response.map_err(|status| about_instance(failure(status)))?;
    format.answer(response.get_ref(), |public| list(std::slice::from_ref(public)).table())
}

/// The API calls an instance a server, also in the name of the field that it refuses.
fn about_instance(failure: Failure) -> Failure {
    failure.reworded("server: ", "instance: ").reworded("server `", "instance `")
}

/// Returns the address that the server of a request is to get, unless another server has it.
pub(crate) async fn for_new_server(
    controller: &mut Controller,
    name: &str,
    request: &CreateServersRequest,
) -> Result<PublicAddress, Failure> {
    if request.count() > 1 {
        return Err(Failure::Usage("--public-address is for one instance: leave out --count".to_owned()));
    }
    let reference = PublicAddressRef { name: name.to_owned(), tenant: request.tenant.clone() };
    let public = controller.site.get_public_address(reference).await.map_err(controller.failure())?.into_inner();
    if !public.server_id.is_empty() && (public.server != request.name || request.name.is_empty()) {
        return Err(Failure::Refused(format!(
            "{name} is attached to instance {}: detach it first",
            server_of(&public)
        )));
    }
    if request.security_group.is_empty() && !request.grow {
        let mut vpcs = crate::vpc::all(controller).await?;
        vpcs.retain(|vpc| vpc.tenant_organization_id == public.tenant);
        vpcs.retain(|vpc| ["", &vpc.name, &vpc.id].contains(&request.vpc.as_str()));
        if !vpcs.is_empty() && vpcs.iter().all(|vpc| vpc.security_group.is_empty()) {
            return Err(Failure::Usage("--public-address needs --security-group, or a VPC that has one".to_owned()));
        }
    }
    Ok(public)
}

/// Attaches an address to a server that has just been created, and notes it there.
pub(crate) async fn attach_to_new_server(
    controller: &mut Controller,
    public: PublicAddress,
    server: &mut Server,
) -> Result<(), Failure> {
    let request = AttachPublicAddressRequest { name: public.name, tenant: public.tenant, server: server.id.clone() };
    if let Err(status) = controller.site.attach_public_address(request).await {
        warn(&format!("{} is created, but without the address: see `sitectl public-address attach`", server.name));
        return Err(about_instance(controller.failure()(status)));
    }
    if !server.public_addresses.contains(&public.address) {
        server.public_addresses.push(public.address);
    }
    Ok(())
}

/// Returns the name of an address's server, or the id of one without a name.
fn server_of(public: &PublicAddress) -> &String {
    if public.server.is_empty() { &public.server_id } else { &public.server }
}

fn list(addresses: &[PublicAddress]) -> Listing {
    let row = |public: &PublicAddress| {
        let server = server_of(public);
        [&public.name, &public.tenant, &public.address, &public.pool, server, &public.state, &public.details]
            .map(String::clone)
    };
    let headers = ["NAME", "TENANT", "ADDRESS", "POOL", "INSTANCE", "STATE", "DETAILS"];
    Listing::new(headers, addresses.iter().map(row).collect(), "no public addresses")
}
