//! What an installer can get wrong, as `dpu-agent check` names it, and the first certificate.

use std::fs;

use agent::{Settings, inspect_installation};
use proto::forge::MachineCertificate;
use serde_json::json;
use types::HealthReport;

use crate::{
    authority::Authority,
    sim::{Dpu, ID},
    transport::{said, secured, with_tls},
};

async fn faults(dpu: &Dpu) -> Vec<String> {
    let found = inspect_installation(Settings::parse(&dpu.settings_text()).unwrap(), &HealthReport::default()).await;
    let faults = found.into_iter().filter(|it| it.verdict == "FAULT");
    faults.map(|it| format!("{}: {}", it.part, it.detail)).collect()
}

#[tokio::test(flavor = "current_thread")]
async fn each_mistake_of_an_installer_is_named() {
    let site = Authority::new();
    let (_controller, _listener, mut dpu) = secured(site.server("localhost"));
    with_tls(&mut dpu, &site, &site.issue(ID));
    assert_eq!(faults(&dpu).await, [""; 0]);
    let (other_cert, other_key) = site.issue("another-dpu");
    for (file, text) in
        [("other.pem", &*other_cert), ("other.key", &other_key), ("other-ca.pem", &Authority::new().pem())]
    {
        dpu.write(file, text);
    }
    let right = dpu.config.clone();
    for (mistake, named) in [
        (json!({ "state_dir": "/no/where" }), &["state_dir: there is no directory /no"][..]),
        (json!({ "tls": { "ca": "{dpu}/other.key" } }), &["tls.ca: ", "controller: "]),
        (json!({ "tls": { "ca": "{dpu}/other-ca.pem" } }), &["controller: Unavailable"]),
        (json!({ "tls": { "cert": "/no/cert" } }), &["tls.cert: /no/cert: No such file", "controller: cannot read"]),
        (json!({ "tls": { "key": "{dpu}/other.key" } }), &["tls.key: is not the key of `tls.cert`", "controller: "]),
        (
            json!({ "tls": { "cert": "{dpu}/other.pem", "key": "{dpu}/other.key" } }),
            &["machine_id: `tls.cert` is for another machine"],
        ),
        (json!({ "controller": "https://localhost:1" }), &["controller: Unavailable"]),
        (json!({ "rpc": { "vrf": "no-vrf" } }), &["rpc.vrf: there is no device no-vrf", "controller: Unavailable"]),
        (
            json!({ "hbn": { "nv": ["no-nv"] } }),
            &["hbn.nv: `no-nv config diff` cannot be started", "hbn.acltool: `hbn.nv` does not show"],
        ),
        (json!({ "hbn": { "vtysh": ["no-vtysh"] } }), &["hbn.vtysh: there is no program no-vtysh"]),
        (json!({ "machine_id": ID.replace("fm100d", "fm100h") }), &["machine_id: is that of a host"]),
        (
            json!({ "tls": { "cert": "{dpu}/none.pem", "token_file": "{dpu}/other.key" } }),
            &["tls.token_file: ", "controller: "],
        ),
        (json!({ "hbn": { "root_dir": "/no" } }), &["hbn.nvue_file: there is no directory /no/", "hbn.acltool: there"]),
        (json!({ "hbn": { "root_dir": "/", "policy_dir": "/no" } }), &["hbn.acltool: there is no directory /no"]),
        (json!({ "hbn": { "acltool": ["no-acltool"] } }), &["hbn.acltool: `no-acltool -L ip` cannot be started"]),
        (json!({ "dhcp": { "reload": ["no-systemctl"] } }), &["dhcp: there is no program no-systemctl"]),
        (json!({ "dhcp": { "config_file": "/no/kea.conf" } }), &["dhcp: there is no directory /no"]),
    ] {
        dpu.config = right.clone();
        dpu.configure(&mistake);
        let found = faults(&dpu).await;
        let fits = found.len() == named.len() && found.iter().zip(named).all(|(found, named)| found.starts_with(named));
        assert!(fits, "{mistake}: {found:?}");
    }
}

#[tokio::test(flavor = "current_thread")]
async fn a_token_is_spent_only_if_its_certificate_can_be_kept() {
    let site = Authority::new();
    let (controller, _listener, mut dpu) = secured(site.server("localhost").client_auth_optional(true));
    let (_, files) = with_tls(&mut dpu, &site, &site.issue(ID));
    fs::remove_file(&files.cert).unwrap();
    dpu.write("token", "enrol-0123\n");
    dpu.configure(&json!({ "tls": { "token_file": "{dpu}/token", "cert": "{dpu}/token/cert.pem" } }));
    dpu.agent().pass().await;
    assert!(said(&dpu).starts_with("this DPU is not enrolled: the certificate cannot be stored"), "{}", said(&dpu));
    assert_eq!(controller.script().renewals.len(), 0);

    dpu.configure(&json!({ "tls": { "cert": "{dpu}/cert.pem" } }));
    let mut agent = dpu.agent();
    agent.pass().await;
    assert!(said(&dpu).starts_with("this DPU is not enrolled: "), "{}", said(&dpu));
    assert_eq!(dpu.read("token").as_deref(), Some("enrol-0123\n"), "it is tried again");

    let (cert, key) = site.issue(ID);
    let issued = MachineCertificate { public_key: cert.into(), private_key: key.into(), issuing_ca: site.pem().into() };
    controller.script().renewed = Some(issued);
    agent.pass().await;
    assert_eq!((said(&dpu).as_str(), dpu.read("token")), ("run V1-T1", None));
}
