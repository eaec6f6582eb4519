//! A start migrates the database last, and keeps a copy for the former release.

use std::{fs, os::unix::fs::PermissionsExt as _, path::Path};

use app::ShippedPack;
use controller::{Config, store::Store};
use sqlx::{AnyConnection, Connection as _, migrate::Migrator};

use crate::support::{config, dpu, host, refused, start};

const SCHEMA: i64 = 32;

async fn connect(file: &Path) -> AnyConnection {
    sqlx::any::install_default_drivers();
    AnyConnection::connect(&format!("sqlite:{}?mode=rwc", file.display())).await.unwrap()
}

async fn schema(file: &Path) -> i64 {
    let mut database = connect(file).await;
    let last = sqlx::query_scalar("SELECT MAX(version) FROM _sqlx_migrations").fetch_one(&mut database).await.unwrap();
    database.close().await.unwrap();
    last
}

/// A configuration whose database has the tables of a former release.
async fn former_site(dir: &Path) -> Config {
    site_with_schema(dir, SCHEMA).await
}

async fn site_with_schema(dir: &Path, schema: i64) -> Config {
    let config = config(dir, "");
    let migrations = tempfile::tempdir().unwrap();
    for file in fs::read_dir(Path::new(env!("CARGO_MANIFEST_DIR")).join("migrations")).unwrap().map(Result::unwrap) {
        if file.file_name().to_str().unwrap()[..4].parse::<i64>().unwrap() <= schema {
            fs::copy(file.path(), migrations.path().join(file.file_name())).unwrap();
        }
    }
    let mut database = connect(&dir.join("site.db")).await;
    Migrator::new(migrations.path()).await.unwrap().run(&mut database).await.unwrap();
    database.close().await.unwrap();
    config
}

#[tokio::test(flavor = "multi_thread", worker_threads = 2)]
async fn a_refused_start_does_not_migrate_and_a_good_one_keeps_a_copy() {
    let dir = testbed::test_dir();
    let config = former_site(dir.path()).await;
    let [database, copy, site] = ["site.db", "site.db.schema-32", "site.yaml"].map(|name| dir.path().join(name));

    let told = refused(Config { rules: Some(dir.path().join("no-rules")), ..config.clone() }).await;
    assert!(told.contains("no-rules"), "{told}");
    let text = fs::read_to_string(&site).unwrap();
    fs::write(&site, text.replace("initial_state: Ready", "initial_state: Redy")).unwrap();
    let told = refused(config.clone()).await;
    assert!(told.contains("the rules have no state `Redy`"), "{told}");
    assert_eq!((schema(&database).await, copy.exists()), (SCHEMA, false));

    fs::write(&site, text).unwrap();
    start(dir.path(), config).await.stop().await;
    assert_eq!(fs::metadata(&copy).unwrap().permissions().mode() & 0o777, 0o600);
    assert_eq!(schema(&copy).await, SCHEMA);
    assert!(schema(&database).await > SCHEMA);
}

#[tokio::test(flavor = "multi_thread", worker_threads = 2)]
async fn the_database_of_a_running_controller_is_not_migrated() {
    let dir = testbed::test_dir();
    let config = former_site(dir.path()).await;
    let running = fs::File::open(dir.path().join("site.db")).unwrap();
    running.lock().unwrap();
    let told = refused(config).await;
    assert!(told.contains("by another controller"), "{told}");
    assert_eq!(schema(&dir.path().join("site.db")).await, SCHEMA);
}

/// A site of the first release with its shipped rules, which has deleted the only host of its site file.
async fn first_release_site(dir: &Path) -> Config {
    let config = site_with_schema(dir, 5).await;
    let files = serde_json::to_string(&ShippedPack::of_release("3892588").unwrap().files()).unwrap();
    let hash = "83e4936671bbc618d66d4f3cd241d490633a65bcadc0c889ff359f300a877da6";
    let mut database = connect(&dir.join("site.db")).await;
    let pack = sqlx::query("INSERT INTO rule_packs VALUES ($1, $2, 1)").bind(hash).bind(files);
    pack.execute(&mut database).await.unwrap();
    for (statement, value) in [
        ("INSERT INTO rule_pack_uses VALUES (1, $1, 1)", hash),
        ("INSERT INTO site_notes VALUES ('forgotten_dpu', $1)", dpu(1, 0).as_str()),
    ] {
        sqlx::query(statement).bind(value).execute(&mut database).await.unwrap();
    }
    database.close().await.unwrap();
    let rules = Some(Path::new(env!("CARGO_MANIFEST_DIR")).join("../rules/released/3892588"));
    Config { rules, site: Default::default(), new_site: false, ..config }
}

#[tokio::test(flavor = "multi_thread", worker_threads = 2)]
async fn a_host_that_the_first_release_has_deleted_stays_deleted_until_it_is_restored() {
    let dir = testbed::test_dir();
    let config = first_release_site(dir.path()).await;
    start(dir.path(), config.clone()).await.stop().await;
    let store = Store::open(&config.database).await.unwrap();
    let mut tx = store.write().await.unwrap();
    assert_eq!(tx.hosts().await.unwrap(), []);
    tx.restore_host(host(1).as_str()).await.unwrap();
    tx.commit().await.unwrap();
    store.close().await;

    start(dir.path(), config.clone()).await.stop().await;
    let store = Store::open(&config.database).await.unwrap();
    let mut tx = store.read().await.unwrap();
    assert_eq!(tx.hosts().await.unwrap().len(), 1);
    assert_eq!(tx.pack_uses(9).await.unwrap().len(), 2, "the rules are replaced once");
}

#[tokio::test(flavor = "multi_thread", worker_threads = 2)]
async fn a_conflict_with_stored_data_is_refused_before_the_migration() {
    let dir = testbed::test_dir();
    let config = first_release_site(dir.path()).await;
    let mut database = connect(&dir.path().join("site.db")).await;
    let outside = "INSERT INTO addresses VALUES ('192.0.2.7', 'loopback', 'another', 1, NULL)";
    sqlx::query(outside).execute(&mut database).await.unwrap();
    database.close().await.unwrap();
    let told = refused(config).await;
    assert!(told.contains("loopback_prefix: 192.0.2.7 of another is not in"), "{told}");
    assert_eq!(schema(&dir.path().join("site.db")).await, 5);
}

#[tokio::test(flavor = "multi_thread", worker_threads = 2)]
async fn the_database_of_a_running_first_release_is_not_migrated() {
    let dir = testbed::test_dir();
    let config = first_release_site(dir.path()).await;
    let running = fs::File::create(dir.path().join("site.db.lock")).unwrap();
    running.lock().unwrap();
    let told = refused(config).await;
    assert!(told.contains("by another controller"), "{told}");
    assert_eq!(schema(&dir.path().join("site.db")).await, 5);
}
