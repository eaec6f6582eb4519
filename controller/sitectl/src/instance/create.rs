//! `sitectl instance create`, and the former `sitectl server create`. All options go into one call of `CreateServers`.

use std::collections::HashMap;

use app::ops::is_server_name;
use proto::{
    site::ListVpcsRequest,
    tenants::{CreateServersRequest, Server},
};

use super::{batch::Wait, interface::find_vpc, network::NetworkArgs, os::OsArgs};
use crate::{
    connect::{Controller, heeded_except},
    extension_service,
    failure::Failure,
    filter::label,
    public_address, terminal,
};

const EXAMPLES: &str = "\
Examples:
  sitectl instance create web --vpc blue --type gpu-8 --image debian --ssh-key ada --wait
  sitectl instance create train --vpc blue --count 4 --same rack
  sitectl instance create web --vpc blue --image https://example.com/os.qcow2 --sha256 SHA256SUMS --ssh-key id.pub
  sitectl instance create web --host host-1 --interface prefix=10.0.0.0/24 --interface dpu=1,prefix=10.0.1.0/24,ip=10.0.1.9

The same command again shows the same instances, and creates no more.";

#[derive(clap::Args)]
#[command(after_help = EXAMPLES)]
pub(crate) struct Create {
    /// Name of the instance, and its host name; no other of the tenant's instances may have it
    #[arg(required_unless_present_any = ["host", "name_option"])]
    name: Option<String>,
    /// The same as NAME
    #[arg(long = "name", value_name = "NAME", conflicts_with = "name", hide = true)]
    name_option: Option<String>,
    #[command(flatten)]
    common: CommonArgs,
    #[command(flatten)]
    batch: BatchArgs,
    /// Machine id or name of the host, or `any` for a free one of any type
    #[arg(long)]
    host: Option<String>,
    #[command(flatten)]
    network: NetworkArgs,
    /// Extension service for its DPUs, by default in its newest version; may be repeated
    #[arg(long = "service", value_name = "NAME[@VERSION]")]
    services: Vec<String>,
    /// Host name, if it is not to be NAME
    #[arg(long)]
    hostname: Option<String>,
    /// Allocates a host even if an alert prevents that
    #[arg(long)]
    allow_unhealthy: bool,
    #[command(flatten)]
    os: OsArgs,
}

/// The options that say how many instances there are, and where.
#[derive(clap::Args)]
pub(crate) struct BatchArgs {
    /// How many, all or none; they are named NAME-1, NAME-2, … [default: 1]
    #[arg(long, value_parser = clap::value_parser!(u32).range(1..))]
    count: Option<u32>,
    /// `rack`, or the key of a label of hosts: all get hosts with one value; `rack=NAME` names the rack
    #[arg(long, value_name = "rack|LABEL")]
    same: Option<String>,
    /// Puts them into the rack of this instance, or what --same names
    #[arg(long, value_name = "INSTANCE")]
    beside: Option<String>,
    /// Any name; all instances with it share a rack, or what --same names
    #[arg(long, value_name = "NAME")]
    placement_group: Option<String>,
    /// How many instances that group will have; its first one goes only where there is room for all
    #[arg(long, value_name = "N", requires = "placement_group")]
    placement_group_size: Option<u32>,
    /// Creates only those of the --count instances that are missing, like the others and beside them
    #[arg(long)]
    grow: bool,
    /// Refuses to delete or reinstall them, until `instance update --protected false`
    #[arg(long)]
    protected: bool,
    /// Attaches this public address before the system is installed, which then configures it; for one instance
    #[arg(long, value_name = "NAME")]
    public_address: Option<String>,
    /// A label for each; may be repeated
    #[arg(long = "label", value_name = "KEY=VALUE", value_parser = label)]
    labels: Vec<(String, String)>,
}

/// The options that `sitectl server create` has too.
#[derive(clap::Args)]
pub(crate) struct CommonArgs {
    /// Type of the hosts, as `instance types` lists them; not needed if the site has one
    #[arg(long = "type", value_name = "TYPE")]
    instance_type: Option<String>,
    /// The instance's own security group, instead of those of its VPCs
    #[arg(long)]
    security_group: Option<String>,
    /// InfiniBand partition for all cabled ports
    #[arg(long, value_name = "PARTITION")]
    ib: Option<String>,
    /// The tenant; not needed with --vpc, or with credentials that are bound to one
    #[arg(long)]
    tenant: Option<String>,
    #[command(flatten)]
    wait: Wait,
}

/// The arguments of `sitectl server create`.
#[derive(clap::Args)]
pub(crate) struct ByNames {
    /// Also the host name
    name: String,
    /// Not needed if the tenant has one VPC
    #[arg(long)]
    vpc: Option<String>,
    /// Name of an image; see `sitectl image`
    #[arg(long)]
    image: Option<String>,
    /// Name of a stored key, or a file of public keys if it has a `/` or ends in `.pub`; may be repeated
    #[arg(long = "ssh-key", value_name = "NAME|FILE")]
    ssh_keys: Vec<String>,
    /// User data for cloud-init
    #[arg(long, value_name = "FILE")]
    user_data: Option<String>,
    #[command(flatten)]
    common: CommonArgs,
    #[command(flatten)]
    batch: BatchArgs,
}

impl ByNames {
    pub(crate) async fn create(self, controller: &mut Controller) -> Result<Vec<Server>, Failure> {
        let wait = self.common.wait;
        let create = Create {
            name: Some(self.name),
            name_option: None,
            common: self.common,
            batch: self.batch,
            host: None,
            network: NetworkArgs::of_vpc(self.vpc),
            services: Vec::new(),
            hostname: None,
            allow_unhealthy: false,
            os: OsArgs::of_names(self.image, self.ssh_keys, self.user_data),
        };
        let created = create.send(controller).await?;
        wait.until(controller, created, "ready").await
    }
}

impl Create {
    pub(super) fn wait(&self) -> Wait {
        self.common.wait
    }

    /// Returns true if the answer shows one instance with its interfaces, in place of a list. Scripts rely on which
    /// options lead to which form.
    pub(super) fn is_shown_in_full(&self) -> bool {
        self.is_detailed() && self.batch.count.is_none_or(|count| count == 1) && !self.batch.grow
    }

    fn is_detailed(&self) -> bool {
        self.host.is_some()
            || self.network.is_detailed()
            || self.os.is_detailed()
            || !self.services.is_empty()
            || self.hostname.is_some()
            || self.allow_unhealthy
    }

    /// Creates the instances, and returns them without waiting.
    pub(super) async fn send(self, controller: &mut Controller) -> Result<Vec<Server>, Failure> {
        // As from an unset variable of a script.
        if self.name.as_deref() == Some("") && !self.is_detailed() {
            return Err(Failure::Usage("the name is empty".to_owned()));
        }
        self.os.check_complete()?;
        let mut request = self.request(controller).await?;
        let system = self.os.read(controller, &request.tenant).await?;
        request.image = system.wanted.image;
        request.ssh_keys = system.wanted.ssh_keys;
        request.user_data = system.wanted.user_data.unwrap_or_default();
        request.install = system.wanted.install;
        if self.is_detailed() || request.hostname.is_some() || request.placement_group_size > 0 {
            controller.require_server_options().await?;
        }

        let mut address = None;
        if let Some(name) = &self.batch.public_address {
            let found = public_address::for_new_server(controller, name, &request).await?;
            request.tenant.clone_from(&found.tenant);
            address = Some(found);
        }
        let host_id = request.host.clone();
        let response = controller.site.create_servers(request).await.map_err(controller.failure());
        let response = response.map_err(|failure| match &self.host {
            Some(typed) if !host_id.is_empty() => failure.reworded(&host_id, typed),
            _ => failure,
        })?;
        let mut servers = heeded_except(response, &system.shown_doubts).servers;
        if let Some((address, server)) = address.zip(servers.first_mut()) {
            public_address::attach_to_new_server(controller, address, server).await?;
        }
        Ok(servers)
    }

    /// Returns the request without its system.
    async fn request(&self, controller: &mut Controller) -> Result<CreateServersRequest, Failure> {
        let Self { common, batch, .. } = self;
        let name = self.name.clone().or_else(|| self.name_option.clone()).unwrap_or_default();
        let mut request = CreateServersRequest {
            hostname: self.hostname(&name),
            name,
            count: Some(batch.count.unwrap_or(1)),
            r#type: common.instance_type.clone().unwrap_or_default(),
            same: batch.same.clone().unwrap_or_default(),
            security_group: common.security_group.clone().unwrap_or_default(),
            partition: common.ib.clone().filter(|partition| partition != "none").unwrap_or_default(),
            labels: HashMap::from_iter(batch.labels.iter().cloned()),
            protected: batch.protected,
            placement_group: batch.placement_group.clone().unwrap_or_default(),
            placement_group_size: batch.placement_group_size.unwrap_or_default(),
            beside: batch.beside.clone().unwrap_or_default(),
            grow: batch.grow,
            allow_unhealthy: self.allow_unhealthy,
            services: extension_service::resolve(controller, &self.services).await?,
            ..Default::default()
        };
        request.host = match self.host.as_deref() {
            Some(proto::ANY_HOST) => proto::ANY_HOST.to_owned(),
            Some(name) => controller.host_id(name).await?.to_string(),
            // Such a line has always taken a host of any type.
            None if self.is_shown_in_full() => proto::ANY_HOST.to_owned(),
            None => String::new(),
        };
        let mut owner = None;
        if self.network.is_given()? && self.network.is_detailed() {
            let (network, of_vpc) = self.network.resolve(controller).await?;
            request.network = Some(network);
            owner = of_vpc;
        } else {
            request.vpc = self.network.vpc.clone().unwrap_or_default();
        }
        request.tenant = match common.tenant.clone().or(owner) {
            Some(tenant) => tenant,
            None => tenant_of(controller, &request.vpc).await?,
        };
        Ok(request)
    }

    /// Returns `None` if the instance's name is its host name.
    fn hostname(&self, name: &str) -> Option<String> {
        if self.hostname.is_some() || is_server_name(name) {
            return self.hostname.clone();
        }
        if !name.is_empty() {
            terminal::warn(
                "the instance gets no host name, as that takes lower-case letters, digits and `-`: see --hostname",
            );
        }
        Some(String::new())
    }
}

/// Returns the owner of a VPC, or without one the tenant that the caller is bound to.
async fn tenant_of(controller: &mut Controller, vpc: &str) -> Result<String, Failure> {
    if !vpc.is_empty() {
        let vpcs = controller.site.list_vpcs(ListVpcsRequest::default()).await.map_err(controller.failure())?;
        return Ok(find_vpc(&vpcs.get_ref().vpcs, vpc)?.tenant_organization_id.clone());
    }
    let caller = controller.site.get_caller(()).await.map_err(controller.failure())?.into_inner();
    if caller.tenant.is_empty() {
        return Err(Failure::Usage("say whose instance this is, with --vpc or --tenant".to_owned()));
    }
    Ok(caller.tenant)
}
