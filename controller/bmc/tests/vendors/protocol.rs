//! What BMCs do on the wire: tasks, passing refusals, pauses, sessions, ETags and old TLS. The responses are those of
//! the Redfish specification (DSP0266), unless a test names another source.

use std::{
    sync::{Arc, Mutex},
    time::Duration,
};

use axum::{
    Json, Router,
    http::{HeaderMap, Method, StatusCode, Uri},
    response::{IntoResponse, Response},
};
use bmc::{
    Access, BmcClient, BmcError, Redfish, RedfishSettings, ResetType, TaskState,
    health::{Pace, Sensors as _},
};
use serde_json::{Value, json};
use tokio::net::TcpListener;

use crate::client;

const SYSTEM: &str = "/redfish/v1/Systems/1";
const RESET: &str = "/redfish/v1/Systems/1/Actions/ComputerSystem.Reset";
const SECURE_BOOT: &str = "/redfish/v1/Systems/1/SecureBoot";
const SESSIONS: &str = "/redfish/v1/SessionService/Sessions";
const MONITOR: &str = "/redfish/v1/TaskMonitor/7";
const TASK: &str = "/redfish/v1/TaskService/Tasks/7";
const PASSWORD: &str = "the-password";

/// The last response about a task.
type End = fn() -> Response;

/// A request as a stand-in sees it.
struct Sent {
    method: Method,
    path: String,
    headers: HeaderMap,
    body: Value,
    /// How many with this method and path came before.
    earlier: usize,
}

/// A BMC whose host is on.
struct StandIn {
    access: Access,
    requests: Arc<Mutex<Vec<String>>>,
}

impl StandIn {
    /// `special` answers the requests that a test is about.
    async fn start(special: impl Fn(&Sent) -> Option<Response> + Send + Sync + 'static) -> Self {
        let (special, requests) = (Arc::new(special), Arc::new(Mutex::new(Vec::<String>::new())));
        let log = Arc::clone(&requests);
        let answer = move |method: Method, uri: Uri, headers: HeaderMap, body: String| {
            let (line, mut log) = (format!("{method} {}", uri.path()), log.lock().unwrap());
            let earlier = log.iter().filter(|other| **other == line).count();
            log.push(line);
            let body = serde_json::from_str(&body).unwrap_or_default();
            let sent = Sent { method, path: uri.path().to_owned(), headers, body, earlier };
            std::future::ready(special(&sent).unwrap_or_else(|| usual(&sent)))
        };
        let listener = TcpListener::bind("127.0.0.1:0").await.unwrap();
        let url = format!("http://{}", listener.local_addr().unwrap());
        tokio::spawn(async move { axum::serve(listener, Router::new().fallback(answer)).await.unwrap() });
        let access = Access { url, username: "operator".into(), password: PASSWORD.into(), ..Access::default() };
        Self { access, requests }
    }

    /// Number of requests that begin with this method and path.
    fn count(&self, start: &str) -> usize {
        self.requests.lock().unwrap().iter().filter(|line| line.starts_with(start)).count()
    }
}

fn usual(sent: &Sent) -> Response {
    let body = match sent.path.as_str() {
        _ if sent.method != Method::GET => return StatusCode::NO_CONTENT.into_response(),
        "/redfish/v1/" => json!({ "Links": { "Sessions": { "@odata.id": SESSIONS } } }),
        "/redfish/v1/Systems" => json!({ "Members": [{ "@odata.id": SYSTEM }] }),
        "/redfish/v1/Managers" => json!({ "Members": [] }),
        SYSTEM => json!({ "@odata.id": SYSTEM, "PowerState": "On" }),
        SECURE_BOOT => json!({ "@odata.id": SECURE_BOOT, "@odata.etag": "W/\"7\"" }),
        _ => return StatusCode::NOT_FOUND.into_response(),
    };
    Json(body).into_response()
}

fn accepted(location: &'static str) -> Response {
    (StatusCode::ACCEPTED, [("location", location)]).into_response()
}

fn error(status: u16, message: &str) -> Response {
    let body = json!({ "error": { "@Message.ExtendedInfo": [{ "Message": message }] } });
    (StatusCode::from_u16(status).unwrap(), Json(body)).into_response()
}

fn task(state: &str) -> Response {
    Json(json!({ "TaskState": state, "Messages": [{ "Message": "No power." }] })).into_response()
}

/// Every write gets a 202, and what is at `location` runs for one read.
async fn with_task(location: &'static str, end: End) -> StandIn {
    StandIn::start(move |sent| match (&sent.method, sent.path == location, sent.earlier) {
        (&Method::POST | &Method::PATCH, ..) => Some(accepted(location)),
        (_, true, 0) if location == TASK => Some(task("Running")),
        (_, true, 0) => Some(accepted(location)),
        (_, true, _) => Some(end()),
        _ => None,
    })
    .await
}

#[tokio::test]
async fn a_write_whose_task_fails_has_failed() {
    let ends: [(&str, End); 5] = [
        (TASK, || task("Exception")),
        (TASK, || task("Killed")),
        (MONITOR, || error(400, "No power.")),
        (MONITOR, || error(500, "No power.")),
        ("/taskmon/7", || error(409, "No power.")),
    ];
    for (location, end) in ends {
        let bmc = with_task(location, end).await;
        let power = client().reset(&bmc.access, ResetType::ForceOff).await.unwrap_err();
        let setting = client().set_secure_boot(&bmc.access, true).await.unwrap_err();
        for error in [power, setting] {
            let text = error.to_string();
            assert!(text.contains(&format!("its task {location} failed")) && text.ends_with("No power."), "{text}");
            assert!(!error.retryable(), "{text}");
        }
        assert_eq!((bmc.count("POST"), bmc.count("PATCH")), (1, 1));
    }
}

#[tokio::test]
async fn a_write_is_done_when_its_task_is() {
    let ends: [(&str, End); 2] = [(TASK, || task("Completed")), (MONITOR, || StatusCode::NO_CONTENT.into_response())];
    for (location, end) in ends {
        let bmc = with_task(location, end).await;
        client().reset(&bmc.access, ResetType::ForceRestart).await.unwrap();
        assert_eq!((bmc.count("POST"), bmc.count(&format!("GET {location}"))), (1, 2));
    }
    let until_boot = with_task(TASK, || task("Pending")).await;
    client().set_secure_boot(&until_boot.access, true).await.unwrap();
}

#[tokio::test]
async fn the_result_of_a_task_that_runs_on_or_vanishes_is_unknown() {
    let settings = RedfishSettings { timeout: Duration::from_secs(3), ..RedfishSettings::default() };
    let ends: [End; 2] = [|| task("Running"), || error(404, "")];
    for end in ends {
        let bmc = with_task(TASK, end).await;
        let error = Redfish::new(&settings).unwrap().reset(&bmc.access, ResetType::ForceOff).await.unwrap_err();
        assert!(matches!(error, BmcError::Late { .. }), "the host is still on: {error}");
    }
}

#[tokio::test]
async fn a_write_whose_task_cannot_be_read_counts_only_if_its_effect_shows() {
    let ends: [End; 3] = [|| error(403, "No."), || error(404, ""), || StatusCode::NO_CONTENT.into_response()];
    for end in ends {
        let bmc = StandIn::start(move |sent| match sent.path.as_str() {
            _ if sent.method != Method::GET && sent.path != SESSIONS => Some(accepted(TASK)),
            TASK => Some(end()),
            SECURE_BOOT => Some(Json(json!({ "SecureBootEnable": false })).into_response()),
            _ => None,
        })
        .await;
        let restart = client().reset(&bmc.access, ResetType::ForceRestart).await.unwrap_err();
        let setting = client().set_secure_boot(&bmc.access, true).await.unwrap_err();
        for error in [restart, setting] {
            assert!(matches!(error, BmcError::Unconfirmed { .. }), "{error}");
        }
        assert_eq!((bmc.count(&format!("POST {RESET}")), bmc.count("PATCH")), (1, 1));
        client().reset(&bmc.access, ResetType::On).await.unwrap();
        client().set_secure_boot(&bmc.access, false).await.unwrap();
    }
}

#[tokio::test]
async fn an_image_is_followed_by_a_bare_monitor() {
    let bmc = with_task(MONITOR, || error(400, "The image is not signed.")).await;
    let path = client().simple_update(&bmc.access, "http://images/dpu.bfb").await.unwrap();
    assert_eq!(path, MONITOR);
    assert_eq!(client().task(&bmc.access, &path).await.unwrap().state, TaskState::Running);
    let ended = client().task(&bmc.access, &path).await.unwrap();
    assert_eq!(ended.state, TaskState::Exception);
    assert!(ended.message.ends_with("The image is not signed."), "{ended:?}");
}

#[tokio::test]
async fn a_conflict_is_a_success_only_if_the_power_state_is_the_wanted_one() {
    for (reset, then, is_done) in
        [(ResetType::ForceOff, "Off", true), (ResetType::ForceOff, "On", false), (ResetType::ForceRestart, "On", false)]
    {
        let bmc = StandIn::start(move |sent| match sent.path.as_str() {
            RESET => Some(error(409, "A job is running.")),
            SYSTEM if sent.earlier > 0 => Some(Json(json!({ "PowerState": then })).into_response()),
            _ => None,
        })
        .await;
        let idrac = Access { vendor: Some(bmc::Class::Dell), system_id: "1".into(), ..bmc.access };
        match client().reset(&idrac, reset).await {
            Ok(()) => assert!(is_done, "{reset:?}, {then}"),
            Err(error) => assert!(!is_done && error.to_string().ends_with("A job is running."), "{error}"),
        }
    }
}

#[tokio::test]
async fn a_machine_that_is_too_off_for_a_restart_is_powered_on() {
    for (reset, first, then, message) in [
        (ResetType::ForceRestart, "On", "On", "Server is already powered OFF."),
        (ResetType::GracefulRestart, "On", "Off", "Not now."),
        (ResetType::PowerCycle, "Off", "Off", "Not now."),
    ] {
        let bmc = StandIn::start(move |sent| match sent.path.as_str() {
            RESET if sent.body["ResetType"] != "On" => Some(error(409, message)),
            SYSTEM => Some(Json(json!({ "PowerState": if sent.earlier == 0 { first } else { then } })).into_response()),
            _ => None,
        })
        .await;
        let idrac = Access { vendor: Some(bmc::Class::Dell), system_id: "1".into(), ..bmc.access.clone() };
        client().reset(&idrac, reset).await.unwrap();
        assert_eq!(bmc.count("POST"), 2, "{reset:?}");
    }
}

/// That an iDRAC makes a job of this change is a guess; that a pending job blocks others is known.
#[tokio::test]
async fn a_job_that_enables_a_boot_option_is_not_followed_by_another_change() {
    const OPTIONS: &str = "/redfish/v1/Systems/1/BootOptions";
    const OPTION: &str = "/redfish/v1/Systems/1/BootOptions/Boot0002";
    let bmc = StandIn::start(|sent| {
        let body = match sent.path.as_str() {
            _ if sent.method == Method::PATCH => return Some(accepted("/redfish/v1/TaskService/Tasks/JID_7")),
            SYSTEM => {
                json!({ "Boot": { "BootOptions": { "@odata.id": OPTIONS }, "BootOrder": ["Boot0001", "Boot0002"] } })
            }
            OPTIONS => json!({ "Members": [{ "@odata.id": OPTION }] }),
            OPTION => {
                json!({ "BootOptionReference": "Boot0002", "DisplayName": "HTTP Device 1", "BootOptionEnabled": false })
            }
            _ => return None,
        };
        Some(Json(body).into_response())
    })
    .await;
    let idrac = Access { vendor: Some(bmc::Class::Dell), system_id: "1".into(), ..bmc.access.clone() };
    let job = client().boot_first(&idrac, crate::MAC).await.unwrap();
    assert_eq!((job.as_deref(), bmc.count("PATCH")), (Some("JID_7"), 1));
}

#[tokio::test]
async fn one_refusal_of_a_login_that_works_is_not_a_wrong_password() {
    let once = |sent: &Sent| matches!(sent.path.as_str(), RESET | "/redfish/v1/Managers") && sent.earlier == 0;
    let bmc = StandIn::start(move |sent| once(sent).then(|| error(401, "No."))).await;
    let redfish = client();
    redfish.reset(&bmc.access, ResetType::ForceRestart).await.unwrap();
    assert_eq!(bmc.count("POST"), 2);
    assert!(!redfish.has_lost_login(&bmc.access).await.unwrap(), "it shows no factory reset");
}

#[tokio::test]
async fn a_login_that_stays_refused_is_not_tried_until_it_locks() {
    let bmc = StandIn::start(|sent| (sent.path == SYSTEM && sent.earlier > 0).then(|| error(401, "No."))).await;
    let redfish = client();
    redfish.system(&bmc.access).await.unwrap();
    let BmcError::Unauthorized { next, .. } = redfish.system(&bmc.access).await.unwrap_err() else { panic!() };
    assert!(next.since(types::Timestamp::now()) <= Duration::from_secs(10), "{next}");
    assert_eq!((bmc.count(&format!("GET {SYSTEM}")), bmc.count("POST")), (3, 0));
}

#[tokio::test]
async fn a_busy_bmc_gets_no_request_during_its_pause() {
    for status in [StatusCode::SERVICE_UNAVAILABLE, StatusCode::TOO_MANY_REQUESTS] {
        let busy = move |seconds: &'static str| (status, [("retry-after", seconds)]).into_response();
        let (bmc, redfish) = (StandIn::start(move |_| Some(busy("600"))).await, client());
        assert!(redfish.system(&bmc.access).await.unwrap_err().retryable());
        let error = redfish.reset(&bmc.access, ResetType::ForceOff).await.unwrap_err();
        assert!(error.retryable() && error.to_string().contains("no requests before 20"), "{error}");
        assert_eq!(bmc.count(""), 1);

        let other = StandIn::start(move |sent| (sent.path == RESET && sent.earlier == 0).then(|| busy("1"))).await;
        let began = std::time::Instant::now();
        redfish.reset(&other.access, ResetType::ForceOff).await.unwrap();
        assert!(began.elapsed() >= Duration::from_millis(990), "a short pause is waited for");
    }
}

/// Only the newest session is valid; it expires when the test clears the token.
async fn with_sessions_only() -> (StandIn, Arc<Mutex<String>>) {
    let token = Arc::new(Mutex::new(String::new()));
    let valid = Arc::clone(&token);
    let bmc = StandIn::start(move |sent| {
        let mut valid = valid.lock().unwrap();
        if sent.path == SESSIONS && sent.body == json!({ "UserName": "operator", "Password": PASSWORD }) {
            *valid = format!("token-{}", sent.earlier);
            let headers = [("x-auth-token", valid.clone()), ("location", format!("{SESSIONS}/{}", sent.earlier))];
            return Some((StatusCode::CREATED, headers).into_response());
        }
        let has_token = sent.headers.get("x-auth-token").is_some_and(|token| token == valid.as_str());
        if has_token && sent.method == Method::DELETE {
            valid.clear();
        }
        (!has_token && sent.path != "/redfish/v1/").then(|| error(401, "No valid session."))
    });
    (bmc.await, token)
}

#[tokio::test]
async fn a_check_sends_only_reads_and_ends_its_session() {
    let (bmc, _) = with_sessions_only().await;
    let recording = client().check(&bmc.access, None).await.unwrap().into_recording();
    assert!(recording.resources[SYSTEM].is_object() && !format!("{recording:?}").contains("token-0"));
    let mut sent = bmc.requests.lock().unwrap().clone();
    sent.retain(|request| !request.starts_with("GET "));
    assert_eq!(sent, [format!("POST {SESSIONS}"), format!("DELETE {SESSIONS}/0")]);
}

#[tokio::test]
async fn a_session_is_opened_reused_renewed_and_ended() {
    let ((bmc, token), redfish) = (with_sessions_only().await, client());
    let logins = || bmc.count(&format!("POST {SESSIONS}"));
    redfish.system(&bmc.access).await.unwrap();
    redfish.reset(&bmc.access, ResetType::ForceRestart).await.unwrap();
    assert_eq!(logins(), 1);
    assert!(!format!("{redfish:?}").contains("token-0"));
    token.lock().unwrap().clear();
    redfish.system(&bmc.access).await.unwrap();
    assert_eq!(logins(), 2);
    redfish.end_sessions().await;
    assert_eq!(*token.lock().unwrap(), "");

    redfish.system(&bmc.access).await.unwrap();
    drop(redfish);
    let has_ended = async || Ok(token.lock().unwrap().is_empty().then_some(()));
    testbed::until("the session of a dropped client to end", 20.0, has_ended).await.unwrap();
}

#[tokio::test]
async fn a_thousand_passes_with_errors_leave_no_session_over() {
    const MAX_SESSIONS: usize = 8;
    let open = Arc::new(Mutex::new(Vec::<String>::new()));
    let sessions = Arc::clone(&open);
    let bmc = StandIn::start(move |sent| {
        let mut sessions = sessions.lock().unwrap();
        let token = sent.headers.get("x-auth-token").and_then(|token| token.to_str().ok()).unwrap_or_default();
        Some(match (&sent.method, sent.path.as_str(), sent.earlier % 10) {
            (_, "/redfish/v1/", _) => {
                let systems = json!({ "@odata.id": "/redfish/v1/Systems" });
                Json(json!({ "Systems": systems, "Links": { "Sessions": { "@odata.id": SESSIONS } } })).into_response()
            }
            (_, SESSIONS, _) if sessions.len() == MAX_SESSIONS => error(503, "The session limit is reached."),
            (_, SESSIONS, _) => {
                sessions.push(sent.earlier.to_string());
                let headers =
                    [("x-auth-token", sent.earlier.to_string()), ("location", format!("{SESSIONS}/{}", sent.earlier))];
                (StatusCode::CREATED, headers).into_response()
            }
            _ if !sessions.iter().any(|one| one == token) => error(401, "No valid session."),
            (&Method::DELETE, ..) => {
                sessions.retain(|one| one != token);
                return None;
            }
            (_, SYSTEM, 3) => error(500, "Internal error."),
            (_, SYSTEM, 6) => "{ cut off".into_response(),
            // A refusal, although the session stays open.
            (_, SYSTEM, 9) => error(401, "No valid session."),
            _ => return None,
        })
    });
    let (bmc, redfish) = (bmc.await, client());
    for _ in 0..1_000 {
        redfish.quick(&bmc.access, None, &Pace::new(Duration::from_secs(120), || false)).await.ok();
    }
    assert!(bmc.count(&format!("GET {SYSTEM}")) >= 1_000 && bmc.count(&format!("POST {SESSIONS}")) > 10 * MAX_SESSIONS);
    redfish.end_sessions().await;
    testbed::until("all sessions to end", 20.0, async || Ok(open.lock().unwrap().is_empty().then_some(())))
        .await
        .unwrap();
}

#[tokio::test]
async fn a_wrong_password_opens_no_session_and_is_not_repeated() {
    let ((bmc, _), redfish) = (with_sessions_only().await, client());
    let wrong = Access { password: "not-the-one".into(), ..bmc.access.clone() };
    for _ in 0..3 {
        let error = redfish.system(&wrong).await.unwrap_err();
        assert!(matches!(error, BmcError::Unauthorized { .. }), "{error}");
    }
    assert_eq!(bmc.count("POST"), 1);
}

#[tokio::test]
async fn without_a_sign_of_sessions_each_try_costs_one_failed_login() {
    let bmc = StandIn::start(|sent| (sent.path != "/redfish/v1/").then(|| error(401, "Invalid credentials."))).await;
    let redfish = Redfish::new(&RedfishSettings { login_rest: Duration::ZERO, ..RedfishSettings::default() }).unwrap();
    for failures in [(1, 0), (1, 1), (2, 1), (2, 2)] {
        let error = redfish.system(&bmc.access).await.unwrap_err();
        assert!(matches!(error, BmcError::Unauthorized { .. }), "{error}");
        assert_eq!((bmc.count("GET /redfish/v1/Systems"), bmc.count("POST")), failures);
    }
}

/// Users of gofish report BMCs that refuse their own weak ETag, and others that refuse any.
#[tokio::test]
async fn each_form_of_an_etag_is_tried_once() {
    for (wanted, tries, is_done) in
        [(Some("W/\"7\""), 2, true), (Some("\"7\""), 3, true), (None, 4, true), (Some("never"), 4, false)]
    {
        let bmc = StandIn::start(move |sent| {
            let etag = sent.headers.get("if-match").map(|etag| etag.to_str().unwrap());
            (sent.method == Method::PATCH && etag != wanted).then(|| error(412, "No."))
        })
        .await;
        let done = client().set_secure_boot(&bmc.access, true).await;
        assert_eq!((done.is_ok(), bmc.count("PATCH")), (is_done, tries), "{wanted:?}: {done:?}");
    }
}

#[tokio::test]
async fn the_message_about_a_property_is_shown_without_the_password() {
    let info = json!([{ "Message": format!("Not allowed for {PASSWORD}."), "MessageId": "Base.1.8.ValueNotInList" }]);
    let refusal = (StatusCode::BAD_REQUEST, Json(json!({ "ResetType@Message.ExtendedInfo": info })));
    let bmc = StandIn::start(move |sent| (sent.path == RESET).then(|| refusal.clone().into_response())).await;
    let error = client().reset(&bmc.access, ResetType::ForceOff).await.unwrap_err().to_string();
    assert!(error.ends_with("ResetType: Not allowed for ***. [Base.1.8.ValueNotInList]"), "{error}");
}

/// A server without a common cipher suite or version sends the alert 40 or 70 (RFC 5246, 7.2).
#[tokio::test]
async fn a_bmc_with_old_tls_is_told_what_it_lacks() {
    use std::io::{Read as _, Write as _};
    for (alert, lack) in [(40, "no supported TLS cipher suite"), (70, "no supported TLS version")] {
        let listener = std::net::TcpListener::bind("127.0.0.1:0").unwrap();
        let access = Access { url: format!("https://{}", listener.local_addr().unwrap()), ..Access::default() };
        std::thread::spawn(move || {
            let (mut stream, _) = listener.accept().unwrap();
            stream.read_exact(&mut [0; 5]).unwrap();
            stream.write_all(&[21, 3, 3, 0, 2, 2, alert]).unwrap();
            stream.read_to_end(&mut Vec::new())
        });
        let error = client().system(&access).await.unwrap_err().to_string();
        assert!(error.contains(lack) && error.contains("ECDHE") && error.contains("AES-GCM"), "{error}");
    }
}
