//! An instance in each condition on the development site, seen in every way.

use std::fs;

use anyhow::{Result, ensure};
use serde_json::Value;
use testbed::{DevSite, until};

pub(super) const PATIENCE_SECS: f64 = 300.0;

fn get(url: &str) -> Result<String> {
    let output = std::process::Command::new("curl").args(["-sS", "--fail-with-body", url]).output()?;
    ensure!(output.status.success(), "{url}: {output:?}");
    Ok(String::from_utf8(output.stdout)?)
}

pub(super) fn api(site: &DevSite, path: &str) -> Result<Value> {
    Ok(serde_json::from_str(&get(&format!("{}/api/v1/{path}", site.url()))?)?)
}

fn json(site: &DevSite, line: &str) -> Result<Value> {
    Ok(serde_json::from_str(&site.must(&format!("{line} -o json"))?)?)
}

/// Waits until `/servers`, which the provider reads too, shows a state and these conditions.
pub(super) async fn reach(site: &DevSite, name: &str, state: &str, conditions: &[&str]) -> Result<Value> {
    until(&format!("{name} to be {state} with {conditions:?}"), PATIENCE_SECS, async || {
        let server = api(site, &format!("servers/{name}"))?;
        Ok((server["state"] == state && server["conditions"] == Value::from(conditions)).then_some(server))
    })
    .await
}

/// Fails unless all ways of looking agree with a server.
fn assert_seen_alike(site: &DevSite, server: &Value) -> Result<()> {
    let [name, id, state, details] =
        ["name", "id", "state", "details"].map(|field| server[field].as_str().unwrap_or_default());
    let addresses = ["addresses", "public_addresses"].iter().filter_map(|field| server[field].as_array()).flatten();
    let addresses: Vec<&str> = addresses.filter_map(Value::as_str).collect();
    let has_word = |text: &str, word: &str| text.split([' ', '\n', '<', '>', ',']).any(|one| one == word);

    for line in [format!("instance list {name}"), format!("instance list {name} --details")] {
        let table = site.must(&line)?;
        assert!(addresses.iter().chain([&state]).all(|word| has_word(&table, word)), "{line}: {table}");
    }
    let text = site.must(&format!("instance show {name}"))?;
    assert!(text.lines().any(|line| line.split_whitespace().eq(["state", state])) && text.contains(details), "{text}");
    let shown = json(site, &format!("instance wait {name} --for {state} --timeout 30"))?;
    let status = &api(site, &format!("instances/{id}"))?["status"];
    assert_eq!([&shown["actual_state"], &status["actual"]["state"]], [state; 2]);
    assert_eq!([&shown["state_details"], &status["tenant"]["state_details"]], [details; 2]);
    for field in ["power", "conditions", "addresses", "public_addresses"] {
        assert_eq!([&shown[field], &status["actual"][field]], [&server[field]; 2], "{name}: {field}");
    }
    for filter in [state, if state == "ready" { "stopped" } else { "ready" }] {
        let lists = [
            site.must(&format!("instance list --state {filter}"))?,
            api(site, &format!("servers?state={filter}"))?.to_string(),
            api(site, &format!("instances?state={filter}"))?.to_string(),
        ];
        assert!(lists.iter().all(|list| list.contains(id) == (filter == state)), "{name} in {filter}: {lists:?}");
    }
    for page in [format!("instances?name={name}"), format!("instances/{id}")] {
        let html = get(&format!("{}/{page}", site.page()))?;
        assert!(
            html.contains(&format!(">{state}<")) && addresses.iter().all(|one| html.contains(one)),
            "{page}: {html}"
        );
    }
    if state != "ready" {
        assert!(!site.sitectl(&format!("instance wait {name} --timeout 1"))?.0, "{name} counts as ready");
    }
    Ok(())
}

#[tokio::test]
async fn every_way_of_looking_agrees_and_a_held_release_stands_in_nobodys_way() -> Result<()> {
    let site = DevSite::start(&["--hosts", "12", "--prepared-hosts", "12"]).await?;
    site.must("tenant create globex --quota gpu-8=5 --block 10.22.0.0/20 --public-addresses 1")?;
    for vpc in ["net", "old"] {
        site.must(&format!("vpc create {vpc} --tenant globex"))?;
    }
    fs::write(site.work_dir().join("fw.yaml"), "rules: []")?;
    for group in ["fw", "old"] {
        site.must(&format!("security-group create {group} --tenant globex --file fw.yaml"))?;
    }
    site.must("public-address create login --tenant globex")?;
    site.must("ib create old --tenant globex")?;
    until("five free hosts", PATIENCE_SECS, async || {
        Ok((api(&site, "instance-types")?["types"][0]["free"].as_u64() >= Some(6)).then_some(()))
    })
    .await?;
    let image = |url: &str| format!("--image {url} --sha256 {}", "ab".repeat(32));
    let (is_accepted, said) =
        site.sitectl(&format!("instance create a --vpc net {}", image("http://10.180.61.90/os")))?;
    assert!(!is_accepted && said.contains("`network.services`"), "{said}");
    let (is_accepted, said) = site.sitectl("instance create running --vpc net --public-address login")?;
    assert!(!is_accepted && said.contains("needs --security-group"), "{said}");
    site.must("instance create running --vpc net --security-group fw --public-address login")?;
    site.must("instance create halted --vpc net")?;
    site.must("instance create cut-off --vpc net")?;
    site.must("instance create cabled --vpc old --security-group old --ib old")?;
    site.must(&format!("instance create broken --vpc net {}", image("http://images.example/missing.qcow2")))?;

    for name in ["halted", "cut-off", "cabled"] {
        reach(&site, name, "ready", &[]).await?;
    }
    let host_of = |name| {
        Ok::<_, anyhow::Error>(
            json(&site, &format!("instance show {name}"))?["host"].as_str().unwrap_or_default().to_owned(),
        )
    };
    let pulled_cable = site.directory().join(format!("uplink-down/{}-dpu0", host_of("cabled")?));
    site.must("instance stop halted")?;
    site.must(&format!("dpu quarantine {}", host_of("cut-off")?))?;
    fs::write(&pulled_cable, "")?;
    for (name, state, conditions) in [
        ("running", "ready", [].as_slice()),
        ("halted", "stopped", &["off"]),
        ("cabled", "ready", &["degraded"]),
        ("broken", "failed", &["installation_failed"]),
        ("cut-off", "configuring", &["quarantined"]),
    ] {
        // The details can still change while a DPU confirms, which a second look shows.
        until(&format!("{name} to settle"), PATIENCE_SECS, async || {
            let server = reach(&site, name, state, conditions).await?;
            let details = server["details"].as_str().unwrap_or_default();
            Ok((!details.contains("configuration")).then_some(server))
        })
        .await
        .and_then(|server| assert_seen_alike(&site, &server))?;
    }

    let reinstalled = json(&site, &format!("instance reinstall halted {}", image("http://images.example/os.raw")))?;
    assert_eq!(reinstalled[0]["state"], "provisioning");

    site.must("instance delete cabled")?;
    until("the release to wait for the cable", PATIENCE_SECS, async || {
        Ok(site.must("instance show cabled")?.contains("WaitingForDpusToUp").then_some(()))
    })
    .await?;
    let released = reach(&site, "cabled", "terminating", &["release_held"]).await?;
    assert_seen_alike(&site, &released)?;
    site.must("instance create cabled --vpc net")?;
    for noun in ["vpc", "security-group"] {
        assert!(site.must(&format!("{noun} delete old"))?.contains("is being deleted"));
    }
    site.must("ib delete old")?;
    assert_eq!(api(&site, "vpcs/old")?["state"], "deleting");

    fs::remove_file(pulled_cable)?;
    until("the deletions to finish", PATIENCE_SECS, async || {
        let lists = ["vpc", "security-group", "ib"].map(|noun| site.must(&format!("{noun} list -o name")));
        let lists = lists.into_iter().collect::<Result<String>>()?;
        Ok((!lists.contains("old")).then_some(()))
    })
    .await
}
