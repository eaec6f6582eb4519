//! The agent against controllers that are slow, dead, restarted, large or not who they should be.

use std::{
    fs,
    net::SocketAddr,
    path::PathBuf,
    sync::atomic::{AtomicBool, Ordering},
    time::Duration,
};

use agent::Agent;
use proto::forge::ManagedHostNetworkConfigResponse;
use serde_json::json;
use testbed::real::{Listener, ScriptedController};
use tokio::{
    io::{AsyncRead, AsyncReadExt as _, AsyncWrite, AsyncWriteExt as _},
    net::{TcpListener, TcpStream},
};
use tonic::{Code, transport::ServerTlsConfig};

use crate::{
    answers::answer,
    authority::Authority,
    sim::{Dpu, new_dpu},
};

/// Certificate files of a DPU.
pub(crate) struct Files {
    pub(crate) cert: PathBuf,
    pub(crate) key: PathBuf,
}

impl Files {
    pub(crate) fn write(&self, (cert, key): &(String, String)) {
        for (path, text) in [(&self.cert, cert), (&self.key, key)] {
            fs::write(path, text).unwrap();
            // Some file systems tell times apart only coarsely.
            let later = std::time::SystemTime::now() + Duration::from_secs(NEXT.fetch_add(1, Ordering::Relaxed));
            fs::File::options().write(true).open(path).unwrap().set_modified(later).unwrap();
        }
    }
}

static NEXT: std::sync::atomic::AtomicU64 = std::sync::atomic::AtomicU64::new(1);

/// An agent that shows this certificate and trusts the authority.
pub(crate) fn with_tls(dpu: &mut Dpu, authority: &Authority, pair: &(String, String)) -> (Agent, Files) {
    let files = Files { cert: dpu.path().join("cert.pem"), key: dpu.path().join("key.pem") };
    files.write(pair);
    dpu.write("ca.pem", &authority.pem());
    dpu.configure(&json!({ "tls": { "ca": "{dpu}/ca.pem", "cert": "{dpu}/cert.pem", "key": "{dpu}/key.pem" } }));
    (dpu.agent(), files)
}

/// A controller that wants V1 and is reached by TLS, and a DPU for it.
pub(crate) fn secured(tls: ServerTlsConfig) -> (ScriptedController, Listener, Dpu) {
    let controller = ScriptedController::default();
    controller.wants(answer(1));
    let listener = controller.listen("127.0.0.1:0", Some(tls));
    let dpu = Dpu::new(&format!("https://localhost:{}", listener.address().port()));
    (controller, listener, dpu)
}

/// What the controller last said, as people see it.
pub(crate) fn said(dpu: &Dpu) -> String {
    dpu.status().controller.answer
}

fn reported(controller: &ScriptedController) -> Option<String> {
    controller.last_report().network_config_version
}

#[tokio::test(flavor = "current_thread")]
async fn both_sides_know_each_other_by_certificate() {
    let (site, other) = (Authority::new(), Authority::new());
    for (case, server, pair, known) in [
        ("all is well", site.server("localhost"), site.issue("dpu"), true),
        ("an impostor", other.server("localhost"), site.issue("dpu"), false),
        ("another name", site.server("elsewhere"), site.issue("dpu"), false),
        ("a DPU of another site", site.server("localhost"), other.issue("dpu"), false),
    ] {
        let (controller, _listener, mut dpu) = secured(server);
        let (mut agent, _) = with_tls(&mut dpu, &site, &pair);
        agent.pass().await;
        assert_eq!(dpu.served().is_some(), known, "{case}: {}", said(&dpu));
        assert_eq!(controller.script().reports.len(), usize::from(known), "{case}");
        if known {
            let report = controller.last_report();
            assert!(report.client_certificate_expiry_unix_epoch_secs.is_some_and(|end| end > 60_000_000_000));
        } else {
            assert!(said(&dpu).contains("no answer"), "{case}: {}", said(&dpu));
        }
    }
}

#[tokio::test(flavor = "current_thread")]
async fn a_certificate_that_expired_is_shown_as_such() {
    let site = Authority::new();
    let (controller, _listener, mut dpu) = secured(site.server("localhost"));
    let (mut agent, files) = with_tls(&mut dpu, &site, &site.issue_until("dpu", 2020));
    agent.pass().await;
    let alerts = dpu.status().alerts;
    assert!(alerts.iter().any(|alert| alert.contains("certificate expired ")), "{alerts:?}");
    // A new one is taken up at once.
    files.write(&site.issue("dpu"));
    agent.pass().await;
    assert_eq!(reported(&controller).as_deref(), Some("V1-T1"), "{}", said(&dpu));
}

#[tokio::test(flavor = "current_thread")]
async fn only_certificates_that_were_written_whole_are_taken_up() {
    let site = Authority::new();
    let (controller, listener, mut dpu) = secured(site.server("localhost"));
    let old = site.issue("dpu");
    let (mut agent, files) = with_tls(&mut dpu, &site, &old);
    agent.pass().await;
    let new = site.issue("dpu");
    for (case, pair) in [
        ("a new certificate with the old key", (new.0.clone(), old.1.clone())),
        ("an empty certificate", (String::new(), old.1.clone())),
        ("no end of line", (new.0.trim_end().to_owned(), old.1.clone())),
    ] {
        files.write(&pair);
        let reports = controller.script().reports.len();
        agent.pass().await;
        assert_eq!(controller.script().reports.len(), reports + 1, "{case}: the old pair works on: {}", said(&dpu));
    }
    files.write(&new);
    let reports = controller.script().reports.len();
    agent.pass().await;
    assert_eq!(controller.script().reports.len(), reports + 1, "{}", said(&dpu));
    // The site changes hands: all certificates are new, and the old connection is gone.
    let address = listener.address().to_string();
    drop(listener);
    let successor = Authority::new();
    agent.pass().await;
    let _listener = controller.listen(&address, Some(successor.server("localhost")));
    agent.pass().await;
    assert!(said(&dpu).contains("no answer"), "the new authority is not known yet");
    dpu.write("ca.pem", &successor.pem());
    files.write(&successor.issue("dpu"));
    let reports = controller.script().reports.len();
    agent.pass().await;
    assert_eq!(controller.script().reports.len(), reports + 1, "{}", said(&dpu));
}

/// The error of `rpc.call_timeout_secs`. The longer limits of a connection have other ones.
const CALL_TIMED_OUT: &str = "Timeout expired";

/// Allows three passes for a version to be reported. On a busy machine, a short limit can end a call that is answered.
async fn pass_until_reported(agent: &mut Agent, controller: &ScriptedController, version: &str) {
    for _ in 0..3 {
        agent.pass().await;
        let last = controller.script().reports.last().cloned();
        if last.is_some_and(|report| report.network_config_version.as_deref() == Some(version)) {
            return;
        }
    }
    panic!("{version} is not reported within three passes");
}

#[tokio::test(flavor = "current_thread")]
async fn a_slow_controller_costs_its_limit_and_changes_nothing() {
    let (controller, mut dpu) = new_dpu();
    dpu.configure(&json!({ "rpc": { "call_timeout_secs": 2 } }));
    let mut agent = dpu.agent();
    pass_until_reported(&mut agent, &controller, "V1-T1").await;
    let runs = dpu.running();
    // An agent with the default limit would wait for this answer.
    controller.script().delay = Duration::from_secs(9);
    controller.wants(answer(2));
    agent.pass().await;
    assert!(said(&dpu).contains(CALL_TIMED_OUT), "{}", said(&dpu));
    assert_eq!(dpu.running(), runs);
    controller.script().delay = Duration::ZERO;
    pass_until_reported(&mut agent, &controller, "V2-T2").await;
}

/// Passes bytes on between the agent and a controller, as long as it is let.
async fn proxy(to: SocketAddr, open: &'static AtomicBool) -> SocketAddr {
    async fn pass_on(mut from: impl AsyncRead + Unpin, mut to: impl AsyncWrite + Unpin, open: &'static AtomicBool) {
        let mut bytes = [0; 4096];
        while let Ok(count @ 1..) = from.read(&mut bytes).await {
            // A path that is cut swallows what is sent and closes nothing.
            if open.load(Ordering::Relaxed) && to.write_all(&bytes[..count]).await.is_err() {
                break;
            }
        }
    }
    let listener = TcpListener::bind("127.0.0.1:0").await.unwrap();
    let address = listener.local_addr().unwrap();
    tokio::spawn(async move {
        while let Ok((near, _)) = listener.accept().await {
            let far = TcpStream::connect(to).await.unwrap();
            let ((near_in, near_out), (far_in, far_out)) = (near.into_split(), far.into_split());
            tokio::spawn(pass_on(near_in, far_out, open));
            tokio::spawn(pass_on(far_in, near_out, open));
        }
    });
    address
}

#[tokio::test(flavor = "current_thread")]
async fn a_path_that_is_cut_heals_without_a_restart() {
    static OPEN: AtomicBool = AtomicBool::new(true);
    let controller = ScriptedController::default();
    controller.wants(answer(1));
    let listener = controller.listen("127.0.0.1:0", None);
    let mut dpu = Dpu::new(&format!("http://{}", proxy(listener.address(), &OPEN).await));
    dpu.configure(&json!({ "rpc": { "call_timeout_secs": 2 } }));
    let mut agent = dpu.agent();
    pass_until_reported(&mut agent, &controller, "V1-T1").await;
    let runs = dpu.running();
    OPEN.store(false, Ordering::Relaxed);
    for _ in 0..2 {
        agent.pass().await;
        assert!(said(&dpu).contains(CALL_TIMED_OUT), "{}", said(&dpu));
        assert_eq!(dpu.running(), runs);
    }
    OPEN.store(true, Ordering::Relaxed);
    controller.wants(answer(2));
    pass_until_reported(&mut agent, &controller, "V2-T2").await;
}

#[tokio::test(flavor = "current_thread")]
async fn a_controller_that_comes_later_or_again_is_found() {
    let controller = ScriptedController::default();
    let address = controller.listen("127.0.0.1:0", None).address().to_string();
    let dpu = Dpu::new(&format!("http://{address}"));
    let mut agent = dpu.agent();
    for _ in 0..2 {
        agent.pass().await;
    }
    assert!(said(&dpu).contains("no answer"));
    for number in [1, 2] {
        let listener = controller.listen(&address, None);
        controller.wants(answer(number));
        agent.pass().await;
        assert_eq!(reported(&controller), Some(format!("V{number}-T{number}")), "{}", said(&dpu));
        // The connection is cut as well, not only the listener closed.
        drop(listener);
        agent.pass().await;
    }
}

#[tokio::test(flavor = "current_thread")]
async fn of_several_controllers_the_active_one_is_found_and_kept() {
    let (one, other) = (ScriptedController::start(), ScriptedController::start());
    let mut dpu = Dpu::new("");
    // Nobody listens on the first address.
    dpu.configure(&json!({ "controller": ["http://127.0.0.1:1", one.url(), other.url()] }));
    let mut agent = dpu.agent();
    one.fails(Code::Unavailable);
    other.wants(answer(1));
    for _ in 0..3 {
        agent.pass().await;
    }
    assert_eq!(reported(&other).as_deref(), Some("V1-T1"), "{}", said(&dpu));
    // A pass that takes over a second polls again, so only its reports can be counted.
    assert_eq!((one.script().asked, other.script().reports.len()), (1, 3));

    // A takeover: for a while, nobody is active.
    other.fails(Code::Unavailable);
    let runs = dpu.running();
    for _ in 0..3 {
        agent.pass().await;
    }
    assert_eq!(dpu.running(), runs, "the host was cut off: {}", said(&dpu));
    let text = said(&dpu);
    assert!([one.url(), other.url()].iter().all(|url| text.contains(&format!("{url}: Unavailable"))), "{text}");
    one.wants(answer(2));
    agent.pass().await;
    assert_eq!(reported(&one).as_deref(), Some("V2-T2"), "{}", said(&dpu));
}

/// A configuration of about `mib` MiB.
fn large(number: u8, mib: usize) -> ManagedHostNetworkConfigResponse {
    ManagedHostNetworkConfigResponse { dhcp_servers: vec!["x".repeat(1024); mib * 1024], ..answer(number) }
}

#[tokio::test(flavor = "current_thread")]
async fn five_mib_are_taken_and_an_answer_over_the_limit_is_not() {
    let (controller, dpu) = new_dpu();
    controller.wants(large(1, 5));
    let mut agent = dpu.agent();
    agent.pass().await;
    assert_eq!(reported(&controller).as_deref(), Some("V1-T1"));
    controller.wants(large(2, 33));
    agent.pass().await;
    assert!(said(&dpu).contains("no answer"), "{}", said(&dpu));
    assert_eq!(reported(&controller).as_deref(), Some("V1-T1"));
    controller.wants(answer(3));
    agent.pass().await;
    assert_eq!(reported(&controller).as_deref(), Some("V3-T3"));
}
