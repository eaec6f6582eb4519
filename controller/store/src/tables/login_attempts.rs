//! The logins that discovery has tried at BMCs.

use types::Timestamp;

use crate::{
    error::{Result, failed},
    sql::{Row, micros},
    writer::Tx,
};

/// One attempt to log in to a BMC.
#[derive(Debug, Clone, PartialEq, Eq)]
pub struct LoginAttempt {
    /// Address of the BMC.
    pub bmc: String,
    /// Where the credentials are from.
    pub source: String,
    /// When it began.
    pub at: Timestamp,
    /// How it ended.
    pub outcome: LoginOutcome,
}

/// How an attempt to log in ended.
#[derive(Debug, Clone, Copy, PartialEq, Eq)]
pub enum LoginOutcome {
    /// No response was seen, so the BMC may have counted a failure.
    Unknown,
    /// The credentials are wrong.
    Refused,
    /// The credentials are right.
    Accepted,
}

impl LoginOutcome {
    fn name(self) -> &'static str {
        match self {
            Self::Unknown => "unknown",
            Self::Refused => "refused",
            Self::Accepted => "accepted",
        }
    }
}

const DOING: &str = "recording an attempt to log in to a BMC";

impl Tx {
    /// All attempts, oldest first.
    pub async fn login_attempts(&mut self) -> Result<Vec<LoginAttempt>> {
        let query = sqlx::query("SELECT * FROM login_attempts ORDER BY attempted_at");
        let rows = query.fetch_all(&mut *self.inner).await.map_err(failed("reading attempts to log in to BMCs"))?;
        let mut attempts = Vec::with_capacity(rows.len());
        for row in rows.iter().map(Row) {
            let name = row.borrowed("outcome")?;
            let known = [LoginOutcome::Refused, LoginOutcome::Accepted].into_iter().find(|known| known.name() == name);
            attempts.push(LoginAttempt {
                bmc: row.text("bmc")?,
                source: row.text("source")?,
                at: row.timestamp("attempted_at")?,
                outcome: known.unwrap_or(LoginOutcome::Unknown),
            });
        }
        Ok(attempts)
    }

    /// Records an attempt, or its outcome.
    pub async fn put_login_attempt(&mut self, attempt: &LoginAttempt) -> Result<()> {
        sqlx::query(
            "INSERT INTO login_attempts (bmc, source, attempted_at, outcome) VALUES ($1, $2, $3, $4) \
             ON CONFLICT (bmc, source, attempted_at) DO UPDATE SET outcome = excluded.outcome",
        )
        .bind(attempt.bmc.as_str())
        .bind(attempt.source.as_str())
        .bind(micros(attempt.at))
        .bind(attempt.outcome.name())
        .execute(&mut *self.inner)
        .await
        .map_err(failed(DOING))?;
        Ok(())
    }

    /// Deletes an attempt whose credentials the BMC has not checked.
    pub async fn delete_login_attempt(&mut self, attempt: &LoginAttempt) -> Result<()> {
        sqlx::query("DELETE FROM login_attempts WHERE bmc = $1 AND source = $2 AND attempted_at = $3")
            .bind(attempt.bmc.as_str())
            .bind(attempt.source.as_str())
            .bind(micros(attempt.at))
            .execute(&mut *self.inner)
            .await
            .map_err(failed(DOING))?;
        Ok(())
    }

    /// Deletes old attempts.
    pub async fn delete_login_attempts_before(&mut self, time: Timestamp) -> Result<()> {
        let query = sqlx::query("DELETE FROM login_attempts WHERE attempted_at < $1").bind(micros(time));
        query.execute(&mut *self.inner).await.map_err(failed(DOING))?;
        Ok(())
    }
}
