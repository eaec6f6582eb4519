//! Three tenants rent servers through their own API, and the judge holds `ready` and `reach` against the machines.
//!
//! ```text
//! kinds                         lists what can happen
//! effects                       carries an event out
//! servers, networks, operator   the calls for that
//! vpc_changes                   name servers and further prefixes, with their check
//! ready, traffic                the checks
//! trespasses, overreach         requests that have to be refused
//! public_addresses, tokens      their calls and their checks
//! reservations                  the same
//! belongings                    labels, names, bills and audit events, with their checks
//! flow                          follows one packet through groups and DPUs
//! calls                         binds a call to a tenant, and shows tenants their servers
//! ```

mod belongings;
mod calls;
mod effects;
mod flow;
mod kinds;
mod networks;
mod operator;
mod overreach;
mod public_addresses;
mod ready;
mod reservations;
mod servers;
mod tokens;
mod traffic;
mod trespasses;
mod vpc_changes;

use std::time::Duration;

use anyhow::Result;
use async_trait::async_trait;

pub(super) use self::{
    calls::{as_tenant, ask, look},
    effects::happen,
    kinds::{creation, settle},
    ready::{NOTICE_GRACE, circumstances},
    servers::{expect_power, forget_power_orders},
};
use crate::{
    site::Site,
    tenants::TENANTS,
    world::tenants::Freshness,
    year::{
        events::tenants::FIRST_VPC,
        scene::{Kind, Request, Trouble},
        shown::Shown,
        topic::{Defect, Topic},
    },
};

pub(super) use servers::GRACE_PERIOD_SECONDS;

/// Tenants and operators read what the site has of theirs, after a restore or an adoption.
pub(super) async fn read_back(site: &mut Site) -> Result<()> {
    operator::read_quarantines_back(site).await;
    networks::read_back(site).await?;
    look(site).await
}

pub(super) struct Tenants;

#[async_trait(?Send)]
impl Topic for Tenants {
    fn name(&self) -> &'static str {
        "tenants"
    }

    async fn found(&self, site: &mut Site) -> Result<()> {
        operator::admit_tenants(site).await?;
        for tenant in TENANTS {
            networks::create_vpc(site, tenant, FIRST_VPC, false).await?;
        }
        Ok(())
    }

    /// A restore loses the changes since its backup, as docs/recovery.md says. So everybody reads what the site has now,
    /// and the operator repairs the faults whose reports may be lost.
    async fn after_restore(&self, site: &mut Site) -> Result<()> {
        site.world.tenants.last_look = Freshness::default();
        site.world.tenants.last_probes = Freshness::default();
        site.world.tenants.reported_broken.clear();
        site.world.tenants.new_nameservers.clear();
        servers::forget_open_requests(site);
        read_back(site).await
    }

    fn troubles(&self) -> &'static [Kind<Trouble>] {
        kinds::TROUBLES
    }

    fn requests(&self) -> &'static [Kind<Request>] {
        kinds::REQUESTS
    }

    async fn tick(&self, site: &mut Site) -> Result<()> {
        // The deletion of a host ends its quarantine, and what tenants have reported of it.
        let is_known = |at: &usize| site.truth.host(&site.hosts[*at].id).is_some();
        site.world.tenants.quarantined.retain(is_known);
        site.world.tenants.reported_broken.retain(is_known);
        servers::clean_up(site).await
    }

    async fn judge(&self, site: &mut Site, _shown: &Shown) -> Result<()> {
        look(site).await?;
        ready::judge(site);
        belongings::judge(site);
        operator::judge_quarantines(site);
        vpc_changes::judge(site);
        tokens::judge(site);
        public_addresses::judge(site).await?;
        traffic::judge(site).await
    }

    fn unrest(&self, site: &Site) -> Option<String> {
        let server = site.world.tenants.servers.iter().find(|server| {
            server.shown.state == "provisioning" || ["starting", "stopping"].contains(&server.shown.power.as_str())
        })?;
        let shown = &server.shown;
        Some(format!("{} stays `{}`, with power `{}`: {}", server.title(), shown.state, shown.power, shown.details))
    }

    fn defects(&self, site: &Site, at: usize) -> Vec<Defect> {
        // The site is told of both, so it needs no time to notice them.
        let defect = |kind, text: &str| Defect { kind, text: text.into(), grace: Duration::ZERO, needs_repair: true };
        let mut defects = Vec::new();
        if site.world.tenants.quarantined.contains(&at) {
            defects.push(defect("quarantine", "an operator has quarantined it"));
        }
        if site.world.tenants.reported_broken.contains(&at) {
            defects.push(defect("reported fault", "a tenant has given it back as broken, and nobody has repaired it"));
        }
        defects
    }

    async fn follow_runbook(&self, site: &mut Site, _shown: &Shown, at: usize, alert: &str) -> Result<bool> {
        match alert {
            "Quarantine" if !site.world.recovery.quarantined_hosts.contains(&at) => {
                // The controller's own quarantine ends by itself.
                if site.truth.host(&site.hosts[at].id).is_some_and(|record| record.host.quarantine.is_some()) {
                    operator::end_quarantine(site, at).await?;
                }
            }
            "TenantReportedIssue" => operator::repair_reported_fault(site, at).await?,
            _ => return Ok(false),
        }
        Ok(true)
    }
}
