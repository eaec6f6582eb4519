//! What destroys or interrupts asks on a terminal, does only what was confirmed, and lets scripts go on.

use proto::common::InstanceId;

use super::has_line;
use crate::support::{Desk, ManagedSite, dpu, host};

impl Desk<ManagedSite> {
    /// The instance `old` has left host `n`, and globex has taken it; the host is in the same state as before.
    async fn change_tenant(&self, n: usize, old: &str) {
        self.controller.drop_instance(&InstanceId { value: old.to_owned() }).await;
        self.controller.clean(n).await;
        self.controller.put_in_state(&host(n), "Ready").await;
        self.rent(n, "globex", "newcomer").await;
    }

    async fn audit_events(&self) -> String {
        self.succeed("events").await.stdout
    }
}

#[tokio::test(flavor = "multi_thread")]
async fn a_terminal_is_shown_instance_tenant_and_host_and_a_wrong_answer_does_nothing() {
    let desk = Desk::with_tenants(1).await;
    let id = desk.rent(1, "acme", "db").await;
    let before = desk.audit_events().await;
    for (line, effect) in [
        ("instance delete db", "wipes its disks"),
        ("instance reboot db", "without a shutdown"),
        ("instance reboot db --reinstall --phone-home", "overwrites the disk"),
        ("instance update db --every-boot", "overwrites the disk"),
        ("instance update db --vpc-prefix 10.20.1.0/24", "replaces its network"),
        ("host power host-1 off --force", "turns the host off"),
        ("host power host-1 bmc-reset --force", "restarts the BMC"),
        ("host request host-1 maintenance --argument operation=power_cycle --argument approved=true", "off and on"),
        ("host request host-1 custom_ipxe", "overwrites the disk"),
        ("host request host-1 host_reprovision --argument approved=true", "without asking its tenant"),
        ("host request host-1 dpu_reprovision --argument approved=true", "without asking its tenant"),
        ("host request host-1 force_delete", "deletes all records"),
        ("dpu quarantine host-1", "blocks all its traffic"),
        ("dpu accept host-1-dpu0", "replaces what it runs"),
        ("dpu forget host-1-dpu0", "disconnects its host"),
    ] {
        let (code, shown) = desk.answering(line, async || "yes").await;
        assert!(has_line(&shown, &["host-1 is in", "`db`", &id, "tenant acme", effect]), "{line}: {shown}");
        assert!(code == 1 && shown.contains("nothing was done"), "{line}: {shown}");
    }
    assert_eq!(desk.audit_events().await, before);
    assert!(desk.requests(1).await.is_empty() && !desk.is_released(1).await);
}

#[tokio::test(flavor = "multi_thread")]
async fn the_right_answer_or_yes_goes_on_and_what_harms_nobody_is_not_asked() {
    let desk = Desk::with_tenants(2).await;
    desk.rent(1, "acme", "db").await;
    for (line, word) in [
        ("instance reboot db --reinstall", "host-1"),
        ("host power host-1 cycle --force --no-wait", "host-1"),
        ("dpu quarantine host-1", "host-1"),
        ("instance delete db", "host-1"),
        ("dpu forget host-2-dpu1", "host-2-dpu1"),
    ] {
        let (code, shown) = desk.answering(line, async || word).await;
        assert!(code == 0 && shown.contains(&format!("Type {word} to go on")), "{line}: {shown}");
    }
    let (record, requests) = (desk.controller.record(1).await, desk.requests(1).await);
    assert!(["custom_ipxe", "maintenance"].iter().all(|kind| requests.iter().any(|own| own == kind)), "{requests:?}");
    assert!(record.host.quarantine.is_some() && desk.is_released(1).await);
    assert!(desk.controller.record(2).await.dpu(&dpu(2, 1)).is_none());
    for line in [
        "dpu quarantine host-1 --clear",
        "dpu quarantine host-1 --yes",
        "instance delete db -y",
        "host request host-1 custom_ipxe --withdraw",
        "host request host-1 host_reprovision",
        "host power host-2 on --no-wait",
        "host power host-2 off --no-wait --yes",
    ] {
        let (code, shown) = desk.answering(line, async || "no").await;
        assert!(code == 0 && !shown.contains("to go on"), "{line}: {shown}");
    }
}

#[tokio::test(flavor = "multi_thread")]
async fn a_script_is_not_asked() {
    let desk = Desk::with_tenants(1).await;
    let id = desk.rent(1, "acme", "db").await;
    for (line, answer) in [
        ("instance reboot db --reinstall", format!("instance {id} is being reinstalled\n")),
        ("host power host-1 off --force --no-wait", "power_off requested for host-1\n".to_owned()),
        ("dpu quarantine host-1 -o json", "{}\n".to_owned()),
        ("instance delete db -o json", format!("{{\n  \"id\": \"{id}\"\n}}\n")),
    ] {
        let ended = desk.succeed(line).await;
        assert_eq!((ended.stdout, ended.stderr), (answer, String::new()), "{line}");
    }
    assert!(desk.is_released(1).await);
}

#[tokio::test(flavor = "multi_thread")]
async fn a_tenant_who_comes_between_question_and_answer_is_spared() {
    let lines = [
        ("instance delete host-1", "host-1"),
        ("instance reboot host-2 --reinstall", "host-2"),
        ("host power host-3 off --force --no-wait", "host-3"),
        ("host request host-4 custom_ipxe", "host-4"),
        ("dpu quarantine host-5", "host-5"),
    ];
    let desk = Desk::with_tenants(lines.len()).await;
    for (n, (line, word)) in (1..).zip(lines) {
        let old = desk.rent(n, "acme", &format!("db-{n}")).await;
        let answer = async || {
            desk.change_tenant(n, &old).await;
            word
        };
        let (code, shown) = desk.answering(line, answer).await;
        assert!(code == 1 && (shown.contains("meanwhile") || shown.contains("since the plan")), "{line}: {shown}");
        assert!(desk.requests(n).await.is_empty() && !desk.is_released(n).await, "{line}");
        assert!(desk.controller.record(n).await.host.quarantine.is_none(), "{line}");
    }
}

/// Three hosts of `pool=a`: acme's `db`, globex's `web`, and a free one. Returns the instances' ids, too.
async fn pool() -> (Desk<ManagedSite>, [String; 2]) {
    let desk = Desk::with_tenants(3).await;
    for n in 1..=3 {
        desk.succeed(&format!("host label host-{n} pool=a")).await;
    }
    let ids = [desk.rent(1, "acme", "db").await, desk.rent(2, "globex", "web").await];
    (desk, ids)
}

const REINSTALL: &str = "host request --selector pool=a custom_ipxe";

fn is_the_plan(text: &str, [db, web]: &[String; 2]) -> bool {
    has_line(text, &["host-1", "acme", "db", db])
        && has_line(text, &["host-2", "globex", "web", web])
        && has_line(text, &["2 of 3 hosts of `pool=a`, 2 with an instance", "overwrites the disk"])
}

#[tokio::test(flavor = "multi_thread")]
async fn a_request_by_selector_shows_whose_disks_it_overwrites_and_hits_only_those() {
    let (desk, ids) = pool().await;
    let (code, shown) = desk.answering(REINSTALL, async || "3").await;
    assert!(code == 1 && is_the_plan(&shown, &ids) && shown.contains("nothing was done"), "{shown}");
    assert!(desk.requests(1).await.is_empty());

    let answer = async || {
        desk.change_tenant(2, &ids[1]).await;
        desk.rent(3, "acme", "late").await;
        "2"
    };
    let (_, shown) = desk.answering(REINSTALL, answer).await;
    assert!(shown.contains("custom_ipxe requested for 1 of 3 hosts, 2 refused"), "{shown}");
    assert_eq!(desk.requests(1).await, ["custom_ipxe"]);
    assert!(desk.requests(2).await.is_empty() && desk.requests(3).await.is_empty());
}

#[tokio::test(flavor = "multi_thread")]
async fn a_script_gets_the_plan_on_its_standard_error_and_goes_on() {
    let (desk, ids) = pool().await;
    let ended = desk.run(&format!("{REINSTALL} -o json")).await;
    let answer: serde_json::Value = serde_json::from_str(&ended.stdout).unwrap();
    assert_eq!((ended.code, &answer["accepted"], &answer["refused"]), (1, &2.into(), &1.into()));
    assert!(is_the_plan(&ended.stderr, &ids) && !ended.stderr.contains("host-3"), "{ended:?}");
    assert_eq!(desk.requests(2).await, ["custom_ipxe"]);
    let ended = desk.succeed("host request host-1 custom_ipxe").await;
    assert!(has_line(&ended.stderr, &["`db`", "acme", "overwrites the disk"]), "{ended:?}");
}

#[tokio::test(flavor = "multi_thread")]
async fn a_plan_in_a_file_spares_a_later_tenant() {
    let (desk, ids) = pool().await;
    let dir = testbed::test_dir();
    let file = dir.path().join("plan.json").display().to_string();
    desk.succeed(&format!("{REINSTALL} --dry-run --plan {file}")).await;
    desk.change_tenant(2, &ids[1]).await;
    let ended = desk.run(&format!("host request --plan {file}")).await;
    assert!(ended.stdout.contains("requested for 1 of 2 hosts"), "{ended:?}");
    assert_eq!(desk.requests(1).await, ["custom_ipxe"]);
    assert!(desk.requests(2).await.is_empty());
}

#[tokio::test(flavor = "multi_thread")]
async fn a_guessed_verb_of_backup_is_not_taken_for_a_directory_unasked() {
    let desk = Desk::with_tenants(1).await;
    let (code, shown) = desk.answering("backup list --config missing.toml", async || "no").await;
    assert_eq!(code, 1, "{shown}");
    assert!(shown.contains("into the directory `list`") && shown.contains("nothing was done"), "{shown}");
}
