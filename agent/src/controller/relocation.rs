//! Moves the DPU to the addresses at which the site wants its controller called.
//!
//! A wrong address must not cost the site a DPU. So the DPU polls there on a second connection first, and moves only if
//! that controller knows it and names the same addresses. The answer has no other effect: the `NotFound` of another
//! site isolates no host. The former addresses stay at the end of the list, and serve while the new ones fail.

use proto::forge::ManagedHostNetworkConfigResponse;
use types::steady_now;

use super::{
    connection::{Controller, known_addresses, or_own},
    fetch::Response,
    retry::Retry,
};
use crate::{
    Settings,
    state::{KnownControllers, Marker},
};

pub(super) struct Relocation {
    /// These addresses are stored. An empty list stands for those of the DPU's own settings.
    current: Vec<String>,
    /// The site has named these last.
    named: Vec<String>,
    retry: Retry<Vec<String>>,
    error: Option<String>,
}

impl Relocation {
    pub(super) fn new(settings: &Settings) -> Self {
        let current = KnownControllers::read(&settings.state_dir).current;
        if settings.updates.controllers && or_own(&current, settings) != settings.controller.as_slice() {
            tracing::info!("the site has moved its controller to {}", current.join(", "));
        }
        let retry = Retry::new(settings.period.pass, settings.period.longest_backoff);
        Self { named: current.clone(), current, retry, error: None }
    }

    /// Takes note of the addresses that a response names.
    pub(super) fn follow(&mut self, response: &ManagedHostNetworkConfigResponse) {
        named_in(response).clone_into(&mut self.named);
    }

    /// Returns why the DPU calls a former address.
    pub(super) fn error(&self) -> Option<&str> {
        self.error.as_deref()
    }

    pub(super) fn retry_now(&mut self) {
        self.retry.reset();
    }

    /// Turns `controller` to the named addresses. Returns true if they are new, so that a pass has to open the stream of
    /// notifications there. This is cancel safe.
    pub(super) async fn carry_out(
        &mut self,
        controller: &mut Controller,
        settings: &Settings,
        runs: Option<&Marker>,
    ) -> bool {
        let is_settled = self.named == self.current && self.is_wanted(controller, settings);
        if is_settled || !settings.updates.controllers {
            self.error = None;
            self.retry.reset();
            return false;
        }
        if !self.retry.may_try(&self.named, steady_now()) {
            return false;
        }
        let are_new = self.named != self.current;
        let Err(reason) = Box::pin(self.try_move(controller, settings, runs)).await else {
            tracing::info!("the controller is called at {}", controller.settings.address());
            self.error = None;
            return are_new;
        };
        let wanted = or_own(&self.named, settings).join(", ");
        let error = format!("calls the controller at {} instead of {wanted}: {reason}", controller.settings.address());
        let pause = self.retry.failed(self.named.clone(), steady_now());
        tracing::warn!("this DPU {error}; next try in {} s", pause.as_secs_f32());
        self.error = Some(error);
        false
    }

    fn is_wanted(&self, controller: &Controller, settings: &Settings) -> bool {
        or_own(&self.named, settings).iter().any(|address| address == controller.settings.address())
    }

    async fn try_move(
        &mut self,
        controller: &mut Controller,
        settings: &Settings,
        runs: Option<&Marker>,
    ) -> Result<(), String> {
        let has_tls = |address: &String| address.starts_with("https://");
        let own_has_tls = settings.controller.iter().any(has_tls);
        if self.named.iter().any(|address| has_tls(address) != own_has_tls) {
            return Err("only its own settings can turn TLS on or off".to_owned());
        }
        let has_answered = controller.current().is_some();
        let answering = if has_answered && self.is_wanted(controller, settings) {
            controller.settings.address().to_owned()
        } else {
            self.find_site(settings, runs).await?
        };
        if self.named != self.current {
            let known = KnownControllers { current: self.named.clone(), former: self.current.clone() };
            known.write(&settings.state_dir).map_err(|error| format!("the addresses cannot be stored: {error}"))?;
            self.current = known.current;
        }
        controller.turn_to(answering, known_addresses(settings));
        Ok(())
    }

    /// Returns the named address at which this DPU's site answers.
    async fn find_site(&self, settings: &Settings, runs: Option<&Marker>) -> Result<String, String> {
        let wanted = or_own(&self.named, settings).to_vec();
        let mut probe = Controller::at(wanted, settings.tls.clone(), settings.rpc.clone(), settings.period.pass);
        match probe.fetch(&settings.machine_id, runs).await {
            Response::Config(response) if named_in(&response) == self.named => Ok(probe.settings.address().to_owned()),
            Response::Config(_) => Err("the controller there names other addresses".to_owned()),
            Response::NotFound => Err("the controller there does not know this DPU".to_owned()),
            Response::Failed(failure) => Err(failure.reason),
        }
    }
}

fn named_in(response: &ManagedHostNetworkConfigResponse) -> &[String] {
    response.servers.as_ref().map_or(&[], |servers| &servers.controllers)
}
