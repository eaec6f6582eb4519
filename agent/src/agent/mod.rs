//! The agent's loop: each pass goes from the controller's response to the report. `cli` runs it. What is known about
//! the DPU is in [`Dpu`], without I/O; this file does the I/O and reports events to it.

mod converge;
mod dhcp_watch;
mod dpu;
mod drift;
mod generated_files;
mod installation;
mod pacing;
mod phase;
mod proof;
mod upgrade;

use std::{
    path::PathBuf,
    time::{Duration, Instant},
};

use proto::forge::RunningSoftware;
use types::{HealthAlert, HealthReport, steady_now, system_now};

use crate::{
    Settings,
    apply::{Nvue, Policy, Representors, silence_builtin_server},
    config::ProbeFamily,
    controller::{Fetched, Instruction, Report, Retry, Site, StreamEvent},
    desired::Desired,
    hbn::{
        CommandResult, HbnContainer, HostPorts, Release, applied_revision, changed_since, file_digests,
        last_dhcp_requests, sees_generated_files,
    },
    health::{self, Findings, Probe, Severity},
    metadata::MetadataService,
    program::Program,
    render::{DhcpServer, Expectations, HostInterfaces},
    state::{AppliedDir, Digest, FailedTrials, Marker, StatusFile, WrittenFiles},
};
use dhcp_watch::DhcpWatch;
use dpu::{Contact, Dpu};
use drift::DriftWatch;
use generated_files::{Comparison, GeneratedFiles};
pub use installation::{Inspected, inspect_installation};
use pacing::Pacing;
use phase::Phase;

/// An apply restarts some of HBN's services. For this long after one, a critical alert is looked at again soon.
const AFTER_CHANGE: Duration = Duration::from_secs(15);
const PROBE_AGAIN: Duration = Duration::from_secs(2);

/// Keeps one DPU at the configuration that its controller wants.
pub struct Agent {
    settings: Settings,
    site: Site,
    container: HbnContainer,
    release: Release,
    desired: Desired,
    dpu: Dpu,
    policy: Policy,
    representors: Representors,
    metadata: MetadataService,
    applied: AppliedDir,
    drift: DriftWatch,
    generated_files: GeneratedFiles,
    /// Spaces out the attempts to apply one target.
    retry: Retry<(Digest, Option<Digest>)>,
    /// Spaces out the attempts to bring the last good configuration back.
    fallbacks: Retry<()>,
    dhcp: DhcpWatch,
    /// This agent has last changed the DPU's configuration at this time.
    changed_at: Option<Instant>,
    pacing: Pacing,
    /// The last check found that a change had not settled yet.
    was_settling: bool,
    /// The digest of the templates that the running configuration is from.
    running_templates: String,
    /// The program that runs this agent, if it can be replaced.
    program: Option<Program>,
    /// Whether it keeps a copy of the configuration that it replaces first.
    keeps_former: bool,
    /// The status file as it was written last.
    status: Option<StatusFile>,
}

/// Why an agent cannot start.
#[derive(Debug, thiserror::Error)]
pub enum AgentError {
    /// The state directory cannot be used.
    #[error("cannot use the state directory {path}")]
    StateDir {
        /// The directory, as configured.
        path: PathBuf,
        /// The reason that the operating system gives.
        source: std::io::Error,
    },
}

/// The result of one pass.
#[derive(Debug, Clone, Copy, PartialEq, Eq)]
pub struct Pass {
    /// The longest time to wait before the next one.
    pub next_in: Duration,
    /// No probe is in alert.
    pub healthy: bool,
}

impl Agent {
    /// An agent that continues where the previous one with this state directory stopped.
    ///
    /// # Errors
    /// [`AgentError`] if the state directory cannot be used. Damaged state files and faulty templates are no errors.
    pub fn new(settings: Settings) -> Result<Self, AgentError> {
        let state_dir = settings.state_dir.clone();
        std::fs::create_dir_all(&state_dir)
            .and_then(|()| AppliedDir::new(&state_dir).remove_boot_record())
            .map_err(|source| AgentError::StateDir { path: state_dir.clone(), source })?;
        if settings.dhcp.server != DhcpServer::Builtin {
            silence_builtin_server(&settings.hbn);
        }
        Ok(Self::open(settings))
    }

    /// Makes the agent keep a copy of the card's configuration in the state directory, before it first replaces that.
    #[must_use]
    pub fn keeping_former(self) -> Self {
        Self { keeps_former: true, ..self }
    }

    fn open(settings: Settings) -> Self {
        let applied = AppliedDir::new(&settings.state_dir);
        let period = settings.period.clone();
        Self {
            site: Site::new(&settings),
            container: HbnContainer::new(&settings),
            release: Release::new(&settings),
            desired: Desired::open(&settings),
            dpu: known_dpu(&settings, &applied),
            policy: Policy::new(&settings),
            representors: Representors::default(),
            metadata: MetadataService::new(&settings),
            applied,
            drift: DriftWatch::new(period.drift_check, steady_now()),
            generated_files: GeneratedFiles::new(period.pass, period.longest_backoff),
            retry: Retry::new(period.pass, period.longest_backoff),
            fallbacks: Retry::new(period.pass, period.longest_backoff),
            dhcp: DhcpWatch::new(&settings),
            changed_at: None,
            pacing: Pacing::new(),
            was_settling: false,
            running_templates: String::new(),
            program: None,
            keeps_former: false,
            status: None,
            settings,
        }
    }

    /// One pass: fetch, render, plan, apply, check, report. A quarantine or an isolation ends it wherever it is, as a
    /// crash would, and is carried out.
    pub async fn pass(&mut self) -> Pass {
        let mut fetched = self.site.fetch(self.dpu.marker()).await;
        let (findings, is_due_again) = loop {
            let is_needed = fetched.reachable && !fetched.instruction.cuts_off_host();
            let mut sentry = self.site.post_sentry(self.dpu.marker(), self.settings.period.pass, is_needed).await;
            let done = tokio::select! {
                biased;
                () = sentry.alarm() => None,
                done = self.carry_out(fetched) => Some(done),
            };
            fetched = match (self.site.relieve(sentry), done) {
                (_, Some(done)) => break done,
                (cut_off, None) => cut_off.unwrap_or(Fetched { instruction: Instruction::KeepLast, reachable: false }),
            };
            tracing::warn!("the host is to be cut off, so what this pass was doing is given up");
            self.dpu.drifted();
        };
        self.write_status(&findings.report().alerts);
        let reconnect = self.settings.tls.renew && self.site.renew().await;
        Pass {
            next_in: if reconnect || is_due_again { Duration::ZERO } else { self.next_in(&findings) },
            healthy: findings.is_healthy(),
        }
    }

    /// The pass from its poll to its report. Returns what it has found, and whether the next pass is due at once.
    async fn carry_out(&mut self, fetched: Fetched) -> (Findings, bool) {
        let cuts_off = fetched.instruction.cuts_off_host();
        if cuts_off && !self.representors.are_down() {
            // First, as it takes milliseconds and needs nothing of HBN.
            self.representors.cut_off(&self.settings.hbn).await;
        }
        let mut containers = self.container.look_up(&mut self.settings).await;
        self.follow_container();
        // Before the network changes, which takes time and may fail.
        self.metadata.follow(&fetched.instruction);
        self.metadata.connect(&mut self.site);
        self.metadata.serve(self.dpu.verified_versions());
        let is_refused = matches!(fetched.instruction, Instruction::KeepLast) || self.site.is_fenced();
        if matches!(fetched.instruction, Instruction::Config(_)) {
            crate::state::keep_evidence(&self.settings.state_dir, cuts_off && self.site.is_fenced());
        }
        self.follow(fetched.instruction).await;
        if !self.container.is_away() && self.change_hbn(fetched.reachable).await {
            // A change takes time, in which HBN may have started anew.
            containers = self.container.look_up(&mut self.settings).await;
        }
        self.set_representors().await;
        self.metadata.serve(self.dpu.verified_versions());
        let has_moved = fetched.reachable && self.site.relocate(&self.settings, self.dpu.marker()).await;
        let mut findings = self.check(containers.as_ref()).await;
        let replaced = self.follow_container();
        let contact = self.dpu.probed(findings.is_hbn_unreachable());
        match contact {
            Contact::Steady if self.mend_dhcp(&findings).await => findings = self.check(containers.as_ref()).await,
            Contact::Steady => (),
            Contact::Lost => self.release.invalidate(),
            Contact::Returned => {
                self.forget_hbn();
                tracing::info!("HBN answers again; its configuration is verified");
            }
        }
        self.metadata.listen(&mut findings).await;
        if fetched.reachable {
            self.report(findings.report(), is_refused).await;
            self.metadata.relay(&mut self.site).await;
        }
        (findings, replaced || has_moved || contact == Contact::Returned)
    }

    /// Returns false if it has left NVUE alone.
    async fn change_hbn(&mut self, is_controller_reachable: bool) -> bool {
        if !self.desired.cuts_off_host() {
            self.install_policy().await;
        }
        if self.dpu.is_verified() && !self.applied.has_marker_and_text() {
            tracing::warn!("the state directory has lost what runs, so that is verified and recorded again");
            self.dpu.drifted();
        }
        let mut files = self.compare_files();
        self.look_for_drift(matches!(files, Some(Comparison::Changed(_)))).await;
        let mut has_acted = self.converge(is_controller_reachable).await;
        if has_acted {
            files = self.compare_files();
        }
        if self.take_in(files) {
            Nvue::new(&self.settings.hbn, &self.applied).doubt_applied();
            self.dpu.drifted();
            has_acted |= self.converge(is_controller_reachable).await;
            self.take_in(self.compare_files());
        }
        if self.desired.cuts_off_host() || !self.policy.is_for(&self.host_interfaces()) {
            self.install_policy().await;
        }
        has_acted
    }

    /// Starts the DHCP server again if it does not serve the configuration that runs. Returns true if that was tried.
    async fn mend_dhcp(&mut self, findings: &Findings) -> bool {
        let Some(marker) = self.dpu.verified_marker() else { return false };
        let is_due = self.dhcp.is_due(findings, self.dpu.expected().dhcp_served, &self.settings, steady_now());
        if is_due {
            self.dhcp.repair(&marker.duties, &self.settings, steady_now()).await;
        }
        is_due
    }

    /// Waits until the pass after this one is due: at its time, or earlier if the controller announces a change or the
    /// host phones home. The end of the stream causes none: a fleet's polls are spread over the period, and so
    /// are its reconnections. Cancel safe.
    pub async fn wait(&mut self, pass: Pass) {
        let (began, period) = (Instant::now(), self.settings.period.pass);
        let planned = self.planned_wait(pass);
        let mut due = planned;
        let mut is_woken = false;
        loop {
            let event = tokio::select! {
                biased;
                () = tokio::time::sleep(due.saturating_sub(began.elapsed())) => break,
                event = self.site.stream_event(), if !is_woken => Some(event),
                () = self.metadata.called_home(), if !is_woken => None,
            };
            let idle = began.elapsed();
            is_woken = event.map_or_else(|| self.pacing.admit_host(idle, period), |it| it == StreamEvent::Notified);
            if is_woken && !self.site.is_about_to_isolate() {
                due = due.min(idle.max(self.pacing.pause()));
            }
            if let Some(status) = event.and_then(|_| self.status.clone()) {
                self.store_status(StatusFile { stream: Some(self.site.stream_status()), ..status });
            }
        }
        self.pacing.waited(began.elapsed(), due < planned);
    }

    /// A regular pass comes at the DPU's own moment in the period. After an error or a `NotFound` the whole period passes,
    /// because retries and the grace before an isolation count on that.
    fn planned_wait(&self, pass: Pass) -> Duration {
        let period = self.settings.period.pass;
        if pass.next_in != period || self.error().is_some() || self.site.is_about_to_isolate() {
            return pass.next_in;
        }
        Phase::of(&self.settings.machine_id, period).wait(system_now())
    }

    /// Checks a DPU without changing anything: all probes of the daemon, its errors, and the probes that run only on
    /// request.
    pub async fn check_once(settings: Settings) -> HealthReport {
        let mut agent = Self::open(settings);
        let error = StatusFile::read(&agent.settings.state_dir).ok().and_then(|status| status.error);
        if let Some(error) = error {
            agent.dpu.failed(false, error);
        }
        let containers = agent.container.look_up(&mut agent.settings).await;
        let mut findings = agent.check(containers.as_ref()).await;
        health::check_once(&agent.settings, &mut findings).await;
        findings.into()
    }

    /// Makes the next pass retry whatever failed, without a pause.
    pub fn retry_now(&mut self) {
        self.retry.reset();
        self.fallbacks.reset();
        self.dhcp.retry_now();
        self.generated_files.retry_now();
        FailedTrials::forget(&self.applied);
        self.site.retry_now();
    }

    /// Whether HBN runs in a new container, in which everything has to be verified without a pause.
    fn follow_container(&mut self) -> bool {
        let replaced = self.container.was_replaced();
        if replaced {
            self.dpu.hbn_replaced();
            self.forget_hbn();
        }
        replaced
    }

    /// HBN may have started anew, so what was known of it has to be found again, without a pause.
    fn forget_hbn(&mut self) {
        self.policy.invalidate();
        self.release.invalidate();
        self.retry.reset();
        self.fallbacks.reset();
        self.dhcp.doubt();
    }

    /// Updates the target to what the controller wants.
    async fn follow(&mut self, instruction: Instruction) {
        // Also from a response that this agent cannot render, as its successor may.
        if let (Instruction::Config(response), Some(program)) = (&instruction, &mut self.program) {
            program.follow(response);
        }
        if !self.container.is_away()
            && let Some(version) = self.release.find(&self.settings).await
        {
            self.desired.set_hbn_version(version);
            self.dpu.rename_uplinks(self.desired.uplinks());
        }
        self.desired.follow(instruction);
    }

    /// Closes the DPU's own ports, before any port of the host is configured.
    async fn install_policy(&mut self) {
        self.policy.install(self.host_interfaces(), &self.desired, &self.settings).await;
    }

    /// Those of what runs and of the target, as a change may fail.
    fn host_interfaces(&self) -> HostInterfaces {
        let runs = self.dpu.marker().map(|marker| marker.duties.host_interfaces.clone()).unwrap_or_default();
        match self.desired.target() {
            Some(target) => runs.with(&target.duties.host_interfaces),
            None => runs,
        }
    }

    /// At each pass, as ports can come late or be made anew.
    async fn set_representors(&mut self) {
        if self.desired.cuts_off_host() {
            self.representors.cut_off(&self.settings.hbn).await;
        } else if let Some(marker) = self.dpu.verified_marker() {
            self.representors.follow(marker, &self.settings.hbn).await;
        }
    }

    /// Checks whether somebody else changed NVUE's configuration: every few minutes, and when NVUE's files have changed.
    /// If so, it is restored.
    async fn look_for_drift(&mut self, has_other_files: bool) {
        let (hbn, now) = (&self.settings.hbn, steady_now());
        if !self.dpu.is_verified() {
            return;
        }
        if !has_other_files && !self.drift.is_due(now) {
            return;
        }
        self.drift.looks(now);
        let applied = match applied_revision(hbn).await {
            Ok(applied) => applied,
            Err(why) => {
                tracing::info!("NVUE does not say which revision runs, so its configuration is compared: {why}");
                self.drift.compares();
                return self.dpu.drifted();
            }
        };
        let places = match self.drift.known() {
            Some(known) if known == applied => return self.drift.differs(Ok(Vec::new())),
            Some(known) => changed_since(hbn, known).await,
            None => Ok(Vec::new()),
        };
        self.drift.differs(places);
        match self.drift.found() {
            Some(places) => {
                tracing::warn!("somebody else applied NVUE revision {applied}, which differs at {places}")
            }
            None => tracing::info!("NVUE has applied revision {applied}, so its configuration is verified"),
        }
        self.dpu.drifted();
    }

    /// Compares the files that NVUE generates with those that the agent's own apply has left, if that can and should be
    /// done now.
    fn compare_files(&self) -> Option<Comparison> {
        if !self.drift.is_on() || self.dpu.is_hbn_silent() {
            return None;
        }
        let hbn = &self.settings.hbn;
        match WrittenFiles::of(&self.dpu.verified_marker()?.nvue, &self.applied) {
            Some(written) => Some(Comparison::of(&written, &file_digests(hbn))),
            None if !sees_generated_files(hbn) => None,
            None if WrittenFiles::can_be_stored(&self.applied) => Some(Comparison::Unknown),
            None => Some(Comparison::Unrecordable),
        }
    }

    /// Returns true if NVUE has the agent's configuration, but has to write its files again.
    fn take_in(&mut self, files: Option<Comparison>) -> bool {
        files.is_some_and(|comparison| self.generated_files.found(comparison, steady_now()))
    }

    /// `containers` is what the command that lists them has printed, if it is configured.
    async fn check(&mut self, containers: Option<&CommandResult>) -> Findings {
        let mut findings = health::check(&self.settings, self.dpu.expected(), containers).await;
        if let Some(marker) = self.dpu.marker() {
            health::check_dhcp_ports(&self.settings, &marker.duties.dhcp_interfaces, &mut findings).await;
        }
        if !findings.any() {
            findings.alert(
                Probe::HealthProbes,
                None,
                Severity::Critical,
                "Nothing was checked: no probe is configured",
            );
        }
        self.site.check_certificate(&mut findings);
        if let Some(error) = self.site.address_error() {
            findings.alert(Probe::NetworkConfig, Some("controller"), Severity::Notice, format!("This DPU {error}"));
        }
        self.representors.report(&mut findings);
        // If HBN is away, there is an alert for that already.
        if !findings.is_hbn_unreachable() {
            self.policy.report(self.desired.requires_policy(), &mut findings);
        }
        for loss in self.desired.target().iter().flat_map(|target| &target.detours).filter_map(|it| it.loss()) {
            let message = format!("NVUE has refused a setting, so {loss}");
            findings.alert(Probe::NetworkConfig, None, Severity::Notice, message);
        }
        if let Some(ways) = self.desired.lost_ways() {
            let message = format!("The templates lose permitted paths: {ways}");
            findings.alert(Probe::NetworkConfig, Some("templates"), Severity::Notice, message);
        }
        self.was_settling = self.settings.probes(ProbeFamily::PostConfigCheck) && self.settles_in().is_some();
        if self.was_settling {
            let wait = self.settings.period.post_config_check.as_secs_f32();
            let message = format!("The configuration changed less than {wait} s ago");
            findings.alert(Probe::PostConfigCheckWait, None, Severity::Critical, message);
        }
        if let Some(places) = self.drift.found() {
            let end = if self.dpu.is_verified() { "; it was put back" } else { "" };
            let message = format!("Somebody else changed NVUE's configuration at {places}{end}");
            findings.alert(Probe::ConfigDrift, None, Severity::Notice, message);
        }
        self.generated_files.report(&mut findings);
        if let Some(error) = self.error() {
            findings.alert(Probe::NetworkConfig, None, Severity::Critical, error);
        }
        findings
    }

    async fn report(&mut self, health: &HealthReport, is_refused: bool) {
        if !self.site.takes_reports() {
            return;
        }
        let public_routing = self.desired.public_routing();
        let runs = if self.dhcp.fault().is_none() { self.dpu.verified_versions() } else { None };
        let ports = match runs {
            Some(_) => HostPorts::observe(&self.settings).await,
            None => HostPorts::default(),
        };
        let error = self.error();
        let report = Report {
            runs,
            desired: self.desired.last(),
            error: error.as_deref(),
            health,
            ports: &ports,
            dhcp_requests: last_dhcp_requests(&self.settings.dhcp, self.desired.last()),
            host_mac: self.settings.hbn.host_mac,
            installation_id: crate::state::installation_id(&self.settings.state_dir),
            holdings: if is_refused { crate::state::holdings(&self.settings.state_dir) } else { None },
            software: RunningSoftware {
                templates_sha256: self.running_templates.clone(),
                takes_templates: self.desired.takes_templates(),
                takes_nameservers: self.settings.dhcp.nameservers.is_empty(),
                takes_vpc_nameservers: true,
                routes_public_bridged: public_routing.bridged,
                routes_public_routed: public_routing.routed,
                takes_ntp_servers: self.settings.dhcp.ntp_servers.is_empty(),
                takes_controllers: self.settings.updates.controllers,
                controller_error: self.site.address_error().unwrap_or_default().to_owned(),
                ..self.program.as_ref().map(|program| program.running(&self.settings)).unwrap_or_default()
            },
        };
        self.site.report(&report).await;
    }

    fn write_status(&mut self, alerts: &[HealthAlert]) {
        let status = StatusFile {
            runs: self.dpu.runs(),
            controller: self.site.last_response().clone(),
            stream: Some(self.site.stream_status()),
            error: self.error(),
            alerts: alerts.iter().map(alert_line).collect(),
        };
        self.store_status(status);
    }

    fn store_status(&mut self, status: StatusFile) {
        if self.status.as_ref() == Some(&status) && StatusFile::exists(&self.settings.state_dir) {
            return;
        }
        match status.write(&self.settings.state_dir) {
            Ok(()) => self.status = Some(status),
            Err(error) => tracing::warn!("the status file cannot be written: {error}"),
        }
    }

    /// Why the desired configuration does not run.
    fn error(&self) -> Option<String> {
        self.desired.fault().or_else(|| self.dpu.failure().or(self.dhcp.fault()).map(str::to_owned))
    }

    /// How long the last change still has to settle.
    fn settles_in(&self) -> Option<Duration> {
        self.dpu.settles_in(self.settings.period.post_config_check, steady_now())
    }

    /// The next pass starts no later than the last change has settled, so that the site is told at once.
    fn next_in(&self, findings: &Findings) -> Duration {
        let is_just_changed = self.changed_at.is_some_and(|at| steady_now().duration_since(at) < AFTER_CHANGE);
        let may_pass =
            is_just_changed && findings.holds_host_besides(&[Probe::PostConfigCheckWait, Probe::NetworkConfig]);
        let pass = if may_pass { self.settings.period.pass.min(PROBE_AGAIN) } else { self.settings.period.pass };
        // It may have settled between the check and now.
        self.settles_in().or(self.was_settling.then_some(Duration::ZERO)).map_or(pass, |left| left.min(pass))
    }
}

/// What the state directory says about the DPU.
fn known_dpu(settings: &Settings, applied: &AppliedDir) -> Dpu {
    let marker = applied.marker();
    let changed = marker.as_ref().and_then(|marker| unsettled_since(marker, settings.period.post_config_check));
    let expected = marker.as_ref().and_then(|marker| marker.expected.clone());
    let expected = expected.unwrap_or_else(|| {
        let uplinks = settings.environment().uplinks();
        Expectations { min_links: uplinks.len().min(2), uplinks, ..Expectations::default() }
    });
    Dpu::new(marker, changed, expected)
}

/// When the marker's change was made, if the agent was restarted before it had settled.
fn unsettled_since(marker: &Marker, wait: Duration) -> Option<Instant> {
    // If the clock was set back, the age is unknown and counts as zero.
    let age = system_now().duration_since(marker.changed_at()?).unwrap_or_default();
    if age < wait { steady_now().checked_sub(age) } else { None }
}

/// An alert as a line: `probe target: message`.
fn alert_line(alert: &HealthAlert) -> String {
    let HealthAlert { id, target, message, .. } = alert;
    match target {
        Some(target) => format!("{id} {target}: {message}"),
        None => format!("{id}: {message}"),
    }
}
