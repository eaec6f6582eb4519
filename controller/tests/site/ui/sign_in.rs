//! Somebody who is paged signs in on a phone, at a real OIDC issuer, and acts.

use serde_json::json;
use testbed::real::{Part, require};

use super::{
    actions::{OnCallSite, page_url},
    browser::Browser,
};
use crate::{
    access::tokens::browser as http_client,
    support::{OidcIssuer, eventually},
};

/// Starts an issuer, and a site whose rented host leaks. `client` has the settings that name the web UI to the issuer.
async fn leaking_site(client: &str) -> (OidcIssuer, OnCallSite) {
    let address = testbed::reserved_address().unwrap();
    let url = page_url(address);
    let issuer = OidcIssuer::start(testbed::reserved_address().unwrap(), "rsa", Some(&url)).await;
    let settings = format!(
        "ui_actions = true\n[oidc]\nissuer = 'http://{}'\naudience = 'urn:rackgate'\noperators = ['site-operators']\n\
         viewers = ['site-viewers']\ntenants = ['customers']\n[oidc.ui]\nurl = '{url}'\nscopes = ['groups']\n{client}",
        issuer.address
    );
    let site = OnCallSite::start(address, &settings, |_| {}).await;
    site.rent().await;
    site.must("health create host-1 --probe Leak --classification Leak --message wet").await;
    let visitor = http_client(&site.site, None);
    eventually("the issuer's endpoints to be read", async || {
        visitor.get(format!("{url}/sign-in")).send().await.unwrap().status() == 303
    })
    .await;
    (issuer, site)
}

async fn phone_without_scripts() -> Browser {
    let browser = Browser::start().await;
    let screen = json!({"width": 360, "height": 720, "deviceScaleFactor": 1, "mobile": false});
    browser.devtools("Emulation.setDeviceMetricsOverride", screen).await;
    browser.devtools("Emulation.setScriptExecutionDisabled", json!({"value": true})).await;
    browser
}

/// Follows the runbook of a leak into the site, in a browser that nobody is signed in to.
async fn sign_in_from_runbook(browser: &Browser, site: &OnCallSite, name: &str) {
    browser.devtools("Network.clearBrowserCookies", json!({})).await;
    browser.open(&format!("{}/docs/alerts.md#leak", site.page)).await;
    browser.operate("#leak + p a", None).await;
    browser.operate("#sign-in", None).await;
    browser.operate("#account", Some(&format!("{name}\n"))).await;
}

async fn assert_fits(browser: &Browser, name: &str) {
    assert_eq!(browser.run("return document.documentElement.scrollWidth > innerWidth").await, json!(false), "{name}");
    assert_eq!(browser.run(include_str!("contrast.js")).await, json!([]), "{name}");
    browser.screenshot(&format!("on-call-{name}")).await;
}

#[tokio::test(flavor = "multi_thread", worker_threads = 2)]
#[ignore = "needs Chromium, Node.js and oidc-provider"]
async fn needs_chromium_needs_oidc_an_operator_turns_a_leaking_host_off_and_nobody_else_can() {
    require(&[Part::Browser, Part::Oidc]);
    let (_issuer, site) = leaking_site("client_id = 'web-ui'\nclient_secret_file = 'client-secret'").await;
    let browser = phone_without_scripts().await;

    for (name, words) in [("bob", "for operators and viewers"), ("eve", "gives no role here")] {
        sign_in_from_runbook(&browser, &site, name).await;
        browser.shows(".notice", words).await;
        browser.open(&format!("{}/hosts", site.page)).await;
        browser.shows(".notice", "or a login").await;
    }

    sign_in_from_runbook(&browser, &site, "vic").await;
    browser.operate("tbody a[href='/hosts/host-1']", None).await;
    browser.shows(".verdict", "Leak").await;
    assert_eq!(browser.run("return document.querySelectorAll('[data-action]').length").await, json!(0));
    browser.open(&format!("{}/act?host=host-1&do=power_off", site.page)).await;
    browser.shows(".notice", "Only an operator").await;

    sign_in_from_runbook(&browser, &site, "ada").await;
    browser.shows("tbody", "wet").await;
    let cookies = browser.devtools("Network.getCookies", json!({})).await;
    let end = cookies["cookies"][0]["expires"].as_f64().unwrap();
    assert!(end <= crate::support::now().as_secs_f64() + 601.0, "the session outlasts its token: {cookies}");
    browser.operate("tbody a[href='/hosts/host-1']", None).await;
    browser.shows(".verdict", "Leak").await;
    assert_fits(&browser, "host").await;
    browser.operate("[data-action=power_off]", None).await;
    browser.shows("section", "oidc:ada").await;
    assert_fits(&browser, "first-step").await;

    // Another page that has learnt the form's secret still cannot send it.
    let secret = browser.run("return document.querySelector('[name=form]').value").await;
    let forged = format!(
        "data:text/html,<form method=post action={}/act><input name=form value={secret}><input name=reason value=forged>\
         <input name=agreed value=true><button>Win</button></form>",
        site.page
    );
    browser.open(&forged).await;
    browser.operate("button", None).await;
    browser.shows(".notice", "another site").await;
    assert!(site.acts("forged").await.is_empty());

    browser.open(&format!("{}/act?host=host-1&do=power_off", site.page)).await;
    browser.operate("[name=reason]", Some("coolant leak\n")).await;
    browser.shows(".notice.bad", "of the tenant acme").await;
    assert_fits(&browser, "second-step").await;
    assert!(!site.bmc.is_off());
    browser.operate("button.harmful", None).await;
    browser.shows("#result", "is requested for host-1").await;
    eventually("the host to be off", async || site.bmc.is_off()).await;
    assert_eq!(site.acts("coolant leak").await[0]["author"], "oidc:ada");

    eventually("the front page to name the host", async || {
        browser.open(&site.page).await;
        let first = browser.run("return document.querySelector('main section').textContent").await;
        first.as_str().is_some_and(|text| text.starts_with("What needs a person") && text.contains("host-1"))
    })
    .await;
    assert_fits(&browser, "front").await;
    browser.end().await;
    site.site.daemon.stop().await;
}

#[tokio::test(flavor = "multi_thread", worker_threads = 2)]
#[ignore = "needs Chromium, Node.js and oidc-provider"]
async fn needs_chromium_needs_oidc_a_public_client_signs_in_and_a_stray_answer_does_not() {
    require(&[Part::Browser, Part::Oidc]);
    let (_issuer, site) = leaking_site("client_id = 'public-web-ui'").await;
    let browser = phone_without_scripts().await;
    browser.open(&format!("{}/sign-in?to=//other.example", site.page)).await;
    browser.open(&format!("{}/signed-in?code=1&state=2", site.page)).await;
    browser.shows(".notice", "another browser").await;

    browser.operate("#sign-in", None).await;
    browser.operate("#account", Some("vic\n")).await;
    browser.shows("h1", "Fleet").await;
    browser.end().await;
    site.site.daemon.stop().await;
}
