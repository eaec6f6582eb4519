//! The site's rules have steps of their own, for which a service takes work orders. No host passes them undone.

use std::time::Duration;

use anyhow::Result;
use async_trait::async_trait;
use proto::site::{
    HostRequest, ListWorkRequest, PassStepRequest, TakeWorkRequest, WorkDone, WorkFailed, WorkOrder, WorkRefused,
    WorkReport, site_server::Site as _, work_report::Report,
};
use tonic::Request;

use super::{
    events::site_steps::SiteStepsEvent,
    scene::{Kind, Trouble, from_to},
    shown::Shown,
    tenants::ask,
    topic::Topic,
};
use crate::{site::Site, violation::Check, world::site_steps::Answer};

const APPROVE: &str = "site.approve";
const ARCHIVE: &str = "site.archive";

const TROUBLES: &[Kind<Trouble>] = &[
    Kind::new(2, |_| from_to(SiteStepsEvent::Outage { secs: 900 }, SiteStepsEvent::Outage { secs: 0 })),
    Kind::new(1, |_| from_to(SiteStepsEvent::FailOnce, SiteStepsEvent::Outage { secs: 0 })),
    Kind::new(2, |_| from_to(SiteStepsEvent::RefuseOnce, SiteStepsEvent::Outage { secs: 0 })),
    Kind::new(1, |_| from_to(SiteStepsEvent::PassOnce, SiteStepsEvent::Outage { secs: 0 })),
];

pub(super) struct SiteSteps;

#[async_trait(?Send)]
impl Topic for SiteSteps {
    fn name(&self) -> &'static str {
        "site_steps"
    }

    fn troubles(&self) -> &'static [Kind<Trouble>] {
        TROUBLES
    }

    async fn tick(&self, site: &mut Site) -> Result<()> {
        if site.controller.database.is_killed() || site.clock.elapsed() < site.world.site_steps.down_until {
            return Ok(());
        }
        for at in 0..site.hosts.len() {
            let mut orders = site.truth.host(&site.hosts[at].id).into_iter().flat_map(|record| &record.work);
            if orders.any(|order| order.line.name.starts_with("site.")) {
                do_work(site, at).await?;
            } else if is_refused(site, at) {
                retry(site, at).await?;
            }
        }
        Ok(())
    }

    async fn judge(&self, site: &mut Site, _shown: &Shown) -> Result<()> {
        for at in (0..site.hosts.len()).filter(|at| site.has_steps(*at)) {
            // A tenant's withdrawal of its request comes before the step (docs/site-rules.md).
            let kept =
                site.world.tenants.on_host(at).filter(|server| site.served_instance(at).as_ref() == Some(&server.id));
            if kept.is_some_and(|server| !site.world.site_steps.approved.contains(&server.id)) {
                let text =
                    format!("{} is on a tenant's network before its step `approval` is done", site.hosts[at].name);
                site.violation_on(at, Check::Order, &text);
            }
            if site.served_instance(at).is_some_and(|id| site.world.site_steps.refused.contains(&id)) {
                let text = format!("{} is on the network of a tenant whom its step has refused", site.hosts[at].name);
                site.violation_on(at, Check::Order, &text);
            }
        }
        Ok(())
    }
}

pub(super) fn happen(site: &mut Site, event: &SiteStepsEvent) {
    let service = &mut site.world.site_steps;
    match *event {
        SiteStepsEvent::Outage { secs } => service.down_until = site.clock.elapsed() + Duration::from_secs(secs.into()),
        SiteStepsEvent::FailOnce => service.next_answer = Answer::Failed,
        SiteStepsEvent::RefuseOnce => service.next_answer = Answer::Refused,
        SiteStepsEvent::PassOnce => service.next_answer = Answer::Passed,
    }
}

/// The service takes the orders that are on offer for a host, and reports each.
async fn do_work(site: &mut Site, at: usize) -> Result<()> {
    let operators = site.controller.operators.clone();
    let request = Request::new(ListWorkRequest { host: site.hosts[at].name.clone(), ..Default::default() });
    let listed = site.watch(operators.list_work(request)).await?.into_inner().orders;
    for order in listed.into_iter().filter(|order| order.action.starts_with("site.") && order.status == "offered") {
        let concerns_tenant = [APPROVE, ARCHIVE].contains(&order.action.as_str());
        let answer =
            if concerns_tenant { std::mem::take(&mut site.world.site_steps.next_answer) } else { Answer::Done };
        if answer == Answer::Passed {
            return pass_step(site, at, &order).await;
        }
        let what = format!("{} of {}", order.action, order.host);
        let request = Request::new(TakeWorkRequest { order: order.id, holder: "billing".to_owned(), lease_seconds: 0 });
        let Some(taken) = ask(site, &format!("a service takes {what}"), operators.take_work(request)).await? else {
            continue;
        };
        let instance = instance_of(site, at);
        let report = match answer {
            Answer::Failed => Report::Failed(WorkFailed { reason: "no answer".to_owned() }),
            Answer::Refused => {
                // The tenant leaves even if the report is lost.
                site.careless.iter_mut().zip(&instance).for_each(|(careless, id)| careless.give_up(id));
                site.world.tenants.servers.retain(|server| server.at != at);
                Report::Refused(WorkRefused { reason: "no credit".to_owned() })
            }
            Answer::Done | Answer::Passed => {
                note_done(site, at, &order.action);
                Report::Done(WorkDone::default())
            }
        };
        let report = WorkReport { order: taken.id, lease: taken.lease, report: Some(report) };
        let reporting = operators.report_work(Request::new(report));
        if ask(site, &format!("the service reports {what}"), reporting).await?.is_some() && answer == Answer::Refused {
            site.count("site steps refused");
            site.world.site_steps.refused.extend(instance);
        }
    }
    Ok(())
}

async fn pass_step(site: &mut Site, at: usize, order: &WorkOrder) -> Result<()> {
    let operators = site.controller.operators.clone();
    let step = if order.action == APPROVE { "approval" } else { "archive" };
    note_done(site, at, &order.action);
    let request = Request::new(PassStepRequest { host: order.host.clone(), step: step.to_owned(), erase: true });
    let what = format!("an operator passes the step {step} of {}", order.host);
    if ask(site, &what, operators.pass_step(request)).await?.is_some() {
        site.count("site steps passed");
    }
    Ok(())
}

/// True if the host waits for an operator after a refusal.
fn is_refused(site: &Site, at: usize) -> bool {
    site.truth.host(&site.hosts[at].id).is_some_and(|record| {
        let has_failed = record.life.failure.as_ref().is_some_and(|failure| failure.cause == "StepRefused");
        record.request(fleet::RequestKind::Retry).is_none()
            && (has_failed || record.life.outcome.reason.contains("is refused: `sitectl host retry`"))
    })
}

async fn retry(site: &mut Site, at: usize) -> Result<()> {
    let operators = site.controller.operators.clone();
    let host = site.hosts[at].name.clone();
    let what = format!("an operator has the refused step of {host} asked again");
    let request = Request::new(HostRequest { host, kind: "retry".to_owned(), ..Default::default() });
    ask(site, &what, operators.request_host(request)).await.map(drop)
}

fn instance_of(site: &Site, at: usize) -> Option<String> {
    Some(site.truth.host(&site.hosts[at].id)?.instance.as_ref()?.id.to_string())
}

fn note_done(site: &mut Site, at: usize, action: &str) {
    site.count("site steps done");
    let instance = instance_of(site, at);
    let service = &mut site.world.site_steps;
    match action {
        APPROVE => service.approved.extend(instance),
        ARCHIVE => {
            service.archived.extend(site.careless.as_ref().and_then(|careless| careless.writers.get(&at)).cloned())
        }
        "site.inspect" => site.count("periodic steps done"),
        _ => site.count("tickets for stuck hosts"),
    }
}
