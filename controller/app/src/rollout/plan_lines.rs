//! [`plan_lines`] words a rollout's plan for operators.

use proto::site;

/// Returns a plan as lines of text: the changes, whom they affect, and then what the checks have found.
#[must_use]
pub fn plan_lines(plan: &site::RolloutPlan) -> Vec<String> {
    if plan.changes.is_empty() {
        return vec!["nothing changes".to_owned()];
    }
    let mut lines = plan.changes.clone();
    if plan.dpus > 0 || plan.faults.is_empty() {
        let dpus = counted(plan.dpus, "DPU");
        let instances = counted(plan.instances, "instance");
        let tenants = counted(plan.tenants, "tenant");
        lines.push(format!("this changes {dpus}, with {instances} of {tenants}"));
    }
    if plan.self_managed_dpus > 0 {
        lines.push(format!("not taken from the controller by {}", counted(plan.self_managed_dpus, "DPU")));
    }
    for (label, list) in [
        ("OPENS", &plan.openings),
        ("LOSES", &plan.unasked_losses),
        ("OUTSIDE opens", &plan.outside_openings),
        ("OUTSIDE loses", &plan.outside_losses),
        ("gains", &plan.gains),
        ("loses", &plan.losses),
        ("lost already", &plan.standing_losses),
        ("rendered and proved", &plan.samples),
        ("warning", &plan.warnings),
        ("fault", &plan.faults),
    ] {
        lines.extend(list.iter().map(|line| format!("{label}: {line}")));
    }
    lines.extend(outside_warning(plan).map(|warning| format!("warning: {warning}")));
    lines.iter().map(|line| types::one_line(line)).collect()
}

/// Returns a sentence for a plan that changes who reaches public addresses. Unlike an opening between tenants, that needs
/// no option, so that scripts which worked before keep working.
#[must_use]
pub fn outside_warning(plan: &site::RolloutPlan) -> Option<&'static str> {
    match (plan.outside_openings.is_empty(), plan.outside_losses.is_empty()) {
        (true, true) => None,
        (false, true) => Some("this opens paths between tenants' public addresses and the outside"),
        (true, false) => Some("this cuts paths between tenants' public addresses and the outside"),
        (false, false) => Some("this opens and cuts paths between tenants' public addresses and the outside"),
    }
}

/// Returns a number with its noun, such as `1 DPU` or `2 DPUs`.
fn counted(number: u32, noun: &str) -> String {
    let plural = if number == 1 { "" } else { "s" };
    format!("{number} {noun}{plural}")
}
