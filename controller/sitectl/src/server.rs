//! `sitectl server`: instances by names, several at once.

use std::{
    collections::{BTreeMap, HashMap},
    path::Path,
    time::{Duration, Instant},
};

use proto::tenants::{
    CreateServersRequest, InstanceType, ListServersRequest, ReinstallServerRequest, ReturnBrokenServerRequest, Server,
    ServerRef, TenantRef, UpdateServerRequest,
};

use crate::{
    arguments::OfTenant,
    connect::{Controller, all_pages},
    events::seconds,
    failure::Failure,
    instance::{Consent, ask, keys_of, read_user_data},
    output::{Format, span, table},
    public_address,
    terminal::LiveLine,
};

#[derive(clap::Subcommand)]
pub(crate) enum ServerCommand {
    /// Lists the types of hosts, with how many are free
    Types(OfTenant),
    /// Chooses hosts and allocates them, all or none; the same command again shows the same servers
    #[command(
        after_help = "Example:\n  sitectl server create train --count 4 --same rack --image debian --ssh-key ada --wait"
    )]
    Create(Box<Create>),
    /// Lists servers
    List {
        /// Only the server with this name, or those that were created with it
        name: Option<String>,
        /// Only those in this state
        #[arg(long)]
        state: Option<String>,
        /// Only those with this label
        #[arg(long, value_name = "KEY[=VALUE]")]
        label: Option<String>,
        #[command(flatten)]
        of: OfTenant,
    },
    /// Shows one server, with its image, keys and placement
    Show {
        /// Id or name
        server: String,
        #[command(flatten)]
        of: OfTenant,
    },
    /// Changes what the options name of a server, without a restart
    Update {
        /// Id or name
        server: String,
        /// Its own security group, or `none`
        #[arg(long)]
        security_group: Option<String>,
        /// InfiniBand partition for all cabled ports, or `none`
        #[arg(long, value_name = "PARTITION")]
        ib: Option<String>,
        /// Sets a label; may be repeated
        #[arg(long = "label", value_name = "KEY=VALUE", value_parser = label)]
        labels: Vec<(String, String)>,
        /// Removes a label; may be repeated
        #[arg(long = "remove-label", value_name = "KEY")]
        remove_labels: Vec<String>,
        /// Whether deleting and reinstalling it are refused
        #[arg(long, value_name = "true|false", num_args = 0..=1, default_missing_value = "true")]
        protected: Option<bool>,
        #[command(flatten)]
        of: OfTenant,
    },
    /// Cuts the power of servers, without shutting their systems down; they keep their hosts and disks
    Stop {
        #[command(flatten)]
        named: Named,
        #[command(flatten)]
        consent: Consent,
    },
    /// Powers servers on
    Start(Named),
    /// Resets servers, without shutting their systems down
    Restart {
        #[command(flatten)]
        named: Named,
        #[command(flatten)]
        once: Once,
        #[command(flatten)]
        consent: Consent,
    },
    /// Overwrites the system disks of servers with an image; they keep their hosts and addresses
    Reinstall(Box<Reinstall>),
    /// Releases servers, and wipes their disks
    Delete {
        /// Gives one server back as broken, and tells the site's operators what is wrong
        #[arg(long, value_name = "SUMMARY")]
        broken: Option<String>,
        #[command(flatten)]
        named: Named,
        #[command(flatten)]
        consent: Consent,
    },
}

#[derive(clap::Args)]
pub(crate) struct Named {
    /// The name of a server, or the one with which several were created
    name: String,
    #[command(flatten)]
    of: OfTenant,
    #[command(flatten)]
    wait: Wait,
}

#[derive(clap::Args)]
pub(crate) struct Once {
    /// Any text; the same command with the same text does nothing a second time
    #[arg(long, value_name = "TEXT")]
    idempotency_key: Option<tonic::metadata::AsciiMetadataValue>,
}

#[derive(clap::Args)]
pub(crate) struct Reinstall {
    #[command(flatten)]
    named: Named,
    /// Name of an image; without it, the same file is installed again
    #[arg(long)]
    image: Option<String>,
    /// Replaces their keys with this stored key or file of public keys; may be repeated
    #[arg(long = "ssh-key", value_name = "NAME|FILE")]
    ssh_keys: Vec<String>,
    /// Keeps none of their keys
    #[arg(long)]
    remove_ssh_keys: bool,
    /// Replaces their user data
    #[arg(long, value_name = "FILE")]
    user_data: Option<String>,
    #[command(flatten)]
    once: Once,
    #[command(flatten)]
    consent: Consent,
}

#[derive(clap::Args)]
pub(crate) struct Create {
    /// Also the host name; several servers are NAME-1, NAME-2, …
    name: String,
    /// How many
    #[arg(long, default_value_t = 1, value_parser = clap::value_parser!(u32).range(1..))]
    count: u32,
    /// Type of the hosts; not needed if the site has one
    #[arg(long = "type", value_name = "TYPE")]
    instance_type: Option<String>,
    /// `rack`, or the key of a label of hosts: all get hosts with one value; `rack=NAME` names the rack
    #[arg(long, value_name = "rack|LABEL")]
    same: Option<String>,
    /// Puts them into the rack of this server, or what --same names
    #[arg(long, value_name = "SERVER")]
    beside: Option<String>,
    /// Any name; all servers with it share a rack, or what --same names
    #[arg(long, value_name = "NAME")]
    placement_group: Option<String>,
    /// Creates only those of the --count servers that are missing, like the others and beside them
    #[arg(long)]
    grow: bool,
    /// Refuses to delete or reinstall them, until `server update --protected false`
    #[arg(long)]
    protected: bool,
    /// Not needed if the tenant has one VPC
    #[arg(long)]
    vpc: Option<String>,
    /// Their own security group, instead of their VPC's
    #[arg(long)]
    security_group: Option<String>,
    /// Attaches this public address before the system is installed, which then configures it; for one server
    #[arg(long, value_name = "NAME")]
    public_address: Option<String>,
    /// InfiniBand partition for all cabled ports
    #[arg(long, value_name = "PARTITION")]
    ib: Option<String>,
    /// Name of an image; see `sitectl image`
    #[arg(long)]
    image: Option<String>,
    /// Name of a stored key, or a file of public keys if it has a `/` or ends in `.pub`; may be repeated
    #[arg(long = "ssh-key", value_name = "NAME|FILE")]
    ssh_keys: Vec<String>,
    /// User data for cloud-init
    #[arg(long, value_name = "FILE")]
    user_data: Option<String>,
    /// A label for each; may be repeated
    #[arg(long = "label", value_name = "KEY=VALUE", value_parser = label)]
    labels: Vec<(String, String)>,
    #[command(flatten)]
    of: OfTenant,
    #[command(flatten)]
    wait: Wait,
}

#[derive(Clone, Copy, clap::Args)]
pub(crate) struct Wait {
    /// Waits until that is done
    #[arg(long)]
    wait: bool,
    /// Timeout of the wait, e.g. `5m`; a bare number means seconds
    #[arg(long, value_name = "TIME", default_value = "30m", value_parser = seconds)]
    timeout: u64,
}

fn label(text: &str) -> Result<(String, String), &'static str> {
    text.split_once('=').map(|(key, value)| (key.to_owned(), value.to_owned())).ok_or("expected KEY=VALUE")
}

pub(crate) async fn run(command: ServerCommand, mut controller: Controller, format: Format) -> Result<String, Failure> {
    let failure = controller.failure();
    match command {
        ServerCommand::Types(OfTenant { tenant }) => {
            let all = controller
                .site
                .list_instance_types(TenantRef { tenant, ..Default::default() })
                .await
                .map_err(failure)?;
            format.answer(all.get_ref(), |all| types(&all.types))
        }
        ServerCommand::Create(create) => {
            let wait = create.wait;
            let address = create.public_address.clone();
            let request = create.request()?;
            let created = match address {
                Some(address) => public_address::create_server_with(&mut controller, address, request).await?,
                None => controller.site.create_servers(request).await.map_err(failure)?.into_inner().servers,
            };
            format.answer(&wait.until(&mut controller, created, "ready").await?, |servers| list(servers))
        }
        ServerCommand::List { name, state, label, of } => {
            let [name, state, label] = [name, state, label].map(Option::unwrap_or_default);
            let filter = ListServersRequest { name, state, label, tenant: of.tenant, ..Default::default() };
            format.answer(&matching(&mut controller, &filter).await?, |servers| list(servers))
        }
        ServerCommand::Show { server, of } => {
            let server = controller.site.get_server(ServerRef { server, tenant: of.tenant }).await.map_err(failure)?;
            format.answer(server.get_ref(), show)
        }
        ServerCommand::Update { server, security_group, ib, labels, remove_labels, protected, of } => {
            let [security_group, partition] =
                [security_group, ib].map(|given| given.map(|name| if name == "none" { String::new() } else { name }));
            let request = UpdateServerRequest {
                server,
                tenant: of.tenant,
                security_group,
                partition,
                labels: HashMap::from_iter(labels),
                remove_labels,
                protected,
                ..Default::default()
            };
            let server = controller.site.update_server(request).await.map_err(failure)?;
            format.answer(server.get_ref(), |server| list(std::slice::from_ref(server)))
        }
        ServerCommand::Stop { named, consent } => {
            let mut servers = named.find_unreleased(&mut controller).await?;
            named.confirm(&mut controller, &servers, consent, "cuts the power of", "").await?;
            for server in &mut servers {
                *server =
                    controller.site.stop_server(reference(server)).await.map_err(controller.failure())?.into_inner();
            }
            format.answer(&named.wait.until(&mut controller, servers, "stopped").await?, |servers| list(servers))
        }
        ServerCommand::Start(named) => {
            let mut servers = named.find_unreleased(&mut controller).await?;
            for server in &mut servers {
                *server =
                    controller.site.start_server(reference(server)).await.map_err(controller.failure())?.into_inner();
            }
            format.answer(&named.wait.until(&mut controller, servers, "ready").await?, |servers| list(servers))
        }
        ServerCommand::Restart { named, once, consent } => {
            let mut servers = named.find_unreleased(&mut controller).await?;
            named.confirm(&mut controller, &servers, consent, "resets", "").await?;
            for server in &mut servers {
                let request = once.request(reference(server));
                *server = controller.site.restart_server(request).await.map_err(controller.failure())?.into_inner();
            }
            format.answer(&named.wait.until(&mut controller, servers, "ready").await?, |servers| list(servers))
        }
        ServerCommand::Reinstall(reinstall) => {
            format.answer(&reinstall.run(&mut controller).await?, |servers| list(servers))
        }
        ServerCommand::Delete { broken, named, consent } => {
            let wait = named.wait;
            let servers = match broken {
                Some(_) => named.find_one(&mut controller).await?,
                None => named.find(&mut controller).await?,
            };
            check_unprotected(&servers)?;
            named.confirm(&mut controller, &servers, consent, "deletes", ", and wipes their disks").await?;
            for server in &servers {
                match release(&mut controller, server, broken.as_deref()).await {
                    Ok(()) | Err(Failure::NotFound(_)) => {}
                    Err(failure) => return Err(failure),
                }
            }
            wait.until(&mut controller, servers.clone(), "terminated").await?;
            let said = if wait.wait { "is deleted" } else { "is being deleted" };
            format
                .answer(&servers, |all| Vec::from_iter(all.iter().map(|one| format!("{} {said}", one.name))).join("\n"))
        }
    }
}

async fn release(controller: &mut Controller, server: &Server, fault: Option<&str>) -> Result<(), Failure> {
    let answer = match fault {
        Some(summary) => {
            let request = ReturnBrokenServerRequest {
                server: server.id.clone(),
                tenant: server.tenant.clone(),
                summary: summary.to_owned(),
                ..Default::default()
            };
            controller.site.return_broken_server(request).await
        }
        None => controller.site.delete_server(reference(server)).await,
    };
    answer.map(drop).map_err(controller.failure())
}

/// The controller would refuse a protected server too, but only after those before it are lost.
fn check_unprotected(servers: &[Server]) -> Result<(), Failure> {
    let Some(Server { name, .. }) = servers.iter().find(|server| server.protected) else { return Ok(()) };
    Err(Failure::Refused(format!("{name} is protected: first run `sitectl server update {name} --protected false`")))
}

/// Replaces each file with the public keys in it.
fn keys_or_names(names_or_files: &[String]) -> Result<Vec<String>, Failure> {
    let mut keys = Vec::new();
    for given in names_or_files {
        let is_file = given.contains('/') || Path::new(given).extension().is_some_and(|ending| ending == "pub");
        keys.extend(if is_file { keys_of(given).map_err(Failure::Usage)? } else { vec![given.clone()] });
    }
    Ok(keys)
}

impl Once {
    fn request<T>(&self, message: T) -> tonic::Request<T> {
        let mut request = tonic::Request::new(message);
        if let Some(key) = &self.idempotency_key {
            request.metadata_mut().insert(proto::IDEMPOTENCY_KEY, key.clone());
        }
        request
    }
}

impl Reinstall {
    async fn run(&self, controller: &mut Controller) -> Result<Vec<Server>, Failure> {
        let system = ReinstallServerRequest {
            image: self.image.clone().unwrap_or_default(),
            ssh_keys: keys_or_names(&self.ssh_keys)?,
            remove_ssh_keys: self.remove_ssh_keys,
            user_data: self.user_data.as_deref().map(read_user_data).transpose().map_err(Failure::Usage)?,
            ..Default::default()
        };
        let mut servers = self.named.find_unreleased(controller).await?;
        check_unprotected(&servers)?;
        self.named.confirm(controller, &servers, self.consent, "overwrites the system disks of", "").await?;
        for server in &mut servers {
            let message =
                ReinstallServerRequest { server: server.id.clone(), tenant: server.tenant.clone(), ..system.clone() };
            let answer = controller.site.reinstall_server(self.once.request(message)).await;
            *server = answer.map_err(controller.failure())?.into_inner();
        }
        self.named.wait.until(controller, servers, "ready").await
    }
}

impl Create {
    fn request(self) -> Result<CreateServersRequest, Failure> {
        let ssh_keys = keys_or_names(&self.ssh_keys)?;
        let user_data = self.user_data.as_deref().map(read_user_data).transpose().map_err(Failure::Usage)?;
        Ok(CreateServersRequest {
            name: self.name,
            count: Some(self.count),
            r#type: self.instance_type.unwrap_or_default(),
            same: self.same.unwrap_or_default(),
            vpc: self.vpc.unwrap_or_default(),
            security_group: self.security_group.unwrap_or_default(),
            partition: self.ib.unwrap_or_default(),
            image: self.image.unwrap_or_default(),
            ssh_keys,
            user_data: user_data.unwrap_or_default(),
            labels: HashMap::from_iter(self.labels),
            tenant: self.of.tenant,
            protected: self.protected,
            placement_group: self.placement_group.unwrap_or_default(),
            beside: self.beside.unwrap_or_default(),
            grow: self.grow,
            request_id: String::new(),
        })
    }
}

impl Named {
    /// The servers with the name, if they are one tenant's.
    async fn find(&self, controller: &mut Controller) -> Result<Vec<Server>, Failure> {
        let filter =
            ListServersRequest { name: self.name.clone(), tenant: self.of.tenant.clone(), ..Default::default() };
        // An empty name, as from an unset variable, would fit all.
        let servers = if filter.name.is_empty() { Vec::new() } else { matching(controller, &filter).await? };
        let name = &filter.name;
        let first = servers.first().ok_or_else(|| Failure::NotFound(format!("there is no server `{name}`")))?;
        if let Some(other) = servers.iter().find(|one| one.tenant != first.tenant) {
            return Err(Failure::Usage(format!(
                "{} and {} have servers `{name}`: give --tenant",
                first.tenant, other.tenant
            )));
        }
        // Instances can share a name.
        let mut live = servers.iter().filter(|one| one.state != "terminating" && one.name == *name);
        if live.nth(1).is_some() {
            return Err(Failure::Usage(format!(
                "several instances are named `{name}`: use `sitectl instance` with an id"
            )));
        }
        Ok(servers)
    }

    /// Leaves out the servers that are being released, unless all are.
    async fn find_unreleased(&self, controller: &mut Controller) -> Result<Vec<Server>, Failure> {
        let mut servers = self.find(controller).await?;
        if servers.iter().any(|server| server.state != "terminating") {
            servers.retain(|server| server.state != "terminating");
        }
        Ok(servers)
    }

    /// Returns only the server with exactly this name or id. The controller refuses the name of several.
    async fn find_one(&self, controller: &mut Controller) -> Result<Vec<Server>, Failure> {
        let request = ServerRef { server: self.name.clone(), tenant: self.of.tenant.clone() };
        Ok(vec![controller.site.get_server(request).await.map_err(controller.failure())?.into_inner()])
    }

    /// Asks on a terminal, with what is done before and after the servers' names.
    async fn confirm(
        &self,
        controller: &mut Controller,
        servers: &[Server],
        consent: Consent,
        does: &str,
        and: &str,
    ) -> Result<(), Failure> {
        let Some(first) = servers.first().filter(|_| consent.is_needed()) else { return Ok(()) };
        let names = Vec::from_iter(servers.iter().map(|one| one.name.as_str())).join(", ");
        ask(controller, types::one_line(&format!("this {does} {names} of tenant {}{and}", first.tenant)), &self.name)
            .await
    }
}

fn reference(server: &Server) -> ServerRef {
    ServerRef { server: server.id.clone(), tenant: server.tenant.clone() }
}

async fn matching(controller: &mut Controller, filter: &ListServersRequest) -> Result<Vec<Server>, Failure> {
    let failure = controller.failure();
    let pages = all_pages(async |page_token| {
        let page =
            controller.site.list_servers(ListServersRequest { page_token, ..filter.clone() }).await?.into_inner();
        Ok((page.servers, page.next_page_token))
    });
    pages.await.map_err(failure)
}

impl Wait {
    /// Servers of one tenant once all are in a state, if the option asks for that. One that is gone is `terminated`.
    async fn until(
        self,
        controller: &mut Controller,
        servers: Vec<Server>,
        state: &str,
    ) -> Result<Vec<Server>, Failure> {
        const PAUSE: Duration = Duration::from_millis(500);
        let Some(first) = servers.first().filter(|_| self.wait) else { return Ok(servers) };
        let filter = ListServersRequest { tenant: first.tenant.clone(), ..Default::default() };
        let (began, mut line) = (Instant::now(), LiveLine::default());
        loop {
            let present = matching(controller, &filter).await?;
            let now = Vec::from_iter(servers.iter().map(|one| {
                let gone = || Server { state: "terminated".to_owned(), details: String::new(), ..one.clone() };
                present.iter().find(|other| other.id == one.id).cloned().unwrap_or_else(gone)
            }));
            let is_lost =
                |one: &&Server| state != "terminated" && ["failed", "terminated"].contains(&one.state.as_str());
            let Some(late) = now.iter().find(is_lost).or_else(|| now.iter().find(|one| one.state != state)) else {
                return Ok(now);
            };
            let news = format!("{} is {}: {}", late.name, late.state, late.details);
            let news = news.trim_end_matches(": ");
            if is_lost(&late) || began.elapsed().as_secs() >= self.timeout {
                return Err(Failure::Refused(format!("after {}, {news}", span(began.elapsed()))));
            }
            line.set(&span(began.elapsed()), news);
            tokio::time::sleep(PAUSE).await;
        }
    }
}

fn types(types: &[InstanceType]) -> String {
    let row = |one: &InstanceType| {
        let left = one.quota_left.map_or_else(|| "unlimited".to_owned(), |left| left.to_string());
        [one.name.clone(), one.gpus.to_string(), one.free.to_string(), one.largest_in_rack.to_string(), left]
    };
    table(["TYPE", "GPUS", "FREE", "IN ONE RACK", "QUOTA LEFT"], types.iter().map(row).collect(), "no hosts")
}

fn show(server: &Server) -> String {
    let fields = [
        ("id", server.id.clone()),
        ("vpc", server.vpc.clone()),
        ("security group", server.security_group.clone()),
        ("partition", server.partition.clone()),
        ("image", server.image.clone()),
        ("ssh keys", server.ssh_keys.join(", ")),
        ("user data sha256", server.user_data_sha256.clone()),
        ("placement group", server.placement_group.clone()),
        ("same", server.same.clone()),
        ("protected", server.protected.to_string()),
        ("pending updates", server.pending_updates.join(", ")),
        ("created", server.created_at.clone()),
    ];
    let mut lines = vec![list(std::slice::from_ref(server)), String::new()];
    for (name, value) in fields.iter().filter(|(_, value)| !value.is_empty()) {
        lines.push(format!("{name:<18}{}", types::one_line(value)));
    }
    lines.join("\n")
}

fn list(servers: &[Server]) -> String {
    let row = |one: &Server| {
        let labels =
            Vec::from_iter(BTreeMap::from_iter(&one.labels).iter().map(|(key, value)| format!("{key}={value}")));
        let labels = labels.join(",");
        let addresses = [one.addresses.as_slice(), &one.public_addresses].concat().join(" ");
        [&one.name, &one.tenant, &one.state, &one.power, &one.r#type, &one.rack, &addresses, &labels, &one.details]
            .map(Clone::clone)
    };
    let headers = ["SERVER", "TENANT", "STATE", "POWER", "TYPE", "RACK", "ADDRESSES", "LABELS", "DETAILS"];
    table(headers, servers.iter().map(row).collect(), "no servers")
}
