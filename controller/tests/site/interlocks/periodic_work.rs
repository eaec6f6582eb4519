//! Work that falls due by itself keeps to the slots, the window and the free share of automatic updates.

use std::time::Duration;

use app::Evaluated;
use fleet::{Finding, FindingId};
use types::Timestamp;

use crate::support::{Database, ManagedSite, host, settings, shipped_pack};

const HOSTS: usize = 4;
const DAY: Duration = Duration::from_secs(86_400);
const OLD_PASSWORDS: [&str; 2] = [r#""bmc_password_days", 0"#, r#""bmc_password_days", 90"#];

/// Starts a site of free hosts under the pack of 0.4.0, in whose `site.rhai` texts are replaced and rules are added.
async fn start(replacements: &[[&str; 2]], rules: &str) -> ManagedSite {
    let pack = tempfile::tempdir().unwrap();
    for mut file in controller::read_pack_dir(&shipped_pack().join("../released/e88c0f99")).unwrap() {
        if file.path.starts_with("tests/") || file.path.starts_with("never_") {
            continue;
        }
        if file.path == "site.rhai" {
            for [before, after] in replacements {
                assert!(file.text.contains(before));
                file.text = file.text.replace(before, after);
            }
            file.text += rules;
        }
        std::fs::write(pack.path().join(file.path), file.text).unwrap();
    }
    let site = ManagedSite::of_pack(Database::sqlite(), pack.path().to_owned(), HOSTS, "Ready", 0).await;
    for n in 1..=HOSTS {
        site.acknowledge_all(n).await;
    }
    site
}

/// Lets a new reconciler decide all free hosts at the same time, and returns those that are still free.
async fn decide_free_hosts(site: &ManagedSite) -> Vec<usize> {
    let reconciler = site.reconciler(settings());
    let stays = async |n| {
        while site.state(n).await == "Ready" {
            if let Evaluated::Stays(_) = reconciler.evaluate(&host(n)).await.unwrap() {
                return Some(n);
            }
        }
        None
    };
    let [a, b, c, d] = [1, 2, 3, 4].map(|n| Box::pin(stays(n)));
    <[_; HOSTS]>::from(tokio::join!(a, b, c, d)).into_iter().flatten().collect()
}

async fn assert_waits(site: &ManagedSite, n: usize, obstacle: &str) {
    let reason = site.explain(n).await.reason;
    assert!(reason.contains(obstacle), "{reason}");
}

#[tokio::test]
async fn rotations_and_updates_share_their_slots_and_waiting_hosts_can_be_rented() {
    let site = start(&[OLD_PASSWORDS, [r#""max_concurrent_updates", 10"#, r#""max_concurrent_updates", 1"#]], "").await;
    let waiting = decide_free_hosts(&site).await;
    assert_eq!(waiting.len(), 3);
    assert_waits(&site, waiting[0], "RotatingBmc is due, and waits for its turn: the limit").await;

    site.request_of(waiting[0], "host_reprovision", &[]).await.unwrap();
    site.create_instance(waiting[1], &site.create_vpc().await).await;
    assert_eq!(decide_free_hosts(&site).await, [waiting[0], waiting[2]]);
    assert_waits(&site, waiting[0], "Waiting for an update slot").await;
    assert!(site.state(waiting[1]).await.starts_with("Assigned/"));
}

#[tokio::test]
async fn a_rule_of_the_site_keeps_the_free_share_and_the_next_host_follows() {
    let rule =
        r#"any_state("monthly").within("Ready").go("Validation/RebootHost").when(|h| h.state.elapsed > hours(720));"#;
    let site = start(&[], rule).await;
    for n in 1..=HOSTS {
        site.put_in_state_at(&host(n), "Ready", Timestamp::now().before(31 * DAY)).await;
    }
    let waiting = decide_free_hosts(&site).await;
    assert_eq!(waiting.len(), 2);
    assert_waits(&site, waiting[0], "percent_free_during_updates").await;

    let first = (1..=HOSTS).find(|n| !waiting.contains(n)).unwrap();
    site.put_in_state(&host(first), "Ready").await;
    super::settle(&site, first).await;
    let free = decide_free_hosts(&site).await;
    assert!(free.len() == 2 && free.contains(&first), "{free:?}");
}

#[tokio::test]
async fn a_closed_window_holds_up_neither_requests_nor_faults_and_a_long_wait_is_an_error() {
    let rule = r#"any_state("faulty").within("Ready").go("Validation/RebootHost")
        .when(|h| h.state.elapsed >= 0 && h.host.name == "host-2" && h.hardware.gpus < 8);"#;
    let site = start(&[OLD_PASSWORDS, [r#"closes", hours(24)"#, r#"closes", hours(0)"#]], rule).await;
    site.event_of(1, "credentials.dpu_uefi", &[("value", "due")]).await.unwrap();
    let long_due = Finding::new(FindingId::PERIODIC_WORK_DUE, true, Timestamp::now().before(9 * DAY));
    site.write(async |tx| tx.put_finding(&host(4), &long_due).await.unwrap()).await;

    assert_eq!(decide_free_hosts(&site).await, [3, 4]);
    assert_eq!(site.state(1).await, "RotatingDpuUefi");
    assert_waits(&site, 3, "the window for updates is closed").await;
    assert_waits(&site, 4, "has been due for more than 8 days").await;
    let hosts = site.list_hosts().await;
    assert_eq!([&hosts[2].trouble, &hosts[3].trouble], ["", "error"]);
}
