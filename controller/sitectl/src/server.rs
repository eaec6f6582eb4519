//! `sitectl server`, the former spelling of a part of `sitectl instance`. It is hidden, and stays for scripts.
//!
//! Here a name always stands for all instances that were created with it. `instance` needs `--all` for that.

use proto::tenants::{ListServersRequest, ServerRef, UpdateServerRequest};

use crate::{
    arguments::OfTenant,
    connect::Controller,
    failure::Failure,
    instance::{Batch, ByNames, LabelArgs, Once, ReinstallArgs, Wait, details, list_types, matching},
    output::Format,
    question::Consent,
};

const HEADING: &str = "SERVER";

#[derive(clap::Subcommand)]
pub(crate) enum ServerCommand {
    /// Lists the types of hosts, with how many are free
    Types(OfTenant),
    /// Chooses hosts and allocates them, all or none; the same command again shows the same servers
    #[command(
        after_help = "Example:\n  sitectl server create train --count 4 --same rack --image debian --ssh-key ada --wait"
    )]
    Create(Box<ByNames>),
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
        #[command(flatten)]
        labels: LabelArgs,
        #[command(flatten)]
        of: OfTenant,
    },
    /// Cuts the power of servers, without a shutdown unless it is `--graceful`; they keep their hosts and disks
    Stop {
        #[command(flatten)]
        named: Named,
        #[command(flatten)]
        graceful: crate::graceful::Graceful,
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
    Reinstall {
        #[command(flatten)]
        named: Named,
        #[command(flatten)]
        options: Box<ReinstallArgs>,
    },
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

impl Named {
    async fn find(&self, controller: &mut Controller) -> Result<Batch, Failure> {
        Batch::named(controller, &self.name, &self.of.tenant).await
    }
}

pub(crate) async fn run(command: ServerCommand, mut controller: Controller, format: Format) -> Result<String, Failure> {
    let failure = controller.failure();
    let controller = &mut controller;
    let servers = match command {
        ServerCommand::Types(of) => return list_types(controller, of.tenant, format).await,
        ServerCommand::Create(wanted) => wanted.create(controller).await?,
        ServerCommand::List { name, state, label, of } => {
            let [name, state, label] = [name, state, label].map(Option::unwrap_or_default);
            let filter = ListServersRequest { name, state, label, tenant: of.tenant, ..Default::default() };
            matching(controller, &filter).await?
        }
        ServerCommand::Show { server, of } => {
            let server = controller.site.get_server(ServerRef { server, tenant: of.tenant }).await.map_err(failure)?;
            return format.answer(server.get_ref(), |server| details::show(HEADING, server));
        }
        ServerCommand::Update { server, security_group, ib, labels, of } => {
            let [security_group, partition] =
                [security_group, ib].map(|given| given.map(|name| if name == "none" { String::new() } else { name }));
            let request = UpdateServerRequest { security_group, partition, ..labels.request(server, of.tenant) };
            let server = controller.site.update_server(request).await.map_err(failure)?.into_inner();
            return format.answer(&server, |server| details::list(HEADING, std::slice::from_ref(server)).table());
        }
        ServerCommand::Stop { named, graceful, consent } => {
            named.find(controller).await?.stop(controller, graceful, consent, named.wait).await?
        }
        ServerCommand::Start(named) => named.find(controller).await?.start(controller, named.wait).await?,
        ServerCommand::Restart { named, once, consent } => {
            named.find(controller).await?.restart(controller, &once, consent, named.wait).await?
        }
        ServerCommand::Reinstall { named, options } => {
            named.find(controller).await?.reinstall(controller, &options, named.wait).await?
        }
        ServerCommand::Delete { broken, named, consent } => {
            let batch = if broken.is_some() {
                let wanted = ServerRef { server: named.name.clone(), tenant: named.of.tenant };
                Batch::one(controller, &named.name, wanted).await?
            } else {
                named.find(controller).await?
            };
            return batch.delete(controller, broken.as_deref(), consent, named.wait, format).await;
        }
    };
    format.list(&servers, details::list(HEADING, &servers))
}
