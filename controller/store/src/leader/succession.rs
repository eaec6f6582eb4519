//! Ends the lead of a controller whose successor works on another database server.
//!
//! **The failure that this prevents.** Somebody promotes a replica while the former primary still runs. Each server then
//! grants its lock, so two controllers would answer and accept changes.
//!
//! **Steps.**
//!
//! 1. Both controllers share the login file, and the successor removes its predecessor's mark beside that.
//! 2. The predecessor sees another mark in place of its own, and gives up its lock.
//! 3. It leads again only on a database that has seen another term than its own, which the former primary has not.

use std::{path::PathBuf, time::Duration};

use super::{contender::Contender, term::TERM};
use crate::{
    error::{Result, StoreError},
    logins::LoginFence,
    writer::Store,
};

const CHECK_INTERVAL: Duration = Duration::from_secs(1);

/// Watches a leader's mark beside the login file.
#[derive(Debug)]
pub(super) struct Succession {
    mark: PathBuf,
    contender: Contender,
}

impl Succession {
    pub(super) fn watch(fence: &LoginFence, contender: &Contender) -> Self {
        contender.set_has_successor(false);
        Self { mark: fence.path().to_owned(), contender: contender.clone() }
    }

    /// Returns once there is a successor, and never for a leader without a mark.
    pub(super) async fn until_succeeded(watched: Option<&Self>) {
        let Some(Self { mark, contender }) = watched else { return std::future::pending().await };
        loop {
            tokio::time::sleep(CHECK_INTERVAL).await;
            let mark = mark.clone();
            // A network file system can hang.
            let checked = tokio::task::spawn_blocking(move || LoginFence::is_replaced(&mark)).await;
            if checked.is_ok_and(|is_replaced| is_replaced) {
                return contender.set_has_successor(true);
            }
        }
    }
}

impl Store {
    /// Fails if the controller has had a successor of which this database knows nothing.
    pub(super) async fn refuse_former_primary(&self, contender: &Contender) -> Result<()> {
        if !contender.has_successor() {
            return Ok(());
        }
        let term = self.read().await?.site_note(TERM).await?;
        if !term.is_some_and(|term| contender.owns(&term)) {
            return Ok(());
        }
        let fault = "another controller has taken over on another server, so this one is a former primary: stop it. \
                     If it is the right server, stop the other controller and restart this one";
        Err(StoreError::Open { url: self.shown().to_owned(), fault: fault.to_owned() })
    }
}
