//! Keeps a client from changing a BMC. [`may_be_sent`] alone decides what leaves the process.
//!
//! Any other request is noted and answered as a success, and later reads show its values as a restart would. So the
//! controller's own setup runs to its end, and what it has tried to write is the account of that setup.

use std::{
    collections::BTreeMap,
    fmt,
    sync::{Mutex, MutexGuard, PoisonError},
};

use reqwest::{
    Body, Method, Request, StatusCode, Url,
    header::{self, HeaderMap, HeaderValue},
};
use serde::Serialize;
use serde_json::Value;

use super::response::RawResponse;
use crate::words::link;

/// An iDRAC answers with a job if a change is to wait for the next restart.
const JOB: &str = "/redfish/v1/JobService/Jobs/JID_0";

/// One value that a setup would write, or one action that it would start.
#[derive(Debug, Clone, PartialEq, Eq, Serialize)]
#[non_exhaustive]
pub struct Change {
    /// The resource that has the value, or the target of the action.
    pub resource: String,
    /// The JSON pointer of the value. It is empty for an action.
    pub pointer: String,
    /// The value before the change, or null.
    pub is: Value,
    /// The new value, or the parameters of the action.
    pub becomes: Value,
}

impl Change {
    /// Returns the name of the attribute, property or action.
    #[must_use]
    pub fn name(&self) -> String {
        let path = if self.pointer.is_empty() { &self.resource } else { &self.pointer };
        path.rsplit('/').next().unwrap_or(path).replace("~1", "/").replace("~0", "~")
    }
}

/// What one BMC has answered, and what it was not sent.
#[derive(Default)]
pub(crate) struct DryRun(Mutex<State>);

#[derive(Default)]
struct State {
    /// Each path has its resource as it was read, or the number of an error's status.
    answers: BTreeMap<String, Value>,
    /// These are the resources as the changes would leave them.
    resources: BTreeMap<String, Value>,
    changes: Vec<Change>,
}

impl fmt::Debug for DryRun {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        f.debug_struct("DryRun").finish_non_exhaustive()
    }
}

/// Returns true for a read, and for the start and the end of a session.
fn may_be_sent(method: &Method, path: &str) -> bool {
    let path = path.trim_end_matches('/').to_ascii_lowercase();
    match *method {
        Method::GET => true,
        Method::POST => path.ends_with("/sessions"),
        Method::DELETE => path.rsplit_once('/').is_some_and(|(collection, _)| collection.ends_with("/sessions")),
        _ => false,
    }
}

fn key_of(url: &Url) -> String {
    let path = url.path().trim_end_matches('/');
    match url.query() {
        Some(query) => format!("{path}?{query}"),
        None => path.to_owned(),
    }
}

impl DryRun {
    fn state(&self) -> MutexGuard<'_, State> {
        self.0.lock().unwrap_or_else(PoisonError::into_inner)
    }

    /// Answers in the BMC's place. Returns `None` if the request is to be sent.
    pub(super) fn intercept(&self, request: &Request) -> Option<RawResponse> {
        let url = request.url();
        let mut response =
            RawResponse { url: url.clone(), status: StatusCode::OK, headers: HeaderMap::new(), body: Vec::new() };
        if !may_be_sent(request.method(), url.path()) {
            let bytes = request.body().and_then(Body::as_bytes).unwrap_or_default();
            let body: Value = serde_json::from_slice(bytes).unwrap_or_default();
            if body["@Redfish.SettingsApplyTime"]["ApplyTime"] == "OnReset" {
                response.headers.insert(header::LOCATION, HeaderValue::from_static(JOB));
            }
            self.state().note_change(request.method(), &key_of(url), body);
            return Some(response);
        }
        if request.method() != Method::GET {
            return None;
        }
        response.body = self.state().resources.get(&key_of(url))?.to_string().into_bytes();
        Some(response)
    }

    /// Keeps the answer to a GET. `None` says that no answer came.
    pub(super) fn note_answer(&self, url: &Url, response: Option<&RawResponse>) {
        let key = key_of(url);
        let mut state = self.state();
        if state.resources.contains_key(&key) {
            return;
        }
        let answer = match response {
            None => StatusCode::GATEWAY_TIMEOUT.as_u16().into(),
            Some(response) if !response.status.is_success() => response.status.as_u16().into(),
            Some(response) => match response.json() {
                resource @ Value::Object(_) => resource,
                _ => StatusCode::BAD_GATEWAY.as_u16().into(),
            },
        };
        if answer.is_object() {
            state.resources.insert(key.clone(), answer.clone());
        }
        state.answers.insert(key, answer);
    }

    /// Returns true if any answer so far contains one of these texts, which are in lower case.
    pub(crate) fn has_seen_any(&self, texts: &[String]) -> bool {
        self.state().answers.values().any(|answer| {
            let answer = answer.to_string().to_ascii_lowercase();
            texts.iter().any(|text| answer.contains(text))
        })
    }

    /// Returns the changes since the last call.
    pub(crate) fn take_changes(&self) -> Vec<Change> {
        std::mem::take(&mut self.state().changes)
    }

    /// Returns what the BMC itself has answered.
    pub(crate) fn take_answers(&self) -> BTreeMap<String, Value> {
        std::mem::take(&mut self.state().answers)
    }
}

impl State {
    fn note_change(&mut self, method: &Method, path: &str, body: Value) {
        // AMI's `ConfigBMC` is a resource that takes its values by POST.
        if method != Method::PATCH && !self.resources.contains_key(path) {
            let resource = path.to_owned();
            self.changes.push(Change { resource, pointer: String::new(), is: Value::Null, becomes: body });
            return;
        }
        let has_settings_there =
            |resource: &Value| link(&resource["@Redfish.Settings"]["SettingsObject"]).as_deref() == Some(path);
        let owner = self.resources.iter().find(|(_, resource)| has_settings_there(resource));
        let owner = owner.map_or(path, |(owner, _)| owner.as_str()).to_owned();
        self.write(&owner, String::new(), body);
    }

    fn write(&mut self, path: &str, pointer: String, becomes: Value) {
        if let Value::Object(properties) = becomes {
            for (name, value) in properties.into_iter().filter(|(name, _)| !name.starts_with('@')) {
                let name = name.replace('~', "~0").replace('/', "~1");
                self.write(path, format!("{pointer}/{name}"), value);
            }
            return;
        }
        let present = self.resources.get_mut(path).and_then(|resource| resource.pointer_mut(&pointer));
        let is = present.map(|present| std::mem::replace(present, becomes.clone())).unwrap_or_default();
        if is != becomes {
            self.changes.push(Change { resource: path.to_owned(), pointer, is, becomes });
        }
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn only_reads_and_sessions_leave_the_process() {
        for (method, path, is_sent) in [
            (Method::GET, "Systems/1", true),
            (Method::POST, "SessionService/Sessions/", true),
            (Method::DELETE, "SessionService/Sessions/7", true),
            (Method::DELETE, "SessionService/Sessions", false),
            (Method::PATCH, "SessionService/Sessions", false),
            (Method::POST, "SessionService/Sessions/Actions/Oem.EndAll", false),
            (Method::POST, "Systems/1/Actions/ComputerSystem.Reset?/Sessions", false),
            (Method::DELETE, "AccountService/Accounts/2", false),
            (Method::PUT, "Systems/1/Bios", false),
        ] {
            let url = format!("http://127.0.0.1/redfish/v1/{path}").parse().unwrap();
            assert_eq!(DryRun::default().intercept(&Request::new(method, url)).is_none(), is_sent, "{path}");
        }
    }
}
