//! Starts the DHCP server again when the probes do not find it serving, whatever the cause was.

use std::time::Instant;

use crate::{
    Settings,
    apply::DhcpService,
    controller::Retry,
    health::{Findings, Probe},
    render::Duties,
};

/// What the agent has found of the DHCP server, and how often it has tried to mend that.
pub(super) struct DhcpWatch {
    /// Since the agent's start or HBN's, nothing has shown that the server serves. Where no probe can, it is reloaded once.
    is_in_doubt: bool,
    /// The last repair has failed for this reason.
    fault: Option<String>,
    repairs: Retry<()>,
}

impl DhcpWatch {
    pub(super) fn new(settings: &Settings) -> Self {
        let repairs = Retry::new(settings.period.pass, settings.period.longest_backoff);
        Self { is_in_doubt: true, fault: None, repairs }
    }

    /// HBN may have started anew.
    pub(super) fn doubt(&mut self) {
        self.is_in_doubt = true;
        self.retry_now();
    }

    pub(super) fn retry_now(&mut self) {
        self.repairs.reset();
    }

    /// The server has just read its files and looked up its interfaces.
    pub(super) fn reloaded(&mut self) {
        self.is_in_doubt = false;
        self.fault = None;
    }

    pub(super) fn fault(&self) -> Option<&str> {
        self.fault.as_deref()
    }

    /// Returns true if a repair is due after these probes.
    pub(super) fn is_due(
        &mut self,
        findings: &Findings,
        should_serve: bool,
        settings: &Settings,
        now: Instant,
    ) -> bool {
        let is_down = findings.has_alert(Probe::DhcpServer);
        let is_unproved = self.is_in_doubt && !findings.has_any_success(Probe::DhcpServer);
        if (should_serve && (is_down || is_unproved)) || DhcpService::new(settings).needs_installation() {
            return self.repairs.may_try(&(), now);
        }
        self.reloaded();
        self.repairs.reset();
        false
    }

    /// Even a repair that succeeds begins a pause, which only good probes end.
    pub(super) async fn repair(&mut self, duties: &Duties, settings: &Settings, now: Instant) {
        let pause = self.repairs.failed((), now);
        let service = DhcpService::new(settings);
        service.allow_vrfs(duties).await;
        match service.reload().await {
            Ok(()) => {
                tracing::info!("the DHCP server is started again, because it was not found as it should be");
                self.reloaded();
            }
            Err(fault) => {
                tracing::error!("{fault}; next try in {} s", pause.as_secs_f32());
                self.fault = Some(fault.to_string());
            }
        }
    }
}
