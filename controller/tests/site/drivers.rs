//! The runner of background work, and what operators see of it.

use std::{
    collections::VecDeque,
    fs,
    process::Command,
    sync::{
        Arc,
        atomic::{AtomicU32, Ordering},
    },
    time::Duration,
};

use app::drivers::{Driver, Needs, PassError, Runner, Schedule};
use async_trait::async_trait;
use controller::{Config, Site, SiteService};
use proto::site::{self, site_server::Site as _};
use store::{Store, WaitPolicy};
use tokio::sync::Notify;
use tonic::Request;

use crate::support::{config, config_of, eventually, rule_settings, start};

const OFTEN: Schedule = Schedule::every(Duration::from_millis(1));

#[derive(Clone, Copy)]
enum Fault {
    Panic,
    Hang,
    Error,
}

/// A driver whose first passes have these faults.
struct Scripted {
    name: &'static str,
    schedule: Schedule,
    faults: VecDeque<Fault>,
    seen: Arc<Seen>,
}

#[derive(Default)]
struct Seen {
    good_passes: AtomicU32,
    held_back: AtomicU32,
    news: Notify,
}

impl Seen {
    fn good_passes(&self) -> u32 {
        self.good_passes.load(Ordering::Relaxed)
    }

    async fn until_held_back(&self) {
        eventually("passes to be held back", async || self.held_back.load(Ordering::Relaxed) > 2).await;
    }
}

#[async_trait]
impl Driver for Scripted {
    fn name(&self) -> &'static str {
        self.name
    }

    fn schedule(&self) -> Schedule {
        self.schedule
    }

    async fn pass(&mut self) -> Result<(), PassError> {
        match self.faults.pop_front() {
            Some(Fault::Panic) => panic!("sensor {} is out of range", 7),
            Some(Fault::Hang) => std::future::pending().await,
            Some(Fault::Error) => return Err(PassError::other("the fabric refuses")),
            None => self.seen.good_passes.fetch_add(1, Ordering::Relaxed),
        };
        Ok(())
    }

    async fn woken(&mut self) {
        self.seen.news.notified().await;
    }

    fn held_back(&mut self) {
        self.seen.held_back.fetch_add(1, Ordering::Relaxed);
    }
}

fn run(runner: &mut Runner, name: &'static str, schedule: Schedule, faults: &[Fault]) -> Arc<Seen> {
    let seen = Arc::<Seen>::default();
    runner.start(Box::new(Scripted { name, schedule, faults: faults.to_vec().into(), seen: Arc::clone(&seen) }));
    seen
}

#[tokio::test]
async fn a_driver_that_panics_hangs_or_fails_runs_again_and_is_shown() {
    let (store, mut runner) = (Store::open("sqlite::memory:").await.unwrap(), Runner::default());
    let site = Site::open(store, None, rule_settings()).await.unwrap();
    let operators = SiteService::of(&site).with_drivers(runner.board().clone());
    let all = [
        run(&mut runner, "fails", OFTEN, &[Fault::Error; 3]),
        run(&mut runner, "hangs", OFTEN.with_time_limit(Duration::from_millis(20)), &[Fault::Hang]),
        run(&mut runner, "panics", OFTEN, &[Fault::Panic; 2]),
        run(&mut runner, "works", OFTEN, &[]),
    ];
    eventually("all to work", async || all.iter().all(|seen| seen.good_passes() > 0)).await;
    let listed = operators.list_drivers(Request::new(site::ListDriversRequest {})).await.unwrap().into_inner().drivers;
    assert!(listed.iter().all(|it| it.state == "idle" && !it.last_run_at.is_empty()), "{listed:?}");
    assert_eq!(
        listed.iter().map(|it| (&*it.name, it.failures, &*it.last_error)).collect::<Vec<_>>(),
        [
            ("fails", 3, "the fabric refuses"),
            ("hangs", 1, "cut off after 20ms"),
            ("panics", 2, "panicked: sensor 7 is out of range"),
            ("works", 0, ""),
        ]
    );
    runner.run_until(async {}).await.unwrap();
    assert!(all.iter().all(|seen| Arc::strong_count(seen) == 1), "a stop drops the drivers");
}

#[tokio::test]
async fn waking_ends_a_pause_and_a_woken_pass_is_not_repeated() {
    let mut runner = Runner::default();
    let hourly = run(&mut runner, "hourly", Schedule::every(Duration::from_secs(3600)), &[]);
    let asked = run(&mut runner, "asked", Schedule::WHEN_WOKEN, &[Fault::Error]);
    eventually("the first pass", async || hourly.good_passes() == 1).await;
    assert_eq!(runner.board().all()["asked"].failures, 0, "nobody has woken it");
    asked.news.notify_one();
    eventually("the failure", async || runner.board().all()["asked"].state.name() == "failing").await;
    hourly.news.notify_one();
    eventually("the second pass", async || hourly.good_passes() == 2).await;
    assert_eq!(asked.good_passes(), 0);
    asked.news.notify_one();
    eventually("the pass after the failure", async || asked.good_passes() == 1).await;
}

#[tokio::test(flavor = "multi_thread", worker_threads = 2)]
async fn drivers_wait_for_the_lead_and_for_the_end_of_a_pause() {
    let dir = testbed::test_dir();
    let config = config(dir.path(), "");
    controller::create_site(config.clone()).await.unwrap();
    store::restore_external(&config, None, "ada", "a test").await.unwrap();
    let mut runner = Runner::default();
    let [any, leading, changing] = [("any", Needs::Nothing), ("leading", Needs::Lead), ("changing", Needs::Changes)]
        .map(|(name, needs)| run(&mut runner, name, OFTEN.with_needs(needs), &[]));
    let shown = |name| {
        let status = runner.board().all()[name].clone();
        (status.state.name(), status.overdue)
    };
    leading.until_held_back().await;
    eventually("a pass that needs nothing", async || any.good_passes() > 0).await;
    assert_eq!((leading.good_passes(), shown("leading")), (0, ("standby", Duration::ZERO)));

    let claim = Store::claim_lead(&config.database, None, WaitPolicy::UntilStopped).await.unwrap();
    let (store, _lock) = claim.open(false).await.unwrap();
    store.load_pause().await.unwrap();
    runner.open(&store);
    eventually("a pass of the leader", async || leading.good_passes() > 0).await;
    eventually("the pause to be shown", async || shown("changing") == ("paused", Duration::ZERO)).await;
    assert_eq!(changing.good_passes(), 0);
    store.resume(None, "the test goes on".to_owned()).await.unwrap();
    eventually("a pass after the pause", async || changing.good_passes() > 0).await;
}

#[tokio::test(flavor = "multi_thread", worker_threads = 2)]
async fn sitectl_the_page_and_the_metrics_show_a_failing_driver_until_it_works() {
    testbed::install_crypto_provider();
    let (dir, metrics) = (testbed::test_dir(), testbed::reserved_address().unwrap());
    let catalogue = dir.path().join("firmware.yaml");
    fs::write(&catalogue, "uploads_at_once: 4\n").unwrap();
    let config = config(dir.path(), "ui_listen = '127.0.0.1:0'\nfirmware.catalogue = 'firmware.yaml'");
    let daemon = start(dir.path(), Config { metrics_listen: Some(metrics), ..config }).await;
    let page = daemon.operators().await.login_to_page(site::PageLoginRequest {}).await.unwrap().into_inner().address;
    let get = async |url: String| reqwest::get(url).await.unwrap().text().await.unwrap();
    let listed = async || {
        let mut command = Command::new(env!("CARGO_BIN_EXE_sitectl"));
        command.args(["driver", "list", "--controller", &daemon.url()]);
        String::from_utf8(tokio::task::spawn_blocking(move || command.output().unwrap()).await.unwrap().stdout).unwrap()
    };
    let firmware = async || listed().await.lines().find(|line| line.starts_with("firmware")).unwrap().to_owned();
    let all = listed().await;
    assert_eq!(
        all.lines().skip(1).filter_map(|line| line.split(' ').next()).collect::<Vec<_>>().join(" "),
        "canary checkpoint claims database decisions deletions discovery firmware hosts logins memory metrics notifications \
         progress renewals retention rollout rules ui ui_counts"
    );

    fs::write(&catalogue, "<b>: 4\n").unwrap();
    eventually("the failure", async || firmware().await.contains("failing")).await;
    assert!(firmware().await.contains("the changed catalogue of firmware is not used"));
    let html = get(format!("http://{page}/drivers")).await;
    assert!(html.contains(">failing<") && html.contains("&lt;b&gt;"), "{html}");
    let metric = async |name: &str| {
        let (text, name) = (get(format!("http://{metrics}/metrics")).await, format!("{name}{{task=\"firmware\"}} "));
        text.lines().find_map(|line| line.split_once(&name)?.1.parse::<u64>().ok()).unwrap()
    };
    eventually("it to be overdue", async || metric("task_overdue_seconds").await > 0).await;
    assert!(metric("task_failures_total").await > 0);

    fs::write(&catalogue, "uploads_at_once: 2\n").unwrap();
    eventually("it to work again", async || metric("task_overdue_seconds").await == 0).await;
    let line = firmware().await;
    assert!(!line.contains("failing") && line.contains("is not used"), "the last error stays: {line}");
    daemon.stop().await;
}

#[tokio::test(flavor = "multi_thread", worker_threads = 2)]
async fn the_daemon_starts_the_drivers_that_its_settings_turn_on() {
    let dir = testbed::test_dir();
    let mut config = config_of(dir.path(), 0, "");
    config.consoles.enabled = true;
    config.sensors.enabled = true;
    config.firmware_updates.check = true;
    let daemon = start(dir.path(), config).await;
    let listed = daemon.operators().await.list_drivers(site::ListDriversRequest::default()).await.unwrap().into_inner();
    for name in ["bmc_identity", "consoles", "sensors", "updates"] {
        assert!(listed.drivers.iter().any(|driver| driver.name == name), "no `{name}` in {listed:?}");
    }
    daemon.stop().await;
}
