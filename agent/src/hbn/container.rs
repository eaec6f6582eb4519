//! Finds HBN's running container, for commands with a placeholder for its id. `agent` calls it before it changes and
//! before it probes anything.

use super::command::{CommandResult, run};
use crate::{
    Settings,
    parse::{containers, running},
};

/// HBN's container. The configured commands may have a placeholder for its id, which changes whenever HBN is started.
pub(crate) struct HbnContainer {
    /// The settings as they were configured, if a command has the placeholder.
    configured: Option<Box<Settings>>,
    /// The container that ran last.
    id: Option<String>,
    /// Another one has taken its place since [`was_replaced`](Self::was_replaced).
    replaced: bool,
}

impl HbnContainer {
    pub(crate) fn new(settings: &Settings) -> Self {
        Self { configured: settings.names_container().then(|| Box::new(settings.clone())), id: None, replaced: false }
    }

    /// Whether HBN runs in another container than at the last call. A new one may have lost its configuration.
    pub(crate) fn was_replaced(&mut self) -> bool {
        std::mem::take(&mut self.replaced)
    }

    /// Lists the containers, if that is configured, and fills the running one into the commands of `settings`.
    pub(crate) async fn look_up(&mut self, settings: &mut Settings) -> Option<CommandResult> {
        let crictl = Some(&settings.health.crictl).filter(|crictl| !crictl.is_empty())?;
        let listing = run(crictl, &["ps", "-o", "json"], settings.hbn.command_timeout).await;
        let listed = listing.as_ref().ok().and_then(|output| containers(&output.stdout).ok()).unwrap_or_default();
        let container = running(&listed, &settings.health.container);
        if let Some(id) = container.map(|container| &container.id).filter(|id| self.id.as_ref() != Some(id)) {
            tracing::info!("{} is container {id}", settings.health.container);
            if let Some(configured) = &self.configured {
                *settings = configured.in_container(id);
            }
            self.replaced |= self.id.replace(id.clone()).is_some();
        }
        Some(listing)
    }
}
