//! The program as a service manager and people run it.

use std::{
    fs,
    process::Stdio,
    time::{Duration, Instant},
};

use rustix::process::{Pid, Signal, kill_process};
use serde_json::json;
use testbed::{Effect, Fault, Scenario, Step};
use tokio::{
    net::UnixDatagram,
    process::{Child, Command},
};

use crate::sim::{Dpu, new_dpu};

/// The program, with the DPU's configuration as it is now.
pub(crate) fn program(dpu: &Dpu, arguments: &[&str]) -> Command {
    let config = dpu.path().join("config.toml");
    fs::write(&config, dpu.settings_text()).unwrap();
    let mut command = Command::new(env!("CARGO_BIN_EXE_dpu-agent"));
    command.arg("--config").arg(config).args(arguments).kill_on_drop(true).stdin(Stdio::null());
    command
}

pub(crate) async fn output(dpu: &Dpu, arguments: &[&str]) -> (i32, String, String) {
    let output = program(dpu, arguments).output().await.unwrap();
    let text = |bytes| String::from_utf8(bytes).unwrap();
    (output.status.code().unwrap(), text(output.stdout), text(output.stderr))
}

pub(crate) fn signal(child: &Child, signal: Signal) {
    let id = child.id().and_then(|id| Pid::from_raw(id.try_into().unwrap())).unwrap();
    kill_process(id, signal).unwrap();
}

/// Ends a test that hangs.
const PATIENCE: Duration = Duration::from_secs(60);

pub(crate) async fn until(what: &str, mut holds: impl FnMut() -> bool) {
    let comes = async {
        while !holds() {
            tokio::time::sleep(Duration::from_millis(10)).await;
        }
    };
    assert!(tokio::time::timeout(PATIENCE, comes).await.is_ok(), "{what} did not come");
}

#[tokio::test(flavor = "current_thread")]
async fn sighup_hurries_and_sigterm_ends_well() {
    let (controller, mut dpu) = new_dpu();
    dpu.configure(&json!({ "period": { "loop_secs": 3600 } }));
    let mut child = program(&dpu, &["run"]).stderr(Stdio::piped()).spawn().unwrap();
    until("the first report", || controller.script().reports.len() == 1).await;
    signal(&child, Signal::HUP);
    until("the second report", || controller.script().reports.len() == 2).await;
    signal(&child, Signal::TERM);
    let ended = tokio::time::timeout(PATIENCE, child.wait()).await.unwrap().unwrap();
    assert_eq!(ended.code(), Some(0));
    assert!(dpu.served().is_some() && !dpu.is_isolated(), "the DPU goes on with what it runs");
}

#[tokio::test(flavor = "current_thread")]
async fn the_service_manager_hears_of_each_pass_that_ended() {
    let (_controller, dpu) = new_dpu();
    let socket = UnixDatagram::bind(dpu.path().join("notify")).unwrap();
    let said = || {
        let mut text = [0; 256];
        socket.try_recv(&mut text).ok().map(|length| String::from_utf8_lossy(&text[..length]).into_owned())
    };
    let mut command = program(&dpu, &["run"]);
    let mut child = command.env("NOTIFY_SOCKET", dpu.path().join("notify")).stderr(Stdio::null()).spawn().unwrap();
    let mut heard = Vec::new();
    until("two passes", || {
        heard.extend(said());
        heard.iter().filter(|word| word.contains("WATCHDOG=1")).count() == 2
    })
    .await;
    assert_eq!(heard.first().map(|word| word.trim()), Some("READY=1"));
    dpu.commands();
    let slow = Fault { does: Effect::All, exit: 0, hangs_secs: 2.0, times: Some(1), ..Fault::on(Step::Vtysh) };
    let before_it_hangs = Instant::now();
    dpu.fails(Scenario { faults: vec![slow], ..Scenario::default() });
    until("a pass that hangs", || dpu.hangs()).await;
    while said().is_some() {}
    let mut next = None;
    until("the end of that pass", || {
        next = said();
        next.is_some()
    })
    .await;
    assert!(before_it_hangs.elapsed() >= Duration::from_secs(2), "nothing is said while a pass hangs: {next:?}");
    until("its sign of life", || next.take().or_else(said).is_some_and(|word| word.contains("WATCHDOG=1"))).await;
    signal(&child, Signal::TERM);
    until("the end", || said().is_some_and(|word| word.contains("STOPPING=1"))).await;
    child.wait().await.unwrap();
}

#[tokio::test(flavor = "current_thread")]
async fn an_agent_that_is_killed_goes_on_where_it_was() {
    let (controller, dpu) = new_dpu();
    let mut child = program(&dpu, &[]).stderr(Stdio::null()).spawn().unwrap();
    until("a report", || !controller.script().reports.is_empty()).await;
    child.kill().await.unwrap();
    dpu.commands();
    let reports = controller.script().reports.len();
    let mut child = program(&dpu, &[]).stderr(Stdio::null()).spawn().unwrap();
    until("a report", || controller.script().reports.len() > reports).await;
    child.kill().await.unwrap();
    assert_eq!(controller.last_report().network_config_version.as_deref(), Some("V1-T1"));
    assert!(!dpu.commands().iter().any(|command| command.contains("apply")), "nothing is applied twice");
}

#[tokio::test(flavor = "current_thread")]
async fn people_see_what_runs_and_since_when() {
    let (_controller, dpu) = new_dpu();
    let (code, _, stderr) = output(&dpu, &["status"]).await;
    assert_eq!(code, 2);
    assert!(stderr.contains("has the agent run?"), "{stderr}");
    let mut child = program(&dpu, &["run"]).stderr(Stdio::null()).spawn().unwrap();
    until("a status", || dpu.read("state/status.json").is_some()).await;
    let (code, stdout, _) = output(&dpu, &["status"]).await;
    assert_eq!(code, 0, "{stdout}");
    assert!(stdout.starts_with("runs        configuration since 20"), "{stdout}");
    assert!(stdout.contains("Z\n  host      V1-T1\ncontroller  run V1-T1 (since 20"), "{stdout}");
    let (code, stdout, _) = output(&dpu, &["status", "--output", "json"]).await;
    let status: serde_json::Value = serde_json::from_str(&stdout).unwrap();
    assert_eq!((code, &status["runs"]["managed_host_version"]), (0, &"V1-T1".into()));
    assert_eq!(status["agent_runs"], true);
    let (code, _, stderr) = output(&dpu, &["run"]).await;
    assert_eq!(code, 2);
    assert!(stderr.contains("another dpu-agent runs with the state directory"), "{stderr}");
    child.kill().await.unwrap();
    let state_dir = dpu.path().join("state");
    until("the lock to be free", || !agent::StateDirLock::is_taken(&state_dir).unwrap()).await;
    let odd = dpu.read("state/status.json").unwrap().replace("run V1-T1", "\\u001b[31mrun\\nV1");
    dpu.write("state/status.json", &odd);
    let (code, stdout, _) = output(&dpu, &["status"]).await;
    assert!(stdout.contains("\ncontroller  \\u001b[31mrun; V1 (since"), "nothing of it reaches the terminal: {stdout}");
    assert_eq!(code, 1, "nobody looks after the DPU");
    assert!(stdout.starts_with("agent       does not run: this is what it wrote last\nruns  "), "{stdout}");
}

#[tokio::test(flavor = "current_thread")]
async fn people_can_have_a_dpu_checked() {
    let (_controller, dpu) = new_dpu();
    assert!(dpu.agent().pass().await.healthy);
    let (code, stdout, _) = output(&dpu, &["check"]).await;
    assert_eq!(code, 0, "{stdout}");
    assert!(stdout.contains("ok        BgpPeeringTor p0_if\n"), "{stdout}");
    for line in [
        "ok        controller\n",
        "ok        hbn.nv\n",
        "skipped   tls.ca: the controller is reached without TLS\n",
        "skipped   Ifreload: `health.ifreload` is not set",
    ] {
        assert!(stdout.contains(line), "{stdout}");
    }
    let mut scenario = Scenario::default();
    scenario.bgp.peers.insert("p0_if".into(), "Active".into());
    dpu.fails(scenario);
    let (code, stdout, _) = output(&dpu, &["check"]).await;
    assert_eq!(code, 1);
    assert!(
        stdout.contains("alert     BgpPeeringTor p0_if: Session p0_if is not Established, but in state Active\n"),
        "{stdout}"
    );
    let (code, stdout, _) = output(&dpu, &["check", "--output", "json"]).await;
    let report: serde_json::Value = serde_json::from_str(&stdout).unwrap();
    assert_eq!((code, &report["alerts"][0]["classifications"][0]), (1, &"PreventAllocations".into()));
}

#[tokio::test(flavor = "current_thread")]
async fn sessions_that_frr_counts_as_failed_are_told() {
    let (_controller, dpu) = new_dpu();
    assert!(dpu.agent().pass().await.healthy);
    // FRR calls them all Established, and its text, which would name them, is unavailable.
    let peers = r#""p0_if": {"state": "Established"}, "p1_if": {"state": "Established"}"#;
    let table = |failed: u8| format!(r#"{{"peers": {{{peers}}}, "failedPeers": {failed}}}"#);
    for (failed, expected) in [
        (
            1,
            "CRITICAL  BgpStats ipv4_unicast: 1 of 2 sessions that are Established failed in ipv4_unicast, which ones is not known: ",
        ),
        (
            2,
            "CRITICAL  BgpPeeringTor p1_if: Session p1_if is Established, but the peer did not negotiate this address family\n",
        ),
    ] {
        let json = format!(r#"{{"ipv4Unicast": {}, "l2VpnEvpn": {}}}"#, table(failed), table(0));
        let json = Fault { says: Some(json), exit: 0, given: Some("summary json".into()), ..Fault::on(Step::Vtysh) };
        for text in [
            Fault { complains: Some("no".into()), ..Fault::on(Step::Vtysh) },
            Fault { says: Some("garbage\n".into()), exit: 0, ..Fault::on(Step::Vtysh) },
        ] {
            dpu.fails(Scenario { faults: vec![json.clone(), text], ..Scenario::default() });
            let (code, stdout, _) = output(&dpu, &["check"]).await;
            assert!(code == 1 && stdout.contains(expected), "{stdout}");
        }
    }
}

#[tokio::test(flavor = "current_thread")]
async fn outputs_are_read_by_kind() {
    let dpu = Dpu::new("http://127.0.0.1:1");
    dpu.write("bgp.json", r#"{"ipv4Unicast": {"peers": {"p0_if": {"state": "Established"}}}}"#);
    let path = dpu.path().join("bgp.json").display().to_string();
    let (code, stdout, _) = output(&dpu, &["parse", "bgp-json", &path]).await;
    let read: serde_json::Value = serde_json::from_str(&stdout).unwrap();
    assert_eq!((code, &read["tables"][0]["peers"][0]["state"]), (0, &"Established".into()));
    let (code, _, stderr) = output(&dpu, &["parse", "df", &path]).await;
    assert_eq!(code, 2);
    assert!(stderr.contains("df -HP, line 1, column 1: expected the header of df"), "{stderr}");
    // A description need not be UTF-8: read as the agent reads it.
    let latin = b"{\"ipv4Unicast\": {\"peers\": {\"p0_if\": {\"state\": \"Idle\", \"desc\": \"B\xfcro\"}}}}";
    fs::write(dpu.path().join("latin.json"), latin).unwrap();
    let (code, stdout, _) =
        output(&dpu, &["parse", "bgp-json", &dpu.path().join("latin.json").display().to_string()]).await;
    let read: serde_json::Value = serde_json::from_str(&stdout).unwrap();
    assert_eq!((code, &read["tables"][0]["peers"][0]["description"]), (0, &"B\u{fffd}ro".into()));
    let (code, _, stderr) = output(&dpu, &["parse", "dfx", &path]).await;
    assert_eq!(code, 2);
    assert!(stderr.contains("supervisorctl"), "the kinds are listed: {stderr}");
}

#[tokio::test(flavor = "current_thread")]
async fn a_configuration_at_fault_is_refused_with_its_place() {
    let mut dpu = Dpu::new("http://127.0.0.1:1");
    dpu.configure(&json!({ "period": { "loop_sec": 1 } }));
    let (code, _, stderr) = output(&dpu, &["run"]).await;
    assert_eq!(code, 2);
    assert!(stderr.contains("config.toml") && stderr.contains("loop_sec"), "{stderr}");
}
