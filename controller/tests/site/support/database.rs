//! A database for each test, of each kind that the store knows.

use std::sync::{
    Arc,
    atomic::{AtomicI32, Ordering},
};

use controller::store::{CommitFate, Interference, Store};
use sqlx::Connection;

/// Runs each test on SQLite and on PostgreSQL.
macro_rules! on_each_database {
    ($($test:ident),* $(,)?) => {
        mod sqlite {
            $(#[tokio::test(flavor = "multi_thread", worker_threads = 2)]
            async fn $test() {
                super::$test(&$crate::support::Database::sqlite()).await;
            })*
        }
        mod needs_postgres {
            $(#[tokio::test(flavor = "multi_thread", worker_threads = 2)]
            #[ignore = "needs PostgreSQL"]
            async fn $test() {
                super::$test(&$crate::support::Database::postgres().await).await;
            })*
        }
    };
}

/// A database of a test's own.
pub(crate) struct Database {
    pub(crate) url: String,
    /// Is searched for passwords and goes away with the test.
    _dir: Option<testbed::TestDir>,
}

impl Database {
    /// The same one, which goes away with the first.
    pub(crate) fn shared(&self) -> Self {
        Self { url: self.url.clone(), _dir: None }
    }

    /// One that the test has placed itself.
    pub(crate) fn at(url: String) -> Self {
        Self { url, _dir: None }
    }

    /// Returns true if its file is removed when this value is dropped.
    pub(crate) fn goes_with_value(&self) -> bool {
        self._dir.is_some()
    }

    pub(crate) fn sqlite() -> Self {
        let dir = testbed::test_dir();
        Self { url: format!("sqlite:{}", dir.path().join("site.db").display()), _dir: Some(dir) }
    }

    pub(crate) async fn postgres() -> Self {
        let server = testbed::real::shared_postgres();
        testbed::record_log();
        let name = format!("site_{}", uuid::Uuid::new_v4().simple());
        sqlx::any::install_default_drivers();
        let mut connection = sqlx::AnyConnection::connect(&format!("{server}/postgres")).await.unwrap();
        let make = sqlx::AssertSqlSafe(format!("CREATE DATABASE {name}"));
        sqlx::query(make).execute(&mut connection).await.unwrap();
        Self { url: format!("{server}/{name}"), _dir: None }
    }
}

/// One of the next commits, counted from 1, is done, but its answer is lost.
pub(crate) fn lose_answer(store: &Store, commit: i32) {
    store.interfere(Arc::new(LostAnswer(commit.into())));
}

#[derive(Debug)]
struct LostAnswer(AtomicI32);

#[async_trait::async_trait]
impl Interference for LostAnswer {
    async fn before_transaction(&self) {}

    fn statement(&self) -> bool {
        true
    }

    fn commit(&self) -> CommitFate {
        if self.0.fetch_sub(1, Ordering::Relaxed) == 1 { CommitFate::Unanswered } else { CommitFate::Answered }
    }
}
