//! Tells an operator when an alert does not keep a host from being rented, which its name easily suggests.

use proto::site::{HostSummary, ListHostsRequest};
use rules::Purpose;

use crate::{connect::Controller, failure::Failure, purpose::is_in_state_for, terminal};

/// Returns the hosts for which a report on a host, a DPU or `rack/NAME` counts.
pub(crate) async fn hosts_under(controller: &mut Controller, subject: &str) -> Result<Vec<HostSummary>, Failure> {
    if let Some(rack) = subject.strip_prefix("rack/") {
        let filter = ListHostsRequest { selector: format!("rack={rack}"), ..Default::default() };
        return controller.matching_hosts(&filter).await;
    }
    if let Some(host) = controller.host(subject).await? {
        return Ok(vec![host]);
    }
    let Some(dpu) = controller.dpu(subject).await? else { return Ok(Vec::new()) };
    Ok(controller.host(&dpu.host).await?.into_iter().collect())
}

/// Call this after an alert with these classifications was stored on the subject.
pub(crate) async fn warn_if_rentable(controller: &mut Controller, subject: &str, classifications: &[String]) {
    const REMEDY: &str = "`sitectl host cordon` takes a host or rack out of service";
    if classifications.is_empty() {
        terminal::warn(&format!("the alert has no --classification, so it keeps no host from being rented; {REMEDY}"));
        return;
    }
    match first_rentable(controller, subject).await {
        Ok(Some(host)) => terminal::warn(&format!("the alert does not keep {host} from being rented; {REMEDY}")),
        Ok(None) => {}
        Err(failure) => terminal::warn(&format!("the alert is stored, but its effect is not known: {failure}")),
    }
}

/// Returns the name of a host under the subject that a tenant can get.
async fn first_rentable(controller: &mut Controller, subject: &str) -> Result<Option<String>, Failure> {
    for host in hosts_under(controller, subject).await? {
        if is_rentable(controller, &host).await? {
            return Ok(Some(host.name));
        }
    }
    Ok(None)
}

/// True if a tenant can get the host now.
pub(crate) async fn is_rentable(controller: &mut Controller, host: &HostSummary) -> Result<bool, Failure> {
    if !is_in_state_for(host, Purpose::Free) || !host.instance_id.is_empty() || !host.withheld.is_empty() {
        return Ok(false);
    }
    // A host that is about to leave its state is not withheld either, and stays there for as long as the site is paused.
    let filter = ListHostsRequest { name_prefix: host.name.clone(), allocatable: Some(true), ..Default::default() };
    Ok(controller.matching_hosts(&filter).await?.iter().any(|free| free.machine_id == host.machine_id))
}
