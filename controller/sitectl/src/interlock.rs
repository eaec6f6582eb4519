//! `sitectl interlock`: the hosts that interlocks hold, and how they go on.

use std::time::{Duration, SystemTime};

use proto::site::{
    DeclareNewSiteRequest, HeldHost, HostRef, Interlocks, ListHeldHostsRequest, ListInterlocksRequest,
    PassInterlockRequest, ResumeInterruptionsRequest,
};
use types::one_line;

use crate::{
    connect::{Controller, all_pages},
    failure::Failure,
    filter::HostFilter,
    output::{Format, Listing, ago, span},
    terminal,
};

#[derive(clap::Subcommand)]
pub(crate) enum InterlockCommand {
    /// Lists the held hosts, and what the rules have used of their budgets
    #[command(after_help = "Example:\n  sitectl interlock list")]
    List(HostFilter),
    /// Lets a held host through once
    #[command(after_help = "Example:\n  sitectl interlock pass host-1 wipe --reason 'the disk is new'")]
    Pass {
        /// The host, by machine id or name
        host: String,
        /// The interlock that holds it
        #[arg(value_parser = Vec::from_iter(app::Interlock::all().map(app::Interlock::name)))]
        interlock: String,
        /// Does not ask on a terminal
        #[arg(long)]
        yes: bool,
    },
    /// Puts a tenant's host that wrong rules have moved away back into the state in which the tenant had it
    #[command(after_help = "Example:\n  sitectl interlock return host-1")]
    Return {
        /// The host, by machine id or name
        host: String,
    },
    /// Gives the rules a new budget of interruptions or retirements, after they have been stopped
    #[command(after_help = "Example:\n  sitectl interlock resume --reason 'the rule is mended'")]
    Resume {
        /// Does not ask on a terminal
        #[arg(long)]
        yes: bool,
    },
    /// Declares that a database which began empty belongs to a new site, and has lost no tenants
    #[command(after_help = "Example:\n  sitectl interlock new-site")]
    NewSite {
        /// Does not ask on a terminal
        #[arg(long)]
        yes: bool,
    },
}

pub(crate) async fn run(
    command: InterlockCommand,
    mut controller: Controller,
    format: Format,
) -> Result<String, Failure> {
    let failure = controller.failure();
    let asks = |yes: bool| !yes && terminal::is_interactive();
    match command {
        InterlockCommand::List(filter) => {
            let mut site = list(&mut controller).await?;
            if filter.is_set() || matches!(format, Format::Name | Format::Csv) {
                read_remaining_hosts(&mut controller, &mut site).await?;
                filter.retain(&mut controller, &mut site.hosts, |held| &held.host).await?;
            }
            format.list(&site, overview(&site))
        }
        InterlockCommand::Pass { host, interlock, yes } => {
            let mut request = PassInterlockRequest { host, interlock, action: String::new() };
            if asks(yes) {
                let host = HostRef { host: request.host.clone() };
                let explained = controller.site.explain_host(host).await.map_err(&failure)?.into_inner();
                let held = explained.held.filter(|held| held.interlock == request.interlock).ok_or_else(|| {
                    Failure::Refused(format!("the interlock `{}` does not hold {}", request.interlock, explained.host))
                })?;
                let reason = one_line(&held.reason);
                let warning = format!("{reason}\nThis lets {} happen to {}", held.action, whose(&held));
                terminal::confirm(&warning, &held.host)?;
                (request.host, request.action) = (explained.machine_id, held.action);
            }
            let held = controller.site.pass_interlock(request).await.map_err(failure)?.into_inner();
            format.answer(&held, |held| {
                if held.action == proto::ALL_DECISIONS {
                    format!("the record is set aside, and open requests go on for {}", whose(held))
                } else {
                    format!("{} may happen to {}", held.action, whose(held))
                }
            })
        }
        InterlockCommand::Return { host } => {
            let request = HostRef { host };
            controller.site.return_host(request.clone()).await.map_err(failure)?;
            format.answer(&request, |request| format!("{} goes back to its tenant", one_line(&request.host)))
        }
        InterlockCommand::Resume { yes } => {
            let site = list(&mut controller).await?;
            let mut warnings = Vec::new();
            warnings.extend(resume_warning(&site, "budget", "interrupt", site.max_interruptions));
            warnings.extend(resume_warning(&site, "fleet", "retire", site.max_retirements));
            if asks(yes) && !warnings.is_empty() {
                terminal::confirm(&warnings.join("\n"), "resume")?;
            }
            let request = ResumeInterruptionsRequest {};
            controller.site.resume_interruptions(request).await.map_err(failure)?;
            format.answer(&request, |_| format!("the rules have a new budget of {}", stopped(&site)))
        }
        InterlockCommand::NewSite { yes } => {
            if asks(yes) {
                let warning = "If this site has lost its database, hosts whose DPUs are not reporting are then erased \
                               under their tenants";
                terminal::confirm(warning, "new")?;
            }
            let request = DeclareNewSiteRequest {};
            controller.site.declare_new_site(request).await.map_err(failure)?;
            format.answer(&request, |_| "the site is declared new".to_owned())
        }
    }
}

async fn list(controller: &mut Controller) -> Result<Interlocks, Failure> {
    let failure = controller.failure();
    Ok(controller.site.list_interlocks(ListInterlocksRequest {}).await.map_err(failure)?.into_inner())
}

/// Completes an overview, which has only the first page of the held hosts.
async fn read_remaining_hosts(controller: &mut Controller, site: &mut Interlocks) -> Result<(), Failure> {
    if site.hosts.len() < site.held_hosts as usize {
        let pages = all_pages(async |page_token| {
            let request = ListHeldHostsRequest { page_token, ..Default::default() };
            let page = controller.site.list_held_hosts(request).await?.into_inner();
            Ok((page.hosts, page.next_page_token))
        });
        site.hosts = pages.await.map_err(controller.failure())?;
    }
    Ok(())
}

/// Says what a new budget does to the hosts that an interlock holds, if it holds any.
fn resume_warning(site: &Interlocks, interlock: &str, verb: &str, budget: u32) -> Option<String> {
    let next: Vec<_> = site.hosts.iter().filter(|held| held.interlock == interlock).map(whose).collect();
    if next.is_empty() {
        return None;
    }
    Some(format!("The rules then {verb} up to {budget} of\n  {}", next.join("\n  ")))
}

/// Names what a resume lets go on.
fn stopped(site: &Interlocks) -> &'static str {
    if site.retirements_stopped_at.is_empty() {
        "interruptions"
    } else if site.stopped_at.is_empty() {
        "retirements"
    } else {
        "interruptions and retirements"
    }
}

/// A held host with its instance and tenant.
fn whose(held: &HeldHost) -> String {
    let instance = if held.instance_name.is_empty() { &held.instance_id } else { &held.instance_name };
    one_line(&match held.instance_id.as_str() {
        "" => held.host.clone(),
        _ => format!("{}, with instance {instance} of {}", held.host, held.tenant),
    })
}

fn overview(site: &Interlocks) -> Listing {
    let now = SystemTime::now();
    let row = |held: &HeldHost| {
        let HeldHost { host, interlock, action, since, state, tenant, .. } = held.clone();
        [host, interlock, action, one_line(&tenant), ago(&since, now), state]
    };
    let head = ["HOST", "INTERLOCK", "HOLDS", "TENANT", "SINCE", "STATE"];
    let none = if site.held_hosts == 0 { "no host is held" } else { "no held host matches" };
    let mut listing = Listing::new(head, site.hosts.iter().map(row).collect(), none);
    if !site.hosts.is_empty() {
        listing.note(&format!("\n{} held; `sitectl host explain HOST` says why, and how it goes on", site.held_hosts));
    }
    let (used, budget) = (site.interruptions, site.max_interruptions);
    let window = span(Duration::from_secs(site.window_seconds));
    listing.note(&format!("interruptions that nobody has requested: {used} of {budget} within {window}"));
    if !site.stopped_at.is_empty() {
        listing.note(&format!("they were stopped {}, until `sitectl interlock resume`", ago(&site.stopped_at, now)));
    }
    listing.note(&format!(
        "retirements that nobody has requested: {} of {} within {window}",
        site.retirements, site.max_retirements
    ));
    if !site.retirements_stopped_at.is_empty() {
        let since = ago(&site.retirements_stopped_at, now);
        listing.note(&format!("they were stopped {since}, until `sitectl interlock resume`"));
    }
    if site.undeclared {
        listing.note("the database began empty; if the site is new, say so: `sitectl interlock new-site`");
    }
    listing
}
