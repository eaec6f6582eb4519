//! Finds HBN's running container, for commands with a placeholder for its id. `agent` calls it at the start of each
//! pass, and again after a change.

use super::command::{CommandResult, run};
use crate::{
    Settings,
    parse::{containers, running},
};

/// HBN's container. The configured commands may have a placeholder for its id, which changes whenever HBN is started.
pub(crate) struct HbnContainer {
    /// The settings as they were configured, if a command has the placeholder.
    configured: Option<Box<Settings>>,
    /// The container that runs, as far as that is known.
    id: Option<String>,
    has_looked: bool,
    /// That container has been found since [`was_replaced`](Self::was_replaced), after another one or none.
    replaced: bool,
}

impl HbnContainer {
    pub(crate) fn new(settings: &Settings) -> Self {
        let configured = settings.names_container().then(|| Box::new(settings.clone()));
        Self { configured, id: None, has_looked: false, replaced: false }
    }

    /// Returns true if the commands need a container, and none is known to run.
    pub(crate) fn is_away(&self) -> bool {
        self.configured.is_some() && self.id.is_none()
    }

    /// Whether HBN runs in another container than at the last call. A new one may have lost its configuration.
    pub(crate) fn was_replaced(&mut self) -> bool {
        std::mem::take(&mut self.replaced)
    }

    /// Lists the containers, if that is configured, and fills the running one into the commands of `settings`.
    pub(crate) async fn look_up(&mut self, settings: &mut Settings) -> Option<CommandResult> {
        let crictl = Some(&settings.health.crictl).filter(|crictl| !crictl.is_empty())?;
        let listing = run(crictl, &["ps", "-o", "json"], settings.hbn.command_timeout).await;
        let name = settings.health.container.clone();
        let is_first_look = !std::mem::replace(&mut self.has_looked, true);
        // A listing that fails says nothing about the container.
        let listed = listing.as_ref().ok().and_then(|output| containers(&output.stdout).ok());
        let id = listed.map_or_else(|| self.id.clone(), |all| running(&all, &name).map(|found| found.id.clone()));
        match &id {
            Some(new) if id != self.id => {
                tracing::info!("{name} is container {new}");
                if let Some(configured) = &self.configured {
                    *settings = configured.in_container(new);
                }
                self.replaced |= !is_first_look;
            }
            None if self.configured.is_some() && (is_first_look || self.id.is_some()) => {
                tracing::info!("no container {name} is found, so the agent waits for HBN");
            }
            _ => (),
        }
        self.id = id;
        Some(listing)
    }
}
