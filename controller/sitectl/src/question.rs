//! Asks a person at a terminal before a command does harm. Scripts are not asked.

use crate::{connect::Controller, events::check_reason, failure::Failure, terminal};

/// The option of each command that destroys or interrupts.
#[derive(Clone, Copy, clap::Args)]
pub(crate) struct Consent {
    /// Skips the confirmation prompt
    #[arg(long, short)]
    pub(crate) yes: bool,
}

impl Consent {
    /// Whether somebody has to be asked.
    pub(crate) fn is_needed(self) -> bool {
        !self.yes && terminal::is_interactive()
    }
}

/// [`terminal::confirm`], unless the site would refuse the change for lack of a reason.
pub(crate) async fn ask(controller: &mut Controller, warning: String, word: &str) -> Result<(), Failure> {
    if controller.terms().await.needs_reason {
        check_reason(controller.why.as_deref())?;
    }
    let word = word.to_owned();
    // The connection has to answer the controller's pings while the operator thinks.
    let answer = tokio::task::spawn_blocking(move || terminal::confirm(&warning, &word)).await;
    answer.map_err(|error| Failure::Refused(format!("cannot ask: {error}")))?
}
