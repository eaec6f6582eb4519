//! The site's rules have steps of their own, for which a service takes work orders. No host passes them undone.

use std::time::Duration;

use anyhow::Result;
use async_trait::async_trait;
use proto::site::{
    ListWorkRequest, TakeWorkRequest, WorkDone, WorkFailed, WorkReport, site_server::Site as _, work_report::Report,
};
use tonic::Request;

use super::{
    events::site_steps::SiteStepsEvent,
    scene::{Kind, Trouble, from_to},
    shown::Shown,
    tenants::ask,
    topic::Topic,
};
use crate::{site::Site, violation::Check};

const TROUBLES: &[Kind<Trouble>] = &[
    Kind::new(2, |_| from_to(SiteStepsEvent::Outage { secs: 900 }, SiteStepsEvent::Outage { secs: 0 })),
    Kind::new(1, |_| from_to(SiteStepsEvent::FailOnce, SiteStepsEvent::Outage { secs: 0 })),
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
        }
        Ok(())
    }
}

pub(super) fn happen(site: &mut Site, event: &SiteStepsEvent) {
    let service = &mut site.world.site_steps;
    match *event {
        SiteStepsEvent::Outage { secs } => service.down_until = site.clock.elapsed() + Duration::from_secs(secs.into()),
        SiteStepsEvent::FailOnce => service.fails_once = true,
    }
}

/// The service takes the orders that are on offer for a host, and reports each.
async fn do_work(site: &mut Site, at: usize) -> Result<()> {
    let operators = site.controller.operators.clone();
    let request = Request::new(ListWorkRequest { host: site.hosts[at].name.clone(), ..Default::default() });
    let listed = site.watch(operators.list_work(request)).await?.into_inner().orders;
    for order in listed.into_iter().filter(|order| order.action.starts_with("site.") && order.status == "offered") {
        let what = format!("{} of {}", order.action, order.host);
        let request = Request::new(TakeWorkRequest { order: order.id, holder: "billing".to_owned(), lease_seconds: 0 });
        let Some(taken) = ask(site, &format!("a service takes {what}"), operators.take_work(request)).await? else {
            continue;
        };
        let report = if std::mem::take(&mut site.world.site_steps.fails_once) {
            Report::Failed(WorkFailed { reason: "no answer".to_owned() })
        } else {
            note_done(site, at, &order.action);
            Report::Done(WorkDone::default())
        };
        let report = WorkReport { order: taken.id, lease: taken.lease, report: Some(report) };
        ask(site, &format!("the service reports {what}"), operators.report_work(Request::new(report))).await?;
    }
    Ok(())
}

fn note_done(site: &mut Site, at: usize, action: &str) {
    site.count("site steps done");
    let service = &mut site.world.site_steps;
    if action == "site.approve" {
        let instance = site.truth.host(&site.hosts[at].id).and_then(|record| record.instance.as_ref());
        service.approved.extend(instance.map(|instance| instance.id.to_string()));
    } else {
        service.archived.extend(site.careless.as_ref().and_then(|careless| careless.writers.get(&at)).cloned());
    }
}
