//! What the pages say, over plain HTTP.

use serde_json::{Value, json};

use super::{PAGES, PageReader};
use crate::support::eventually;

#[tokio::test(flavor = "multi_thread", worker_threads = 2)]
async fn pages_tell_what_is_wrong_and_what_to_do() {
    let reader = PageReader::eventful().await;
    for (page, pointer, expected) in [
        ("fleet", "/total/hosts", json!(4)),
        ("fleet", "/total/troubles/needs_operator", json!(1)),
        ("fleet", "/total/troubles/withheld", json!(2)),
        ("fleet", "/states/Ready/hosts", json!(2)),
        ("fleet", "/states/Ready/troubles/withheld", json!(2)),
        ("fleet?top=Assigned", "/total/hosts", json!(1)),
        ("fleet", "/canary_hosts", json!(2)),
        ("attention", "/hosts", json!(3)),
        ("attention", "/groups/0/hosts/0/name", json!("host-4")),
        ("attention?trouble=withheld", "/hosts", json!(2)),
        ("attention?state=Failed&rack=r1", "/hosts", json!(0)),
        ("hosts?state=Ready&selector=name%3Dhost-3", "/hosts/0/trouble", json!("withheld")),
        (
            "hosts/host-2",
            "/dpus/0/bgp_sessions",
            json!([{"target": "p0_if", "up": false}, {"target": "p1_if", "up": true}]),
        ),
        ("hosts?name=host-2-dpu1", "/summary/name", json!("host-2")),
        ("hosts/host-1", "/timeline/0/stay/limit_seconds", json!(1800)),
        ("rules", "/canary/status", json!("running")),
        ("rules", "/offer/reason", json!("wording")),
        ("rules", "/offer/hosts_evaluated", json!(4)),
        ("rules", "/offer/diff/0/what", json!("state Ready")),
        ("instances?tenant=acme", "/instances/0/addresses", json!(["10.20.0.2"])),
        ("instances?name=web", "/instances/0/state", json!("provisioning")),
        ("instances?tenant=other", "/instances", json!([])),
        ("pools?vpc=blue", "/pools/0/held", json!(1)),
        ("events?host=host-3&hours=1", "/acts/0/reason", json!(super::HOSTILE)),
        ("events?who=nobody", "/acts", json!([])),
        ("certificates", "/dpus_reported", json!(8)),
    ] {
        let whole = reader.json(page).await;
        assert_eq!(whole.pointer(pointer).unwrap_or(&Value::Null), &expected, "{page} {pointer}: {whole}");
    }
    for (page, status, words) in [
        ("", 200, "<title>Ready (2, 2 unallocatable"),
        ("attention", 200, "1 × BgpPeeringTor: cannot be allocated"),
        ("hosts/host-1", 200, "gate(&quot;managed_host_config_synced&quot;"),
        ("hosts/host-2", 200, "host-2 is Ready, but cannot be allocated: alert BgpPeeringTor (p0_if)"),
        ("hosts/host-3", 200, "<code>sitectl health delete host-3 --source=&quot;it's&quot;</code>"),
        ("hosts/host-3", 200, "&lt;img/src=x/onerror=alert(1)&gt;&quot;'\\u202e$(reboot)"),
        ("hosts?from=zz&selector=%3D", 400, "selector: "),
        ("hosts?state=%22%3E%3Cb%3E", 400, "no state starts with `\\&quot;&gt;&lt;b&gt;`"),
        ("events?who=%22%3E%3Cb%3E", 200, "value=\"&quot;&gt;&lt;b&gt;\""),
        ("hosts/host-4", 200, "<code>sitectl host reset host-4</code>"),
        ("hosts/host-2", 200, "<a href=\"/docs/alerts.md#bgppeeringtor\" title=\"Runbook\">BgpPeeringTor</a>"),
        ("attention", 200, "href=\"/docs/alerts.md#bgppeeringtor\""),
        ("docs/alerts.md", 200, " id=\"bgppeeringtor\">"),
        ("pools", 200, " · oslo&lt;1&gt; · Rackgate</title>"),
        ("hosts/host-9", 404, "There is no host `host-9`."),
        ("hosts/host-9.json", 404, r#"{"error":"There is no host `host-9`."}"#),
        ("fleet?top=Nowhere", 404, "no top state `Nowhere`"),
        ("attention?trouble=witheld", 400, "did you mean `withheld`?"),
        ("pools?from=x", 400, "from: expected a whole number"),
        ("attention?from=18446744073709551615", 200, "3 hosts in all"),
        ("rules/source?file=../config.toml", 404, "This pack has no file"),
    ] {
        let (seen, text) = reader.get(page).await;
        assert!(seen == status && text.contains(words), "{page}: {seen} without {words}: {text}");
    }
    for page in PAGES.into_iter().chain(["hosts/host-3"]) {
        let (_, text) = reader.get(page).await;
        assert!(!text.contains("<img") && !text.contains('\u{202e}'), "{page}: {text}");
        testbed::check_no_password(format!("{text}{}", reader.json(page).await).as_bytes()).unwrap();
    }
    assert_eq!(reader.desk.succeed("ui login").await.stdout, format!("{}/\n", reader.page));
    for (format, words) in [
        ("mermaid", "[\"Ready (2, 2 unallocatable"),
        ("dot", "\"Ready\" -> \"Maintenance\" [label=\"h.requests.maintenance\""),
        ("svg", "<title>Failed (1, 1 needing an operator"),
    ] {
        let drawing = reader.desk.printed(&format!("rules graph --site -o {format}")).await;
        assert!(drawing.contains(words), "{format}: {drawing}");
    }
    reader.desk.controller.stop().await;
}

#[tokio::test(flavor = "multi_thread")]
async fn a_hosts_page_shows_its_serial() {
    let (reader, bmc) = (PageReader::start(1).await, testbed::VendorBmc::start("generic").await.unwrap());
    let id = crate::support::host(9);
    reader.desk.printed(&format!("host add host-9 --machine-id {id} --serial sn-9 --bmc-url {}", bmc.url())).await;
    assert!(reader.get("hosts/host-9").await.1.contains("<dt>Serial</dt><dd><code>SN-9</code></dd>"));
    reader.desk.controller.stop().await;
}

#[tokio::test(flavor = "multi_thread", worker_threads = 2)]
async fn the_menu_leads_to_every_page_and_tenants_show_their_quota() {
    let reader = PageReader::start(0).await;
    reader.desk.printed("tenant create acme").await;
    reader.desk.printed("tenant create initech --quota gpu-8=4").await;
    for page in PAGES {
        let entry = page.split(['/', '?']).next().unwrap();
        reader.says(page, &format!("<a href=\"/{entry}\" aria-current=\"page\">")).await;
    }
    reader.says("fleet", ">unlimited<").await;
    reader.says("tenants?name=ACME", ">unlimited<").await;
    reader.says("tenants?name=initech", "0 of 4 gpu-8").await;
    reader.says("leases", "[management_dhcp]").await;
    for page in ["wipes?from=x", "held-hosts?from=x", "arrivals?from=x", "tenants?sort=x"] {
        assert_eq!(reader.get(page).await.0, 400, "{page}");
    }
    reader.desk.controller.stop().await;
}

#[tokio::test(flavor = "multi_thread", worker_threads = 2)]
async fn a_hosts_page_leads_with_what_is_wrong() {
    let reader = PageReader::start(2).await;
    reader.report_all(2).await;
    reader.report(2, 0, false).await;
    let in_order =
        ["What is wrong", "BgpPeeringTor</a>", "not healthy", "<h2>Host</h2>", "<summary><strong>DPU host-2-dpu1"];
    eventually("the unhealthy DPU to lead, and the other to be folded", async || {
        let page = reader.get("hosts/host-2").await.1;
        let places = in_order.map(|words| page.find(words));
        !places.contains(&None) && places.is_sorted()
    })
    .await;
    reader.says("hosts/host-2", "<strong>Hardware</strong> <span class=\"muted\">not reported").await;
    reader.says("hosts", "\"GPUs\" class=\"number\"><span class=\"muted\">unknown").await;
    reader.says("hosts", "\"Power\"><span class=\"muted\">unknown").await;

    for target in ["host-1", "--rack=r0"] {
        reader.desk.printed(&format!("host cordon {target}")).await;
        reader.says("hosts/host-1", &format!("<code>sitectl host uncordon {target}</code>")).await;
        reader.desk.printed(&format!("host uncordon {target}")).await;
    }
    eventually("the host to be fine", async || !reader.get("hosts/host-1").await.1.contains("What is wrong")).await;
    reader.desk.controller.stop().await;
}

#[tokio::test(flavor = "multi_thread", worker_threads = 2)]
async fn a_held_host_is_listed_with_its_remedy() {
    let reader = PageReader::start_with(0, |config| config.new_site = false).await;
    let bmc = testbed::VendorBmc::start("generic").await.unwrap();
    let id = crate::support::host(9);
    reader.desk.printed(&format!("host create host-9 --machine-id {id} --bmc-url {}", bmc.url())).await;
    eventually("the host to be held", async || reader.json("fleet").await["held_hosts"] == 1).await;
    reader.says("fleet", "Interlocks hold 1 host").await;
    reader.says("held-hosts", "<code>sitectl interlock pass host-9 database</code>").await;
    reader.says("hosts/host-9", "The interlock <code>database</code> has stopped this host.").await;

    // The host may have a tenant, so its page has not tried its BMC either.
    let machine = reader.json("hosts/host-9").await["machine"].take();
    assert!(machine["power"] == "" && machine["bmc_fault"] == "", "{machine}");
    reader.desk.controller.stop().await;
}
