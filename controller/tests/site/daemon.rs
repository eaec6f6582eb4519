//! The daemon as a whole: what it serves, what it refuses, and how it stops.

use std::{collections::BTreeSet, fs, path::Path, time::Duration};

use controller::{Config, serve};
use proto::{
    forge,
    site::{HostBmcsRequest, ListRulePacksRequest},
};
use sqlx::{Connection, Row};
use tokio::sync::oneshot;
use tonic::{Code, Request};
use tonic_health::pb::{HealthCheckRequest, health_client::HealthClient};

use crate::support::{
    Database, SITE_FILE_PASSWORD, change_pack, config, copy_pack, dpu, eventually, healthy, refused, site_text, start,
};

fn ask(n: usize) -> Request<forge::ManagedHostNetworkConfigRequest> {
    Request::new(forge::ManagedHostNetworkConfigRequest { dpu_machine_id: Some((&dpu(n, 0)).into()) })
}

#[tokio::test(flavor = "multi_thread", worker_threads = 2)]
async fn a_daemon_serves_stops_and_serves_the_same_again() {
    let dir = testbed::test_dir();
    let daemon = start(dir.path(), config(dir.path(), "")).await;
    let mut client = daemon.forge().await;
    let before = client.get_managed_host_network_config(ask(1)).await.unwrap().into_inner();
    assert_eq!(client.get_managed_host_network_config(ask(9)).await.unwrap_err().code(), Code::NotFound);
    let channel = daemon.channel().await;
    let check = HealthCheckRequest { service: "forge.Forge".into() };
    assert_eq!(HealthClient::new(channel).check(check).await.unwrap().into_inner().status, 1);
    drop(client);
    daemon.stop().await;

    let daemon = start(dir.path(), config(dir.path(), "")).await;
    let after = daemon.forge().await.get_managed_host_network_config(ask(1)).await.unwrap().into_inner();
    assert_eq!(before, after);
    daemon.stop().await;
}

#[tokio::test(flavor = "multi_thread", worker_threads = 2)]
async fn metrics_tell_hosts_calls_and_rules() {
    let dir = testbed::test_dir();
    let mut config = config(dir.path(), "");
    let free = testbed::reserved_address().unwrap();
    config.metrics_listen = Some(free);
    let now = || std::time::UNIX_EPOCH.elapsed().unwrap().as_secs().cast_signed();
    let began = now();
    let daemon = start(dir.path(), config).await;
    let mut client = daemon.forge().await;
    client.get_managed_host_network_config(ask(1)).await.unwrap();
    client.get_managed_host_network_config(ask(9)).await.unwrap_err();
    let day_ago = now() - 86_400;
    let report =
        forge::DpuNetworkStatus { client_certificate_expiry_unix_epoch_secs: Some(day_ago), ..healthy(&dpu(1, 0)) };
    client.record_dpu_network_status(report).await.unwrap();
    let page = reqwest::get(format!("http://{free}/metrics")).await.unwrap();
    assert_eq!(page.headers()["content-type"], "application/openmetrics-text; version=1.0.0; charset=utf-8");
    assert_eq!(page.headers()["connection"], "close", "a later scrape could meet the connection's time limit");
    let text = page.text().await.unwrap();
    for line in [
        "site_controller_hosts_per_state{state=\"Ready\"} 1",
        "site_controller_active 1",
        "site_controller_dpus 2",
        "site_controller_addresses_held{pool=\"loopback\"} 2",
        "site_controller_pool_capacity{pool=\"loopback\",family=\"ipv4\"} 254",
        "site_controller_pool_held{pool=\"loopback\",family=\"ipv4\"} 2",
        "site_controller_pool_forgotten{pool=\"vni\",family=\"\"} 0",
        "site_controller_rules_stale 0",
        "site_controller_memory_differences_total 0",
        "site_controller_grpc_calls_total{method=\"forge.Forge/GetManagedHostNetworkConfig\",code=\"Ok\"} 1",
        "site_controller_grpc_calls_total{method=\"forge.Forge/GetManagedHostNetworkConfig\",code=\"NotFound\"} 1",
        "site_controller_grpc_call_seconds_count{method=\"forge.Forge/GetManagedHostNetworkConfig\"} 2",
    ] {
        assert!(text.lines().any(|found| found == line), "no `{line}` in\n{text}");
    }
    let left = text.lines().find_map(|line| line.strip_prefix("site_controller_dpu_certificate_expires_in_seconds "));
    let left: i64 = left.unwrap().parse().unwrap();
    assert!((day_ago - now() - 1..=-86_400).contains(&left), "{left}");
    drop(client);
    // What Prometheus and Grafana are to watch exists.
    let monitoring = Path::new(env!("CARGO_MANIFEST_DIR")).join("monitoring");
    for file in ["alerts.yaml", "dashboard.json"] {
        let watched = fs::read_to_string(monitoring.join(file)).unwrap();
        let letters = |letter: char| letter == '_' || letter.is_ascii_lowercase();
        let names: BTreeSet<&str> =
            watched.split(|letter| !letters(letter)).filter(|word| word.starts_with("site_controller_")).collect();
        assert!(names.len() > 5, "{file}: {names:?}");
        for name in names {
            let name = ["_total", "_bucket"].iter().find_map(|end| name.strip_suffix(end)).unwrap_or(name);
            // There are none of these now, so their metrics are absent.
            let absent = [
                "hosts_above_sla",
                "hosts_above_sla_suppressed",
                "work_orders_open",
                "certificate_expires_in_seconds",
                "backup_age_seconds",
                "reservation_hosts_missing",
            ];
            let short = name.trim_start_matches("site_controller_");
            // This site has neither management DHCP nor InfiniBand, and reads neither sensors nor firmware.
            let unused = ["management_dhcp_", "sensors_", "hosts_with_hardware_fault", "firmware_", "infiniband_"];
            let absent = absent.contains(&short) || unused.iter().any(|start| short.starts_with(start));
            assert!(absent || text.contains(&format!("# TYPE {name} ")), "{file}: no metric is called {name}");
        }
    }
    for task in ["database", "hosts", "metrics", "rules"] {
        let name = format!("site_controller_task_last_run_timestamp_seconds{{task=\"{task}\"}} ");
        let run = text.lines().find_map(|line| line.strip_prefix(&name)).unwrap_or_else(|| panic!("no `{name}`"));
        assert!((began..=now()).contains(&run.parse().unwrap()), "{task} ran at {run}, and the test began at {began}");
    }
    daemon.stop().await;
}

#[tokio::test(flavor = "multi_thread", worker_threads = 2)]
async fn rules_that_changed_meanwhile_are_offered_like_any_others() {
    let dir = testbed::test_dir();
    let pack = dir.path().join("rules");
    copy_pack(&pack);
    let packs_after_start = async |changed_share: f64| {
        let config = Config { rules: Some(pack.clone()), rules_changed_share: changed_share, ..config(dir.path(), "") };
        let daemon = start(dir.path(), config).await;
        let packs = daemon.operators().await.list_rule_packs(ListRulePacksRequest {}).await.unwrap().into_inner().packs;
        daemon.stop().await;
        packs
    };
    let first = packs_after_start(0.2).await;
    assert_eq!((first.len(), first[0].last_refusal.as_str()), (1, ""));

    change_pack(&pack);
    let refused = packs_after_start(0.2).await;
    assert_eq!((refused.len(), refused[0].hash.as_str()), (1, first[0].hash.as_str()));
    assert!(
        refused[0].last_refusal.starts_with("1 of 1 hosts would be decided differently, more than 20 %"),
        "{refused:?}"
    );
    let taken = packs_after_start(1.0).await;
    assert_eq!((taken.len(), taken[0].last_refusal.as_str()), (2, ""));
    assert!(taken[0].in_force && taken[1].hash == first[0].hash, "{taken:?}");
}

#[tokio::test(flavor = "multi_thread", worker_threads = 2)]
async fn a_changed_catalogue_of_firmware_is_active_at_once() {
    let (dir, bmc) = (testbed::test_dir(), testbed::VendorBmc::start("dell").await.unwrap());
    bmc.set_login("root", SITE_FILE_PASSWORD);
    let write = |text: &str| fs::write(dir.path().join("firmware.yaml"), text).unwrap();
    let wanting = |version: &str| {
        write(&format!(
            "hosts:\n- vendor: dell\n  components:\n  - {{component: bmc, version: any}}\n  \
             - {{component: uefi, version: {version}, method: manual}}\n"
        ));
    };
    wanting("2.7.5");
    let config = config(dir.path(), "[firmware]\ncatalogue = 'firmware.yaml'");
    fs::write(dir.path().join("site.yaml"), site_text(1).replace("http://127.0.0.1:1'", &format!("{}'", bmc.url())))
        .unwrap();
    let daemon = start(dir.path(), config).await;
    let operators = daemon.operators().await;
    let told = async |expected: &str| {
        eventually(expected, async || {
            let request = HostBmcsRequest { host: "host-1".into(), ask: true };
            operators.clone().get_host_bmcs(request).await.unwrap().into_inner().bmcs[0].fault.contains(expected)
        })
        .await;
    };
    told("uefi is 2.1.5, to be 2.7.5").await;
    wanting("2.9.0");
    told("uefi is 2.1.5, to be 2.9.0").await;
    write("hosts: 7\n");
    told("the changed catalogue of firmware is not used: ").await;
    told("uefi is 2.1.5, to be 2.9.0").await;
    wanting("3.0.1");
    told("uefi is 2.1.5, to be 3.0.1").await;
    drop(operators);
    daemon.stop().await;
}

#[tokio::test(flavor = "multi_thread", worker_threads = 2)]
async fn a_database_has_one_controller_at_a_time() {
    let dir = testbed::test_dir();
    let first = start(dir.path(), config(dir.path(), "")).await;
    let (_stop, stopped) = oneshot::channel::<()>();
    let second = tokio::spawn(serve(config(dir.path(), ""), async {
        let _ = stopped.await;
    }));
    tokio::time::sleep(Duration::from_millis(500)).await;
    assert!(!second.is_finished(), "it waits for the first to end");
    fs::remove_file(dir.path().join("address")).unwrap();
    first.stop().await;
    let serves = async || dir.path().join("address").exists() || second.is_finished();
    eventually("the second to serve", serves).await;
    assert!(!second.is_finished());
    second.abort();
}

#[tokio::test(flavor = "multi_thread", worker_threads = 2)]
#[ignore = "needs PostgreSQL"]
async fn needs_postgres_a_controller_without_its_lock_waits_for_it() {
    let database = Database::postgres().await;
    let dir = testbed::test_dir();
    let config = Config { database: database.url.clone(), ..config(dir.path(), "") };
    let first = start(dir.path(), config).await;
    let mut connection = sqlx::AnyConnection::connect(&database.url).await.unwrap();
    // Another one waits for the lock, and the session that has it ends, as if the server had been restarted.
    let mut other = sqlx::AnyConnection::connect(&database.url).await.unwrap();
    let waiting = tokio::spawn(async move {
        sqlx::query("SELECT CAST(pg_advisory_lock(7237117975334838631) AS TEXT)").execute(&mut other).await.unwrap();
        other
    });
    eventually("the other one to wait for the lock", async || {
        let waiters = sqlx::query(
            "SELECT 1 FROM pg_locks JOIN pg_database ON pg_database.oid = pg_locks.database \
             AND datname = current_database() WHERE locktype = 'advisory' AND NOT granted",
        );
        waiters.fetch_optional(&mut connection).await.unwrap().is_some()
    })
    .await;
    let ended = sqlx::query(
        "SELECT CAST(COUNT(pg_terminate_backend(pid)) AS BIGINT) FROM pg_locks JOIN pg_database \
         ON pg_database.oid = pg_locks.database AND datname = current_database() \
         WHERE locktype = 'advisory' AND granted AND CAST(objid AS BIGINT) = 7237117975334838631 & 4294967295",
    );
    assert_eq!(ended.fetch_one(&mut connection).await.unwrap().get::<i64, _>(0), 1);
    let other = waiting.await.unwrap();
    let mut client = first.forge().await;
    let mut poll =
        async || client.get_managed_host_network_config(ask(1)).await.map(drop).map_err(|status| status.code());
    eventually("the first to refuse polls", async || poll().await == Err(Code::Unavailable)).await;
    tokio::time::sleep(Duration::from_secs(2)).await;
    assert_eq!(poll().await, Err(Code::Unavailable));
    other.close().await.unwrap();
    eventually("the first to answer again", async || poll().await.is_ok()).await;
    first.stop().await;
}

#[tokio::test(flavor = "multi_thread", worker_threads = 2)]
async fn an_oversized_message_is_refused_and_the_next_call_is_served() {
    let dir = testbed::test_dir();
    let daemon = start(dir.path(), config(dir.path(), "")).await;
    let mut client = daemon.forge().await;
    let status = forge::DpuNetworkStatus {
        network_config_error: Some("x".repeat(9 << 20)),
        dpu_machine_id: Some((&dpu(1, 0)).into()),
        ..Default::default()
    };
    let refusal = client.record_dpu_network_status(status).await.unwrap_err();
    assert!(matches!(refusal.code(), Code::OutOfRange | Code::ResourceExhausted), "{refusal}");
    client.get_managed_host_network_config(ask(1)).await.unwrap();
    daemon.stop().await;
}

#[tokio::test(flavor = "multi_thread", worker_threads = 2)]
async fn a_wrong_start_is_refused_with_its_reason() {
    let dir = testbed::test_dir();
    let mut strange = config(dir.path(), "");
    fs::write(dir.path().join("site.yaml"), site_text(1).replace("Ready", "Redy")).unwrap();
    assert_eq!(
        refused(strange.clone()).await,
        "the site file's hosts are refused:\nhosts[0].initial_state: the rules have no state `Redy`, did you mean `Ready`?"
    );
    fs::write(dir.path().join("site.yaml"), "hosts: 7").unwrap();
    assert!(refused(strange.clone()).await.contains("site.yaml:1: hosts: expected a list"));
    strange.site_file = Some(dir.path().join("nowhere.yaml"));
    assert!(refused(strange).await.contains("nowhere.yaml: cannot be read: No such file"));
    let first = |config: Config| Config { new_site: true, ..config };
    let other = first(config(dir.path(), "[tls]\ncert = 'none.pem'\nkey = 'none.key'\n"));
    assert!(refused(other).await.contains("none.pem: No such file"));
    let mut taken = first(config(dir.path(), ""));
    let listener = std::net::TcpListener::bind("127.0.0.1:0").unwrap();
    taken.listen = listener.local_addr().unwrap();
    assert!(refused(taken).await.contains("Address already in use"));
    let mut ruleless = config(dir.path(), "");
    ruleless.rules = Some(dir.path().join("no-rules"));
    ruleless.database = "sqlite::memory:".into();
    assert!(refused(first(ruleless)).await.contains("no-rules"));
}

#[tokio::test]
async fn a_superseded_agent_can_keep_tenants_off_its_host() {
    let dir = testbed::test_dir();
    let mut config = config(dir.path(), "[superseded_agents]\n'1.0' = '2020-01-31'\n'2.0' = '2999-01-31'");
    config.site.stale_agent_prevents_allocations = true;
    let daemon = start(dir.path(), config).await;
    for (version, is_stale) in [("1.0", true), ("2.0", false), ("3.0", false)] {
        for place in 0..2 {
            let status = forge::DpuNetworkStatus { dpu_agent_version: Some(version.into()), ..healthy(&dpu(1, place)) };
            daemon.forge().await.record_dpu_network_status(status).await.unwrap();
        }
        let listed = daemon.operators().await.list_hosts(proto::site::ListHostsRequest::default()).await.unwrap();
        let withheld = &listed.get_ref().hosts[0].withheld;
        assert_eq!(withheld.contains("StaleAgentVersion"), is_stale, "{version}: {withheld}");
    }
    daemon.stop().await;
    let fault = Config::parse("site.toml", "[superseded_agents]\n'1.0' = 'May'").unwrap_err().to_string();
    assert!(fault.ends_with("superseded_agents.\"1.0\": `May` is not a date like 2026-01-31"), "{fault}");
}

#[tokio::test(flavor = "multi_thread", worker_threads = 2)]
async fn silent_connections_make_room_for_a_scrape_which_has_the_own_certificate() {
    use tokio::{io::AsyncReadExt as _, net::TcpStream};

    use crate::support::{Signer, write_tls};

    let dir = testbed::test_dir();
    let mut config = config(dir.path(), write_tls(dir.path(), &Signer::new("site-ca")));
    let free = testbed::reserved_address().unwrap();
    config.metrics_listen = Some(free);
    let daemon = start(dir.path(), config).await;
    let mut silent = Vec::new();
    for _ in 0..70 {
        silent.push(TcpStream::connect(free).await.unwrap());
    }
    testbed::install_crypto_provider();
    let text = reqwest::get(format!("http://{free}/metrics")).await.unwrap().text().await.unwrap();
    let left = text.lines().find_map(|line| line.strip_prefix("site_controller_certificate_expires_in_seconds "));
    assert!(left.unwrap().parse::<i64>().unwrap() > 86_400, "{text}");
    // The oldest was closed for the others, and not by the time limit, which would have closed this one too.
    assert_eq!(silent[0].read(&mut [0]).await.unwrap_or_default(), 0);
    let open = tokio::time::timeout(Duration::from_millis(200), silent[30].read(&mut [0])).await;
    assert!(open.is_err(), "{open:?}");
    daemon.stop().await;
}
