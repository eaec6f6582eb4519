//! The agent has its certificate renewed, also one that has expired or is not valid yet.

use std::{fs, os::unix::fs::PermissionsExt as _, time::Duration};

use agent::Agent;
use proto::forge::MachineCertificate;
use rcgen::KeyPair;
use serde_json::json;
use testbed::real::{Listener, ScriptedController};
use x509_cert::{Certificate, der::Encode as _};

use crate::{
    authority::Authority,
    sim::Dpu,
    transport::{Files, said, secured, with_tls},
};

const YEAR_2020: u64 = 1_577_836_800;
const YEAR_2090: u64 = 3_786_912_000;
const DAY: u64 = 86_400;

/// A DPU with a certificate, and a controller that lets clients in without one.
struct RenewingSite {
    authority: Authority,
    controller: ScriptedController,
    dpu: Dpu,
    _listener: Listener,
}

impl RenewingSite {
    fn start() -> Self {
        let authority = Authority::new();
        let (controller, _listener, dpu) = secured(authority.server("localhost").client_auth_optional(true));
        Self { authority, controller, dpu, _listener }
    }

    fn agent(&mut self, pair: &(String, String)) -> (Agent, Files) {
        with_tls(&mut self.dpu, &self.authority, pair)
    }

    fn sends(&self, certificate: &str, key: &str) {
        self.controller.script().renewed = Some(MachineCertificate {
            public_key: certificate.into(),
            private_key: key.into(),
            issuing_ca: self.authority.pem().into(),
        });
    }

    fn alerts(&self) -> Vec<String> {
        self.dpu.status().alerts
    }
}

fn texts(files: &Files) -> (String, String) {
    (fs::read_to_string(&files.cert).unwrap(), fs::read_to_string(&files.key).unwrap())
}

#[tokio::test(flavor = "current_thread")]
async fn an_expired_certificate_is_renewed_without_showing_it_to_tls() {
    let mut site = RenewingSite::start();
    let (cert, key) = site.authority.issue_until("dpu", 2020);
    let (mut agent, files) = site.agent(&(cert.clone(), key.clone()));
    agent.pass().await;
    assert!(said(&site.dpu).contains("no answer"), "nothing else is answered: {}", said(&site.dpu));
    let former = Certificate::load_pem_chain(cert.as_bytes()).unwrap()[0].to_der().unwrap();
    assert_eq!(site.controller.script().renewals, [Some(former)]);
    let alerts = site.alerts();
    assert!(alerts.iter().any(|alert| alert.contains("certificate expired ")), "{alerts:?}");

    let new = site.authority.sign("dpu", &key, YEAR_2020, YEAR_2090);
    site.sends(&new, "");
    agent.retry_now();
    let pass = agent.pass().await;
    assert_eq!(pass.next_in, Duration::ZERO, "the controller is asked again at once");
    let chain = format!("{new}\n{}\n", site.authority.pem());
    assert_eq!(texts(&files), (chain, key));
    agent.pass().await;
    let report = site.controller.last_report();
    assert_eq!(report.network_config_version.as_deref(), Some("V1-T1"), "{}", said(&site.dpu));
    assert_eq!(report.client_certificate_expiry_unix_epoch_secs, Some(YEAR_2090.cast_signed()));
    assert_eq!(site.alerts(), [""; 0]);
}

#[tokio::test(flavor = "current_thread")]
async fn an_old_certificate_is_renewed_on_the_open_connection() {
    let mut site = RenewingSite::start();
    let pair = site.authority.issue_until("dpu", 2080);
    let (mut agent, files) = site.agent(&pair);
    let key = KeyPair::generate().unwrap().serialize_pem();
    site.sends(&site.authority.sign("dpu", &key, YEAR_2020, YEAR_2090), &key);
    agent.pass().await;
    assert_eq!(site.controller.script().renewals, [None], "the connection says who asks");
    assert_eq!(texts(&files).1, key);
    for path in [&files.cert, &files.key] {
        assert_eq!(fs::metadata(path).unwrap().permissions().mode() & 0o777, 0o600);
    }
    let left: Vec<_> = fs::read_dir(site.dpu.path()).unwrap().map(|entry| entry.unwrap().file_name()).collect();
    assert!(!left.iter().any(|name| name.to_string_lossy().contains("next")), "{left:?}");
    agent.pass().await;
    let report = site.controller.last_report();
    assert_eq!(report.client_certificate_expiry_unix_epoch_secs, Some(YEAR_2090.cast_signed()));
}

#[tokio::test(flavor = "current_thread")]
async fn what_is_sent_and_is_of_no_use_changes_nothing() {
    let mut site = RenewingSite::start();
    let pair = site.authority.issue_until("dpu", 2020);
    let (mut agent, files) = site.agent(&pair);
    let other = KeyPair::generate().unwrap().serialize_pem();
    for (case, certificate, key, reason) in [
        ("no longer", site.authority.sign("dpu", &pair.1, 0, YEAR_2020), "", "does not last longer"),
        ("for another key", site.authority.sign("dpu", &other, YEAR_2020, YEAR_2090), "", "is of no use"),
        ("cut off", site.authority.sign("dpu", &pair.1, YEAR_2020, YEAR_2090)[..200].to_owned(), "", "cannot be read"),
        ("nothing", String::new(), "", "cannot be read: it holds no certificate"),
        ("a broken key", site.authority.sign("dpu", &other, YEAR_2020, YEAR_2090), &other[..90], "is of no use"),
    ] {
        site.sends(&certificate, key);
        agent.retry_now();
        agent.pass().await;
        assert_eq!(texts(&files), pair, "{case}");
        agent.pass().await;
        let alerts = site.alerts();
        assert!(alerts.iter().any(|alert| alert.contains(reason)), "{case}: {alerts:?}");
        assert!(!format!("{alerts:?}").contains("PRIVATE"), "{alerts:?}");
    }
}

#[tokio::test(flavor = "current_thread")]
async fn a_renewal_that_was_cut_off_is_ended_by_the_next_agent() {
    let mut site = RenewingSite::start();
    let (old, new) = (site.authority.issue_until("dpu", 2080), site.authority.issue_until("dpu", 2090));
    // The new key is in place, the new certificate is not yet.
    let (mut agent, files) = site.agent(&(old.0, new.1.clone()));
    site.dpu.write("cert.pem.next", &new.0);
    agent.pass().await;
    assert_eq!(texts(&files), new);
    assert_eq!(site.controller.last_report().network_config_version.as_deref(), Some("V1-T1"), "{}", said(&site.dpu));
}

#[tokio::test(flavor = "current_thread")]
async fn certificates_that_need_no_renewal_are_left_alone() {
    let mut site = RenewingSite::start();
    let pair = site.authority.issue_until("dpu", 2020);
    with_tls(&mut site.dpu, &site.authority, &pair);
    site.dpu.configure(&json!({ "tls": { "renew": false } }));
    let mut agent = site.dpu.agent();
    agent.retry_now();
    agent.pass().await;

    site.dpu.configure(&json!({ "tls": { "renew": true } }));
    let key = KeyPair::generate().unwrap().serialize_pem();
    let now = std::time::UNIX_EPOCH.elapsed().unwrap().as_secs();
    let fresh = site.authority.sign("dpu", &key, now - 4 * DAY, now + 26 * DAY);
    let (mut agent, _files) = site.agent(&(fresh, key));
    agent.pass().await;
    assert_eq!(site.controller.script().renewals.len(), 0);
}

/// A certificate of 30 days for a key, issued when the clock was so many days ahead.
fn issued_ahead(site: &RenewingSite, key: &str, days: u64) -> String {
    let begin = std::time::UNIX_EPOCH.elapsed().unwrap().as_secs() - 300 + days * DAY;
    site.authority.sign("dpu", key, begin, begin + 30 * DAY)
}

#[tokio::test(flavor = "current_thread")]
async fn a_certificate_that_is_not_valid_yet_is_replaced_by_one_that_ends_earlier() {
    let mut site = RenewingSite::start();
    let key = KeyPair::generate().unwrap().serialize_pem();
    let pair = (issued_ahead(&site, &key, 20), key.clone());
    let (mut agent, files) = site.agent(&pair);
    site.sends(&issued_ahead(&site, &key, 21), "");
    agent.pass().await;
    let told = said(&site.dpu);
    assert!(told.contains("certificate is not valid yet") && !told.contains("Expired"), "{told}");
    assert!(site.alerts().iter().any(|alert| alert.contains("is not valid yet")), "{:?}", site.alerts());
    let former = Certificate::load_pem_chain(pair.0.as_bytes()).unwrap()[0].to_der().unwrap();
    assert_eq!(site.controller.script().renewals, [Some(former)]);
    assert_eq!(texts(&files), pair, "one that begins even later does not help");

    site.sends(&issued_ahead(&site, &key, 0), "");
    agent.retry_now();
    assert_eq!(agent.pass().await.next_in, Duration::ZERO);
    agent.pass().await;
    assert_eq!(site.controller.last_report().network_config_version.as_deref(), Some("V1-T1"), "{}", said(&site.dpu));
    assert_eq!(site.alerts(), [""; 0]);
}

#[tokio::test(flavor = "current_thread")]
async fn a_dpu_whose_clock_is_far_ahead_pauses_between_renewals() {
    let mut site = RenewingSite::start();
    let pair = site.authority.issue_until("dpu", 2020);
    let (mut agent, _files) = site.agent(&pair);
    site.sends(&site.authority.sign("dpu", &pair.1, YEAR_2020, YEAR_2020 + 30 * DAY), "");
    assert_ne!(agent.pass().await.next_in, Duration::ZERO);
    agent.pass().await;
    assert!(site.alerts().iter().any(|alert| alert.contains("this DPU's clock")), "{:?}", site.alerts());
}

#[tokio::test(flavor = "current_thread")]
async fn a_token_replaces_only_a_certificate_that_does_not_get_in() {
    let key = KeyPair::generate().unwrap().serialize_pem();
    for case in ["not valid yet", "of a former CA", "accepted"] {
        let mut site = RenewingSite::start();
        let cert = match case {
            "not valid yet" => issued_ahead(&site, &key, 20),
            "of a former CA" => Authority::new().sign("dpu", &key, YEAR_2020, YEAR_2090),
            _ => issued_ahead(&site, &key, 0),
        };
        with_tls(&mut site.dpu, &site.authority, &(cert, key.clone()));
        site.dpu.write("token", "enrol-0123");
        site.dpu.configure(&json!({ "tls": { "renew": false, "token_file": "{dpu}/token" } }));
        let new = KeyPair::generate().unwrap().serialize_pem();
        site.sends(&issued_ahead(&site, &new, 0), &new);
        let mut agent = site.dpu.agent();
        agent.pass().await;
        agent.pass().await;
        assert!(said(&site.dpu).starts_with("run V1"), "{case}: {}", said(&site.dpu));
        assert_eq!(site.dpu.path().join("token").exists(), case == "accepted", "{case}");
    }
}
