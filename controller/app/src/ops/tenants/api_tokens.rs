//! Creates, lists, confirms and revokes API tokens.

use std::time::Duration;

use fleet::{ApiToken, TokenRole};
use proto::site;
use store::TokenSecret;
use types::Timestamp;

use super::accounts::stored_tenant;
use crate::ops::{
    caller::{Caller, Permission, WorkScope},
    context::Operations,
    error::{OpError, invalid},
};

const DEFAULT_VALIDITY: Duration = Duration::from_secs(30 * 86_400);
const MAX_VALIDITY: Duration = Duration::from_secs(365 * 86_400);
/// How long an expired token is listed at least, unless its name is used again.
const LISTED_AFTER_EXPIRY: Duration = Duration::from_secs(30 * 86_400);
const MAX_TOKENS: usize = 1_000;
const MAX_NAME_BYTES: usize = 63;
const MAX_ACTIONS: usize = 100;

impl Operations {
    /// Creates a token, and returns it with its secret. One that is created with a token ends with that one at the
    /// latest.
    pub async fn create_api_token(
        &self,
        caller: &Caller,
        request: site::CreateApiTokenRequest,
    ) -> Result<(ApiToken, TokenSecret), OpError> {
        caller.require(Permission::Operate)?;
        check_token_name(&request.name)?;
        let role: TokenRole = request.role.parse().map_err(|error: String| invalid("role", error))?;
        check_actions(role, &request.actions)?;
        let tenant = Some(request.tenant).filter(|tenant| !tenant.is_empty());
        if tenant.is_some() && role != TokenRole::Tenant {
            return Err(invalid("tenant", "is only for the role `tenant`"));
        }
        let (now, secret, parent) = (Timestamp::now(), TokenSecret::random(), caller.token());
        let token = ApiToken {
            name: request.name,
            hash: secret.hash(),
            role,
            actions: request.actions,
            tenant,
            created_by: caller.name(),
            parent: parent.map(|parent| parent.hash.clone()),
            created_at: now,
            expires_at: expiry(request.valid_seconds, parent.map(|parent| parent.expires_at), now)?,
            last_used_at: None,
        };
        let mut tx = self.begin_even_if_paused(caller).await?;
        if let Some(tenant) = &token.tenant {
            stored_tenant(&mut tx, tenant).await?;
        }
        let (outdated, kept): (Vec<_>, Vec<_>) = tx.api_tokens().await?.into_iter().partition(|stored| {
            stored.has_expired(if stored.name == token.name { now } else { now.before(LISTED_AFTER_EXPIRY) })
        });
        // It may have been revoked since this call was admitted.
        if parent.is_some_and(|parent| kept.iter().all(|stored| stored.hash != parent.hash)) {
            return Err(OpError::PermissionDenied("the token of this call was revoked".to_owned()));
        }
        if kept.iter().any(|stored| stored.name == token.name) {
            return Err(OpError::AlreadyExists(format!("there is a token `{}` already", token.name)));
        }
        if kept.len() >= MAX_TOKENS {
            return Err(OpError::Exhausted(format!("the site has {MAX_TOKENS} tokens: revoke some")));
        }
        for stored in &outdated {
            tx.delete_api_token(stored).await?;
        }
        tx.add_api_token(&token).await?;
        let role = token.tenant.as_ref().map_or_else(|| role.to_string(), |tenant| format!("{role} for {tenant}"));
        tx.describe(format!("created API token {} with the role {role}, valid until {}", token.name, token.expires_at));
        tx.commit().await?;
        Ok((token, secret))
    }

    /// All tokens by name.
    pub async fn api_tokens(&self, caller: &Caller) -> Result<Vec<ApiToken>, OpError> {
        caller.require(Permission::Read)?;
        Ok(self.store.cached().await?.api_tokens.all())
    }

    /// True if a token is from an older copy of the database, and no operator has confirmed it.
    #[must_use]
    pub fn is_token_suspended(&self, token: &ApiToken) -> bool {
        self.store.is_token_suspended(token)
    }

    /// Lets suspended tokens work again, and returns their names. The API admits only callers with a certificate to this.
    pub async fn confirm_api_tokens(
        &self,
        caller: &Caller,
        request: &site::ConfirmApiTokensRequest,
    ) -> Result<Vec<String>, OpError> {
        caller.require(Permission::Operate)?;
        if request.all != request.names.is_empty() {
            return Err(invalid("names", "give either the names of tokens or `all`"));
        }
        let mut tx = self.begin_even_if_paused(caller).await?;
        let mut tokens = tx.api_tokens().await?;
        // No error repeats a name: it could be a secret.
        if !request.names.iter().all(|name| tokens.iter().any(|token| token.name == *name)) {
            return Err(OpError::NotFound("one of the names is no token's; see `sitectl token list`".to_owned()));
        }
        tokens.retain(|token| self.is_token_suspended(token) && (request.all || request.names.contains(&token.name)));
        if tokens.is_empty() {
            return Ok(Vec::new());
        }
        for token in &tokens {
            tx.confirm_api_token(token).await?;
        }
        let names = Vec::from_iter(tokens.iter().map(|token| token.name.clone()));
        tx.describe(format!("confirmed API token {}", names.join(", ")));
        tx.commit().await?;
        for token in &tokens {
            self.store.remember_confirmed_token(token);
        }
        Ok(names)
    }

    /// Revokes a token, and all that were created with it or with those. Returns their names, its own first.
    pub async fn revoke_api_token(&self, caller: &Caller, name: &str) -> Result<Vec<String>, OpError> {
        caller.require(Permission::Operate)?;
        // No error repeats the text: it could be a secret.
        let missing = || OpError::NotFound("there is no token with this name; see `sitectl token list`".to_owned());
        let mut tx = self.begin_even_if_paused(caller).await?;
        let stored = tx.api_tokens().await?;
        let mut pending = vec![stored.iter().find(|token| token.name == name).ok_or_else(missing)?];
        let mut names = Vec::new();
        while let Some(token) = pending.pop() {
            pending.extend(stored.iter().filter(|child| child.parent.as_ref() == Some(&token.hash)));
            tx.delete_api_token(token).await?;
            names.push(token.name.clone());
        }
        tx.describe(format!("revoked API token {}", names.join(", ")));
        tx.commit().await?;
        Ok(names)
    }
}

fn check_token_name(name: &str) -> Result<(), OpError> {
    let is_valid = name.len() <= MAX_NAME_BYTES
        && name.starts_with(|first: char| first.is_ascii_alphanumeric())
        && name.bytes().all(|byte| byte.is_ascii_alphanumeric() || b"-_.@".contains(&byte));
    if is_valid {
        return Ok(());
    }
    let rule = format!(
        "must have 1 to {MAX_NAME_BYTES} letters, digits, `-`, `_`, `.` or `@`, and begin with a letter or digit"
    );
    Err(invalid("name", rule))
}

fn check_actions(role: TokenRole, actions: &[String]) -> Result<(), OpError> {
    match (role == TokenRole::Service, actions.len()) {
        (false, 0) => Ok(()),
        (false, _) => Err(invalid("actions", "are only for the role `service`")),
        (true, 1..=MAX_ACTIONS) => actions.iter().try_for_each(|pattern| {
            WorkScope::check_pattern(pattern)
                .map_err(|fault| invalid("actions", format!("`{:.80}` {fault}", pattern.escape_default().to_string())))
        }),
        (true, _) => Err(invalid("actions", format!("a service needs 1 to {MAX_ACTIONS}, e.g. `dpf.*`"))),
    }
}

/// When a new token expires. `limit` is the expiry of the token that it is created with.
fn expiry(valid_seconds: u64, limit: Option<Timestamp>, now: Timestamp) -> Result<Timestamp, OpError> {
    let valid = if valid_seconds == 0 { DEFAULT_VALIDITY } else { Duration::from_secs(valid_seconds) };
    if valid > MAX_VALIDITY {
        return Err(invalid("valid_seconds", "a token is valid for up to 365 days"));
    }
    match limit.filter(|limit| *limit < now.after(valid)) {
        None => Ok(now.after(valid)),
        Some(limit) if valid_seconds == 0 => Ok(limit),
        Some(limit) => Err(invalid(
            "valid_seconds",
            format!("the new token would outlive the token of this call, which expires at {limit}"),
        )),
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn a_token_has_a_default_and_a_maximum_validity_and_does_not_outlive_its_parent() {
        const DAY: u64 = 86_400;
        let day = |days: u64| Timestamp::from_micros(days * DAY * 1_000_000);
        for (seconds, limit, end) in [
            (0, None, Some(31)),
            (365 * DAY, None, Some(366)),
            (365 * DAY + 1, None, None),
            (u64::MAX, None, None),
            (0, Some(5), Some(5)),
            (0, Some(90), Some(31)),
            (4 * DAY, Some(5), Some(5)),
            (4 * DAY + 1, Some(5), None),
        ] {
            assert_eq!(expiry(seconds, limit.map(day), day(1)).ok(), end.map(day), "{seconds} {limit:?}");
        }
    }
}
