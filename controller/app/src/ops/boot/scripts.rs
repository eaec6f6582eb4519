//! Gives hosts their iPXE scripts, records that they have asked, and enrols their discovery images.
//!
//! A host has at most one token and one certificate of an image. Each script replaces the token, each enrolment the
//! certificate. Neither is valid while a tenant has the host, and the release removes both.

use std::{net::IpAddr, time::Duration};

use fleet::{
    AddressPool, Finding, FindingId, HostRecord, SiteCache,
    boot::{BootRecord, OFFERED, RUNNING, Running},
};
use proto::MachineId;
use rules::BootTarget;
use store::EnrolmentToken;
use tracing::{debug, info};
use types::Timestamp;

use super::without_dpus::nobody;
use crate::{
    boot::{BootScript, BootService, Plan, Request, Route, ScriptError, has_no_tenant, plan},
    interlocks::{Intent, OperatorPass},
    ops::{
        caller::{Caller, Permission},
        context::Operations,
        error::OpError,
    },
    rule_packs::ActiveRules,
};

/// Long enough for the image's download while a whole site boots.
const TOKEN_VALIDITY: Duration = Duration::from_secs(3600);

/// A request that repeats the last one within this time is not recorded, so that no host can keep the database busy.
const REPEAT_INTERVAL: Duration = Duration::from_secs(60);

impl Operations {
    /// The script for whoever connects from an address. Only the address identifies the client.
    pub async fn boot_script_by_address(&self, from: IpAddr) -> Result<BootScript, OpError> {
        let service = self.required_boot_service()?;
        let site = self.store.cached().await?;
        let from = from.to_canonical();
        // A lost instance behind a fenced DPU may have the same address. Only the DPU knows whose request it is then.
        let is_ambiguous = |record: &HostRecord| {
            self.permitted_boot(record) == Ok(Some(BootTarget::Discovery)) && !site.hosts_with_fenced_dpus().is_empty()
        };
        if let Some((record, route)) = client_at(&site, from) {
            if route == Route::InstanceAddress && is_ambiguous(&record) {
                return Ok(BootScript { target: None, text: service.dpu_script(false).map_err(script_error)? });
            }
            return self.boot_script(&nobody(), &record, route).await;
        }
        let text = match self.host_without_dpus_at(&site, from) {
            Some(record) => {
                let script = self.boot_script(&nobody(), &record, Route::Lease).await?;
                return Ok(BootScript {
                    target: script.target,
                    text: self.hand_out(&nobody(), &record, script).await?,
                });
            }
            None if self.awaits_lease(from) => service.wait_script("no lease of this address is known yet"),
            None => service.dpu_script(false),
        };
        Ok(BootScript { target: None, text: text.map_err(script_error)? })
    }

    /// The script for the host of a DPU, which relays it. It never has a token.
    pub async fn boot_script_by_dpu(&self, caller: &Caller, dpu: &MachineId) -> Result<BootScript, OpError> {
        caller.require(Permission::RunDpuAgent)?;
        caller.authorize_for(dpu)?;
        let record = self.store.cached().await?.current(dpu).filter(|record| record.dpu(dpu).is_some());
        let record = record.ok_or_else(|| OpError::FailedPrecondition(format!("the site knows no DPU {dpu}")))?;
        self.boot_script(caller, &record, Route::Dpu).await
    }

    /// Uses a host's token up for the certificate that `issue` makes and returns with its serial number. The token stays
    /// valid if that fails. `from` is the client's address.
    pub async fn enrol_image<T>(
        &self,
        caller: &Caller,
        host: &MachineId,
        token: &EnrolmentToken,
        from: &str,
        issue: impl FnOnce(Timestamp) -> Result<(T, String), OpError>,
    ) -> Result<T, OpError> {
        caller.require(Permission::GetCertificate)?;
        let now = Timestamp::now();
        // Anybody can call, so only a client with a valid token may hold up the writers.
        check_token(self.queries.rules(), self.store.cached().await?.host(host).as_deref(), token, now)?;
        let (issued, serial) = issue(now)?;
        let mut tx = self.begin_even_if_paused(caller).await?;
        let record = tx.host_record(host).await?;
        check_token(self.queries.rules(), Some(&record), token, now)?;
        tx.remove_finding(host, FindingId::BOOT_TOKEN).await?;
        tx.put_finding(host, &fleet::boot::IMAGE_CERTIFICATE.finding(&serial, now)).await?;
        // A running boot that cannot be read must not be replaced.
        RUNNING.read(&record)?;
        // Evidence of an earlier boot must not count for this one, also if the site has stopped measuring for a while.
        match OFFERED.read(&record)? {
            Some(offered) => tx.put_finding(host, &RUNNING.finding(&Running::new(offered.value), now)).await?,
            None => tx.remove_finding(host, RUNNING.id()).await.map(drop)?,
        }
        tx.remove_finding(host, OFFERED.id()).await?;
        tx.commit().await?;
        info!(host = %record.host.name, from, "a discovery image has enrolled");
        Ok(issued)
    }

    /// Refuses the certificate of a discovery image unless it is the host's newest, and no tenant has had the host since.
    pub fn check_image_certificate(&self, host: &MachineId, serial: &str) -> Result<(), OpError> {
        let site = self.store.cached_now();
        let site = site.ok_or_else(|| OpError::Unavailable("the site is being read from its database".to_owned()))?;
        let is_current = |record: &HostRecord| {
            has_no_tenant(record, &self.queries.rules().of(record)) && BootRecord::of(record).has_enrolled(serial)
        };
        match site.host(host) {
            Some(record) if is_current(&record) => Ok(()),
            _ => Err(OpError::PermissionDenied(
                "this discovery image's certificate is no longer valid: the host was allocated, deleted or booted again"
                    .to_owned(),
            )),
        }
    }

    pub(in crate::ops) fn required_boot_service(&self) -> Result<&BootService, OpError> {
        let missing = "this controller has no boot service: its configuration has no [boot]";
        self.boot_service().ok_or_else(|| OpError::FailedPrecondition(missing.to_owned()))
    }

    async fn boot_script(&self, caller: &Caller, record: &HostRecord, route: Route) -> Result<BootScript, OpError> {
        let (service, now) = (self.required_boot_service()?, Timestamp::now());
        let choice = self.permitted_boot(record);
        let request = Request {
            route,
            choice: choice.clone().ok().flatten(),
            declares_boots: self.queries.declares_boots(record),
            has_no_tenant: has_no_tenant(record, &self.queries.rules().of(record)),
            paused: self.store.paused_since().is_some(),
            now,
        };
        let plan = match plan(service, record, request) {
            Plan::Wait(_) if choice.is_err() => Plan::Wait("an interlock holds this host"),
            plan => plan,
        };
        let uses_pass = plan == Plan::RelayedImage(BootTarget::Discovery)
            && OperatorPass::given_at(record, Intent::boot(BootTarget::Discovery).name).is_some();
        let token = (plan == Plan::Discovery && service.issues_tokens()).then(EnrolmentToken::random);
        let token_hash = token.as_ref().map(EnrolmentToken::hash);
        let token = token.map(EnrolmentToken::reveal);
        let script = render(service, record, plan, token.as_deref())?;
        let answer = match plan {
            Plan::Wait(reason) | Plan::Leave(reason) => reason,
            _ => request.choice.map(BootTarget::name).unwrap_or_default(),
        };
        let (id, host) = (&record.host.id, &record.host.name);
        if token_hash.is_none() && !uses_pass && is_repeated(record, answer, now) {
            debug!(%host, answer, "a host has asked for its boot script again");
            return Ok(script);
        }
        let mut expected = None;
        if plan == Plan::Discovery && self.queries.switches().measured_boot {
            expected = Some(attestation::expected(&script.text, token.as_deref(), service.served().await));
        }
        let mut tx = self.begin_even_if_paused(caller).await?;
        match expected {
            Some(expected) if token.is_some() => tx.put_finding(id, &OFFERED.finding(&expected, now)).await?,
            // Where images do not enrol, a boot begins with its script.
            Some(expected) => tx.put_finding(id, &RUNNING.finding(&Running::new(expected), now)).await?,
            None => {}
        }
        if let Some(hash) = token_hash {
            // The host can have been allocated since the cache was read.
            if crate::boot::plan(service, &tx.host_record(id).await?, request) != Plan::Discovery {
                return Err(OpError::Unavailable(format!("{host} has just changed: ask again")));
            }
            tx.put_finding(id, &fleet::boot::TOKEN.finding(&hash, now)).await?;
        }
        if uses_pass {
            tx.remove_finding(id, FindingId::PASS).await?;
        }
        tx.put_finding(id, &Finding::new(FindingId::BOOT_REQUEST, answer, now)).await?;
        tx.commit().await?;
        info!(%host, answer, "a host has asked for its boot script");
        Ok(script)
    }
}

/// The host that has an address. Only a primary DPU has a port on the admin network.
fn client_at(site: &SiteCache, from: IpAddr) -> Option<(HostRecord, Route)> {
    let address = site.address(from).filter(|address| address.forgotten_at.is_none())?;
    match address.pool {
        AddressPool::Admin => {
            let dpu: MachineId = address.owner.parse().ok()?;
            let record = site.current(&dpu)?;
            record.dpu(&dpu)?.primary().then_some((record, Route::AdminAddress))
        }
        AddressPool::Instance => Some((site.current(&site.holder_of(from)?.host.id)?, Route::InstanceAddress)),
        _ => None,
    }
}

fn render(
    service: &BootService,
    record: &HostRecord,
    plan: Plan<'_>,
    token: Option<&str>,
) -> Result<BootScript, OpError> {
    let (target, text) = match plan {
        Plan::Discovery => (Some(BootTarget::Discovery), service.discovery_script(record, token)),
        Plan::RelayedImage(target) => (Some(target), service.relayed_image_script(record, target)),
        Plan::TenantScript(script) => (Some(BootTarget::Installer), Ok(script.to_owned())),
        Plan::AskDpu => (None, service.dpu_script(true)),
        Plan::Disk => (Some(BootTarget::Disk), service.disk_script("this host boots from its disk")),
        Plan::Leave(reason) => (None, service.disk_script(reason)),
        Plan::Wait(reason) => (None, service.wait_script(reason)),
    };
    Ok(BootScript { target, text: text.map_err(script_error)? })
}

/// Whether the host got the same answer a moment ago, and has neither been restarted nor reported a boot since.
fn is_repeated(record: &HostRecord, answer: &str, now: Timestamp) -> bool {
    let host = &record.host.id;
    let booted = record.started_at().max(record.booted_at());
    record
        .finding(host, FindingId::BOOT_REQUEST)
        .is_some_and(|last| last.value == answer && Some(last.at) > booted && now.since(last.at) < REPEAT_INTERVAL)
}

/// Refuses a token that is not the host's. Without the token, a client learns nothing, not even whether the host exists.
fn check_token(
    rules: &ActiveRules,
    record: Option<&HostRecord>,
    token: &EnrolmentToken,
    now: Timestamp,
) -> Result<(), OpError> {
    let record = record.filter(|record| has_no_tenant(record, &rules.of(record)));
    let why = match record.and_then(|record| BootRecord::of(record).offered(&token.hash())) {
        Some(at) if now < at.after(TOKEN_VALIDITY) => return Ok(()),
        Some(_) => "it has expired",
        None => "it was used, replaced or revoked, or is for another host",
    };
    Err(OpError::PermissionDenied(format!("the token is not valid: {why}; each network boot gets a new one")))
}

fn script_error(error: ScriptError) -> OpError {
    OpError::Internal(error.to_string())
}
