//! The Redfish service of a vendor's BMC.

use std::{
    net::SocketAddr,
    path::PathBuf,
    sync::Arc,
    time::{Duration, SystemTime},
};

use anyhow::Result;
use axum::{
    Json, Router,
    body::{Body, Bytes},
    extract::{Request, State},
    http::{HeaderMap, Method, StatusCode, header},
    response::{IntoResponse, Response},
};
use data_encoding::BASE64;
use serde_json::{Value, json};
use tokio::net::TcpListener;

use super::{
    described::{described, merge},
    moved,
    profile::{EtagRule, PROFILE_MAC, Profile},
    vendor::{Vendor, VendorState},
    vendor_bmc::VendorBmc,
    vendor_faults::{BmcFaults, VendorFaults},
    vendor_power::ResetError,
};

/// The password on every machine's label.
const LABEL_PASSWORD: &str = "on-the-label";

impl VendorBmc {
    /// Starts a BMC of this vendor.
    ///
    /// # Errors
    /// If there is no profile of the vendor, or no port is available.
    pub async fn start(vendor: &str) -> Result<Self> {
        Self::start_at(vendor, PROFILE_MAC, 0).await
    }

    /// Starts a BMC of this vendor, whose machine boots from the NIC with this MAC address, written with colons. Port 0
    /// chooses a free one.
    ///
    /// # Errors
    /// If there is no profile of the vendor, or the port is not available.
    pub async fn start_at(vendor: &str, mac: &str, port: u16) -> Result<Self> {
        Self::start_on(vendor, mac, SocketAddr::from(([127, 0, 0, 1], port))).await
    }

    /// The same at any address of this machine.
    ///
    /// # Errors
    /// If there is no profile of the vendor, or the address is not available.
    pub async fn start_on(vendor: &str, mac: &str, address: SocketAddr) -> Result<Self> {
        Self::listen(Profile::of(vendor, mac)?, address, None).await
    }

    pub(super) async fn listen(profile: Profile, address: SocketAddr, fault_file: Option<PathBuf>) -> Result<Self> {
        let vendor = Arc::new(Vendor::new(profile, fault_file));
        let listener = TcpListener::bind(address).await?;
        let url = format!("http://{}", listener.local_addr()?);
        let service = Router::new().fallback(serve).with_state(Arc::clone(&vendor));
        tokio::spawn(async move { axum::serve(listener, service).await });
        Ok(Self { url, vendor })
    }
}

async fn serve(State(vendor): State<Arc<Vendor>>, request: Request) -> Response {
    let (head, body) = request.into_parts();
    let Ok(body) = axum::body::to_bytes(body, 64 << 20).await else { return broken_off() };
    let path = head.uri.path().trim_end_matches('/').to_owned();
    if path == "/sim" {
        return Json(vendor.view()).into_response();
    }
    let is_moved = vendor.with(|state| state.faults.moved);
    let (path, body) = if is_moved { (moved::inner(&path), moved::request(&body)) } else { (path, body) };
    vendor.with(|state| state.requests += 1);
    let faults = vendor.bmc_faults();
    if faults.hangs {
        std::future::pending::<()>().await;
    }
    let slow = faults.slow_secs + vendor.with(|state| state.faults.slow_secs);
    if slow > 0.0 {
        tokio::time::sleep(Duration::from_secs_f64(slow)).await;
    }
    if faults.down {
        return refusal(StatusCode::SERVICE_UNAVAILABLE, "ServiceShuttingDown", "The service is shutting down.");
    }
    if vendor.with(|state| state.faults.gone || VendorFaults::next(&mut state.faults.drops)) {
        return broken_off();
    }
    let holds =
        |state: &mut VendorState| state.faults.holds_changes.as_ref().is_some_and(|end| path.ends_with(end.as_str()));
    let holds_reset = || path == vendor.profile.reset && vendor.bmc_faults().holds_resets;
    let mut held = None;
    while head.method != Method::GET && (vendor.with(holds) || holds_reset()) {
        held.get_or_insert_with(|| vendor.with(|state| Arc::clone(&state.held)));
        tokio::time::sleep(Duration::from_millis(10)).await;
    }
    drop(held);
    vendor.end_boot_if_due();
    let answer = answer(&vendor, &head.method, &path, &head.headers, &body, &faults);
    if head.method != Method::GET && answer.status().is_success() && vendor.goes_with(&path) {
        return broken_off();
    }
    if head.method != Method::GET && vendor.loses_answer(&path) {
        std::future::pending::<()>().await;
    }
    let is_hit = |(end, _): &mut (String, u16)| head.method != Method::GET && path.ends_with(end.as_str());
    if let Some((_, status)) = vendor.with(|state| state.faults.wrong_status.take_if(is_hit)) {
        return refusal(StatusCode::from_u16(status).unwrap_or_default(), "InternalError", "The service failed.");
    }
    if is_moved { moved::response(answer).await } else { answer }
}

fn broken_off() -> Response {
    let broken = tokio_stream::once(Err::<Bytes, _>(std::io::Error::other("the connection broke off")));
    Body::from_stream(broken).into_response()
}

fn answer(
    vendor: &Vendor,
    method: &Method,
    path: &str,
    headers: &HeaderMap,
    body: &Bytes,
    faults: &BmcFaults,
) -> Response {
    let refuse = |status: StatusCode, id: &str, message: &str| {
        vendor.with(|state| state.refused.push(format!("{method} {path}: {message}")));
        refusal(status, id, message)
    };
    if vendor.with(|state| state.faults.down) {
        return refuse(StatusCode::SERVICE_UNAVAILABLE, "ServiceTemporarilyUnavailable", "Try again later.");
    }
    if vendor.with(|state| VendorFaults::next(&mut state.faults.errors)) {
        return refuse(StatusCode::INTERNAL_SERVER_ERROR, "InternalError", "The service failed.");
    }
    if vendor.with(|state| state.faults.garbled.as_ref().is_some_and(|end| path.ends_with(end.as_str()))) {
        return "<html>The service starts.</html>".into_response();
    }
    let login = vendor.with(|state| BASE64.encode(format!("{}:{}", state.user, state.password).as_bytes()));
    let login = format!("Basic {login}");
    if path != "/redfish/v1"
        && headers.get(header::AUTHORIZATION).is_none_or(|given| given.as_bytes() != login.as_bytes())
    {
        // RFC 9110 requires the challenge; the realm is a guess.
        let challenge = [(header::WWW_AUTHENTICATE, "Basic realm=\"RedfishService\"")];
        let refusal = refuse(StatusCode::UNAUTHORIZED, "NoValidSession", "There is no valid session established.");
        return (challenge, refusal).into_response();
    }
    let account = path.starts_with("/redfish/v1/AccountService/Accounts/");
    if path != "/redfish/v1" && !account && vendor.with(|state| state.faults.wants_password) {
        vendor.with(|state| state.refused.push(format!("{method} {path}: The password has to be changed first.")));
        return password_change_required(vendor);
    }
    let work = ["/Tasks/", "/Jobs/"].iter().any(|part| path.contains(part));
    if work && vendor.with(|state| state.faults.forgets_tasks) {
        return refuse(StatusCode::NOT_FOUND, "ResourceMissingAtURI", "There is no such resource.");
    }
    if method == Method::GET {
        vendor.download_bundle(path);
        vendor.look_at_update(path);
        let (resource, tag) = vendor.with(|state| (state.resources.get(path).cloned(), state.tags));
        let resource = resource.map(|resource| described(path, &vendor.shown(path, resource)));
        let resource = resource
            .map(|whole| if path == vendor.profile.system { vendor.shown_system(whole, faults) } else { whole });
        let resource = resource.map(|whole| vendor.with(|state| crate::mutated_json(whole, &state.faults.mutations)));
        return match (resource, vendor.profile.etag) {
            (None, _) => refuse(StatusCode::NOT_FOUND, "ResourceMissingAtURI", "There is no such resource."),
            (Some(resource), EtagRule::None) => Json(resource).into_response(),
            (Some(resource), _) => ([(header::ETAG, format!("\"{tag}\""))], Json(resource)).into_response(),
        };
    }
    if method == Method::PATCH && !vendor.with(|state| state.resources.contains_key(path)) {
        return refuse(StatusCode::NOT_FOUND, "ResourceMissingAtURI", "There is no such resource.");
    }
    // A question, though it is a POST.
    if path.ends_with("/DellLCService.GetRemoteServicesAPIStatus") {
        return Json(json!({ "LCStatus": if vendor.is_booting() { "InUse" } else { "Ready" } })).into_response();
    }
    if let Some(id) = vendor.refusal_in_boot(path) {
        return refuse(StatusCode::BAD_REQUEST, id, "The system is starting.");
    }
    if vendor.closes(path) {
        return refuse(StatusCode::BAD_REQUEST, "SystemLocked", "The system is locked.");
    }
    if method == Method::POST && vendor.takes_files_at(path) {
        vendor.with(|state| state.changes.push(format!("{method} {path}")));
        return vendor.take_file(body).unwrap_or_else(|(status, id, message)| refuse(status, id, &message));
    }
    let body: Value = serde_json::from_slice(body).unwrap_or_default();
    let sent = headers.get(header::IF_MATCH).and_then(|tag| tag.to_str().ok()).map(str::to_owned);
    if (method == Method::PATCH || vendor.with(|state| state.faults.posts_want_etag))
        && let Some(response) = wrong_tag(vendor, sent.as_deref())
    {
        vendor.with(|state| state.refused.push(format!("{method} {path}: If-Match {sent:?}")));
        return response;
    }
    vendor.with(|state| state.changes.push(format!("{method} {path}")));
    vendor.with(|state| state.bodies.insert(path.to_owned(), body.clone()));
    if let Some(password) = body["Password"].as_str().filter(|_| account && method == Method::PATCH) {
        crate::passwords::note_password(password);
        vendor.with(|state| (state.password, state.faults.wants_password) = (password.to_owned(), false));
        return StatusCode::NO_CONTENT.into_response();
    }
    match *method {
        Method::PATCH => patch(vendor, path, &body),
        Method::POST => post(vendor, path, &body).unwrap_or_else(|(status, id, message)| refuse(status, id, message)),
        _ => refuse(StatusCode::METHOD_NOT_ALLOWED, "OperationNotAllowed", "Not here."),
    }
}

/// It names the user's account.
fn password_change_required(vendor: &Vendor) -> Response {
    let account: Vec<String> = vendor.with(|state| {
        state.resources.iter().filter(|(_, it)| it["UserName"] == state.user).map(|(path, _)| path.clone()).collect()
    });
    let info = json!([{ "MessageId": "Base.1.16.PasswordChangeRequired", "MessageArgs": account }]);
    (StatusCode::FORBIDDEN, Json(json!({ "error": { "@Message.ExtendedInfo": info } }))).into_response()
}

fn wrong_tag(vendor: &Vendor, sent: Option<&str>) -> Option<Response> {
    let stale = vendor.with(|state| {
        let stale = state.faults.stale_etags > 0;
        state.faults.stale_etags = state.faults.stale_etags.saturating_sub(1);
        stale
    });
    let tag = format!("\"{}\"", vendor.with(|state| state.tags));
    let status = match (vendor.profile.etag, sent) {
        (EtagRule::None, _) => return None,
        (EtagRule::Any, Some("*")) => return None,
        (EtagRule::Current, Some(sent)) if sent == tag && !stale => return None,
        (_, None) => StatusCode::PRECONDITION_REQUIRED,
        (_, Some(_)) => StatusCode::PRECONDITION_FAILED,
    };
    Some(refusal(status, "PreconditionFailed", "The ETag is missing or does not match."))
}

fn patch(vendor: &Vendor, path: &str, body: &Value) -> Response {
    let settings = vendor.profile.settings.get(path).cloned();
    let unknown = |attributes: &Value| {
        let of = settings.as_ref().map_or(path, |settings| &settings.of);
        let known = vendor.with(|state| state.resources.get(of).map(|it| it["Attributes"].clone())).unwrap_or_default();
        attributes
            .as_object()
            .into_iter()
            .flatten()
            .map(|(name, _)| name.clone())
            .find(|name| known.get(name).is_none())
    };
    if let Some(name) = unknown(&body["Attributes"]) {
        let message = format!("The property {name} is not in the list of valid properties.");
        vendor.with(|state| state.refused.push(format!("PATCH {path}: {message}")));
        return refusal(StatusCode::BAD_REQUEST, "PropertyUnknown", &message);
    }
    // That an iLO refuses a property of its own in the same words as an attribute is a guess.
    let is_sent =
        |name: &&String| [&body["Attributes"], &body["Oem"]["Hpe"]].iter().any(|sent| sent.get(name).is_some());
    if let Some(name) = vendor.with(|state| state.faults.read_only.iter().find(is_sent).cloned()) {
        let message = format!("The property {name} is a read only property and cannot be assigned a value.");
        vendor.with(|state| state.refused.push(format!("PATCH {path}: {message}")));
        return refusal(StatusCode::BAD_REQUEST, "PropertyNotWritable", &message);
    }
    let of_this = vendor.profile.settings.values().filter(|settings| settings.of == path);
    let boots_elsewhere =
        of_this.into_iter().any(|it| it.boot_only_here || vendor.with(|it| it.faults.boots_by_settings));
    if settings.is_none() && boots_elsewhere && body["Boot"].is_object() {
        let message = "The property Boot is read-only here.";
        vendor.with(|state| state.refused.push(format!("PATCH {path}: {message}")));
        return refusal(StatusCode::BAD_REQUEST, "PropertyNotWritable", message);
    }
    let mut change = body.clone();
    if let Some(change) = change.as_object_mut() {
        change.retain(|name, _| !name.starts_with('@'));
    }
    if let Some(old) = change["Attributes"]["CurrentUefiPassword"].as_str().map(str::to_owned) {
        if !vendor.stage_password(&old, change["Attributes"]["UefiPassword"].as_str()) {
            return refusal(StatusCode::BAD_REQUEST, "PropertyValueIncorrect", "The current password is wrong.");
        }
        if let Some(attributes) = change["Attributes"].as_object_mut() {
            attributes.retain(|name, _| !name.ends_with("UefiPassword"));
        }
    }
    let Some(settings) = settings else {
        vendor.with(|state| {
            state.tags += 1;
            if let Some(resource) = state.resources.get_mut(path) {
                merge(resource, &change);
            }
        });
        // BMCs with jobs also have one for the boot order.
        if vendor.profile.jobs.is_some() && path == vendor.profile.system && change["Boot"].is_object() {
            return started(&vendor.start_job("Configure: BIOS.Setup.1-1", true));
        }
        return StatusCode::NO_CONTENT.into_response();
    };
    vendor.with(|state| {
        state.tags += 1;
        let pending = state.pending.entry(settings.of.clone()).or_insert_with(|| json!({}));
        merge(pending, &change);
    });
    if settings.job {
        started(&vendor.start_job("Configure: BIOS.Setup.1-1", true))
    } else {
        StatusCode::OK.into_response()
    }
}

/// The response for a started job: its path is only in `Location`, and the body is a message, as on iDRACs.
fn started(job: &str) -> Response {
    let info = json!({ "@Message.ExtendedInfo": [{ "MessageId": "Base.1.12.Success", "Message": "Accepted." }] });
    (StatusCode::OK, [(header::LOCATION, job.to_owned())], Json(info)).into_response()
}

type Refusal = (StatusCode, &'static str, &'static str);

fn post(vendor: &Vendor, path: &str, body: &Value) -> Result<Response, Refusal> {
    if path == vendor.profile.reset {
        return match vendor.reset(body["ResetType"].as_str().unwrap_or_default()) {
            Ok(()) => Ok(StatusCode::NO_CONTENT.into_response()),
            Err(ResetError::Refused) => {
                Err((StatusCode::SERVICE_UNAVAILABLE, "ServiceTemporarilyUnavailable", "Try again later."))
            }
            Err(ResetError::Unknown) => {
                Err((StatusCode::BAD_REQUEST, "ActionParameterNotSupported", "Unknown ResetType."))
            }
        };
    }
    if Some(path) == vendor.profile.password.as_deref() {
        let (old, new) = (body["OldPassword"].as_str(), body["NewPassword"].as_str());
        if vendor.profile.password_once && vendor.with(|state| !state.uefi_password.is_empty()) {
            return Err((StatusCode::BAD_REQUEST, "OperationNotAllowed", "A password is set already."));
        }
        if !vendor.stage_password(old.unwrap_or_default(), new) {
            return Err((StatusCode::BAD_REQUEST, "PropertyValueIncorrect", "The old password is wrong."));
        }
        return Ok(StatusCode::OK.into_response());
    }
    if Some(path) == vendor.profile.jobs.as_deref() {
        return Ok(started(&vendor.start_job("Configure: BIOS.Setup.1-1", true)));
    }
    if path.ends_with("/UpdateService.SimpleUpdate") && body["ImageURI"].as_str().is_none_or(str::is_empty) {
        return Err((StatusCode::BAD_REQUEST, "ActionParameterMissing", "ImageURI is missing."));
    }
    let is_dpu_image = body["Targets"][0].as_str().is_some_and(|target| target.ends_with("/DPU_OS"));
    if path.ends_with("/Actions/UpdateService.SimpleUpdate") && vendor.profile.updates.is_some() && !is_dpu_image {
        return vendor
            .fetch(body)
            .map_err(|(status, id, _)| (status, id, "There is no such firmware for this machine."));
    }
    if is_dpu_image {
        vendor.with(|state| state.bundle_url = body["ImageURI"].as_str().map(str::to_owned));
    }
    if let Some(manager) = path.strip_suffix("/Actions/Manager.Reset") {
        let now = prost_types::Timestamp { nanos: 0, ..SystemTime::now().into() }.to_string();
        vendor.with(|state| state.resources.get_mut(manager).map(|it| it["LastResetTime"] = now.into()));
        vendor.take_firmware(true);
    } else if path.ends_with("/Actions/Chassis.Reset") {
        vendor.take_firmware(false);
    }
    let missing = (StatusCode::NOT_FOUND, "ResourceMissingAtURI", "There is no such action.");
    let what = vendor.profile.posts.get(path).cloned().ok_or(missing)?;
    if what.takes.as_ref().is_some_and(|takes| takes != body) {
        return Err((StatusCode::BAD_REQUEST, "ActionParameterValueNotInList", "That value is not allowed."));
    }
    if body["RAIDType"] == "RAID1" && body["Drives"][1].is_null() {
        return Err((StatusCode::BAD_REQUEST, "PropertyValueIncorrect", "RAID1 needs two drives."));
    }
    vendor.with(|state| {
        if what.clears_jobs {
            state.scheduled.clear();
            state.pending.clear();
        }
        if what.factory {
            let is_default = !state.faults.password_on_label || body["ResetType"] == "ResetAllWithRootDefaults";
            let default = vendor.profile.default_password.clone().filter(|_| is_default);
            state.password = default.unwrap_or_else(|| LABEL_PASSWORD.to_owned());
        }
        if let Some(resource) = what.into.and_then(|path| state.resources.get_mut(&path)) {
            merge(resource, body);
        }
    });
    if what.restarts {
        vendor.begin_boot();
    }
    if what.imports_password {
        return Ok(started(&vendor.import_password(body["ImportBuffer"].as_str().unwrap_or_default())));
    }
    Ok(if what.job {
        started(&vendor.start_job(&format!("Configure: {}", controller_of(path)), false))
    } else {
        StatusCode::NO_CONTENT.into_response()
    })
}

/// The storage controller in a path, or the path's last part.
fn controller_of(path: &str) -> &str {
    let after = path.split_once("/Storage/").map_or(path, |(_, after)| after);
    after.split('/').next().filter(|part| !part.is_empty()).unwrap_or(path)
}

fn refusal(status: StatusCode, id: &str, message: &str) -> Response {
    let info = json!([{ "MessageId": format!("Base.1.16.{id}"), "Message": message }]);
    (status, Json(json!({ "error": { "@Message.ExtendedInfo": info } }))).into_response()
}
