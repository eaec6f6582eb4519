//! What `check-config` says of the settings that rules read: `[site]`, `[rule_limits]` and `[rule_timeouts]`.

use app::{
    Changed,
    rule_packs::{SettingsPreview, failing_settings},
};
use fleet::{Config, ConfigError};
use rules::RuleSet;

use super::{checked::Checked, inputs::rule_settings};

/// The name of this part of the check. Its faults do not prevent a start, because a site may run with them today.
pub(super) const PART: &str = "rule_settings";

/// Hosts whose changes are listed.
const MAX_HOSTS: usize = 20;

/// Returns a fault if a guard must fail.
pub(super) fn failing_guards(config: &Config, rules: &RuleSet) -> Option<Checked> {
    let failing = failing_settings(rules, &rule_settings(config).options);
    let (first, others) = failing.split_first()?;
    let mut lines = vec![format!("{} ({})", first.message, first.hint)];
    lines.extend(others.iter().map(ToString::to_string));
    Some(Checked::Wrong(ConfigError::Wrong { path: first.place.to_string(), fault: lines.join("\n") }.into()))
}

pub(super) fn describe(preview: Option<SettingsPreview>) -> Checked {
    let Some(preview) = preview else {
        return Checked::Skipped(
            "what an edit of [site], [rule_limits] or [rule_timeouts] changes is not known: no start has noted former \
             values that fit these rules",
        );
    };
    if preview.edits.is_empty() {
        return Checked::Fine("[site], [rule_limits] and [rule_timeouts] are as at the last start".to_owned());
    }
    let mut lines = preview.edits;
    let hosts: Vec<_> = preview.changes.chunk_by(|one, other| one.host == other.host).collect();
    let of_tenants = hosts.iter().filter(|changes| changes.iter().any(|change| change.has_tenant)).count();
    lines.push(format!(
        "{} of {} hosts would be decided differently, {of_tenants} of them with a tenant",
        hosts.len(),
        preview.hosts_evaluated
    ));
    for Changed { host, state, aspect, before, after, why, .. } in hosts.iter().take(MAX_HOSTS).copied().flatten() {
        let cause = if why.is_empty() { String::new() } else { format!(" ({why})") };
        lines.push(format!("  {host} in {state}, {}: {before} → {after}{cause}", aspect.name()));
    }
    if hosts.len() > MAX_HOSTS {
        lines.push(format!("  and {} more hosts", hosts.len() - MAX_HOSTS));
    }
    lines.push("For any host:".to_owned());
    lines.extend(preview.consequences.iter().map(|consequence| format!("  {consequence}")));
    Checked::Warning(lines.join("\n"))
}
