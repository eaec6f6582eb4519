//! Rows that change in the transaction that commits a decision. Called by `reconcile/commit` alone.

use fleet::{
    AppliedReport, ApplyMode, Finding, FindingId, HostRecord, Installation, Instance, Origin, Request, RequestKind,
    UpdateStage,
};
use rules::{Action, FactId};
use store::{RELEASED, Store, Tx};
use types::{HealthAlert, HealthReport, Timestamp};

use super::{
    ActionError, release_guard,
    target::{machines, text, texts},
};
use crate::{findings::LAST_RUNS, power::Order};

/// Who decides, in the history of instances.
pub(crate) const RULES: &str = crate::power::Wish::RULES;

/// Rows that change with the commit of a decision.
#[derive(Debug, Clone, Copy, PartialEq, Eq)]
pub enum Rows {
    /// The tenant's network becomes the desired one of the host's DPUs.
    UseTenantNetwork,
    /// The admin network becomes the desired one of the host's DPUs.
    UseAdminNetwork,
    /// The requested network update becomes the desired network.
    PromoteUpdate,
    /// The addresses of the former network are released.
    ReleaseOldResources,
    /// The instance is removed and its addresses are released.
    ReleaseInstance,
    /// Stores a health report of the arguments `source`, `probe`, `target`, `message`, `classifications`.
    PutReport,
    /// Removes the health report of the argument `source`.
    RemoveReport,
    /// Removes the report of `source` if it is there, stores it otherwise.
    PutOrRemoveReport,
    /// A request is done.
    ClearRequest(RequestKind),
    /// The host boots into its iPXE script: the request is done, and the new system has yet to call home.
    BeginReinstallation,
    /// The request of the argument `kind` is done.
    ClearNamedRequest,
    /// The rules request the update of the argument `kind`, unless somebody has. That is no consent of a tenant.
    RequestUpdate,
    /// The rules request the host's power-off, with the argument `reason`. It lasts like an operator's.
    RequestPowerOff,
    /// The time of the run of a step with a period is noted, under the action's name.
    NoteStepRun,
    /// A fact is true from now on.
    Note(FactId),
    /// A fact is false from now on.
    Deny(FactId),
    /// The host is decommissioned: the request is done, and results of an earlier decommissioning no longer count.
    BeginDecommissioning,
    /// The reprovisioning of DPUs has ended.
    EndDpuReprovision,
    /// User names and passwords of the host's BMCs are deleted.
    ForgetCredentials,
}

impl Rows {
    /// Refuses what no rule may do.
    ///
    /// # Errors
    /// [`ActionError::Held`].
    pub fn permitted(self, record: &HostRecord) -> Result<(), ActionError> {
        match self {
            Self::ReleaseOldResources => release_guard::check_former_network(record),
            Self::ReleaseInstance => release_guard::check_instance(record),
            _ => Ok(()),
        }
    }

    /// Whether a host or its DPUs get something else afterwards.
    pub(crate) fn reaches_machines(self) -> bool {
        matches!(
            self,
            Self::UseTenantNetwork
                | Self::UseAdminNetwork
                | Self::PromoteUpdate
                | Self::ReleaseOldResources
                | Self::ReleaseInstance
                | Self::BeginReinstallation
        )
    }

    /// Does what has to be certain before the decision is committed. Deleted logins are put back if a commit fails, also
    /// if only its answer was lost; then the host has moved on, and nobody would delete them again.
    pub async fn prepare(self, store: &Store, record: &HostRecord) -> Result<(), ActionError> {
        if self == Self::ForgetCredentials {
            let mut tx = store.write().await?;
            forget_logins(&mut tx, record);
            tx.commit().await?;
        }
        Ok(())
    }

    /// Changes the rows in the transaction that commits the decision.
    pub async fn change(
        self,
        tx: &mut Tx,
        record: &HostRecord,
        action: &Action,
        now: Timestamp,
    ) -> Result<(), ActionError> {
        self.permitted(record)?;
        let host = &record.host;
        let instance = || {
            let nothing = || ActionError::Nothing { action: action.name.to_string(), what: "an instance on the host" };
            record.instance.as_ref().ok_or_else(nothing)
        };
        match self {
            Self::UseTenantNetwork | Self::UseAdminNetwork => {
                let admin = self == Self::UseAdminNetwork;
                tx.set_host_network(&host.id, host.desired_network_version, admin, host.quarantine.as_ref(), now)
                    .await?;
                describe_own_quarantine(tx, record, admin);
            }
            // An update that replaced another one has taken effect already.
            Self::PromoteUpdate
                if instance()?.network_update.as_ref().is_some_and(|update| update.stage == UpdateStage::Promoted) => {}
            Self::PromoteUpdate => {
                let id = instance()?.id;
                tx.promote_network_update(id, now).await?;
                if let Some(instance) = tx.instance(id).await? {
                    tx.note_instance(&instance, "the changed network takes effect", RULES, now).await?;
                }
                let admin = host.use_admin_network;
                tx.set_host_network(&host.id, host.desired_network_version, admin, host.quarantine.as_ref(), now)
                    .await?;
            }
            Self::ReleaseOldResources => drop(tx.release_after_network_update(instance()?.id).await?),
            // A host whose instance was removed already has nothing to release.
            Self::ReleaseInstance => {
                if let Some(instance) = &record.instance {
                    tx.note_instance(instance, RELEASED, RULES, now).await?;
                    tx.release_instance(instance.id).await?;
                }
            }
            Self::PutReport => put_report(tx, record, action, now).await?,
            Self::RemoveReport => remove_report(tx, record, action).await?,
            Self::PutOrRemoveReport => {
                let source = text(action, "source")?;
                let stored = record.health.get(&host.id).into_iter().flatten();
                if stored.map(|applied| applied.report.source.as_str()).any(|stored| stored == source) {
                    remove_report(tx, record, action).await?;
                } else {
                    put_report(tx, record, action, now).await?;
                }
            }
            Self::ClearRequest(kind) => drop(tx.remove_request(&host.id, kind).await?),
            // Without a request no new system boots, so the call home of the running one still counts.
            Self::BeginReinstallation if record.request(RequestKind::CustomIpxe).is_none() => {}
            Self::BeginReinstallation => {
                tx.remove_request(&host.id, RequestKind::CustomIpxe).await?;
                let request = record.request(RequestKind::CustomIpxe);
                let installs = request.is_some_and(|request| request.argument(Request::FOR_BOOT_SERVICE).is_some());
                // The tenant may have changed the image while the BMC restarted the host.
                let record = &tx.host_record(&host.id).await?;
                tx.remove_finding(&host.id, fleet::INSTALLED_SYSTEM.id()).await?;
                let instance = record.instance.as_ref();
                if let Some(next) = instance.filter(|_| installs).and_then(|one| Installation::requested(one, now)) {
                    tx.begin_or_end_installation(record, &next, now).await?;
                } else if let Some(instance) = instance.filter(|instance| instance.phone_home_at.is_some()) {
                    let instance = Instance { phone_home_at: None, ..instance.clone() };
                    tx.store_instance(&instance, instance.config_version, instance.desired_instance_version).await?;
                }
            }
            Self::ClearNamedRequest => {
                let kind = named_request(action)?;
                tx.remove_request(&host.id, kind).await?;
                // The host's setup begins again, with all its DPUs.
                if kind == RequestKind::Reset && record.request(kind).is_some() {
                    tx.remove_finding(&host.id, fleet::DPU_AWAITS_SETUP.id()).await?;
                }
            }
            Self::RequestUpdate => {
                let (kind, arguments) =
                    (named_request(action)?, [(Request::AUTOMATIC.to_owned(), "true".to_owned())].into());
                if tx.host_record(&host.id).await?.request(kind).is_none() {
                    tx.put_request(&host.id, &Request { kind, at: now, author: RULES.to_owned(), arguments }).await?;
                }
            }
            Self::RequestPowerOff => request_power_off(tx, record, text(action, "reason")?, now).await?,
            Self::NoteStepRun => {
                let mut runs =
                    LAST_RUNS.of(&tx.host_record(&host.id).await?).map(|found| found.value).unwrap_or_default();
                runs.insert(action.name.to_string(), now.micros());
                tx.put_finding(&host.id, &LAST_RUNS.finding(&runs, now)).await?;
            }
            Self::Note(fact) | Self::Deny(fact) => {
                let finding = Finding::new(fact, matches!(self, Self::Note(_)), now);
                for machine in machines(record, action) {
                    tx.put_result(&machine, &finding, &Origin::new(&action.name, None, &record.life, &machine)).await?;
                }
            }
            Self::BeginDecommissioning => {
                tx.remove_request(&host.id, RequestKind::Decommission).await?;
                for former in [FindingId::DHCP_ACKNOWLEDGED, FindingId::FACTORY_RESET] {
                    tx.remove_finding(&host.id, former).await?;
                }
            }
            Self::EndDpuReprovision => {
                for kind in [RequestKind::DpuReprovision, RequestKind::DpuReprovisionRestart] {
                    tx.remove_request(&host.id, kind).await?;
                }
                for dpu in &record.dpus {
                    tx.remove_finding(&dpu.id, rules::Dpu::reprovision_started).await?;
                }
            }
            Self::ForgetCredentials => {
                forget_logins(tx, record);
                tx.put_finding(&host.id, &fleet::LOGINS_DELETED.finding(&true, now)).await?;
            }
        }
        Ok(())
    }
}

async fn request_power_off(tx: &mut Tx, record: &HostRecord, reason: &str, now: Timestamp) -> Result<(), ActionError> {
    let host = &record.host.id;
    let request = Order::power_off_by_rules(reason, record.time_for_request(now));
    tx.put_request(host, &request).await?;
    if let Some(instance) = &record.instance {
        // An open restart would run after the operator's power-on, and surprise the tenant.
        tx.remove_request(host, RequestKind::InstanceReboot).await?;
        tx.note_instance(instance, "stop requested by the site's rules", RULES, now).await?;
    }
    tx.set_author(Some(&store::Author::controller(reason)));
    tx.describe("requested maintenance: power_off");
    Ok(())
}

fn named_request(action: &Action) -> Result<RequestKind, ActionError> {
    let wrong =
        |_| ActionError::Argument { action: action.name.to_string(), argument: "kind", what: "a kind of request" };
    text(action, "kind")?.parse().map_err(wrong)
}

fn forget_logins(tx: &mut Tx, record: &HostRecord) {
    for machine in std::iter::once(&record.host.id).chain(record.dpus.iter().map(|dpu| &dpu.id)) {
        tx.forget_login(machine);
    }
}

async fn put_report(tx: &mut Tx, record: &HostRecord, action: &Action, now: Timestamp) -> Result<(), ActionError> {
    let source = text(action, "source")?.to_owned();
    let target = text(action, "target").ok().filter(|target| !target.is_empty()).map(str::to_owned);
    let alert = HealthAlert {
        id: text(action, "probe")?.to_owned(),
        target,
        in_alert_since: Some(now),
        message: text(action, "message").unwrap_or_default().to_owned(),
        tenant_message: None,
        classifications: texts(action, "classifications"),
    };
    for machine in machines(record, action) {
        let stored = record.health.get(&machine).into_iter().flatten().find(|applied| applied.report.source == source);
        let before = stored.and_then(|applied| {
            let same = |known: &&HealthAlert| known.id == alert.id && known.target == alert.target;
            applied.report.alerts.iter().find(same).and_then(|known| known.in_alert_since)
        });
        let alert = HealthAlert { in_alert_since: before.or(alert.in_alert_since), ..alert.clone() };
        let report = HealthReport {
            source: source.clone(),
            observed_at: Some(now),
            alerts: vec![alert],
            ..HealthReport::default()
        };
        tx.put_health_report(&machine, &AppliedReport { mode: ApplyMode::Merge, report }).await?;
    }
    Ok(())
}

async fn remove_report(tx: &mut Tx, record: &HostRecord, action: &Action) -> Result<(), ActionError> {
    let source = text(action, "source")?;
    for machine in machines(record, action) {
        tx.remove_health_report(&machine, source).await?;
    }
    Ok(())
}

/// Tells the audit log if the switch of the host's network has begun or ended the controller's own quarantine.
fn describe_own_quarantine(tx: &mut Tx, before: &HostRecord, is_on_admin_network: bool) {
    let depends_on_network =
        before.host.quarantine.is_none() && fleet::TENANT_SYSTEM.is_set(before) && before.dpu_positions().is_some();
    if !depends_on_network || before.host.use_admin_network == is_on_admin_network {
        return;
    }
    let (what, why) = if is_on_admin_network {
        ("quarantined the host", "a tenant's system may run on the admin network")
    } else {
        ("ended the quarantine", "the host has left the admin network")
    };
    tx.set_author(Some(&store::Author::controller(why)));
    tx.describe(what);
}
