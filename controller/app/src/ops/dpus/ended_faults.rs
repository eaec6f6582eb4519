//! Describes the faults that a DPU's report ends, so that a link that was down leaves a record. Pure.

use rules::Purposes;
use types::{HealthAlert, HealthReport, Timestamp};

/// One record names at most so many faults.
const MAX_NAMED: usize = 5;

/// Returns the alerts of the former report that the new one lacks.
///
/// While a DPU settles after a change of its configuration, its links go down and up. So an alert that has begun with the
/// settling is no fault.
pub(super) fn ended_faults<'a>(
    former: &'a HealthReport,
    new: &HealthReport,
    purposes: &Purposes,
) -> Vec<&'a HealthAlert> {
    let settling = former.alerts.iter().find(|alert| purposes.is_settling(&alert.id));
    let is_fault = |alert: &HealthAlert| settling.is_none_or(|settling| alert.in_alert_since < settling.in_alert_since);
    let lasts = |alert: &HealthAlert| new.alerts.iter().any(|kept| kept.id == alert.id && kept.target == alert.target);
    former.alerts.iter().filter(|alert| is_fault(alert) && !lasts(alert)).collect()
}

/// Returns when the first of these faults began, or `None` if there are none.
pub(super) fn first_began_at(faults: &[&HealthAlert]) -> Option<Timestamp> {
    faults.iter().filter_map(|alert| alert.in_alert_since).min()
}

/// Names the faults by their probes and targets.
pub(super) fn describe(faults: &[&HealthAlert]) -> String {
    let mut names = Vec::new();
    for alert in faults.iter().take(MAX_NAMED) {
        match &alert.target {
            Some(target) => names.push(format!("{} ({target})", alert.id)),
            None => names.push(alert.id.clone()),
        }
    }
    if faults.len() > MAX_NAMED {
        names.push(format!("and {} more", faults.len() - MAX_NAMED));
    }
    names.join(", ")
}

#[cfg(test)]
mod tests {
    use super::*;

    fn report(alerts: &[(&str, u64)]) -> HealthReport {
        let alert = |(id, since): &(&str, u64)| HealthAlert {
            id: (*id).to_owned(),
            in_alert_since: Some(Timestamp::from_micros(*since)),
            ..HealthAlert::default()
        };
        HealthReport { alerts: alerts.iter().map(alert).collect(), ..HealthReport::default() }
    }

    #[test]
    fn only_a_fault_from_before_the_settling_ends() {
        for (former, new, ended) in [
            (vec![("Uplink", 1), ("Dhcp", 2)], vec![("Dhcp", 2)], "Uplink"),
            (vec![("Uplink", 1)], vec![("Uplink", 1), ("Dhcp", 2)], ""),
            (vec![("PostConfigCheckWait", 2), ("Uplink", 2)], vec![], ""),
            (vec![("PostConfigCheckWait", 2), ("Uplink", 1)], vec![], "Uplink"),
        ] {
            assert_eq!(
                describe(&ended_faults(&report(&former), &report(&new), &Purposes::default())),
                ended,
                "{former:?}"
            );
        }
    }
}
