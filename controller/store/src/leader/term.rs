//! The term of a leader, which fences the writes of all former ones.

use futures_util::{FutureExt as _, TryFutureExt as _, future::BoxFuture};
use sqlx::{Any, Transaction};

use super::contender::Contender;
use crate::{
    error::{Result, StoreError, carried, failed},
    sql::{AnswerWatch, Row, SessionId},
    writer::{BEGIN_ON_SERVER, Store},
};

/// Site note with the term of the controller that leads.
pub(super) const TERM: &str = "leader";

impl Store {
    /// Waits for an answer on a writer's connection, unless it is lost.
    async fn answer<T>(&self, doing: &'static str, answer: BoxFuture<'_, sqlx::Result<T>>) -> Result<T> {
        AnswerWatch::of(&self.writers).wait(answer).await.map_err(failed(doing))
    }

    /// Begins a write transaction, unless another controller has taken over. That one began its term in such a
    /// transaction, too, so none of a former leader can be committed after it.
    pub(crate) async fn begin_as_leader(&self, statement: &'static str) -> Result<Transaction<'static, Any>> {
        let doing = "starting a transaction";
        let mut begun = self.answer(doing, self.writers.begin_with(statement).boxed()).await?;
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
        Ok(self.answer(doing, own.fetch_optional(&mut **begun).boxed()).await?.is_some())
    }

    /// Begins a write transaction, if the session still has the lock then.
    async fn begin_as_holder(&self, session: &SessionId, doing: &'static str) -> Result<Transaction<'static, Any>> {
        let mut begun = self.answer(doing, self.writers.begin_with(BEGIN_ON_SERVER).boxed()).await?;
        // Its wait for the writers' lock may have been long enough for another controller to begin.
        let holder = self.answer(doing, SessionId::of_holder(&mut begun).map_err(carried).boxed()).await?;
        if holder.as_ref() != Some(session) {
            let fault = "another session has the lock: that is another controller, or a connection pooler such as \
                         PgBouncer is not in session mode";
            return Err(StoreError::Unavailable { doing, fault: fault.to_owned() });
        }
        Ok(begun)
    }

    /// Begins the term of this controller, whose session has the lock: from now on, the database refuses the writes of
    /// all former ones. What they have written is read again.
    pub(crate) async fn begin_term(&self, session: &SessionId, contender: &Contender) -> Result<()> {
        let doing = "taking over the database";
        let _permit = self.write_permit().await?;
        let mut begun = self.begin_as_holder(session, doing).await?;
        let last = sqlx::query("SELECT value FROM site_notes WHERE name = $1").bind(TERM);
        let last = self.answer(doing, last.fetch_optional(&mut *begun).boxed()).await?;
        contender.follows(last.map(|row| Row(&row).text("value")).transpose()?.as_deref());
        let note = sqlx::query(
            "INSERT INTO site_notes (name, value) VALUES ($1, $2) ON CONFLICT (name) DO UPDATE SET value = excluded.value",
        )
        .bind(TERM)
        .bind(session.name());
        self.answer(doing, note.execute(&mut *begun).boxed()).await?;
        self.answer(doing, begun.commit().boxed()).await?;
        self.lead.begin_term(session.name());
        self.clear_cache();
        self.in_use.forget();
        Ok(())
    }
}
