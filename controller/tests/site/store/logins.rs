//! Users and passwords of BMCs are in a file of their own, and nowhere in the database.

use std::{fs, os::unix::fs::PermissionsExt as _, path::Path};

use controller::{
    Timestamp,
    store::{Patience, Store},
};
use sqlx::Connection as _;

use crate::support::{Database, SITE_FILE_PASSWORD as SECRET, dpu, eventually, host, lose_answer, new_hosts};

/// Names of the files that have the password in them.
fn files_with_password(dir: &Path) -> Vec<String> {
    let files = fs::read_dir(dir).unwrap().map(|entry| entry.unwrap().path());
    let has = |path: &Path| fs::read(path).unwrap().windows(SECRET.len()).any(|part| part == SECRET.as_bytes());
    files.filter(|path| has(path)).map(|path| path.file_name().unwrap().to_str().unwrap().to_owned()).collect()
}

async fn add(store: &Store) {
    let mut tx = store.write().await.unwrap();
    for new in new_hosts(2) {
        tx.add_host(&new, Timestamp::now()).await.unwrap();
    }
    tx.commit().await.unwrap();
}

async fn password(store: &Store) -> String {
    store.read().await.unwrap().host(&host(1)).await.unwrap().unwrap().bmc.password
}

#[tokio::test]
async fn no_password_of_a_bmc_is_in_the_database() {
    let dir = testbed::test_dir();
    let url = format!("sqlite:{}", dir.path().join("site.db").display());
    let store = Store::open(&url).await.unwrap();
    add(&store).await;
    assert_eq!(files_with_password(dir.path()), ["site.db.logins"]);
    let mode = fs::metadata(dir.path().join("site.db.logins")).unwrap().permissions().mode();
    assert_eq!(mode & 0o777, 0o600);
    store.close().await;

    let store = Store::open(&url).await.unwrap();
    assert_eq!(password(&store).await, SECRET);
    // What is not committed changes no login, and what is deleted has none.
    let mut tx = store.write().await.unwrap();
    tx.forget_host(&host(1)).await.unwrap();
    drop(tx);
    assert_eq!(password(&store).await, SECRET);
    let mut tx = store.write().await.unwrap();
    tx.forget_host(&host(1)).await.unwrap();
    tx.forget_host(&host(2)).await.unwrap();
    tx.commit().await.unwrap();
    assert_eq!(files_with_password(dir.path()), [""; 0]);
}

#[tokio::test]
async fn passwords_of_an_earlier_release_leave_the_database() {
    let dir = testbed::test_dir();
    let url = format!("sqlite:{}", dir.path().join("site.db").display());
    let store = Store::open(&url).await.unwrap();
    add(&store).await;
    store.close().await;
    fs::remove_file(dir.path().join("site.db.logins")).unwrap();
    let mut connection = sqlx::AnyConnection::connect(&url).await.unwrap();
    for (table, id) in [("hosts", host(1)), ("dpus", dpu(1, 1))] {
        let old =
            format!(r#"{{"url":"https://192.0.2.1","username":"root","password":"{SECRET}","mac":"","system_id":""}}"#);
        let update = sqlx::AssertSqlSafe(format!("UPDATE {table} SET bmc = $1 WHERE id = $2"));
        sqlx::query(update).bind(old).bind(id.as_str()).execute(&mut connection).await.unwrap();
    }
    connection.close().await.unwrap();
    assert_eq!(files_with_password(dir.path()), ["site.db"]);

    let store = Store::open(&url).await.unwrap();
    assert_eq!(files_with_password(dir.path()), ["site.db.logins"]);
    assert_eq!(password(&store).await, SECRET);
    let dpu = store.read().await.unwrap().dpu(&dpu(1, 1)).await.unwrap().unwrap();
    assert_eq!((dpu.bmc.username.as_str(), dpu.bmc.password.as_str()), ("root", SECRET));
}

#[tokio::test]
async fn a_login_file_that_cannot_be_read_is_named() {
    let dir = testbed::test_dir();
    let file = dir.path().join("site.db.logins");
    fs::write(&file, format!("{{\"x\": {{\"username\": 1, \"password\": \"{SECRET}\"}}}}")).unwrap();
    let error = Store::open(&format!("sqlite:{}", dir.path().join("site.db").display())).await.unwrap_err().to_string();
    assert!(error.contains(&format!("{}: line 1 is not as this program writes it", file.display())), "{error}");
    assert!(!error.contains(SECRET), "{error}");
}

#[tokio::test]
async fn no_row_lacks_its_login_after_an_unanswered_commit() {
    let database = Database::sqlite();
    let store = Store::open(&database.url).await.unwrap();
    lose_answer(&store, 1);
    let mut tx = store.write().await.unwrap();
    tx.add_host(&new_hosts(1)[0], Timestamp::now()).await.unwrap();
    tx.commit().await.unwrap_err();
    assert_eq!(password(&Store::open(&database.url).await.unwrap()).await, SECRET);
}

#[tokio::test(flavor = "multi_thread", worker_threads = 2)]
#[ignore = "needs PostgreSQL"]
async fn needs_postgres_a_former_leader_changes_no_login() {
    // A change is added to the file, a deletion replaces it.
    for deletes in [false, true] {
        let (database, dir) = (Database::postgres().await, testbed::test_dir());
        let file = dir.path().join("logins");
        let lead = async || Store::open_to_lead(&database.url, Some(file.clone()), Patience::Standby).await.unwrap();
        let with_password = |password: &str| {
            let mut new = new_hosts(1).remove(0);
            new.bmc.password = testbed::marked_password(password);
            new
        };
        let (former, lock) = lead().await;
        add(&former).await;
        let mut paused = former.write().await.unwrap();
        match deletes {
            true => paused.forget_host(&host(2)).await.unwrap(),
            false => drop(paused.add_host(&with_password("stale"), Timestamp::now()).await.unwrap()),
        }
        // As the server does with a silent client.
        let mut beside = sqlx::AnyConnection::connect(&database.url).await.unwrap();
        let end = "SELECT COUNT(pg_terminate_backend(pid)) FROM pg_stat_activity \
                   WHERE datname = current_database() AND state = 'idle in transaction'";
        sqlx::query(end).execute(&mut beside).await.unwrap();
        drop(lock);

        let (next, _lock) = lead().await;
        let mut tx = next.write().await.unwrap();
        tx.add_host(&with_password("generated"), Timestamp::now()).await.unwrap();
        tx.commit().await.unwrap();
        let before = fs::read_to_string(&file).unwrap();
        paused.commit().await.unwrap_err();
        assert_eq!(fs::read_to_string(&file).unwrap(), before, "deletes: {deletes}");
        assert_eq!(fs::metadata(&file).unwrap().permissions().mode() & 0o777, 0o600);
    }
}

#[tokio::test(flavor = "multi_thread", worker_threads = 2)]
async fn a_controller_that_waited_has_the_last_logins() {
    let database = Database::sqlite();
    let lead = |url: String| async move { Store::open_to_lead(&url, None, Patience::UntilStopped).await.unwrap() };
    let (first, lock) = lead(database.url.clone()).await;
    let second = tokio::spawn(lead(database.url.clone()));
    tokio::time::sleep(std::time::Duration::from_millis(500)).await;
    add(&first).await;
    drop(lock);
    eventually("the second to lead", async || second.is_finished()).await;
    let (second, _lock) = second.await.unwrap();
    assert_eq!(password(&second).await, SECRET);
}
