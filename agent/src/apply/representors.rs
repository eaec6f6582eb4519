//! Sets the representors of the host's functions up. They are outside HBN, and NICo's agent leaves some of them down.

use std::collections::BTreeSet;

use crate::{
    config::HbnSection,
    hbn::{links, run},
    health::{Findings, Probe, Severity},
};

/// The representors that are down although they should be up, each with the reason.
#[derive(Default)]
pub(crate) struct Representors {
    failed: Vec<(String, String)>,
}

impl Representors {
    /// Sets those of `wanted` up that exist and are down. Only for a configuration that is known to run.
    pub(crate) async fn set_up(&mut self, wanted: &BTreeSet<String>, hbn: &HbnSection) {
        self.failed.clear();
        let ip = &hbn.representor_ip;
        if wanted.is_empty() || ip.is_empty() {
            return;
        }
        let links = links(ip, hbn).await.unwrap_or_else(|why| {
            tracing::warn!("whether the host's representors are up is not known: {why}");
            Vec::new()
        });
        for link in links.into_iter().filter(|link| wanted.contains(&link.name) && !link.is("UP")) {
            match run(ip, &["link", "set", &link.name, "up"], hbn.command_timeout).await {
                Ok(output) if output.success() => tracing::info!("{} was down, and is set up", link.name),
                Ok(output) => self.failed.push((link.name, output.ending())),
                Err(fault) => self.failed.push((link.name, fault.to_string())),
            }
        }
    }

    /// Whether one is left to set up.
    pub(crate) fn has_failed(&self) -> bool {
        !self.failed.is_empty()
    }

    pub(crate) fn report(&self, findings: &mut Findings) {
        for (name, why) in &self.failed {
            let message = format!("{name} is down and cannot be set up, so the host has no link: {why}");
            findings.alert(Probe::HostPort, Some(name), Severity::Critical, message);
        }
    }
}
