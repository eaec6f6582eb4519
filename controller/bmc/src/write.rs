//! Every PATCH and POST of an operation: which ETag it carries, and that an accepted request is followed to its end.

use std::{sync::Arc, time::Duration};

use nv_redfish_core::{Bmc, ModificationResponse};
use nv_redfish_quirks::CompatBmc;
use reqwest::{Method, header::HeaderMap};
use serde_json::Value;
use tokio::time::{Instant, sleep};

use crate::{BmcError, PowerState, ResetType, TaskState, machine::Machine, task, transport::Answer, wire::WireError};

/// How long after its reset a BMC may present a new TLS key.
const NEW_KEY_AFTER_RESET: Duration = Duration::from_secs(30 * 60);
/// The time between two reads of a task doubles from the first to the second.
const POLL_INTERVALS: (Duration, Duration) = (Duration::from_millis(100), Duration::from_secs(3));

/// What a request does, as far as that matters for its task.
#[derive(Clone, Copy, PartialEq, Eq)]
enum Effect {
    /// It takes effect now.
    Action,
    /// It may take effect only at the next boot.
    Setting,
    /// The login with which it was sent stops working.
    NewPassword,
    /// The BMC goes away.
    BmcReset,
}

impl Machine<'_> {
    /// Changes a resource. The answer has a task only if that waits for the next boot. If the task cannot be
    /// read, the resource has to show the change.
    pub(crate) async fn patch(&self, path: &str, body: &Value) -> Result<Answer, BmcError> {
        let answer = self.write(Method::PATCH, path, body).await?;
        // An iDRAC applies settings by a job at the next boot, which the caller follows.
        if answer.task(&self.call).is_some_and(|task| task.contains("/JID_")) {
            return Ok(answer);
        }
        let effect = if body["Password"].is_string() { Effect::NewPassword } else { Effect::Setting };
        match self.follow(answer, effect).await {
            Err(BmcError::Unconfirmed { .. }) if effect == Effect::Setting && self.shows(path, body).await => {
                Ok(Answer(ModificationResponse::Empty))
            }
            followed => followed,
        }
    }

    /// Whether a resource has these values now.
    async fn shows(&self, path: &str, values: &Value) -> bool {
        self.call.forget_resources();
        self.call.get(path).await.is_ok_and(|resource| contains(&resource.body, values))
    }

    /// Runs an action, or creates a member of a collection, and waits for its task.
    pub(crate) async fn post(&self, path: &str, body: &Value) -> Result<Answer, BmcError> {
        let effect = if path.to_ascii_lowercase().contains("/bios/") { Effect::Setting } else { Effect::Action };
        self.follow(self.start(path, body).await?, effect).await
    }

    /// The same without waiting, for long work whose task or job the caller follows.
    pub(crate) async fn start(&self, path: &str, body: &Value) -> Result<Answer, BmcError> {
        self.write(Method::POST, path, body).await
    }

    /// Runs an action that restarts the BMC itself, which may come back with a new TLS key.
    pub(crate) async fn post_bmc_reset(&self, path: &str, body: &Value) -> Result<Answer, BmcError> {
        let started = self.start(path, body).await;
        self.call.expect_new_key(started.as_ref().err(), NEW_KEY_AFTER_RESET).await;
        self.follow(started?, Effect::BmcReset).await
    }

    /// Sends a power command. Where the response leaves open whether it had its effect, the power state decides.
    pub(crate) async fn post_power(&self, path: &str, body: &Value, reset: ResetType) -> Result<(), BmcError> {
        let has_state = matches!(reset, ResetType::On | ResetType::ForceOff);
        match self.post(path, body).await {
            // iDRACs respond with this if the machine is in that state already, but also for other causes.
            Err(conflict @ BmcError::Refused { status: 409, .. }) => match self.has_reached(reset).await {
                Ok(true) => Ok(()),
                _ => Err(conflict),
            },
            Ok(answer) if has_state && answer.task(&self.call).is_some() => self.until_reached(reset).await,
            Err(BmcError::Unconfirmed { .. }) if has_state => self.until_reached(reset).await,
            done => done.map(drop),
        }
    }

    async fn until_reached(&self, reset: ResetType) -> Result<(), BmcError> {
        let mut polls = Polls::within(self.call.timeout());
        while !self.has_reached(reset).await? {
            if !polls.wait().await {
                return Err(self.call.late("waiting for the power state to change"));
            }
        }
        Ok(())
    }

    async fn has_reached(&self, reset: ResetType) -> Result<bool, BmcError> {
        self.call.forget_resources();
        let system = self.system().await?.body;
        Ok(reset.is_reached(serde_json::from_value::<PowerState>(system["PowerState"].clone()).ok()))
    }

    /// nv-redfish sends the `If-Match` that the class accepts. After 412 or 428 the other forms are tried, each once.
    async fn write(&self, method: Method, path: &str, body: &Value) -> Result<Answer, BmcError> {
        let (id, is_patch) = (self.call.id(path)?, method == Method::PATCH);
        self.call.forget_resources();
        let bmc = CompatBmc::new(Arc::new(self.call.bmc(HeaderMap::new())), Arc::new(self.class.quirks()));
        let first = if is_patch { bmc.update(&id, None, body).await } else { bmc.create(&id, body).await };
        let refusal = match first.map_err(WireError::from) {
            Err(refusal) if refusal.wants_etag() => refusal,
            done => return done.map(Answer).map_err(|error| self.call.failed(error)),
        };
        let resource = path.split_once("/Actions/").map_or(path, |(resource, _)| resource);
        let current = match self.call.get(resource).await {
            Ok(resource) => resource.etag.map(|etag| etag.to_string()),
            Err(error) if error.retryable() => return Err(error),
            Err(_) => None,
        };
        for etag in fallback_etags(current, is_patch, self.class.wants_any_etag()) {
            match self.call.write(method.clone(), path, etag, body).await {
                Err(again) if again.wants_etag() => {}
                done => return done.map(Answer).map_err(|error| self.call.failed(error)),
            }
        }
        Err(self.call.failed(refusal))
    }

    /// Waits for the task of an accepted request, as long as for a response. If it has not ended by then, the result
    /// is unknown, as for a lost response. So is that of a task that the BMC will not show.
    async fn follow(&self, answer: Answer, effect: Effect) -> Result<Answer, BmcError> {
        let Some(path) = answer.task(&self.call) else { return Ok(answer) };
        let done = Answer(ModificationResponse::Empty);
        let mut polls = Polls::within(self.call.timeout());
        loop {
            self.call.forget_resources();
            match task::read_with_resource(&self.call, &path).await {
                Ok((task, resource)) => match task.state {
                    TaskState::Completed => return Ok(done),
                    TaskState::Exception | TaskState::Interrupted => return Err(self.task_failed(&path, &task.message)),
                    TaskState::Scheduled => return Ok(answer),
                    // A BMC that has restarted knows no tasks. An iDRAC's job is followed by the caller.
                    TaskState::Missing if effect == Effect::BmcReset || path.contains("/JID_") => return Ok(answer),
                    TaskState::Missing => return Err(self.call.unconfirmed(format!("{path} does not exist"))),
                    _ if effect == Effect::Setting && resource["TaskState"] == "Pending" => return Ok(answer),
                    _ => {}
                },
                Err(_) if effect == Effect::BmcReset => return Ok(done),
                Err(error) if effect == Effect::NewPassword && error.is_about_login() => return Ok(done),
                Err(error) if error.retryable() => {}
                Err(error) => return Err(self.call.unconfirmed(error.to_string())),
            }
            if !polls.wait().await {
                return match effect {
                    // The task of a restart may end only with the BMC.
                    Effect::BmcReset => Ok(answer),
                    Effect::Setting if self.waits_for_boot(&path).await => Ok(answer),
                    _ => Err(self.call.late("waiting for the task of an accepted request")),
                };
            }
        }
    }

    /// Whether a task has not even started, as one that applies settings at the next boot.
    async fn waits_for_boot(&self, path: &str) -> bool {
        task::read(&self.call, path).await.is_ok_and(|task| task.state == TaskState::New)
    }

    /// Callers handle it like an immediate refusal of the request.
    fn task_failed(&self, path: &str, message: &str) -> BmcError {
        let reason = if message.is_empty() { "no reason is given" } else { message };
        self.call.refused(400, format!("the request was accepted, but its task {path} failed: {reason}"))
    }
}

/// Whether `resource` has all of `values`, at any depth.
fn contains(resource: &Value, values: &Value) -> bool {
    match values.as_object() {
        Some(values) => values.iter().all(|(key, value)| contains(&resource[key], value)),
        None => resource == values,
    }
}

/// The times at which something is read again.
struct Polls {
    deadline: Instant,
    interval: Duration,
}

impl Polls {
    fn within(limit: Duration) -> Self {
        Self { deadline: Instant::now() + limit, interval: POLL_INTERVALS.0 }
    }

    /// Waits for the next one; false if the time is over.
    async fn wait(&mut self) -> bool {
        let left = self.deadline.saturating_duration_since(Instant::now());
        sleep(self.interval.min(left)).await;
        self.interval = (self.interval * 2).min(POLL_INTERVALS.1);
        !left.is_zero()
    }
}

/// The values of `If-Match` to try after the first was refused; `None` leaves the header out. A first POST has none.
fn fallback_etags(current: Option<String>, is_patch: bool, wants_any: bool) -> Vec<Option<String>> {
    let strong = current.as_deref().and_then(|etag| etag.strip_prefix("W/")).map(str::to_owned);
    let mut etags: Vec<_> = [current, strong].into_iter().filter(Option::is_some).collect();
    match (is_patch, wants_any) {
        (true, _) => etags.push(None),
        (false, true) => etags.insert(0, Some("*".to_owned())),
        (false, false) => etags.push(Some("*".to_owned())),
    }
    etags
}
