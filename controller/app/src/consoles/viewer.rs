//! One who watches a console, and types into it.

use std::{
    collections::HashMap,
    sync::{Arc, Mutex, PoisonError},
    time::Duration,
};

use rules::ConsoleUse;
use tokio::sync::broadcast::{Receiver, error::RecvError};

use super::session::{CHANGED_HANDS, Session, allows};
use crate::{
    ops::{Caller, OpError, Permission},
    site::Site,
};

const CHECK_INTERVAL: Duration = Duration::from_secs(1);

/// The open viewers, by their tickets.
pub(super) type Tickets = Arc<Mutex<HashMap<String, Seat>>>;

/// A viewer's place at a session.
#[derive(Clone)]
pub(super) struct Seat {
    pub(super) session: Arc<Session>,
    /// The rules have to allow it.
    pub(super) is_tenant: bool,
    /// The tenant whose credentials got the ticket, if they are bound to one.
    pub(super) holder: Option<String>,
    pub(super) site: Site,
}

impl Seat {
    /// Returns true if the caller may type with the seat's ticket. A tenant can use only the tickets that it got.
    pub(super) fn is_for(&self, caller: &Caller) -> bool {
        match caller.tenant() {
            Some(tenant) => self.holder.as_deref() == Some(tenant),
            None => self.is_tenant || caller.role().has(Permission::Operate),
        }
    }

    pub(super) fn check(&self) -> Result<(), OpError> {
        let record = self.session.record().ok_or_else(|| OpError::Conflict(CHANGED_HANDS.to_owned()))?;
        if self.is_tenant && !allows(&self.site, &record, ConsoleUse::Tenant) {
            return Err(OpError::Conflict("the site works on the host: open its console again later".to_owned()));
        }
        Ok(())
    }
}

/// Its ticket is valid until it is dropped.
pub struct Viewer {
    ticket: String,
    tickets: Tickets,
    pub(super) seat: Seat,
    output: Receiver<Vec<u8>>,
}

impl Viewer {
    pub(super) fn new(seat: Seat, tickets: &Tickets) -> Self {
        let ticket = uuid::Uuid::new_v4().simple().to_string();
        tickets.lock().unwrap_or_else(PoisonError::into_inner).insert(ticket.clone(), seat.clone());
        Self { ticket, tickets: Arc::clone(tickets), output: seat.session.output.subscribe(), seat }
    }

    /// What it needs to type.
    #[must_use]
    pub fn ticket(&self) -> &str {
        &self.ticket
    }

    /// The host's next output.
    ///
    /// # Errors
    /// Why the console has closed.
    pub async fn next(&mut self) -> Result<Vec<u8>, OpError> {
        loop {
            let output = tokio::select! {
                biased;
                output = self.output.recv() => output,
                why = self.seat.session.closed() => return Err(OpError::Conflict(why)),
                () = tokio::time::sleep(CHECK_INTERVAL) => Ok(Vec::new()),
            };
            self.seat.check()?;
            match output {
                Ok(output) if output.is_empty() => {}
                Ok(output) => return Ok(output),
                Err(RecvError::Lagged(_)) => return Ok(b"\r\n[some output is left out]\r\n".to_vec()),
                Err(RecvError::Closed) => return Err(OpError::Conflict(CHANGED_HANDS.to_owned())),
            }
        }
    }
}

impl Drop for Viewer {
    fn drop(&mut self) {
        self.tickets.lock().unwrap_or_else(PoisonError::into_inner).remove(&self.ticket);
    }
}
