//! `sitectl server`: instances by names, several at once.

use std::{
    collections::{BTreeMap, HashMap},
    path::Path,
    time::{Duration, Instant},
};

use proto::tenants::{
    CreateServersRequest, InstanceType, ListServersRequest, Server, ServerRef, TenantRef, UpdateServerRequest,
};

use crate::{
    arguments::OfTenant,
    connect::{Controller, all_pages},
    events::seconds,
    failure::Failure,
    instance::{Consent, ask, keys_of, read_user_data},
    output::{Format, span, table},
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
    /// Releases servers, and wipes their disks
    Delete {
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
pub(crate) struct Create {
    /// Also the host name; several servers are NAME-1, NAME-2, …
    name: String,
    /// How many
    #[arg(long, default_value_t = 1, value_parser = clap::value_parser!(u32).range(1..))]
    count: u32,
    /// Type of the hosts; not needed if the site has one
    #[arg(long = "type", value_name = "TYPE")]
    instance_type: Option<String>,
    /// `rack`, or the key of a label of hosts: all get hosts with one value
    #[arg(long, value_name = "rack|LABEL")]
    same: Option<String>,
    /// Not needed if the tenant has one VPC
    #[arg(long)]
    vpc: Option<String>,
    /// Their own security group, instead of their VPC's
    #[arg(long)]
    security_group: Option<String>,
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
            let all = controller.site.list_instance_types(TenantRef { tenant }).await.map_err(failure)?;
            format.answer(all.get_ref(), |all| types(&all.types))
        }
        ServerCommand::Create(create) => {
            let wait = create.wait;
            let created =
                controller.site.create_servers(create.request()?).await.map_err(failure)?.into_inner().servers;
            format.answer(&wait.until(&mut controller, created, "ready").await?, |servers| list(servers))
        }
        ServerCommand::List { name, state, label, of } => {
            let [name, state, label] = [name, state, label].map(Option::unwrap_or_default);
            let filter = ListServersRequest { name, state, label, tenant: of.tenant, ..Default::default() };
            format.answer(&matching(&mut controller, &filter).await?, |servers| list(servers))
        }
        ServerCommand::Update { server, security_group, ib, labels, remove_labels, of } => {
            let [security_group, partition] =
                [security_group, ib].map(|given| given.map(|name| if name == "none" { String::new() } else { name }));
            let (labels, tenant, version) = (HashMap::from_iter(labels), of.tenant, String::new());
            let request =
                UpdateServerRequest { server, tenant, version, security_group, partition, labels, remove_labels };
            let server = controller.site.update_server(request).await.map_err(failure)?;
            format.answer(server.get_ref(), |server| list(std::slice::from_ref(server)))
        }
        ServerCommand::Stop { named, consent } => {
            let mut servers = named.find(&mut controller).await?;
            named.confirm(&mut controller, &servers, consent, "cuts the power of", "").await?;
            for server in &mut servers {
                *server =
                    controller.site.stop_server(reference(server)).await.map_err(controller.failure())?.into_inner();
            }
            format.answer(&named.wait.until(&mut controller, servers, "stopped").await?, |servers| list(servers))
        }
        ServerCommand::Start(named) => {
            let mut servers = named.find(&mut controller).await?;
            for server in &mut servers {
                *server =
                    controller.site.start_server(reference(server)).await.map_err(controller.failure())?.into_inner();
            }
            format.answer(&named.wait.until(&mut controller, servers, "ready").await?, |servers| list(servers))
        }
        ServerCommand::Delete { named, consent } => {
            let (servers, wait) = (named.find(&mut controller).await?, named.wait);
            named.confirm(&mut controller, &servers, consent, "deletes", ", and wipes their disks").await?;
            for server in &servers {
                match controller.site.delete_server(reference(server)).await.map_err(controller.failure()) {
                    Ok(_) | Err(Failure::NotFound(_)) => {}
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

impl Create {
    fn request(self) -> Result<CreateServersRequest, Failure> {
        let mut ssh_keys = Vec::new();
        for given in self.ssh_keys {
            let is_file = given.contains('/') || Path::new(&given).extension().is_some_and(|ending| ending == "pub");
            ssh_keys.extend(if is_file { keys_of(&given).map_err(Failure::Usage)? } else { vec![given] });
        }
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

fn list(servers: &[Server]) -> String {
    let row = |one: &Server| {
        let labels =
            Vec::from_iter(BTreeMap::from_iter(&one.labels).iter().map(|(key, value)| format!("{key}={value}")));
        let (addresses, labels) = (one.addresses.join(" "), labels.join(","));
        [&one.name, &one.tenant, &one.state, &one.power, &one.r#type, &one.rack, &addresses, &labels, &one.details]
            .map(Clone::clone)
    };
    let headers = ["SERVER", "TENANT", "STATE", "POWER", "TYPE", "RACK", "ADDRESSES", "LABELS", "DETAILS"];
    table(headers, servers.iter().map(row).collect(), "no servers")
}
