//! Redfish sessions, for BMCs that refuse basic authentication. A BMC has few, so one is reused by all operations, and
//! deleted when it is idle, replaced, or its client is dropped.

use std::{
    collections::{HashMap, HashSet},
    sync::{Arc, Mutex, MutexGuard, PoisonError, Weak},
    time::Duration,
};

use reqwest::{Method, Request, Url, header::HeaderValue};
use tokio::{sync::mpsc, task::JoinHandle, time::timeout};

use super::connection::Connection;
use crate::login::LoginId;

/// The header with a session's token.
pub(super) const TOKEN: &str = "x-auth-token";
/// Longer than the time between two polls of a BMC.
const MAX_IDLE: Duration = Duration::from_secs(30);

/// An open session. It stays open at least as long as a request holds it.
#[derive(Debug)]
pub(super) struct Session {
    /// Marked as sensitive, so it is never printed.
    pub(super) token: HeaderValue,
    used: mpsc::Sender<()>,
}

/// The sessions at all BMCs. Clones share them.
#[derive(Debug, Clone, Default)]
pub(crate) struct Sessions(Arc<Mutex<State>>);

#[derive(Debug, Default)]
struct State {
    /// Each with the task that deletes it.
    open: HashMap<LoginId, (Arc<Session>, JoinHandle<()>)>,
    /// Addresses of the BMCs that need sessions.
    needed_at: HashSet<String>,
}

impl Sessions {
    fn state(&self) -> MutexGuard<'_, State> {
        self.0.lock().unwrap_or_else(PoisonError::into_inner)
    }

    pub(super) fn are_needed(&self, url: &str) -> bool {
        self.state().needed_at.contains(url)
    }

    pub(super) fn set_needed(&self, url: &str, are_needed: bool) {
        let mut state = self.state();
        if are_needed {
            state.needed_at.insert(url.to_owned());
        } else {
            state.needed_at.remove(url);
        }
    }

    /// The open session of a login.
    pub(super) fn reuse(&self, login: &LoginId) -> Option<Arc<Session>> {
        let session = Arc::clone(&self.state().open.get(login)?.0);
        // A full channel has the same message already.
        let _ = session.used.try_send(());
        (!session.used.is_closed()).then_some(session)
    }

    /// Keeps a new session, whose resource is at `location`.
    pub(super) fn add(
        &self,
        login: LoginId,
        mut token: HeaderValue,
        location: Option<Url>,
        connection: Connection,
    ) -> Arc<Session> {
        token.set_sensitive(true);
        let (used, uses) = mpsc::channel(1);
        let session = Arc::new(Session { token: token.clone(), used });
        let watched = Arc::downgrade(&session);
        let logout = tokio::spawn(async move {
            until_unused(watched, uses).await;
            let Some(location) = location else { return };
            let mut request = Request::new(Method::DELETE, location);
            request.headers_mut().insert(TOKEN, token);
            // If this fails, the session expires at the BMC.
            let _ = connection.send(request).await;
        });
        self.state().open.insert(login, (Arc::clone(&session), logout));
        session
    }

    /// Ends a session that the BMC has refused.
    pub(super) fn discard(&self, session: &Arc<Session>) {
        self.state().open.retain(|_, (open, _)| !Arc::ptr_eq(open, session));
    }

    /// Ends the sessions at a BMC.
    pub(crate) fn end_at(&self, url: &str) {
        self.state().open.retain(|(at, _), _| at != url);
    }

    /// Ends all sessions, and waits for that.
    pub(crate) async fn end_all(&self) {
        let logouts: Vec<_> = self.state().open.drain().map(|(_, (_, logout))| logout).collect();
        for logout in logouts {
            let _ = logout.await;
        }
    }
}

async fn until_unused(session: Weak<Session>, mut uses: mpsc::Receiver<()>) {
    loop {
        match timeout(MAX_IDLE, uses.recv()).await {
            Ok(Some(())) => {}
            // A long upload holds it, besides the table.
            Err(_) if session.strong_count() > 1 => {}
            Ok(None) | Err(_) => return,
        }
    }
}
