//! A start with an edited site file begins the same rollout.

use std::fs;

use app::rollout::Started;
use controller::check_config;
use proto::site::{self, site_server::Site as _};
use tonic::Request;

use super::{LINKS, Rolling, TYPO, edited, vpc};
use crate::support::{config, dpu, site_text, start};

#[tokio::test]
async fn an_edit_is_rolled_out_once_also_if_it_goes_back() {
    let (site, started) = Rolling::start(4).await.restart(&edited(LINKS)).await;
    assert!(matches!(started, Started::RollingOut(_)), "{started:?}");
    assert_eq!(site.reached().await, [3]);
    let (site, started) = site.restart(&edited(LINKS)).await;
    assert!(matches!(started, Started::AsBefore) && site.reached().await == [3], "{started:?}");

    site.operators.revert_rollout(Request::new(site::RevertRolloutRequest::default())).await.unwrap();
    let (site, started) = site.restart(&edited(LINKS)).await;
    assert!(matches!(started, Started::Kept(..)) && site.reached().await.is_empty(), "{started:?}");
}

#[tokio::test]
async fn an_edit_that_opens_tenants_leaves_the_former_settings() {
    let mut site = Rolling::start(3).await;
    let before = site.config(&dpu(1, 0)).await.unwrap();
    for _ in 0..2 {
        let started;
        (site, started) = site.restart(&edited(TYPO)).await;
        assert!(matches!(&started, Started::Kept(why, Some(_)) if why.contains("--allow-openings")), "{started:?}");
        assert_eq!(site.config(&dpu(1, 0)).await.unwrap(), before);
    }
}

#[tokio::test]
async fn a_lost_password_lets_nothing_else_of_the_file_past_the_plan() {
    let site = Rolling::start(3).await;
    site.apply_at_once(LINKS).await;
    site.apply(super::request(("asn: 65001", "asn: 65002"))).await.unwrap();
    site.write(async |tx| tx.keep_leaf_passwords(&[])).await;

    let (site, started) = site.restart(&edited(TYPO).replace("canary-Zq7-leaf", "canary-Zq7-new")).await;
    assert!(matches!(&started, Started::Kept(why, _) if why.contains("--allow-openings")), "{started:?}");
    assert_eq!(site.app.rollouts().network().unwrap().leaf_password(), Some("canary-Zq7-new"));
    assert_eq!(site.reached().await, [1, 2, 3], "the finished rollout stays, and the open one has ended");
    assert_eq!(site.status().await.active.unwrap().number, 4);
}

#[tokio::test]
async fn check_config_prints_the_plan_and_changes_nothing() {
    let dir = tempfile::tempdir().unwrap();
    let daemon = start(dir.path(), config(dir.path(), "")).await;
    daemon.operators().await.create_vpc(vpc("blue", "192.0.2.0/24")).await.unwrap();
    daemon.stop().await;

    let config = config(dir.path(), "");
    for ((old, new), said) in [
        (TYPO, "OPENS: VPC `blue` is no longer isolated"),
        (LINKS, "this changes 2 DPUs"),
        (LINKS, "rendered and proved: admin network, primary DPU"),
    ] {
        fs::write(dir.path().join("site.yaml"), site_text(1).replace(old, new)).unwrap();
        let checked = format!("{:#?}", check_config(&config).await);
        assert!(checked.contains(said), "{checked}");
    }
}

#[tokio::test]
async fn check_config_names_each_vpc_that_takes_no_instances() {
    let dir = tempfile::tempdir().unwrap();
    let mut settings = config(dir.path(), "");
    let site_file = site_text(1)
        .replace("domain:", "boot_url: http://10.180.61.80:8080/ipxe.efi\n  domain:")
        .replace("routing_profiles: {", "routing_profiles: {sealed: {}, ");
    fs::write(dir.path().join("site.yaml"), site_file).unwrap();
    let daemon = start(dir.path(), settings.clone()).await;
    for (name, prefix, profile) in [("vault", "10.20.0.0/24", "sealed"), ("green", "10.21.0.0/24", "")] {
        let mut request = vpc(name, prefix);
        request.virtualization = "fnn".into();
        request.routing_profile = profile.into();
        daemon.operators().await.create_vpc(request).await.unwrap();
    }
    daemon.stop().await;

    settings.new_site = false;
    let checked = format!("{:#?}", check_config(&settings).await);
    assert!(checked.contains("VPC `vault` takes no new instances"), "{checked}");
    assert!(!checked.contains("VPC `green`"), "{checked}");
}
