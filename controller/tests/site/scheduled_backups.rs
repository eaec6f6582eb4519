//! A site backs itself up, keeps a number of backups, and says how old the last one is.

use std::{fs, path::Path};

use controller::Config;

use crate::support::{config, eventually, start};

/// Returns the names in a directory, in order.
fn names_in(directory: &Path) -> Vec<String> {
    let entries = fs::read_dir(directory).into_iter().flatten();
    let mut names = Vec::from_iter(entries.map(|entry| entry.unwrap().file_name().into_string().unwrap()));
    names.sort();
    names
}

#[tokio::test(flavor = "multi_thread", worker_threads = 2)]
async fn the_newest_backups_are_kept_beside_an_operators_own_and_can_be_restored() {
    let dir = testbed::test_dir();
    let backups = dir.path().join("backups");
    for name in ["monday", "scheduled-000001-20260101T000000Z.partial-77"] {
        fs::create_dir_all(backups.join(name)).unwrap();
    }
    let settings = config(dir.path(), "backups = { enabled = true, interval_secs = 0.05, keep = 2 }");
    let daemon = start(dir.path(), settings.clone()).await;
    eventually("five backups", async || {
        names_in(&backups).last().is_some_and(|name| name.as_str() > "scheduled-000005")
    })
    .await;
    daemon.stop().await;

    // The stop may have cut a pass off, so one more runs to its end.
    eventually("a whole pass", async || store::back_up_if_due(&settings).await.unwrap().is_some()).await;
    let names = names_in(&backups);
    assert!(names.len() == 3 && names[0] == "monday", "{names:?}");
    let restored = store::restore(&settings, &backups.join(&names[2]), "ada", "").await.unwrap();
    assert_eq!(restored.hosts, 1);
}

#[tokio::test(flavor = "multi_thread", worker_threads = 2)]
async fn all_but_the_newest_backup_give_way_to_a_database_that_lacks_room() {
    let dir = testbed::test_dir();
    let backups = dir.path().join("backups");
    fs::create_dir_all(backups.join("monday")).unwrap();
    let settings = config(dir.path(), "backups = { interval_secs = 0.01, keep = 5 }");
    start(dir.path(), settings.clone()).await.stop().await;
    for _ in 0..3 {
        eventually("a backup", async || store::back_up_if_due(&settings).await.unwrap().is_some()).await;
    }
    let newest = names_in(&backups).pop().unwrap();

    // The log of the database is a file with a hole, which seems to be as large as the disk.
    let disk = rustix::fs::statvfs(dir.path()).unwrap();
    let log = dir.path().join("site.db-wal");
    fs::File::create(&log).unwrap().set_len(disk.f_blocks * disk.f_frsize).unwrap();
    eventually("a backup to be refused", async || match store::back_up_if_due(&settings).await {
        Ok(made) => {
            assert_eq!(made, None);
            false
        }
        Err(refusal) => refusal.to_string().contains("its disk lacks"),
    })
    .await;
    // The search for passwords would read all of it.
    fs::remove_file(log).unwrap();
    assert_eq!(names_in(&backups), ["monday".to_owned(), newest]);
}

#[tokio::test(flavor = "multi_thread", worker_threads = 2)]
async fn a_restart_makes_no_backup_that_is_not_due() {
    let dir = testbed::test_dir();
    let settings = config(dir.path(), "");
    start(dir.path(), settings.clone()).await.stop().await;
    assert!(!dir.path().join("backups").exists());
    assert!(store::back_up_if_due(&settings).await.unwrap().is_some());
    assert_eq!(store::back_up_if_due(&settings).await.unwrap(), None);
}

#[tokio::test(flavor = "multi_thread", worker_threads = 2)]
async fn the_metric_has_the_age_of_a_backup_that_was_made_by_hand() {
    testbed::install_crypto_provider();
    let dir = testbed::test_dir();
    let metrics = testbed::reserved_address().unwrap();
    let settings = Config { metrics_listen: Some(metrics), ..config(dir.path(), "") };
    let daemon = start(dir.path(), settings.clone()).await;
    let age = async || {
        let text = reqwest::get(format!("http://{metrics}/metrics")).await.unwrap().text().await.unwrap();
        text.lines().find_map(|line| line.strip_prefix("site_controller_backup_age_seconds ")?.parse::<u64>().ok())
    };
    assert_eq!(age().await, None);
    store::back_up(&settings, &dir.path().join("monday")).await.unwrap();
    eventually("the age", async || age().await.is_some_and(|seconds| seconds < 600)).await;
    daemon.stop().await;
}
