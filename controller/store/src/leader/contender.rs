//! One controller towards its database, through all its starts.

use std::sync::{Arc, Mutex, MutexGuard, PoisonError};

use uuid::Uuid;

use crate::{logins::Credentials, writer::Store};

/// A controller that competes for the leader lock, and does so again when it has lost it. Clones share it.
#[derive(Debug, Clone)]
pub struct Contender {
    /// The names of all its sessions, and so of its terms, begin with this.
    name: Arc<str>,
    memory: Arc<Mutex<Memory>>,
}

#[derive(Debug, Default)]
struct Memory {
    was_replaced: bool,
    /// The login file has shown that another controller has taken over.
    has_successor: bool,
    /// The logins of its last term.
    logins: Option<Arc<Credentials>>,
}

impl Default for Contender {
    fn default() -> Self {
        Self { name: format!("site-controller {}", Uuid::new_v4().simple()).into(), memory: Arc::default() }
    }
}

impl Contender {
    /// Returns true if the database has shown another term than this controller's since [`Self::end_term`]. What the
    /// controller has loaded may then be older than the site.
    #[must_use]
    pub fn was_replaced(&self) -> bool {
        self.memory().was_replaced
    }

    /// Notes that the controller has led with this store, and leads no more.
    pub fn end_term(&self, store: &Store) {
        let mut memory = self.memory();
        memory.was_replaced = false;
        memory.logins = Some(Arc::clone(&store.credentials));
    }

    pub(super) fn has_successor(&self) -> bool {
        self.memory().has_successor
    }

    pub(super) fn set_has_successor(&self, has_successor: bool) {
        self.memory().has_successor = has_successor;
    }

    /// Returns a name for a new session. PostgreSQL keeps 63 bytes of it.
    pub(super) fn session_name(&self) -> String {
        format!("{} {:08x}", self.name, Uuid::new_v4().as_fields().0)
    }

    /// Returns true for the name of one of its sessions or terms.
    pub(super) fn owns(&self, name: &str) -> bool {
        name.starts_with(&*self.name)
    }

    /// Notes which term the database had last, if any.
    pub(super) fn follows(&self, term: Option<&str>) {
        if !term.is_some_and(|term| self.owns(term)) {
            self.memory().was_replaced = true;
        }
    }

    /// Returns the logins of its last term, unless another controller may have changed them since.
    pub(super) fn former_logins(&self) -> Option<Arc<Credentials>> {
        let memory = self.memory();
        if memory.was_replaced { None } else { memory.logins.clone() }
    }

    fn memory(&self) -> MutexGuard<'_, Memory> {
        self.memory.lock().unwrap_or_else(PoisonError::into_inner)
    }
}
