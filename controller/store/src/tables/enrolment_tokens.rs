//! Tokens with which DPUs get their first certificate. Only their hashes are stored.

use std::fmt;

use data_encoding::HEXLOWER;
use proto::MachineId;
use sha2::{Digest as _, Sha256};
use types::Timestamp;
use uuid::Uuid;

use crate::{
    error::{Result, failed},
    sql::{BatchStatement, Row, micros},
    writer::{Parts, Tx},
};

/// A token in the clear.
pub struct EnrolmentToken(String);

impl EnrolmentToken {
    /// A new one, of 122 random bits. The beginning lets people and scanners of secrets tell what it is.
    pub fn random() -> Self {
        Self(format!("enrol-{}", Uuid::new_v4().simple()))
    }

    /// One that a client has sent, as it was in its file.
    pub fn sent(bytes: &[u8]) -> Self {
        Self(String::from_utf8_lossy(bytes).trim().to_owned())
    }

    /// The text, for the operator who has asked for it.
    pub fn reveal(self) -> String {
        self.0
    }

    /// What is stored of it. Nobody can guess a token, so a fast hash without a salt is enough.
    pub fn hash(&self) -> String {
        HEXLOWER.encode(&Sha256::digest(&self.0))
    }
}

impl fmt::Debug for EnrolmentToken {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        f.debug_struct("EnrolmentToken").finish_non_exhaustive()
    }
}

static PUT: BatchStatement = BatchStatement {
    text: "INSERT INTO enrolment_tokens (dpu_id, hash, expires_at) SELECT * FROM $rows WHERE TRUE \
           ON CONFLICT (dpu_id) DO UPDATE SET hash = excluded.hash, expires_at = excluded.expires_at",
    doing: "storing an enrolment token",
    refusal: None,
};

impl Tx {
    /// Gives DPUs a token, instead of those that they have. No DPU may be named twice.
    pub async fn put_enrolment_token(
        &mut self,
        dpus: &[MachineId],
        token: &EnrolmentToken,
        expires_at: Timestamp,
    ) -> Result<()> {
        let hash = token.hash();
        let rows: Vec<_> = dpus.iter().map(|dpu| PUT.row(dpu).text(&hash).int(micros(expires_at))).collect();
        // Nothing in memory changes, but the act is recorded for their hosts.
        dpus.iter().for_each(|dpu| self.touched.add(dpu.clone(), Parts::empty()));
        self.inner.write_all(&rows).await
    }

    /// When a token expires; `None` unless it is this DPU's.
    pub async fn enrolment_token_end(&mut self, dpu: &MachineId, token: &EnrolmentToken) -> Result<Option<Timestamp>> {
        let row = sqlx::query("SELECT expires_at FROM enrolment_tokens WHERE dpu_id = $1 AND hash = $2")
            .bind(dpu.as_str())
            .bind(token.hash())
            .fetch_optional(&mut *self.inner)
            .await
            .map_err(failed("reading an enrolment token"))?;
        row.map(|row| Row(&row).timestamp("expires_at")).transpose()
    }

    /// Removes a DPU's token. Returns whether it had one.
    pub async fn remove_enrolment_token(&mut self, dpu: &MachineId) -> Result<bool> {
        let done = sqlx::query("DELETE FROM enrolment_tokens WHERE dpu_id = $1")
            .bind(dpu.as_str())
            .execute(self.changing_only(dpu, Parts::empty()))
            .await
            .map_err(failed("removing an enrolment token"))?;
        Ok(done.rows_affected() > 0)
    }
}
