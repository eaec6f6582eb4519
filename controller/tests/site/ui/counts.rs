//! The page, `top`, lists and metrics count the same hosts.

use app::Trouble;
use proto::{forge, health};
use serde_json::Value;
use types::Timestamp;

use super::PageReader;
use crate::support::{alert, change_pack, copy_pack, eventually, host};

impl PageReader {
    async fn listed(&self, filter: &str) -> u64 {
        let list: Value =
            serde_json::from_str(&self.desk.printed(&format!("host list {filter} -o json")).await).unwrap();
        list["hosts"].as_array().unwrap().len() as u64
    }

    /// How many hosts have a trouble, by each view.
    async fn counts(&self, trouble: Trouble) -> [u64; 5] {
        let (name, top) = (trouble.name(), self.desk.printed("top").await);
        let mut totals = top.lines().next().unwrap().split(", ");
        let in_top = totals.find_map(|part| part.strip_suffix(trouble.words())?.trim().parse().ok());
        [
            self.json("fleet").await["total"]["troubles"][name].as_u64().unwrap_or_default(),
            self.json(&format!("attention?trouble={name}")).await["hosts"].as_u64().unwrap(),
            in_top.unwrap_or_default(),
            self.listed(&format!("--trouble {name}")).await,
            self.metric(&format!("hosts_in_trouble{{trouble=\"{name}\"}}")).await,
        ]
    }

    pub(super) async fn report_all(&self, hosts: usize) {
        for (n, place) in (1..=hosts).flat_map(|n| [(n, 0), (n, 1)]) {
            self.report(n, place, true).await;
        }
    }
}

#[tokio::test(flavor = "multi_thread", worker_threads = 2)]
async fn every_view_counts_a_host_under_each_of_its_troubles() {
    let reader = PageReader::start(4).await;
    reader.report_all(4).await;
    // The fourth has failed, and is over its time limit from then on.
    reader.desk.printed("dpu quarantine host-4").await;
    reader.desk.printed("dpu quarantine host-3").await;
    let long_ago = Some(Timestamp::from_micros(1_000_000).into());
    let old = health::HealthProbeAlert {
        in_alert_since: long_ago,
        ..alert("BmcSensor", "fan1", &["Hardware", "PreventAllocations"])
    };
    let report = Some(health::HealthReport { source: "sensors".into(), alerts: vec![old], ..Default::default() });
    let health_report_entry = Some(forge::HealthReportEntry { report, ..Default::default() });
    let request = forge::InsertMachineHealthReportRequest { machine_id: Some((&host(2)).into()), health_report_entry };
    reader.desk.controller.forge().await.insert_machine_health_report(request).await.unwrap();
    for (trouble, hosts) in Trouble::ALL.into_iter().zip([1, 0, 1, 2, 2, 1]) {
        eventually(trouble.name(), async || reader.counts(trouble).await == [hosts; 5]).await;
    }
    assert_eq!(
        [reader.metric("hosts_above_sla{state=\"Failed\"}").await, reader.listed("--above-limit").await],
        [1; 2]
    );
    assert_eq!([reader.metric("hosts_withheld").await, reader.metric("hosts_withheld_suppressed").await], [2, 0]);

    for name in ["host-2", "host-4"] {
        reader
            .desk
            .printed(&format!("health insert {name} --probe Maintenance --classification SuppressExternalAlerting"))
            .await;
    }
    eventually("planned work to page nobody", async || {
        reader.metric("hosts_withheld_suppressed").await == 1
            && reader.metric("hosts_above_sla_suppressed{state=\"Failed\"}").await == 1
    })
    .await;
    assert_eq!(reader.counts(Trouble::Withheld).await, [2; 5]);
    reader.desk.controller.stop().await;
}

#[tokio::test(flavor = "multi_thread", worker_threads = 2)]
async fn a_host_that_a_canary_keeps_from_tenants_is_unallocatable_everywhere() {
    let reader = PageReader::start(2).await;
    reader.report_all(2).await;
    let pack = reader.desk.dir.path().join("pack");
    copy_pack(&pack);
    change_pack(&pack);
    reader.desk.printed(&format!("rules apply {} --yes --force", pack.display())).await;
    let offers_rollback = async || reader.get("rules").await.1.contains("sitectl rules rollback");
    assert!(offers_rollback().await);

    let hold = r#"any_state("hold").within(["Ready"]).wait("No tenants").when(|h| h.instance.present);"#;
    std::fs::write(pack.join("hold.rhai"), hold).unwrap();
    // The pack's own tests would object.
    std::fs::remove_dir_all(pack.join("tests")).ok();
    reader
        .desk
        .printed(&format!("rules apply {} --canary --selector name=host-1 --for 1h --yes --force", pack.display()))
        .await;
    eventually("the host to be counted", async || reader.counts(Trouble::Withheld).await == [1; 5]).await;
    let trouble = "cannot be allocated, unlike with the active rules: an instance would not start: No tenants";
    assert_eq!(reader.json("rules").await["canary"]["hosts"][0]["trouble"], trouble);
    assert!(!offers_rollback().await);
    reader.desk.controller.stop().await;
}

#[tokio::test(flavor = "multi_thread", worker_threads = 2)]
async fn attention_shows_the_end_of_a_long_reason() {
    let reader = PageReader::start(4).await;
    reader.report_all(4).await;
    let message = format!("{}remedy", "cause,".repeat(40));
    let insert = "health insert host-1 --probe Maintenance --classification PreventAllocations";
    reader.desk.printed(&format!("{insert} --message {message}")).await;
    eventually("the whole reason", async || reader.json("attention").await.to_string().contains(&message)).await;
}
