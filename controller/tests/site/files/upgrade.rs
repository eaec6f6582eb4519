//! A start migrates the database last, and keeps a copy for the former release.

use std::{fs, os::unix::fs::PermissionsExt as _, path::Path};

use controller::Config;
use sqlx::{AnyConnection, Connection as _, migrate::Migrator};

use crate::support::{config, refused, start};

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
    let config = config(dir, "");
    let migrations = tempfile::tempdir().unwrap();
    for file in fs::read_dir(Path::new(env!("CARGO_MANIFEST_DIR")).join("migrations")).unwrap().map(Result::unwrap) {
        if file.file_name().to_str().unwrap()[..4].parse::<i64>().unwrap() <= SCHEMA {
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
