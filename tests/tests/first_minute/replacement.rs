//! A placement group whose instances are all replaced, on the development site.

use std::process::Command;

use anyhow::Result;
use serde_json::{Value, json};
use testbed::{DevSite, until};

use super::instance_states::{PATIENCE_SECS, api, reach};

fn post(site: &DevSite, path: &str, body: &Value) -> Result<Value> {
    let url = format!("{}/api/v1/{path}", site.url());
    let output = Command::new("curl").args(["-sS", "--json", &body.to_string(), &url]).output()?;
    Ok(serde_json::from_slice(&output.stdout).unwrap_or_default())
}

/// The rack `r1` has only one free host, and `r2` has three.
#[tokio::test]
async fn a_successor_waits_for_its_rack_at_every_moment_of_the_release() -> Result<()> {
    let site = DevSite::start(&["--hosts", "6"]).await?;
    let mut successor = json!({ "name": "train", "tenant": "acme", "vpc": "blue", "placement_group": "train" });
    until("the first member", PATIENCE_SECS, async || {
        Ok(site.sitectl("instance create train --vpc blue --placement-group train --same rack=r1")?.0.then_some(()))
    })
    .await?;
    successor["replaces"] = reach(&site, "train", "ready", &[]).await?["id"].clone();
    site.must("instance delete train")?;

    let created = until("a successor", PATIENCE_SECS, async || {
        let released = &api(&site, "servers")?["servers"];
        assert!(!released.to_string().contains("release_held"), "{released}");
        Ok(Some(post(&site, "servers", &successor)?).filter(|answer| answer["reason"] != "no_capacity"))
    })
    .await?;
    assert_eq!(created["servers"][0]["rack"], "r1", "{created}");
    Ok(())
}
