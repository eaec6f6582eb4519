//! How a database is opened: in memory, after migrations, and not at all.

use controller::store::{Patience, Store};
use sqlx::Connection as _;

use crate::support::{Database, TestSite, host};

/// A database in memory is its connection's own: all work has to happen on that one, and nothing may close it.
#[tokio::test(flavor = "multi_thread", worker_threads = 2)]
async fn a_database_in_memory_is_the_same_for_everybody() {
    let site = TestSite::start("sqlite::memory:").await;
    let mut tasks = tokio::task::JoinSet::new();
    for _ in 0..20 {
        let store = site.store.clone();
        tasks.spawn(async move {
            let mut tx = store.write().await.unwrap();
            let mut life = tx.life(&host(1)).await.unwrap();
            *life.counters.entry("steps".into()).or_insert(0) += 1;
            tx.store_stay(&host(1), &life).await.unwrap();
            tx.commit().await.unwrap();
            store.read().await.unwrap().hosts().await.unwrap().len()
        });
    }
    assert_eq!(tasks.join_all().await, [2; 20]);
    assert_eq!(site.store.read().await.unwrap().life(&host(1)).await.unwrap().counters["steps"], 20);
}

/// A number that is defined twice, or a file that is passed over, would show only on somebody's database.
#[test]
fn migrations_have_one_number_each_and_no_file_is_passed_over() {
    let dir = std::path::Path::new(env!("CARGO_MANIFEST_DIR")).join("migrations");
    let mut numbers = Vec::new();
    for file in std::fs::read_dir(dir).unwrap() {
        let name = file.unwrap().file_name().into_string().unwrap();
        let number = name.strip_suffix(".sql").and_then(|name| name.split_once('_')).map(|(number, _)| number);
        let number = number.filter(|number| number.len() == 4 && number.bytes().all(|digit| digit.is_ascii_digit()));
        numbers.push(number.unwrap_or_else(|| panic!("{name} is no NNNN_NAME.sql")).to_owned());
    }
    numbers.sort();
    let expected: Vec<String> = (1..=numbers.len()).map(|number| format!("{number:04}")).collect();
    assert_eq!(numbers, expected);
}

#[tokio::test]
async fn a_database_that_cannot_be_opened_says_which_and_why() {
    for (url, text) in [
        ("mysql://x", "cannot open database `mysql://x`: expected"),
        ("sqlite:/nonexistent/dir/site.db", "unable to open database file"),
    ] {
        let error = Store::open(url).await.unwrap_err().to_string();
        assert!(error.contains(text), "{error}");
    }
    let dir = testbed::test_dir();
    let path = dir.path().join("site.db");
    std::fs::write(&path, "this is no database, just some text that is long enough to look like one").unwrap();
    let error = Store::open(&format!("sqlite:{}", path.display())).await.unwrap_err().to_string();
    assert!(error.contains("file is not a database"), "{error}");
}

/// A former leader may not know yet that it is one, e.g. because it was paused.
#[tokio::test(flavor = "multi_thread", worker_threads = 2)]
#[ignore = "needs PostgreSQL"]
async fn needs_postgres_a_former_leader_commits_nothing() {
    let database = Database::postgres().await;
    let lead = async || Store::open_to_lead(&database.url, None, Patience::Standby).await.unwrap();
    let (former, lock) = lead().await;
    let mut begun = former.write().await.unwrap();
    begun.put_site_note("note", "from the first").await.unwrap();
    drop(lock);
    // What it had begun is either committed before the next one leads, or never.
    let ((next, _lock), ()) = tokio::join!(lead(), async {
        tokio::time::sleep(std::time::Duration::from_secs(2)).await;
        begun.commit().await.unwrap();
    });
    assert_eq!(next.read().await.unwrap().site_note("note").await.unwrap().as_deref(), Some("from the first"));
    let refusal = former.write().await.unwrap_err();
    assert!(refusal.retryable() && refusal.to_string().contains("another controller works on"), "{refusal}");
    next.write().await.unwrap().commit().await.unwrap();
}

/// What it has loaded may be from before the other one.
#[tokio::test(flavor = "multi_thread", worker_threads = 2)]
#[ignore = "needs PostgreSQL"]
async fn needs_postgres_a_leader_knows_whether_another_has_led_since_its_last_term() {
    let database = Database::postgres().await;
    let contender = ::store::Contender::default();
    let lead = async || {
        let claim = contender.claim_lead(&database.url, None, Patience::Standby).await.unwrap();
        claim.open(false).await.unwrap()
    };
    let (mut store, mut lock) = lead().await;
    let mut beside = sqlx::AnyConnection::connect(&database.url).await.unwrap();
    for another_leads in [false, true, false] {
        let end = "SELECT COUNT(pg_terminate_backend(pid)) FROM pg_stat_activity \
                   WHERE datname = current_database() AND application_name LIKE 'site-controller %'";
        sqlx::query(end).execute(&mut beside).await.unwrap();
        lock.lost().await;
        contender.end_term(&store);
        if another_leads {
            drop(Store::open_to_lead(&database.url, None, Patience::Standby).await.unwrap());
        }
        let former = store;
        (store, lock) = lead().await;
        assert_eq!(contender.was_replaced(), another_leads);
        assert!(store.lead().is_held() && store.write().await.is_ok());
        assert!(!former.lead().is_held() && former.write().await.is_err(), "a term that has ended stays so");
    }
}
