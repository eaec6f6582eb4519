//! The agent's exchange with the site in each pass: fetch, report, certificate. Each change of the responses is logged
//! once.

use std::time::{Duration, Instant, SystemTime};

use proto::MachineId;

use super::{
    builds::BuildSource,
    connection::Controller,
    fetch::{Instruction, Isolation, Response},
    relay::BootRelay,
    relocation::Relocation,
    renewal::Renewal,
    report::Report,
    sentry::Sentry,
    subscription::{StreamEvent, Subscription},
};
use crate::{
    Settings,
    health::{Findings, Probe, Severity},
    state::{LastResponse, Marker, timestamp},
};

/// The site, seen from this DPU.
pub(crate) struct Site {
    controller: Controller,
    id: MachineId,
    isolation: Isolation,
    renewal: Renewal,
    relocation: Relocation,
    subscription: Subscription,
    response: LastResponse,
    /// The last fetch got no connection, although the certificate is valid.
    is_shut_out: bool,
    report_failure: Option<String>,
    has_reported: bool,
    /// The last poll has brought a configuration.
    has_config: bool,
}

/// What a pass learns from the site.
pub(crate) struct Fetched {
    pub(crate) instruction: Instruction,
    /// The controller responded, so it can take a report.
    pub(crate) reachable: bool,
}

impl Site {
    pub(crate) fn new(settings: &Settings) -> Self {
        Self {
            controller: Controller::new(settings),
            id: settings.machine_id.clone(),
            isolation: Isolation::new(settings.period.isolate_after),
            renewal: Renewal::new(settings.machine_id.clone()),
            relocation: Relocation::new(settings),
            subscription: Subscription::new(settings.rpc.notifications),
            response: LastResponse::default(),
            is_shut_out: false,
            report_failure: None,
            has_reported: false,
            has_config: false,
        }
    }

    /// Fetches the desired configuration; the request names the running one.
    pub(crate) async fn fetch(&mut self, runs: Option<&Marker>) -> Fetched {
        let enrolled = self.controller.enrol(&self.id, self.is_shut_out).await;
        self.subscription.before_poll();
        let response = self.controller.fetch(&self.id, runs).await;
        self.subscription.after_poll(&self.controller, self.controller.tag_of(&response));
        self.take(response, enrolled)
    }

    /// Lets a sentry listen for a cut-off until it is relieved, if that `is_needed`.
    pub(crate) async fn post_sentry(&mut self, runs: Option<&Marker>, period: Duration, is_needed: bool) -> Sentry {
        #[cfg(feature = "simulated")]
        let is_needed = is_needed && !crate::simulated::is_on();
        if is_needed {
            self.subscription.open_if_due(&self.controller, &self.id).await;
        }
        let channel = self.controller.current().filter(|_| is_needed).map(|(_, channel)| channel.clone());
        Sentry {
            subscription: self.subscription.take(),
            client: channel.map(|channel| self.controller.polling_on(channel)),
            id: self.id.clone(),
            runs: runs.and_then(|marker| marker.versions.clone()),
            call_limit: self.controller.call_limit(),
            period,
            isolates_at_once: self.isolation.is_one_short(),
            heard: None,
            is_fenced: false,
        }
    }

    /// Takes the stream back, and the cut-off that the sentry has heard of, if any.
    pub(crate) fn relieve(&mut self, sentry: Sentry) -> Option<Fetched> {
        self.subscription = sentry.subscription;
        let heard = sentry.heard?;
        self.controller.is_fenced = sentry.is_fenced;
        Some(self.take(heard, Ok(())))
    }

    /// Returns true if the last configuration was the quarantine for a fenced DPU.
    pub(crate) fn is_fenced(&self) -> bool {
        self.controller.is_fenced
    }

    /// A client for the controller's builds of the agent.
    pub(crate) fn builds(&mut self) -> Option<BuildSource> {
        Some(BuildSource { client: self.controller.client().ok()?, limit: self.controller.call_limit() })
    }

    /// Whether the controller has taken a report of this agent.
    pub(crate) fn has_reported(&self) -> bool {
        self.has_reported
    }

    /// Whether the last pass has got a configuration, and the controller has taken its report.
    pub(crate) fn is_in_contact(&self) -> bool {
        self.has_config && self.report_failure.is_none()
    }

    /// Turns to the addresses that the site names, if that is due. Returns true if the next pass is due at once.
    pub(crate) async fn relocate(&mut self, settings: &Settings, runs: Option<&Marker>) -> bool {
        self.relocation.carry_out(&mut self.controller, settings, runs).await
    }

    /// Returns why this DPU calls a former address of the controller.
    pub(crate) fn address_error(&self) -> Option<&str> {
        self.relocation.error()
    }

    /// What a response means.
    fn take(&mut self, response: Response, enrolled: Result<(), String>) -> Fetched {
        self.has_config = matches!(response, Response::Config(_));
        if let Response::Config(config) = &response {
            self.relocation.follow(config);
        }
        let (answer, reachable) = match &response {
            Response::Config(config) => (format!("run {}", config.managed_host_config_version), true),
            Response::NotFound => ("this DPU is not known here (NotFound)".to_owned(), true),
            Response::Failed(failure) => match enrolled {
                Ok(()) => (format!("no answer: {}", failure.reason), failure.reachable),
                Err(why) if self.is_shut_out => {
                    (format!("no answer: {}; the token does not help: {why}", failure.reason), failure.reachable)
                }
                Err(why) => (format!("this DPU is not enrolled: {why}"), failure.reachable),
            },
        };
        self.is_shut_out =
            !reachable && self.controller.certificate().is_some_and(|validity| validity.includes(SystemTime::now()));
        if self.response.answer != answer {
            tracing::info!("the controller: {answer}");
            self.response = LastResponse { answer, since: timestamp(SystemTime::now()) };
        }
        Fetched { instruction: self.isolation.instruction(response), reachable }
    }

    /// What the controller last responded, for people.
    pub(crate) fn last_response(&self) -> &LastResponse {
        &self.response
    }

    /// Waits for the next event of the stream of notifications. Cancel safe.
    pub(crate) async fn stream_event(&mut self) -> StreamEvent {
        self.subscription.next(&self.controller, &self.id).await
    }

    /// The state of that stream, for people.
    pub(crate) fn stream_status(&self) -> String {
        self.subscription.status(&self.controller)
    }

    /// Whether early passes would shorten the grace period that `period.isolate_after` gives.
    pub(crate) fn is_about_to_isolate(&self) -> bool {
        self.isolation.is_counting()
    }

    /// Whether the controller responds at all.
    pub(crate) async fn responds(&mut self) -> Result<(), String> {
        self.controller.responds().await
    }

    /// Whether the site takes reports: not if it does not know this DPU.
    pub(crate) fn takes_reports(&self) -> bool {
        !self.isolation.is_unknown_to_site()
    }

    /// Sends a report.
    pub(crate) async fn report(&mut self, report: &Report<'_>) {
        let failure = self.controller.report(&self.id, report).await.err();
        self.has_reported |= failure.is_none();
        if failure != self.report_failure {
            match &failure {
                Some(reason) => tracing::warn!("the report did not reach the controller: {reason}"),
                None => tracing::info!("reports reach the controller"),
            }
            self.report_failure = failure;
        }
    }

    /// Reports that an instance's operating system is up.
    pub(crate) async fn phone_home(&mut self, instance: &str) -> Result<(), String> {
        self.controller.phone_home(instance).await
    }

    /// A client for the host's boot requests, on the current connection.
    pub(crate) fn boot_relay(&mut self) -> Option<BootRelay> {
        Some(BootRelay { client: self.controller.client().ok()?, dpu: self.id.clone() })
    }

    /// Alerts people before this DPU's certificate expires.
    pub(crate) fn check_certificate(&mut self, findings: &mut Findings) {
        let Some(validity) = self.controller.certificate() else { return };
        match validity.warning(SystemTime::now()) {
            None => findings.success(Probe::ClientCertificate, None),
            Some(when) => {
                let failure = self.renewal.failure().map(|why| format!("; it cannot be renewed: {why}"));
                let message = format!("This DPU's certificate {when}{}", failure.unwrap_or_default());
                findings.alert(Probe::ClientCertificate, None, Severity::Notice, message);
            }
        }
    }

    /// Renews this DPU's certificate, if that is due; true if the previous one was not valid, so that the next pass
    /// can connect.
    pub(crate) async fn renew(&mut self) -> bool {
        let Some(former) = self.controller.certificate() else { return false };
        if !self.renewal.is_due(&former, SystemTime::now(), Instant::now()) {
            return false;
        }
        if let Some(why) = former.warning(SystemTime::now()).filter(|_| self.renewal.failure().is_none()) {
            tracing::warn!("this DPU's certificate {why}");
        }
        // Without a pause, a DPU whose clock is wrong would ask again and again.
        let renewed = self.controller.renew().await.and_then(|new| match new.includes(SystemTime::now()) {
            true => Ok(new),
            false => {
                Err("the new one is not valid by this DPU's clock, which differs from the controller's".to_owned())
            }
        });
        self.renewal.tried(renewed.as_ref().err().cloned(), Instant::now());
        let Ok(new) = renewed else { return false };
        tracing::info!(
            "this DPU's certificate was renewed: it expires in {} hours",
            new.left(SystemTime::now()) / 3600
        );
        !former.includes(SystemTime::now())
    }

    /// Makes the next pass attempt the renewal, and try the site's addresses.
    pub(crate) fn retry_now(&mut self) {
        self.renewal.retry_now();
        self.relocation.retry_now();
    }
}
