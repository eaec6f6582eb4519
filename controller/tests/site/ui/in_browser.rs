//! The page in a real browser, for sites of three sizes. Screenshots are left in `target/screenshots`.

use std::time::Instant;

use serde_json::json;
use testbed::real::{Part, require};

use super::{PAGES, PageReader, browser::Browser};
use crate::support::eventually;

/// This selects `Ready` in the map, while it has the colour of unallocatable hosts.
const UNALLOCATABLE_STATE: &str = ".map a[href='/hosts?state=Ready'] .state.held";

/// The header may take a sixth of a phone's screen.
const MAX_HEADER_HEIGHT: u64 = 720 / 6;

/// Opens pages: each has to become live without a complaint of the browser, and be readable.
async fn visit(browser: &Browser, reader: &PageReader, site: &str, scheme: &str, pages: &[&str]) {
    let features = json!({"features": [{"name": "prefers-color-scheme", "value": scheme}]});
    browser.devtools("Emulation.setEmulatedMedia", features).await;
    for page in pages {
        let began = Instant::now();
        browser.open(&format!("{}/{page}", reader.page)).await;
        println!("{site} {page}: loaded in {:?}", began.elapsed());
        browser.shows("#live", "Live").await;
        browser.shows("footer", "As of").await;
        assert_eq!(browser.run(include_str!("contrast.js")).await, json!([]), "{page} {scheme}");
        let is_too_wide = "return document.documentElement.scrollWidth > innerWidth";
        assert_eq!((browser.run(is_too_wide).await, browser.complaints().await), (json!(false), json!([])), "{page}");
        // A screenshot resizes the page for a while, so everything is measured before it.
        if site == "phone" {
            // What is folded has no reliable layout.
            browser.run("document.querySelectorAll('.folded > details').forEach((it) => it.open = true)").await;
            let cut_off = "return [...document.querySelectorAll('header a, header input, td, dd')]
            .filter((it) => it.getBoundingClientRect().right > innerWidth).map((it) => it.outerHTML)";
            assert_eq!(browser.run(cut_off).await, json!([]), "{page}");
            let header = browser.run("return document.querySelector('header').offsetHeight").await;
            assert!(header.as_u64().unwrap() <= MAX_HEADER_HEIGHT, "{page}: {header}");
        }
        browser.screenshot(&format!("{site}-{page}-{scheme}")).await;
    }
}

#[tokio::test(flavor = "multi_thread", worker_threads = 2)]
#[ignore = "needs Chromium"]
async fn needs_chromium_small_sites_are_shown_and_stay_live() {
    require(&[Part::Browser]);
    let (browser, empty) = (Browser::start().await, PageReader::start(0).await);
    visit(&browser, &empty, "0-hosts", "light", &PAGES).await;
    let reader = PageReader::eventful().await;
    let hosts = ["hosts/host-1", "hosts/host-2", "hosts/host-3", "hosts/host-4"];
    visit(&browser, &reader, "4-hosts", "dark", &[&PAGES[..], &hosts].concat()).await;
    visit(&browser, &reader, "4-hosts", "light", &["fleet", "hosts/host-2"]).await;
    empty.desk.controller.stop().await;

    // An update changes the text, but neither loads the page again nor closes what was opened.
    browser.operate("details:has(> #commands) > summary", None).await;
    browser.shows(".verdict", "cannot be allocated").await;
    // The visits can take so long that the other DPUs count as silent.
    for (host, place) in [(3, 0), (3, 1), (2, 1), (2, 0)] {
        reader.report(host, place, true).await;
    }
    browser.shows(".verdict", "host-2 is in Ready: Nobody wants it").await;
    assert_eq!(browser.run("return document.getElementById('commands').parentElement.open").await, json!(true));
    let clipboard = json!({"permissions": ["clipboardReadWrite", "clipboardSanitizedWrite"]});
    browser.devtools("Browser.grantPermissions", clipboard).await;
    browser.operate("#commands button", None).await;
    eventually("the command to be copied", async || {
        browser.run("return navigator.clipboard.readText()").await == "sitectl host explain host-2"
    })
    .await;

    // Once an alert is a minute old, its host also counts as alerting, and the title goes on with that number.
    browser.open(&reader.page).await;
    browser.shows(UNALLOCATABLE_STATE, "Ready (2, 1 unallocatable").await;
    reader.desk.printed("health delete host-3 --source it's").await;
    reader.report(3, 0, false).await;
    reader.report(2, 0, false).await;
    browser.shows(UNALLOCATABLE_STATE, "Ready (2, 2 unallocatable").await;
    assert_eq!(browser.complaints().await, json!([]));

    // Without the script, links and filters work.
    browser.devtools("Emulation.setScriptExecutionDisabled", json!({"value": true})).await;
    browser.open(&reader.page).await;
    browser.operate(".map a[href='/hosts?state=Ready'] text", None).await;
    browser.operate("input[name=selector]", Some("name=host-3\n")).await;
    browser.shows("tbody tr:only-child", "host-3").await;
    let seen = browser.run("return [location.search, document.getElementById('live').textContent]").await;
    assert_eq!(seen, json!(["?state=Ready&alert=&selector=name%3Dhost-3", ""]));

    browser.devtools("Emulation.setScriptExecutionDisabled", json!({"value": false})).await;
    browser.open(&reader.page).await;
    browser.shows("#live", "Live").await;
    reader.desk.controller.stop().await;
    browser.shows("#live", "Not live").await;
    browser.end().await;
}

#[tokio::test(flavor = "multi_thread", worker_threads = 2)]
#[ignore = "needs Chromium"]
async fn needs_chromium_pages_of_4500_hosts_are_small_and_cheap() {
    require(&[Part::Browser]);
    let reader = PageReader::start(4_500).await;
    let is_quiet = async || {
        let is_done = reader.metric("reconcile_queued").await + reader.metric("reconcile_running").await == 0;
        Ok((is_done && reader.metric("reconcile_decisions_total").await >= 4_500).then_some(()))
    };
    testbed::until("all hosts to be decided", 240.0, is_quiet).await.unwrap();
    let pages = [&PAGES[..], &["hosts/host-4500", "attention?trouble=needs_operator"]].concat();
    let before = reader.metric("database_statements_total").await;
    for page in &pages {
        let ((status, html), json) = (reader.get(page).await, reader.json(page).await.to_string());
        println!("{page}: {} bytes, {} as JSON", html.len(), json.len());
        assert!(status == 200 && html.len().max(json.len()) < 300_000, "{page}: {status}");
    }
    // The controller's own tasks make some, too. One for each host in a list would be hundreds.
    let statements = reader.metric("database_statements_total").await - before;
    assert!(statements < 150, "{statements} statements");
    println!("{statements} statements");
    for (page, pointer, expected) in [
        ("fleet", "/total/hosts", json!(4_500)),
        ("attention?trouble=needs_operator", "/groups/0/count", json!(1_125)),
        ("attention?trouble=needs_operator&from=1000", "/next", json!("1100")),
        ("attention?trouble=needs_operator&from=1100", "/next", json!("")),
        ("hosts?selector=rack%3Dr24", "/hosts/39/name", json!("host-999")),
        ("hosts?from=host-997", "/hosts/0/name", json!("host-998")),
        ("hosts?sort=-name", "/hosts/0/name", json!("host-4500")),
        ("dpus?status=silent", "/not_reporting", json!(9_000)),
        ("racks?from=100", "/racks/0/name", json!("r100")),
    ] {
        assert_eq!(reader.json(page).await.pointer(pointer), Some(&expected), "{page}");
    }
    let browser = Browser::start().await;
    visit(&browser, &reader, "4500-hosts", "light", &pages).await;
    browser.end().await;
    reader.desk.controller.stop().await;
}

#[tokio::test(flavor = "multi_thread", worker_threads = 2)]
#[ignore = "needs Chromium"]
async fn needs_chromium_pages_for_on_call_fit_a_desktop_and_a_phone() {
    require(&[Part::Browser]);
    let (browser, reader) = (Browser::start().await, PageReader::on_call().await);
    let pages = ["attention", "hosts", "hosts/host-1", "dpus", "racks", "instances/web", "vpcs", "vpcs/blue", "work"];
    let phone = json!({"width": 375, "height": 720, "deviceScaleFactor": 1, "mobile": false});
    browser.devtools("Emulation.setDeviceMetricsOverride", phone).await;

    // From the fleet to the tenant who waits, and on through the network to another host.
    browser.open(&reader.page).await;
    for (link, selector, words) in [
        (".notice a[href^='/attention']", ".urgency", "Tenants who wait"),
        (".group a[href^='/instances/']", "h1", "Instance <img"),
        ("td a[href='/vpcs/blue']", "h1", "VPC blue"),
        ("dd a[href='/vpcs/red']", "h1", "VPC red"),
        ("dd a[href='/instances?vpc=red']", "tbody tr:only-child", "db"),
        ("td a[href='/hosts/host-2']", "h1", "host-2"),
        ("dd a[href='/hosts?rack=r0']", "tbody tr", "host-1"),
        (".sorts a[aria-current]", "tbody tr", "host-8"),
    ] {
        browser.operate(link, None).await;
        browser.shows(selector, words).await;
    }
    let reason = "return [...document.querySelectorAll('td.text')].map((it) => it.innerText).join()";
    assert!(browser.run(reason).await.as_str().unwrap().contains("Planned work"));

    // On a phone, a button opens the menu.
    reader.expect_hosts(2).await;
    assert_eq!(browser.run("return document.querySelector('nav').checkVisibility()").await, json!(false));
    browser.operate("button.menu", None).await;
    browser.operate("nav a[href='/arrivals']", None).await;
    browser.shows("main", "new-2").await;

    let others = [
        "arrivals",
        "held-hosts",
        "tenants",
        "wipes",
        "fleet",
        "instances",
        "rules",
        "rules/source?file=ready.rhai",
        "pools",
        "events",
        "certificates",
        "drivers",
        "rollout",
        "search?query=host",
    ];
    visit(&browser, &reader, "phone", "light", &[&pages[..], &others].concat()).await;
    visit(&browser, &reader, "phone", "dark", &pages).await;

    browser.devtools("Emulation.clearDeviceMetricsOverride", json!({})).await;
    visit(&browser, &reader, "desktop", "light", &pages).await;
    visit(&browser, &reader, "desktop", "dark", &["attention", "instances/web"]).await;
    browser.end().await;
    reader.desk.controller.stop().await;
}
