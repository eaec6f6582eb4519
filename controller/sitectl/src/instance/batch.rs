//! Acts on one or several instances of a tenant through the tenants' API, which calls them servers.

use std::time::{Duration, Instant};

use proto::tenants::{
    ListServersRequest, ReinstallServerRequest, ReturnBrokenServerRequest, Server, ServerRef, ServerSystem,
    ShutDownServerRequest,
};

use super::os::{OsArgs, System};
use crate::{
    connect::{Controller, all_pages, heeded_except},
    events::seconds,
    failure::Failure,
    graceful::Graceful,
    output::{Format, span},
    question::{Consent, ask},
    terminal::LiveLine,
};

/// The instances that a command acts on.
pub(crate) struct Batch {
    /// The user has called them this, and types it again to agree.
    typed: String,
    servers: Vec<Server>,
}

#[derive(Clone, Copy, clap::Args)]
pub(crate) struct Wait {
    /// Waits until that is done
    #[arg(long)]
    pub(super) wait: bool,
    /// Timeout of the wait, e.g. `5m`; a bare number means seconds
    #[arg(long, value_name = "TIME", default_value = "30m", value_parser = seconds)]
    pub(super) timeout: u64,
}

#[derive(clap::Args)]
pub(crate) struct Once {
    /// Any text; the same command with the same text does nothing a second time
    #[arg(long, value_name = "TEXT")]
    pub(super) idempotency_key: Option<tonic::metadata::AsciiMetadataValue>,
}

#[derive(clap::Args)]
pub(crate) struct ReinstallArgs {
    #[command(flatten)]
    os: OsArgs,
    /// Keeps none of the keys
    #[arg(long)]
    remove_ssh_keys: bool,
    /// Also consents to the pending updates of the host and its DPUs, which `instance show` lists
    #[arg(long)]
    apply_updates: bool,
    #[command(flatten)]
    once: Once,
    #[command(flatten)]
    consent: Consent,
}

impl Batch {
    /// Finds the instance with this name, or those that were created with it, if they are one tenant's.
    pub(crate) async fn named(controller: &mut Controller, name: &str, tenant: &str) -> Result<Self, Failure> {
        let filter = ListServersRequest { name: name.to_owned(), tenant: tenant.to_owned(), ..Default::default() };
        // An empty name, as from an unset variable, would fit all.
        let servers = if filter.name.is_empty() { Vec::new() } else { matching(controller, &filter).await? };
        let first = servers.first().ok_or_else(|| Failure::NotFound(format!("there is no instance `{name}`")))?;
        if let Some(other) = servers.iter().find(|one| one.tenant != first.tenant) {
            return Err(Failure::Usage(format!(
                "{} and {} have instances `{name}`: give --tenant",
                first.tenant, other.tenant
            )));
        }
        // Instances can share a name.
        let mut live = servers.iter().filter(|one| one.state != "terminating" && one.name == name);
        if live.nth(1).is_some() {
            return Err(Failure::Usage(format!(
                "several instances are named `{name}`: use `sitectl instance` with an id"
            )));
        }
        Ok(Self { typed: name.to_owned(), servers })
    }

    /// Finds only the instance with exactly this name or id. The controller refuses the name of several.
    pub(crate) async fn one(controller: &mut Controller, typed: &str, wanted: ServerRef) -> Result<Self, Failure> {
        let server = controller.site.get_server(wanted).await.map_err(controller.failure())?.into_inner();
        Ok(Self { typed: typed.to_owned(), servers: vec![server] })
    }

    pub(crate) async fn stop(
        mut self,
        controller: &mut Controller,
        graceful: Graceful,
        consent: Consent,
        wait: Wait,
    ) -> Result<Vec<Server>, Failure> {
        self.leave_out_released();
        let grace_period_seconds = graceful.seconds();
        let does = if grace_period_seconds.is_some() { "shuts down" } else { "cuts the power of" };
        self.confirm(controller, consent, does, "").await?;
        for server in &mut self.servers {
            let answer = if grace_period_seconds.is_some() {
                let ServerRef { server, tenant } = reference(server);
                controller.site.shut_down_server(ShutDownServerRequest { server, tenant, grace_period_seconds }).await
            } else {
                controller.site.stop_server(reference(server)).await
            };
            *server = answer.map_err(controller.failure())?.into_inner();
        }
        wait.until(controller, self.servers, "stopped").await
    }

    pub(crate) async fn start(mut self, controller: &mut Controller, wait: Wait) -> Result<Vec<Server>, Failure> {
        self.leave_out_released();
        for server in &mut self.servers {
            *server = controller.site.start_server(reference(server)).await.map_err(controller.failure())?.into_inner();
        }
        wait.until(controller, self.servers, "ready").await
    }

    pub(crate) async fn restart(
        mut self,
        controller: &mut Controller,
        once: &Once,
        consent: Consent,
        wait: Wait,
    ) -> Result<Vec<Server>, Failure> {
        self.leave_out_released();
        self.confirm(controller, consent, "resets", "").await?;
        for server in &mut self.servers {
            let request = once.request(reference(server));
            *server = controller.site.restart_server(request).await.map_err(controller.failure())?.into_inner();
        }
        wait.until(controller, self.servers, "ready").await
    }

    pub(crate) async fn reinstall(
        mut self,
        controller: &mut Controller,
        options: &ReinstallArgs,
        wait: Wait,
    ) -> Result<Vec<Server>, Failure> {
        self.leave_out_released();
        let tenant = self.servers.first().map(|server| server.tenant.clone()).unwrap_or_default();
        let mut system = options.os.read(controller, &tenant).await?;
        system.wanted.remove_ssh_keys = options.remove_ssh_keys;
        check_unprotected(&self.servers)?;
        self.confirm(controller, options.consent, "overwrites the system disks of", "").await?;
        for server in &mut self.servers {
            *server = reinstall(controller, reference(server), &system, options.apply_updates, &options.once).await?;
        }
        wait.until(controller, self.servers, "ready").await
    }

    /// With a `fault`, the hosts are given back as broken. Returns the command's answer.
    pub(crate) async fn delete(
        mut self,
        controller: &mut Controller,
        fault: Option<&str>,
        consent: Consent,
        wait: Wait,
        format: Format,
    ) -> Result<String, Failure> {
        self.leave_out_released();
        check_unprotected(&self.servers)?;
        self.confirm(controller, consent, "deletes", ", and wipes their disks").await?;
        for server in &self.servers {
            match release(controller, server, fault).await {
                Ok(()) | Err(Failure::NotFound(_)) => {}
                Err(failure) => return Err(failure),
            }
        }
        wait.until(controller, self.servers.clone(), "terminated").await?;
        let said = if wait.wait { "is deleted" } else { "is being deleted" };
        let lines = Vec::from_iter(self.servers.iter().map(|one| format!("{} {said}", one.name)));
        format.answer(&self.servers, |_| lines.join("\n"))
    }

    /// Leaves out the instances that are being released, unless all are.
    fn leave_out_released(&mut self) {
        if self.servers.iter().any(|server| server.state != "terminating") {
            self.servers.retain(|server| server.state != "terminating");
        }
    }

    /// Asks on a terminal, with what is done before and after the instances' names.
    async fn confirm(
        &self,
        controller: &mut Controller,
        consent: Consent,
        does: &str,
        and: &str,
    ) -> Result<(), Failure> {
        if !consent.is_needed() {
            return Ok(());
        }
        let Some(first) = self.servers.first() else { return Ok(()) };
        let names =
            self.servers.iter().map(|one| if one.name.is_empty() { one.id.as_str() } else { one.name.as_str() });
        let warning = format!("this {does} {} of tenant {}{and}", Vec::from_iter(names).join(", "), first.tenant);
        ask(controller, types::one_line(&warning), &self.typed).await
    }
}

pub(super) async fn reinstall(
    controller: &mut Controller,
    ServerRef { server, tenant }: ServerRef,
    system: &System,
    apply_updates: bool,
    once: &Once,
) -> Result<Server, Failure> {
    let ServerSystem { image, ssh_keys, remove_ssh_keys, user_data, install } = system.wanted.clone();
    if install.is_some() || apply_updates {
        controller.require_server_options().await?;
    }
    let message = ReinstallServerRequest {
        server,
        tenant,
        version: String::new(),
        image,
        ssh_keys,
        remove_ssh_keys,
        user_data,
        install,
        apply_updates,
    };
    let response = controller.site.reinstall_server(once.request(message)).await.map_err(controller.failure())?;
    Ok(heeded_except(response, &system.shown_doubts))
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
    let Some(Server { name, id, .. }) = servers.iter().find(|server| server.protected) else { return Ok(()) };
    Err(protected_refusal(name, id))
}

/// Says how to end the protection of an instance, which may have no name.
pub(super) fn protected_refusal(name: &str, id: &str) -> Failure {
    let name = if name.is_empty() { id } else { name };
    Failure::Refused(format!("{name} is protected: first run `sitectl instance update {name} --protected false`"))
}

impl Once {
    /// Returns a key that no request has had, so that the work begins anew even if the same is under way.
    pub(super) fn fresh() -> Self {
        Self { idempotency_key: fleet::InstanceId::random().to_string().parse().ok() }
    }

    fn request<T>(&self, message: T) -> tonic::Request<T> {
        let mut request = tonic::Request::new(message);
        if let Some(key) = &self.idempotency_key {
            request.metadata_mut().insert(proto::IDEMPOTENCY_KEY, key.clone());
        }
        request
    }
}

fn reference(server: &Server) -> ServerRef {
    ServerRef { server: server.id.clone(), tenant: server.tenant.clone() }
}

pub(crate) async fn matching(controller: &mut Controller, filter: &ListServersRequest) -> Result<Vec<Server>, Failure> {
    let failure = controller.failure();
    let pages = all_pages(async |page_token| {
        let page =
            controller.site.list_servers(ListServersRequest { page_token, ..filter.clone() }).await?.into_inner();
        Ok((page.servers, page.next_page_token))
    });
    pages.await.map_err(failure)
}

/// Returns the details of an instance that has left the list, which say if the site has refused it.
async fn why_gone(controller: &mut Controller, server: &Server) -> String {
    let id = proto::common::InstanceId { value: server.id.clone() };
    let found = super::lookup::by_id(controller, &id).await.ok().flatten();
    found.as_ref().map(super::view::details_of).unwrap_or_default()
}

impl Wait {
    /// Servers of one tenant once all are in a state, if the option asks for that. One that is gone is `terminated`.
    pub(super) async fn until(
        self,
        controller: &mut Controller,
        servers: Vec<Server>,
        state: &str,
    ) -> Result<Vec<Server>, Failure> {
        const PAUSE: Duration = Duration::from_millis(500);
        if !self.wait {
            return Ok(servers);
        }
        let Some(first) = servers.first() else { return Ok(servers) };
        let filter = ListServersRequest { tenant: first.tenant.clone(), ..Default::default() };
        let began = Instant::now();
        let mut line = LiveLine::default();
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
            let details =
                if late.state == "terminated" { why_gone(controller, late).await } else { late.details.clone() };
            let news = format!("{} is {}: {details}", late.name, late.state);
            let news = news.trim_end_matches(": ");
            if is_lost(&late) || began.elapsed().as_secs() >= self.timeout {
                return Err(Failure::Refused(format!("after {}, {news}", span(began.elapsed()))));
            }
            line.set(&span(began.elapsed()), news);
            tokio::time::sleep(PAUSE).await;
        }
    }
}
