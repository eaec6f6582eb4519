//! Every alert has a runbook.

use std::fs;

use anyhow::{Context as _, Result, ensure};

use crate::{page::Page, rule_pack::shipped};

const RUNBOOKS: &str = "docs/alerts.md";

#[test]
fn every_prometheus_alert_links_to_its_runbook() -> Result<()> {
    let anchors = Page::read(RUNBOOKS)?.anchors;
    let text = fs::read_to_string(testbed::workspace().join("controller/monitoring/alerts.yaml"))?;
    let file: serde_json::Value = serde_yaml::from_str(&text)?;
    for group in file["groups"].as_array().context("no groups")? {
        for rule in group["rules"].as_array().context("no rules")? {
            let name = rule["alert"].as_str().context("a rule that is no alert")?;
            let (anchor, url) = (name.to_lowercase(), rule["annotations"]["runbook_url"].as_str().unwrap_or_default());
            ensure!(url.ends_with(&format!("{RUNBOOKS}#{anchor}")), "{name} has the runbook_url `{url}`");
            ensure!(anchors.contains(&anchor), "{RUNBOOKS} has no heading {name}");
        }
    }
    Ok(())
}

#[test]
fn every_probe_of_the_shipped_rules_has_a_runbook() -> Result<()> {
    let (anchors, rules) = (Page::read(RUNBOOKS)?.anchors, shipped()?);
    let missing: Vec<_> = rules.probes().filter(|probe| !anchors.contains(&probe.to_lowercase())).collect();
    ensure!(missing.is_empty(), "{RUNBOOKS} has no heading for {missing:?}");
    Ok(())
}
