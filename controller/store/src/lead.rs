//! What this process knows of its lead over a database: until when it may answer and act, and the term of its writes.

use std::{
    sync::{Arc, Mutex, MutexGuard, PoisonError},
    time::{Duration, Instant},
};

use sqlx::{Any, Transaction};

use super::{Result, Store, StoreError, error::failed, session::SessionId};

/// How long one successful check of the leader lock counts. The server ends the lock's session after
/// [`super::session::SILENCE_SECS`] without a check, which is later, so no other controller can lead before.
const LEASE: Duration = Duration::from_secs(4);

/// Site note with the term of the controller that leads.
const TERM: &str = "leader";

/// Takes the advisory lock that serialises writers of a PostgreSQL database.
macro_rules! lock_writers {
    () => {
        "SET LOCAL lock_timeout = '10s'; SELECT pg_advisory_xact_lock(7237117975334838630)"
    };
}

/// Writers find their rows by keys. Without being told so, PostgreSQL keeps the scans that it has planned for batches
/// while a table was empty.
pub(super) const BEGIN_ON_SERVER: &str = concat!(
    "BEGIN; SET LOCAL enable_seqscan = off; SET LOCAL enable_hashjoin = off; SET LOCAL enable_mergejoin = off; ",
    "SET LOCAL jit = off; ",
    lock_writers!(),
    "; SAVEPOINT writer"
);

/// The lead over a database. Clones share it; without a lock, nobody leads.
#[derive(Debug, Clone, Default)]
pub struct Lead(Arc<Mutex<Known>>);

#[derive(Debug, Default)]
struct Known {
    right: Right,
    /// Name of this process's first session with the lock. The database has it, too, until another controller leads.
    term: Option<Arc<str>>,
    /// Whether the lock was lost, and another controller may have led since.
    is_unverified: bool,
}

#[derive(Debug, Default, Clone, Copy)]
enum Right {
    #[default]
    None,
    Until(Instant),
    /// The lock ends only with this process.
    Always,
}

impl Lead {
    fn known(&self) -> MutexGuard<'_, Known> {
        self.0.lock().unwrap_or_else(PoisonError::into_inner)
    }

    /// Whether this process may answer from memory and send requests to BMCs. A process that was paused for long may
    /// not.
    #[must_use]
    pub fn is_held(&self) -> bool {
        let known = self.known();
        match known.right {
            _ if known.is_unverified => false,
            Right::None => false,
            Right::Until(end) => Instant::now() < end,
            Right::Always => true,
        }
    }

    pub(super) fn hold_always(&self) {
        self.known().right = Right::Always;
    }

    /// The lock was held at a check that began at `checked`.
    pub(super) fn extend(&self, checked: Instant) {
        self.known().right = Right::Until(checked + LEASE);
    }

    pub(super) fn end(&self) {
        self.known().right = Right::None;
    }

    /// The lock alone does not count until the term is resumed.
    pub(super) fn invalidate(&self) {
        self.known().is_unverified = true;
    }

    pub(super) fn term(&self) -> Option<Arc<str>> {
        self.known().term.clone()
    }

    pub(super) fn begin_term(&self, term: &str) {
        self.known().term = Some(term.into());
    }
}

impl Store {
    /// Begins a write transaction, unless another controller has taken over. That one began its term in such a
    /// transaction, too, so none of a former leader can be committed after it.
    pub(super) async fn begin_as_leader(&self, statement: &'static str) -> Result<Transaction<'static, Any>> {
        let doing = "starting a transaction";
        let mut begun = self.writers.begin_with(statement).await.map_err(failed(doing))?;
        if !self.has_term(&mut begun, doing).await? {
            let fault = "another controller works on the database now".to_owned();
            return Err(StoreError::Unavailable { doing, fault });
        }
        Ok(begun)
    }

    /// Whether no other controller has begun a term since this one did, if it did.
    async fn has_term(&self, begun: &mut Transaction<'static, Any>, doing: &'static str) -> Result<bool> {
        let Some(term) = self.lead.term() else { return Ok(true) };
        let own = sqlx::query("SELECT 1 FROM site_notes WHERE name = $1 AND value = $2").bind(TERM).bind(&*term);
        Ok(own.fetch_optional(&mut **begun).await.map_err(failed(doing))?.is_some())
    }

    /// Begins a write transaction, if the session still has the lock then.
    async fn begin_as_holder(&self, session: &SessionId, doing: &'static str) -> Result<Transaction<'static, Any>> {
        let mut begun = self.writers.begin_with(BEGIN_ON_SERVER).await.map_err(failed(doing))?;
        // Its wait for the writers' lock may have been long enough for another controller to begin.
        if SessionId::of_holder(&mut begun).await?.as_ref() != Some(session) {
            return Err(StoreError::Unavailable { doing, fault: "another session has the lock".to_owned() });
        }
        Ok(begun)
    }

    /// Goes on with the term in a new session that has the lock. False if another controller has led meanwhile: the rules,
    /// logins and settings of this process may be out of date then.
    pub(super) async fn resume_term(&self, session: &SessionId) -> Result<bool> {
        let doing = "going on with the database";
        let _permit = self.write_permit().await?;
        let mut begun = self.begin_as_holder(session, doing).await?;
        let is_own = self.has_term(&mut begun, doing).await?;
        begun.rollback().await.map_err(failed(doing))?;
        // A restored database lacks the last commits.
        self.forget_cache();
        self.in_use.forget();
        self.lead.known().is_unverified = !is_own;
        Ok(is_own)
    }

    /// Begins the term of this controller, whose session has the lock: from now on, the database refuses the writes of
    /// all former ones. What they have written is read again.
    pub(super) async fn begin_term(&self, session: &SessionId) -> Result<()> {
        let doing = "taking over the database";
        let _permit = self.write_permit().await?;
        let mut begun = self.begin_as_holder(session, doing).await?;
        sqlx::query(
            "INSERT INTO site_notes (name, value) VALUES ($1, $2) ON CONFLICT (name) DO UPDATE SET value = excluded.value",
        )
        .bind(TERM)
        .bind(session.name())
        .execute(&mut *begun)
        .await
        .map_err(failed(doing))?;
        begun.commit().await.map_err(failed(doing))?;
        self.lead.begin_term(session.name());
        self.forget_cache();
        self.in_use.forget();
        Ok(())
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn a_lead_lasts_four_seconds_from_its_last_check() {
        let (lead, now) = (Lead::default(), Instant::now());
        assert!(!lead.is_held());
        for (age, held) in [(0, true), (3, true), (5, false)] {
            lead.extend(now.checked_sub(Duration::from_secs(age)).unwrap());
            assert_eq!(lead.is_held(), held, "{age}");
        }
        lead.extend(now);
        lead.end();
        assert!(!lead.is_held());
        lead.hold_always();
        assert!(lead.is_held());
    }
}
