//! API tokens. Only the hashes of their secrets are stored.

use std::fmt;

use data_encoding::HEXLOWER;
use fleet::ApiToken;
use sha2::{Digest as _, Sha256};
use uuid::Uuid;

use crate::{
    error::{Result, failed},
    sql::{Row, micros},
    writer::{CachedTable, Store, Tx},
};

pub(super) const API_TOKENS: CachedTable<ApiToken> = CachedTable {
    name: "api_tokens",
    key: "hash",
    order: "created_at, name",
    read: read_token,
    collection: |site| &site.api_tokens.stored,
};

/// The secret of an API token.
pub struct TokenSecret(String);

impl TokenSecret {
    /// How each secret begins, so that people and scanners of secrets can tell what it is.
    pub const PREFIX: &str = "rackgate_";

    /// A new one, of 244 random bits.
    pub fn random() -> Self {
        Self(format!("{}{}{}", Self::PREFIX, Uuid::new_v4().simple(), Uuid::new_v4().simple()))
    }

    /// One that a client has sent.
    pub fn sent(text: &str) -> Self {
        Self(text.to_owned())
    }

    /// The text, for the caller who has created it.
    pub fn reveal(self) -> String {
        self.0
    }

    /// What is stored of it. Nobody can guess a secret, so a fast hash without a salt is enough.
    pub fn hash(&self) -> String {
        HEXLOWER.encode(&Sha256::digest(&self.0))
    }
}

impl fmt::Debug for TokenSecret {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        f.debug_struct("TokenSecret").finish_non_exhaustive()
    }
}

impl Tx {
    /// All API tokens, the oldest first.
    pub async fn api_tokens(&mut self) -> Result<Vec<ApiToken>> {
        API_TOKENS.rows(self, None).await
    }

    /// Stores a token that has not been used, under a name that is free.
    pub async fn add_api_token(&mut self, token: &ApiToken) -> Result<()> {
        sqlx::query(
            "INSERT INTO api_tokens (name, hash, role, actions, created_by, parent, created_at, expires_at, tenant) \
             VALUES ($1, $2, $3, $4, $5, $6, $7, $8, $9)",
        )
        .bind(token.name.clone())
        .bind(token.hash.clone())
        .bind(token.role.name())
        .bind(token.actions.join(" "))
        .bind(token.created_by.clone())
        .bind(token.parent.clone())
        .bind(micros(token.created_at))
        .bind(micros(token.expires_at))
        .bind(token.tenant.clone())
        .execute(API_TOKENS.changing(self, &token.hash))
        .await
        .map_err(failed("storing an API token"))?;
        Ok(())
    }

    /// Deletes a token.
    pub async fn delete_api_token(&mut self, token: &ApiToken) -> Result<()> {
        let query = sqlx::query("DELETE FROM api_tokens WHERE hash = $1").bind(token.hash.clone());
        query.execute(API_TOKENS.changing(self, &token.hash)).await.map_err(failed("deleting an API token"))?;
        Ok(())
    }
}

impl Store {
    /// Writes when API tokens were last used, which calls record only in memory.
    pub async fn write_token_uses(&self) -> Result<()> {
        let uses = self.cached().await?.api_tokens.unwritten_uses();
        if uses.is_empty() {
            return Ok(());
        }
        let mut tx = self.write().await?;
        for (hash, at) in uses {
            let query =
                sqlx::query("UPDATE api_tokens SET last_used_at = $1 WHERE hash = $2").bind(micros(at)).bind(&hash);
            query
                .execute(API_TOKENS.changing(&mut tx, &hash))
                .await
                .map_err(failed("writing when API tokens were used"))?;
        }
        tx.commit().await
    }
}

fn read_token(row: &Row<'_>) -> Result<ApiToken> {
    Ok(ApiToken {
        name: row.text("name")?,
        hash: row.text("hash")?,
        role: row.parsed("role")?,
        actions: row.list("actions")?,
        tenant: row.text_if_any("tenant")?,
        created_by: row.text("created_by")?,
        parent: row.text_if_any("parent")?,
        created_at: row.timestamp("created_at")?,
        expires_at: row.timestamp("expires_at")?,
        last_used_at: row.timestamp_if_any("last_used_at")?,
    })
}
