//! What edited settings would change of the rules' decisions, for `check-config`.
//!
//! The file no longer has the former values of `[site]`, `[rule_limits]` and `[rule_timeouts]`. So each start notes
//! them in the database, and the preview compares the active pack under both.

use std::collections::{BTreeMap, BTreeSet};

use rules::{Diagnostic, LoadOptions, RuleSet, Site, Snapshot, Supplier, fact_dictionary};
use serde::{Deserialize, Serialize};
use store::StoreError;
use types::Timestamp;

use super::{
    difference::{Changed, Difference, cause},
    files::compile,
    handle::{RulePacks, RuleSettings},
    offload::foresee,
    shadow::{each_host, hear_all},
    views::{Side, changes_between},
};
use crate::facts;

/// The name of the site's note.
const NOTE: &str = "settings of the rules";

/// The settings that rules read.
#[derive(Serialize, Deserialize)]
struct NotedSettings {
    site: Site,
    rule_limits: BTreeMap<String, i64>,
    rule_timeouts: BTreeMap<String, i64>,
}

impl NotedSettings {
    /// Returns `present` with the noted values. What is too large for a note, such as the SKUs, stays as it is.
    fn put_into(self, present: RuleSettings) -> RuleSettings {
        let switches = Site {
            superseded_agents: present.switches.superseded_agents,
            skus: present.switches.skus,
            fabric: present.switches.fabric,
            boot_policy: present.switches.boot_policy,
            tests: present.switches.tests,
            utc_offsets: present.switches.utc_offsets,
            ..self.site
        };
        let options = LoadOptions { limits: self.rule_limits, timeouts: self.rule_timeouts, ..present.options };
        RuleSettings { switches, options, ..present }
    }
}

/// What the settings change, compared with those of the last start.
#[derive(Debug, Default)]
#[non_exhaustive]
pub struct SettingsPreview {
    /// The settings that differ, each with both values. Without one, nothing is evaluated.
    pub edits: Vec<String>,
    /// Number of hosts that were evaluated.
    pub hosts_evaluated: usize,
    /// What is decided differently, by host and aspect. Tenants' hosts come first.
    pub changes: Vec<Changed>,
    /// What changes for any host, as `sitectl rules diff` words it.
    pub consequences: Vec<String>,
}

impl RulePacks {
    /// Notes the settings that this controller decides by.
    ///
    /// # Errors
    /// If the database fails.
    pub async fn note_settings(&self) -> Result<(), StoreError> {
        let noted = NotedSettings {
            site: self.settings.switches.clone(),
            rule_limits: self.settings.options.limits.clone(),
            rule_timeouts: self.settings.options.timeouts.clone(),
        };
        let text = serde_json::to_string(&noted)
            .map_err(|error| StoreError::Failed { doing: "noting the settings", fault: error.to_string() })?;
        if self.store.read().await?.site_note(NOTE).await?.as_ref() == Some(&text) {
            return Ok(());
        }
        let mut tx = self.changes(None).begin().await?;
        tx.put_site_note(NOTE, &text).await?;
        tx.commit().await
    }

    /// Compares the settings with the noted ones, and changes nothing. Returns `None` if none are noted, or the active
    /// pack does not load with them.
    ///
    /// # Errors
    /// If the database fails.
    pub async fn preview_settings(&self) -> Result<Option<SettingsPreview>, StoreError> {
        let note = self.store.read().await?.site_note(NOTE).await?;
        let Some(Ok(noted)) = note.as_deref().map(serde_json::from_str::<NotedSettings>) else { return Ok(None) };
        let former = noted.put_into(self.settings.clone());
        let edits = edits(&former, &self.settings);
        if edits.is_empty() {
            return Ok(Some(SettingsPreview::default()));
        }
        let files = self.files_of(self.rules.current().hash()).await?;
        let Ok(former_rules) = compile(&files, &former.options) else { return Ok(None) };
        let Ok(new_rules) = compile(&files, &self.settings.options) else { return Ok(None) };

        let mut preview = SettingsPreview { edits, ..SettingsPreview::default() };
        let now = Timestamp::now();
        each_host(&*self.store.cached().await?, |record| {
            let seen_with = |switches: &Site| {
                let mut snapshot = facts::snapshot(record, switches, now);
                // Only a running controller knows who has just reported, and a silence would hide all later arms.
                hear_all(&mut snapshot);
                snapshot
            };
            let before = Side { rules: &former_rules, snapshot: &seen_with(&former.switches) };
            let after = Side { rules: &new_rules, snapshot: &seen_with(&self.settings.switches) };
            preview.hosts_evaluated += 1;
            preview.changes.extend(decision_change(&record.host.name, before, after));
            preview.changes.extend(changes_between(&record.host.name, before, after));
        });
        preview.changes.sort_by_cached_key(|change| (!change.has_tenant, change.host.clone()));

        let former_rules = former_rules.with_switches(&former.switches);
        let new_rules = new_rules.with_switches(&self.settings.switches);
        preview.consequences = foresee(former_rules.into(), new_rules.into()).await;
        Ok(Some(preview))
    }
}

/// Returns the guards that must fail in rules that were loaded with `options`. A hint names the setting that causes it.
#[must_use]
pub fn failing_settings(rules: &RuleSet, options: &LoadOptions) -> Vec<Diagnostic> {
    let mut failing = rules.failing_guards();
    if failing.is_empty() {
        return failing;
    }
    let mut try_without = |setting: String, others: LoadOptions| {
        let sources = rules.sources().iter().map(|(path, text)| (path.to_string(), text.to_string()));
        let Ok(still_failing) = rules::load_files(sources, &others).map(|rules| rules.failing_guards()) else { return };
        for guard in &mut failing {
            if still_failing.iter().all(|other| other.place != guard.place) {
                guard.hint = format!("because of {setting}");
            }
        }
    };
    for (name, value) in &options.limits {
        let mut others = options.clone();
        others.limits.remove(name);
        try_without(format!("rule_limits.{name} = {value}"), others);
    }
    for (name, value) in &options.timeouts {
        let mut others = options.clone();
        others.timeouts.remove(name);
        try_without(format!("rule_timeouts.{name} = {value}"), others);
    }
    failing
}

fn decision_change(host: &str, former: Side<'_>, new: Side<'_>) -> Option<Changed> {
    let before = former.rules.decision(former.snapshot);
    if before == new.rules.decision(new.snapshot) {
        return None;
    }
    let after = new.rules.explain(new.snapshot);
    match Difference::of(&before, &cause(&former.rules.explain(former.snapshot).arms), &after) {
        Difference::Effect => Some(Changed::of(host, new.snapshot, &before, &after)),
        Difference::None | Difference::Words(..) => None,
    }
}

fn edits(former: &RuleSettings, new: &RuleSettings) -> Vec<String> {
    const UNSET: &str = "the pack's value";
    let former = values(former);
    let new = values(new);
    let mut edits = Vec::new();
    for key in former.keys().chain(new.keys()).collect::<BTreeSet<_>>() {
        let before = former.get(key).map_or(UNSET, String::as_str);
        let after = new.get(key).map_or(UNSET, String::as_str);
        if before != after {
            edits.push(format!("{key} changes from {before} to {after}"));
        }
    }
    edits
}

/// Returns the settings by their keys.
fn values(settings: &RuleSettings) -> BTreeMap<String, String> {
    let host = Snapshot { site: settings.switches.clone(), ..Snapshot::default() };
    let mut values = BTreeMap::new();
    for fact in fact_dictionary().into_iter().filter(|fact| fact.supplier == Supplier::Site) {
        values.insert(format!("{}.{}", fact.area, fact.name), fact.value(&host, None).to_string());
    }
    for (name, limit) in &settings.options.limits {
        values.insert(format!("rule_limits.{name}"), limit.to_string());
    }
    for (name, seconds) in &settings.options.timeouts {
        values.insert(format!("rule_timeouts.{name}"), format!("{seconds} s"));
    }
    values
}
