//! An operator who reads the alerts, and after a while does what their runbooks say.

use std::{collections::BTreeMap, time::Duration};

use anyhow::Result;
use proto::site::{HostRef, site_server::Site as _};
use tonic::Request;

use super::{
    hardware::KEPT_OFF,
    refusals::{Refusals, listen},
    shown::Shown,
    topics::TOPICS,
};
use crate::site::Site;

/// The operator acts on an alert that has lasted for this long, and again at this interval.
const DELAY: Duration = Duration::from_secs(10 * 60);

#[derive(Debug, Default)]
struct OpenAlert {
    waited: Duration,
    was_followed: bool,
}

/// The operator's list of alerts, by the index of their host and their name.
#[derive(Debug, Default)]
pub(super) struct Operator(BTreeMap<(usize, String), OpenAlert>);

impl Operator {
    /// Reads the alerts, a time after the last look, and acts on those that are due.
    pub(super) async fn look(
        &mut self,
        site: &mut Site,
        shown: &Shown,
        since_last: Duration,
        refusals: &mut Refusals,
    ) -> Result<()> {
        let mut former = std::mem::take(&mut self.0);
        for (at, host) in shown.hosts.iter().enumerate() {
            let Some(host) = host else { continue };
            let kept_off = (host.summary.wanted_off_by == "operator").then(|| KEPT_OFF.to_owned());
            for name in host.summary.alerts.iter().chain(&host.summary.troubles).chain(&kept_off) {
                let key = (at, name.clone());
                let mut alert = former.remove(&key).unwrap_or_default();
                alert.waited += since_last;
                if alert.waited >= DELAY {
                    listen(site);
                    follow_runbook(site, shown, at, name).await?;
                    refusals.judge_steps(site, &format!("the runbook of `{name}`"));
                    alert = OpenAlert { waited: Duration::ZERO, was_followed: true };
                }
                self.0.insert(key, alert);
            }
        }
        Ok(())
    }

    /// Names an alert on which the operator has yet to act.
    pub(super) fn open_alert(&self, site: &Site) -> Option<String> {
        let ((at, name), _) = self.0.iter().find(|(_, alert)| !alert.was_followed)?;
        Some(format!("{name} of {}", site.hosts[*at].name))
    }
}

async fn follow_runbook(site: &mut Site, shown: &Shown, at: usize, alert: &str) -> Result<()> {
    for topic in TOPICS {
        if topic.follow_runbook(site, shown, at, alert).await? {
            site.count("runbooks followed");
            return Ok(());
        }
    }
    // These steps are those of docs/stuck-host.md.
    match alert {
        "needs_operator" => site.ask_for(at, "retry").await,
        "error" => {
            let host = site.hosts[at].name.clone();
            let what = format!("an operator has the BMC of {host} tried again");
            let operators = site.controller.operators.clone();
            site.request(&what, async move { operators.retry_bmc_actions(Request::new(HostRef { host })).await }).await
        }
        _ => Ok(()),
    }
}
