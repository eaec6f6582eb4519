//! Carries a proposal out, with the operations and requests that `sitectl` uses.

use app::cordon;
use fleet::HostRecord;
use proto::site::{HostRequest, PassStepRequest, PlannedRequest, PutReportRequest};
use rules::Prevented;
use tonic::Status;
use types::Timestamp;

use crate::{
    api::site_status,
    ui::{
        admission::Operator,
        proposal::{Action, Consent, Proposal, find_host},
        sources::PageSources,
    },
};

/// Returns what has been done, in words.
pub(super) async fn carry_out(
    sources: &PageSources,
    shown: &Proposal,
    operator: &Operator,
    reason: &str,
) -> Result<String, Status> {
    let ops = sources.site.ops();
    let name = &shown.name;
    let record = find_host(sources, shown.host.as_str()).await?;
    if Proposal::of(sources, &record, shown.action.clone()).await.ok().as_ref() != Some(shown) {
        let why = format!("{name} has changed since this form was opened. Nothing was done: look at the host again.");
        return Err(Status::failed_precondition(why));
    }
    match &shown.action {
        Action::Cordon => {
            let report = cordon::report(&sources.packs.rules().of(&record), Some(reason), false);
            let subject = shown.host.to_string();
            let request = PutReportRequest { subject, health_report_entry: Some(report), replace: true, seconds: 0 };
            ops.put_operator_report(&operator.caller("PutReport", reason), request).await.map_err(site_status)?;
            if !is_withheld_by_alert(sources, &find_host(sources, shown.host.as_str()).await?) {
                return Err(Status::failed_precondition(format!(
                    "the cordon is stored, but has no effect on {name}: a report with the mode `replace` overrides it, or \
                     the rules ignore it"
                )));
            }
            Ok(format!("{name} is out of service."))
        }
        Action::Uncordon => {
            let caller = operator.caller("RemoveMachineHealthReport", reason);
            ops.remove_machine_report(&caller, &shown.host, cordon::SOURCE).await.map_err(site_status)?;
            if is_withheld_by_alert(sources, &find_host(sources, shown.host.as_str()).await?) {
                return Ok(format!("The cordon has ended, but other alerts still keep {name} from being rented."));
            }
            Ok(format!("{name} is back in service."))
        }
        Action::Power(operation) => {
            let approved = if shown.is_forced { "true" } else { "false" };
            let mut arguments = vec![("operation", operation.name()), ("immediate", "true"), ("approved", approved)];
            if shown.consent == Some(Consent::RiskDamage) {
                arguments.push(("risk_damage", "true"));
            }
            request(sources, operator, reason, planned(shown, &record, "maintenance", &arguments)).await?;
            Ok(format!(
                "`{}` is requested for {name}. Its page shows when that is done. If its BMC does not answer, the site keeps \
                 trying until `sitectl host power {name} --withdraw`.",
                operation.name()
            ))
        }
        Action::Retry => {
            request(sources, operator, reason, planned(shown, &record, "retry", &[])).await?;
            Ok(format!("A retry is requested for {name}."))
        }
        Action::PassStep(step) => {
            let erase = shown.consent == Some(Consent::EraseDisks);
            let pass = PassStepRequest { host: shown.host.to_string(), step: step.clone(), erase };
            let caller = operator.caller("PassStep", reason);
            ops.pass_step_as_seen(&caller, &pass, Some(record.life.version)).await.map_err(site_status)?;
            Ok(format!("{name} has passed `{step}`."))
        }
    }
}

/// Returns a request that is refused unless the host still has the instance that was shown, or still has none.
fn planned(shown: &Proposal, record: &HostRecord, kind: &str, arguments: &[(&str, &str)]) -> PlannedRequest {
    let arguments = arguments.iter().map(|(name, value)| ((*name).to_owned(), (*value).to_owned())).collect();
    PlannedRequest {
        request: Some(HostRequest { host: shown.host.to_string(), kind: kind.to_owned(), withdraw: false, arguments }),
        state: record.life.state.to_string(),
        instance_id: shown.instance.map(|id| id.to_string()).unwrap_or_default(),
        dry_run: false,
    }
}

async fn request(
    sources: &PageSources,
    operator: &Operator,
    reason: &str,
    mut plan: PlannedRequest,
) -> Result<(), Status> {
    let caller = operator.caller("RequestHostIf", reason);
    sources
        .site
        .submit_host_request(&caller, plan.request.take().unwrap_or_default(), Some(&plan))
        .await
        .map_err(site_status)
}

fn is_withheld_by_alert(sources: &PageSources, record: &HostRecord) -> bool {
    let snapshot = sources.site.ops().queries().snapshot(record, Timestamp::now());
    sources.packs.rules().of(record).prevented_by(Prevented::Allocation, &snapshot).is_some()
}
