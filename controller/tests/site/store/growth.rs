//! What makes the database grow, what makes it shrink, and usage under a clock that steps.

use std::{fs, num::NonZeroU32, path::Path, process::Command, sync::Arc, time::Duration};

use app::{
    Site,
    drivers::Driver as _,
    ops::{Caller, OperationSettings, Operations, Reason, Role},
    retention::RetentionDriver,
};
use controller::Timestamp;
use fleet::{StateVisit, WorkEnd, WorkResult};
use proto::{forge, site::UpdateRetentionRequest, tenants};
use serde_json::{Value, json};
use store::{Author, PackFile, Store, StoredPack};

use crate::support::{Database, TENANT, TestSite, host, ready_site, rule_settings, shipped_pack};

on_each_database! {
    old_records_go_only_with_a_retention_and_after_their_export,
}

const DAY: Duration = Duration::from_secs(86_400);

fn operations(store: &Store) -> Operations {
    let mut settings = OperationSettings::default();
    settings.audit_megabytes_per_day = Some(NonZeroU32::MIN);
    let rules = Arc::new(rules::load_pack(&shipped_pack()).unwrap());
    Site::resume(store.clone(), None, rule_settings(), rules).with_settings(settings).operations()
}

fn exported(directory: &Path, kind: &str) -> Vec<Value> {
    let mut records = Vec::new();
    for file in fs::read_dir(directory).unwrap().map(Result::unwrap) {
        if file.file_name().to_str().unwrap().starts_with(kind) {
            let text = Command::new("gzip").arg("-dc").arg(file.path()).output().unwrap().stdout;
            records.extend(serde_json::Deserializer::from_slice(&text).into_iter::<Value>().map(Result::unwrap));
        }
    }
    records
}

/// Adds audit events, an ended and an open work order, and ten packs, which are all 100 days old.
async fn add_old_records(site: &TestSite, database: &Database) {
    let long_ago = Timestamp::now().before(100 * DAY);
    let pool = sqlx::AnyPool::connect(&database.url).await.unwrap();
    for what in ["old", "requested force_delete"] {
        let add =
            sqlx::query("INSERT INTO acts (at, id, host, author, what, reason) VALUES ($1, $2, '', 'ada', $2, '')");
        add.bind(long_ago.micros().cast_signed()).bind(what).execute(&pool).await.unwrap();
    }
    pool.close().await;
    let mut tx = site.store.write().await.unwrap();
    let version = tx.host_record(&host(1)).await.unwrap().life.version;
    for name in ["ended", "open"] {
        let number = tx.intend_action(&host(1), version, name, "", &json!({}), long_ago).await.unwrap();
        tx.offer_work(&host(1), number, &StateVisit { dpu: None, since: long_ago }, DAY).await.unwrap();
    }
    let mut order = tx.open_work_of(&host(1)).await.unwrap().remove(0);
    order.end = Some(WorkEnd { result: WorkResult::Withdrawn, at: long_ago });
    tx.store_work(&order).await.unwrap();
    for number in 0..10 {
        let files = vec![PackFile { path: "a.rhai".to_owned(), text: number.to_string() }];
        let pack = StoredPack { hash: format!("pack-{number}"), files, stored_at: long_ago };
        tx.put_pack(&pack).await.unwrap();
        // So the second pack was in use until now.
        let activated_at = if number == 2 { Timestamp::now() } else { long_ago };
        tx.use_pack(&pack.hash, activated_at).await.unwrap();
    }
    tx.commit().await.unwrap();
}

async fn old_records_go_only_with_a_retention_and_after_their_export(database: &Database) {
    add_old_records(&TestSite::start(&database.url).await, database).await;
    let dir = testbed::test_dir();
    let store = Store::open_with(&database.url, Some(dir.path().join("site.logins"))).await.unwrap();
    let ops = operations(&store);
    let mut driver = RetentionDriver::new(store.clone(), ops.growth().clone());
    let events = async || store.read().await.unwrap().acts("", "ada", Timestamp::default(), 10).await.unwrap();
    driver.pass().await.unwrap();
    assert!(!ops.growth().last().unwrap().has_retention);
    assert_eq!(events().await.len(), 2);

    let ada = Caller::new(Role::Operator, Some(Author { name: "ada".to_owned(), ..Author::default() }));
    let days =
        UpdateRetentionRequest { audit_event_days: Some(90), work_order_days: Some(90), rule_pack_days: Some(90) };
    ops.update_retention(&ada, &days).await.unwrap();
    let exports = dir.path().join("site.exports");
    fs::write(&exports, "not a directory").unwrap();
    assert!(driver.pass().await.unwrap_err().to_string().starts_with("nothing is removed"));
    assert_eq!(events().await.len(), 3);

    fs::remove_file(&exports).unwrap();
    for _ in 0..3 {
        driver.pass().await.unwrap();
    }
    let fields = |kind, field: &str| Vec::from_iter(exported(&exports, kind).iter().map(|one| one[field].clone()));
    assert_eq!(fields("audit-events", "what"), ["old"]);
    assert_eq!(fields("work-orders", "action"), ["ended"]);
    assert_eq!(fields("rule-packs", "files"), [json!([{ "path": "a.rhai", "text": "0" }])]);
    assert_eq!(events().await.len(), 2);
    let mut tx = store.read().await.unwrap();
    assert!(tx.find_work(fields("work-orders", "id")[0].as_str().unwrap()).await.is_err());
    assert_eq!(tx.open_work_of(&host(1)).await.unwrap().len(), 1);
    assert_eq!(tx.pack("pack-0").await.unwrap(), None);
    assert!(tx.pack("pack-1").await.unwrap().is_some());
    assert_eq!(tx.pack_uses(10).await.unwrap()[9].hash, "pack-0");
}

#[tokio::test]
async fn a_mark_of_progress_and_a_confirmation_are_no_changes() {
    let database = Database::sqlite();
    let store = Store::open(&database.url).await.unwrap();
    let before = store.writing().changes();
    store.mark_progress().await.unwrap();
    store.write().await.unwrap().confirm().await.unwrap();
    assert_eq!(store.writing().changes(), before);
    store.write().await.unwrap().commit().await.unwrap();
    assert_eq!(store.writing().changes(), before + 1);
}

#[tokio::test]
async fn a_tenant_beyond_its_budget_can_only_release() {
    let database = Database::sqlite();
    let (site, vpc) = ready_site(&database).await;
    let id = site.rent(1, &vpc).await.id;
    site.vpc("spare", &["10.77.0.0/24"]).await;
    let ops = operations(&site.store);
    let author = Author { tenant: TENANT.to_owned(), reason: "x".repeat(2 << 20), ..Author::default() };
    let tenant = Caller::new(Role::OfTenant(TENANT.into()), Some(author));
    ops.delete_vpc(&tenant, "spare").await.unwrap();
    let refusal = ops.delete_vpc(&tenant, &vpc.name).await.unwrap_err();
    assert!(refusal.is_because(Reason::TryAgain) && refusal.to_string().contains("1 MiB a day"), "{refusal}");

    let release = forge::InstanceReleaseRequest { id, ..Default::default() };
    ops.release_instance_detailed(&tenant, release.clone()).await.unwrap();
    let changes = site.store.writing().changes();
    ops.release_instance_detailed(&tenant, release).await.unwrap();
    assert_eq!(site.store.writing().changes(), changes, "a repeated release stores nothing");
}

#[tokio::test]
async fn usage_is_the_real_time_when_the_clock_steps() {
    let database = Database::sqlite();
    let (site, vpc) = ready_site(&database).await;
    let ops = operations(&site.store);
    let today = Timestamp::now().since_epoch();
    let set_clocks =
        |day: Duration, second| types::simulate(day + Duration::from_secs(second), Duration::from_secs(second));
    let seconds = async || {
        let tenant = Caller::new(Role::OfTenant(TENANT.into()), None);
        let usage = ops.usage_detailed(&tenant, &tenants::ListUsageRequest::default()).await.unwrap();
        Vec::from_iter(usage.records.iter().map(|record| record.seconds))
    };
    set_clocks(today, 0);
    site.store.start_usage_clock().await.unwrap();
    let first = site.rent(1, &vpc).await.id.unwrap();
    set_clocks(today + DAY, 10);
    assert_eq!(seconds().await, [10]);
    set_clocks(today, 20);
    site.release(&first).await.unwrap();

    set_clocks(today - DAY, 30);
    for number in [1, 2] {
        site.write(async |tx| tx.clamp_future_timestamps(&host(number)).await.unwrap()).await;
    }
    let second = site.rent(2, &vpc).await.id.unwrap();
    site.store.mark_progress().await.unwrap();
    set_clocks(today - DAY, 35);
    // This is what the next controller does.
    site.store.start_usage_clock().await.unwrap();
    assert_eq!(seconds().await, [20, 5]);
    set_clocks(today + DAY, 37);
    site.release(&second).await.unwrap();
    set_clocks(today, 60);
    assert_eq!(seconds().await, [20, 7]);
    site.drop_instance(&first).await;
    site.drop_instance(&second).await;
    assert_eq!(seconds().await, [20, 7]);
}
