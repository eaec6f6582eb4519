//! Sets the representors of the host's functions up and down. They are outside HBN, so setting them down cuts a host off
//! whatever NVUE does.

use crate::{
    config::HbnSection,
    hbn::{links, run},
    health::{Findings, Probe, Severity},
    state::Marker,
};

/// The outcome of the last look at the representors.
#[derive(Default)]
pub(crate) struct Representors {
    /// Each that is not as it should be, with the state that it should have and the reason.
    failed: Vec<(String, &'static str, String)>,
    /// Why they cannot be listed.
    unknown: Option<String>,
    /// The host has representors, and all of them are down.
    are_down: bool,
}

/// Whether a link is the representor of a virtual function.
pub(super) fn is_virtual(name: &str) -> bool {
    name.strip_prefix("pf0vf").is_some_and(|number| number.parse::<u16>().is_ok())
}

fn is_of_host(name: &str) -> bool {
    let function = name.strip_prefix("pf0").or(name.strip_prefix("pf1")).unwrap_or_default();
    function == "hpf" || function.strip_prefix("vf").is_some_and(|number| number.parse::<u16>().is_ok())
}

impl Representors {
    /// Sets all down, also those of the host's second port, which no configuration uses.
    pub(crate) async fn cut_off(&mut self, hbn: &HbnSection) {
        let found = self.bring(hbn, |name| is_of_host(name).then_some(false)).await;
        self.are_down = found > 0 && self.failed.is_empty();
    }

    /// Sets those up that a configuration uses, and those down that it has given up. Only for one that is known to run.
    pub(crate) async fn follow(&mut self, runs: &Marker, hbn: &HbnSection) {
        let (used, given_up) = (&runs.duties.representors, &runs.given_up);
        (self.are_down, self.failed) = (false, Vec::new());
        if !used.is_empty() || !given_up.is_empty() {
            self.bring(hbn, |name| (used.contains(name) || given_up.contains(name)).then(|| used.contains(name))).await;
        }
    }

    /// Brings each link that exists to the state which `is_wanted_up` names for it, if any. Returns how many there are.
    async fn bring(&mut self, hbn: &HbnSection, is_wanted_up: impl Fn(&str) -> Option<bool>) -> usize {
        self.failed.clear();
        let ip = &hbn.representor_ip;
        if ip.is_empty() {
            return 0;
        }
        let links = links(ip, hbn).await;
        if let Some(why) = links.as_ref().err().filter(|why| self.unknown.as_ref() != Some(why)) {
            tracing::warn!("whether the host's representors are up is not known: {why}");
        }
        self.unknown = links.as_ref().err().cloned();
        let links: Vec<_> = links.iter().flatten().filter_map(|link| Some((link, is_wanted_up(&link.name)?))).collect();
        for (link, up) in links.iter().filter(|(link, up)| link.is("UP") != *up) {
            let (name, state) = (link.name.clone(), if *up { "up" } else { "down" });
            match run(ip, &["link", "set", &name, state], hbn.command_timeout).await {
                Ok(output) if output.success() => tracing::info!("{name} is set {state}"),
                Ok(output) => self.failed.push((name, state, output.ending())),
                Err(fault) => self.failed.push((name, state, fault.to_string())),
            }
        }
        links.len()
    }

    /// Whether they have cut the host off.
    pub(crate) fn are_down(&self) -> bool {
        self.are_down
    }

    pub(crate) fn report(&self, findings: &mut Findings) {
        for (name, state, why) in &self.failed {
            let (severity, message) = match *state {
                "up" => {
                    (Severity::Critical, format!("{name} is down and cannot be set up, so the host has no link: {why}"))
                }
                _ => (Severity::Notice, format!("{name} cannot be set down, so the host keeps its link: {why}")),
            };
            findings.alert(Probe::HostPort, Some(name), severity, message);
        }
    }
}
