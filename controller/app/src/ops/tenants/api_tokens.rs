//! Creates, lists, confirms and revokes API tokens.
//!
//! Where the site allows it, a tenant manages the tokens that are bound to it. Those that it creates are stored as
//! `NAME@TENANT`. Each has a parent, so that whoever revokes a leaked token also revokes all that came of it.

use std::time::Duration;

use fleet::{ApiToken, TokenRole};
use proto::site;
use store::{TokenSecret, Tx};
use types::Timestamp;

use super::{accounts::stored_tenant, token_lineage};
use crate::ops::{
    caller::{Caller, Permission, WorkScope},
    context::Operations,
    detailed_error::{DetailedError, field_error, invalid_field},
    error::{OpError, invalid},
    reason::Reason,
};

const DAY_SECS: u64 = 86_400;
const DEFAULT_DAYS: u64 = 30;
const MAX_DAYS: u64 = 365;
/// How long an expired token is listed at least, unless its name is used again.
const LISTED_AFTER_EXPIRY: Duration = Duration::from_secs(30 * 86_400);
/// Limit for the tokens that operators have created.
const MAX_TOKENS: usize = 1_000;
/// Limit for a tenant's expired tokens, which stay while a token that came of them is valid.
const MAX_EXPIRED_OF_TENANT: usize = 200;
const MAX_NAME_BYTES: usize = 63;
const MAX_ACTIONS: usize = 100;

impl Operations {
    /// Creates a token, and returns it with its secret. One that is created with a token is revoked with that one.
    pub async fn create_api_token_detailed(
        &self,
        caller: &Caller,
        request: site::CreateApiTokenRequest,
    ) -> Result<(ApiToken, TokenSecret), DetailedError> {
        self.require_for_tokens(caller, Permission::Operate)?;
        let secret = TokenSecret::random();
        let token = self.requested_token(caller, request, &secret)?;
        let mut tx = match caller.tenant() {
            Some(_) => self.begin(caller).await?,
            None => self.begin_even_if_paused(caller).await?,
        };
        if let Some(tenant) = &token.tenant {
            stored_tenant(&mut tx, tenant).await?;
        }
        let kept = make_way_for(&mut tx, &token)
            .await
            .map_err(|error| if error.is_because(Reason::NameTaken) { error.about("name") } else { error.into() })?;
        // It may have been revoked since this call was admitted.
        if caller.token().is_some_and(|parent| kept.iter().all(|stored| stored.hash != parent.hash)) {
            return Err(OpError::PermissionDenied("the token of this call was revoked".to_owned()).into());
        }
        self.check_token_count(&kept, &token)?;
        tx.add_api_token(&token).await?;
        let role = token.role;
        let role = token.tenant.as_ref().map_or_else(|| role.to_string(), |tenant| format!("{role} for {tenant}"));
        let what = format!("created API token {} with the role {role}, valid until {}", token.name, token.expires_at);
        tx.describe_for(token.tenant.as_deref().unwrap_or_default(), what);
        tx.commit().await?;
        Ok((shown(caller, token), secret))
    }

    /// Checks a request, and returns the token that it asks for.
    fn requested_token(
        &self,
        caller: &Caller,
        request: site::CreateApiTokenRequest,
        secret: &TokenSecret,
    ) -> Result<ApiToken, DetailedError> {
        check_token_name(&request.name)?;
        let is_for_tenant = caller.tenant().is_some() || !request.tenant.is_empty();
        let role: TokenRole = match request.role.as_str() {
            "" if is_for_tenant => TokenRole::Tenant,
            "" => return Err(invalid_field("role", "is missing")),
            name => name.parse().map_err(|error: String| invalid_field("role", error))?,
        };
        let can_be_bound = matches!(role, TokenRole::Tenant | TokenRole::Viewer);
        caller.leave_to_operators("role", !can_be_bound, "another role than `tenant` or `viewer`")?;
        check_actions(role, &request.actions)?;
        let tenant = caller.tenant_for("tenant", &request.tenant)?.map(|tenant| tenant.to_string());
        if tenant.is_some() && !can_be_bound {
            return Err(invalid_field("tenant", "is only for the roles `tenant` and `viewer`"));
        }
        if request.renewable && role == TokenRole::Viewer {
            return Err(invalid_field("renewable", "is not for a token that only reads"));
        }
        if request.renewable && tenant.is_none() {
            return Err(invalid_field("renewable", "is only for a token that is bound to a tenant"));
        }
        let parent = caller.token();
        let latest_end = parent.filter(|parent| !parent.is_renewable()).map(|parent| parent.expires_at);
        let mut actions = request.actions;
        let mut max_days = MAX_DAYS;
        if caller.tenant().is_some() {
            actions = vec![granted_action(parent, request.renewable)?.to_owned()];
            max_days = max_days.min(self.settings.max_tenant_token_days);
        }
        let now = Timestamp::now();
        Ok(ApiToken {
            name: caller.name_to_store(&request.name)?,
            hash: secret.hash(),
            role,
            actions,
            tenant,
            created_by: caller.name(),
            parent: parent.map(|parent| parent.hash.clone()),
            created_at: now,
            expires_at: expiry(request.valid_seconds, max_days, latest_end, now)?,
            last_used_at: None,
        })
    }

    /// Refuses one token too many. Tenants' own tokens do not count against the operators' limit.
    fn check_token_count(&self, stored: &[ApiToken], new: &ApiToken) -> Result<(), OpError> {
        if !new.is_created_by_tenant() {
            if stored.iter().filter(|token| !token.is_created_by_tenant()).count() >= MAX_TOKENS {
                return Err(OpError::Exhausted(format!("the site has {MAX_TOKENS} tokens: revoke some")));
            }
            return Ok(());
        }
        let own: Vec<&ApiToken> = stored.iter().filter(|token| token.tenant == new.tenant).collect();
        let expired = own.iter().filter(|token| token.has_expired(new.created_at)).count();
        let max = self.settings.max_tenant_tokens;
        if own.len() - expired >= max {
            return Err(OpError::Exhausted(format!("the tenant may have {max} valid tokens: revoke one first")));
        }
        if expired >= MAX_EXPIRED_OF_TENANT {
            let why = format!(
                "the tenant's tokens come of {expired} expired ones: get one from an operator, and revoke those"
            );
            return Err(OpError::Exhausted(why));
        }
        Ok(())
    }

    fn tenants_manage_tokens(&self) -> bool {
        self.settings.max_tenant_tokens > 0
    }

    /// Admits a tenant if the site lets tenants manage their tokens, and any other caller if it has the permission.
    fn require_for_tokens(&self, caller: &Caller, of_others: Permission) -> Result<(), OpError> {
        if caller.tenant().is_none() {
            return caller.require(of_others);
        }
        if !self.tenants_manage_tokens() {
            return Err(OpError::PermissionDenied(
                "only operators manage tokens at this site (`tenants.max_tokens`)".to_owned(),
            ));
        }
        caller.require(Permission::ManageBelongings)
    }

    /// Returns the tokens that the caller sees, by name.
    pub async fn api_tokens(&self, caller: &Caller) -> Result<Vec<ApiToken>, OpError> {
        self.require_for_tokens(caller, Permission::Read)?;
        let all = self.store.cached().await?.api_tokens.all();
        Ok(all.into_iter().filter(|token| is_seen(caller, token)).map(|token| shown(caller, token)).collect())
    }

    /// Returns true if a token's tenant can create tokens with it that expire after it.
    #[must_use]
    pub fn is_token_renewable(&self, token: &ApiToken) -> bool {
        self.tenants_manage_tokens() && token.is_renewable()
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
        if request.all {
            // An operator cannot know which of these their tenants have revoked since the copy was made.
            tokens.retain(|token| !token.is_created_by_tenant() && !self.is_token_renewable(token));
        }
        if tokens.is_empty() {
            return Ok(Vec::new());
        }
        for token in &tokens {
            tx.confirm_api_token(token).await?;
            tx.tell_tenant(token.tenant.as_deref().unwrap_or_default(), format!("confirmed API token {}", token.name));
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
    /// A tenant's token cannot revoke one that it came from.
    pub async fn revoke_api_token(&self, caller: &Caller, name: &str) -> Result<Vec<String>, OpError> {
        self.revoke(caller, name, false).await
    }

    /// Works like [`Self::revoke_api_token`], but lets a renewable token revoke one that it came from.
    pub async fn force_api_token_revocation(&self, caller: &Caller, name: &str) -> Result<Vec<String>, OpError> {
        self.revoke(caller, name, true).await
    }

    async fn revoke(&self, caller: &Caller, name: &str, is_forced: bool) -> Result<Vec<String>, OpError> {
        self.require_for_tokens(caller, Permission::Operate)?;
        // No error repeats the text: it could be a secret.
        let missing = || OpError::NotFound("there is no token with this name; see `sitectl token list`".to_owned());
        let mut tx = self.begin_urgent(caller, store::Reserve::Half).await?;
        let mut stored = tx.api_tokens().await?;
        stored.retain(|token| is_seen(caller, token));
        let named =
            caller.candidate_names(name).iter().find_map(|name| stored.iter().find(|token| token.name == *name));
        let mut names = Vec::new();
        let family = token_lineage::with_descendants(&stored, named.ok_or_else(missing)?);
        check_caller_survives(caller, &family, is_forced)?;
        for token in family {
            tx.delete_api_token(token).await?;
            tx.tell_tenant(token.tenant.as_deref().unwrap_or_default(), format!("revoked API token {}", token.name));
            names.push(token.name.as_str());
        }
        tx.describe(format!("revoked API token {}", names.join(", ")));
        tx.commit().await?;
        Ok(names.into_iter().map(|name| caller.shown(name).to_owned()).collect())
    }
}

/// Refuses a tenant's token the revocation of one that it came from, which would leave only an operator to help. The
/// `family` begins with the named token.
fn check_caller_survives(caller: &Caller, family: &[&ApiToken], is_forced: bool) -> Result<(), OpError> {
    if caller.tenant().is_none() {
        return Ok(());
    }
    let Some(own) = caller.token() else { return Ok(()) };
    if family.iter().skip(1).all(|descendant| descendant.hash != own.hash) || (is_forced && own.is_renewable()) {
        return Ok(());
    }
    let effect = "the token of this call came from that one, and would be revoked with it";
    if own.is_renewable() {
        return Err(OpError::FailedPrecondition(format!(
            "{effect}: let that one expire, or add `force` (sitectl: --force)"
        )));
    }
    Err(OpError::PermissionDenied(format!("{effect}: only a renewable token or an operator may do that")))
}

fn is_seen(caller: &Caller, token: &ApiToken) -> bool {
    caller.tenant().is_none() || caller.tenant() == token.tenant.as_deref()
}

/// Returns a token with the names that the caller knows. A tenant is told no operator's name.
fn shown(caller: &Caller, token: ApiToken) -> ApiToken {
    if caller.tenant().is_none() {
        return token;
    }
    let created_by = if token.is_created_by_tenant() { caller.shown(&token.created_by) } else { "the site" };
    ApiToken { name: token.own_name().to_owned(), created_by: created_by.to_owned(), ..token }
}

/// Returns what a tenant's new token may do with tokens, which is never more than its parent may.
fn granted_action(parent: Option<&ApiToken>, is_renewable: bool) -> Result<&'static str, DetailedError> {
    let denied = |why: &str| Err(OpError::PermissionDenied(why.to_owned()).into());
    match parent {
        // The new token would outlive the revocation of a certificate or of a person's account.
        None => denied("a tenant creates a token only with another API token: an operator creates the first"),
        Some(_) if !is_renewable => Ok(ApiToken::MAY_DELEGATE),
        Some(parent) if parent.is_renewable() => Ok(ApiToken::MAY_RENEW),
        Some(_) => {
            Err(field_error(OpError::PermissionDenied, "renewable", "the token of this call is not renewable itself"))
        }
    }
}

/// Frees the name of a new token or refuses it, deletes the tokens that are outdated, and returns the others.
async fn make_way_for(tx: &mut Tx, new: &ApiToken) -> Result<Vec<ApiToken>, OpError> {
    let now = new.created_at;
    let all = tx.api_tokens().await?;
    let needed = token_lineage::needed(&all, now);
    let mut kept = Vec::new();
    for mut stored in all {
        let is_of_same_tenant = stored.tenant == new.tenant;
        let is_namesake = stored.name == new.name || (is_of_same_tenant && stored.own_name() == new.own_name());
        let is_outdated = is_namesake
            || (is_of_same_tenant && stored.is_created_by_tenant())
            || stored.has_expired(now.before(LISTED_AFTER_EXPIRY));
        if is_outdated && !needed.contains(&stored.hash) {
            tx.delete_api_token(&stored).await?;
            continue;
        }
        if is_namesake {
            // If a tenant could reuse the name, revoking a leaked token by that name would miss its descendants.
            if !stored.has_expired(now) || new.is_created_by_tenant() {
                return Err(OpError::AlreadyExists(format!("there is a token `{}` already", stored.name))
                    .because(Reason::NameTaken));
            }
            tx.delete_api_token(&stored).await?;
            stored.name = format!("{}~{:.8}", stored.own_name(), stored.hash);
            tx.add_api_token(&stored).await?;
        }
        kept.push(stored);
    }
    Ok(kept)
}

fn check_token_name(name: &str) -> Result<(), DetailedError> {
    let is_valid = name.len() <= MAX_NAME_BYTES
        && name.starts_with(|first: char| first.is_ascii_alphanumeric())
        && name.bytes().all(|byte| byte.is_ascii_alphanumeric() || b"-_.@".contains(&byte));
    if is_valid {
        return Ok(());
    }
    let rule = format!(
        "must have 1 to {MAX_NAME_BYTES} letters, digits, `-`, `_`, `.` or `@`, and begin with a letter or digit"
    );
    Err(invalid_field("name", rule))
}

fn check_actions(role: TokenRole, actions: &[String]) -> Result<(), DetailedError> {
    match (role == TokenRole::Service, actions.len()) {
        (false, 0) => Ok(()),
        (false, _) => Err(invalid_field("actions", "are only for the role `service`")),
        (true, 1..=MAX_ACTIONS) => actions.iter().try_for_each(|pattern| {
            WorkScope::check_pattern(pattern).map_err(|fault| {
                invalid_field("actions", format!("`{:.80}` {fault}", pattern.escape_default().to_string()))
            })
        }),
        (true, _) => Err(invalid_field("actions", format!("a service needs 1 to {MAX_ACTIONS}, e.g. `dpf.*`"))),
    }
}

/// When a new token expires. `limit` is the expiry of the token that it is created with, unless that is renewable.
fn expiry(
    valid_seconds: u64,
    max_days: u64,
    limit: Option<Timestamp>,
    now: Timestamp,
) -> Result<Timestamp, DetailedError> {
    let seconds = if valid_seconds == 0 { DEFAULT_DAYS.min(max_days) * DAY_SECS } else { valid_seconds };
    let valid = Duration::from_secs(seconds);
    if seconds > max_days * DAY_SECS {
        return Err(invalid_field("valid_seconds", format!("a token is valid for up to {max_days} days")));
    }
    match limit.filter(|limit| *limit < now.after(valid)) {
        None => Ok(now.after(valid)),
        Some(limit) if valid_seconds == 0 => Ok(limit),
        Some(limit) => Err(invalid_field(
            "valid_seconds",
            format!("the new token would outlive the token of this call, which expires at {limit}"),
        )),
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    /// Returns a token that acme has created on day 100. Its hash is its name.
    fn of_acme(name: &str, parent: &str, last_day: u64) -> ApiToken {
        let day = |days: u64| Timestamp::from_micros(days * DAY_SECS * 1_000_000);
        ApiToken {
            name: format!("{name}@acme"),
            hash: name.to_owned(),
            role: TokenRole::Tenant,
            actions: vec![ApiToken::MAY_RENEW.to_owned()],
            tenant: Some("acme".to_owned()),
            created_by: String::new(),
            parent: Some(parent.to_owned()),
            created_at: day(100),
            expires_at: day(last_day),
            last_used_at: None,
        }
    }

    #[tokio::test]
    async fn neither_age_nor_a_reused_name_separates_a_token_from_its_ancestors() {
        let store = store::Store::open("sqlite::memory:").await.unwrap();
        let mut tx = crate::change::ChangeContext::new(&store, None).begin().await.unwrap();
        tx.ensure_tenant("acme", Timestamp::now()).await.unwrap();
        let leaked = of_acme("leaked", "", 1);
        for token in
            [&leaked, &of_acme("link", "leaked", 2), &of_acme("last", "link", 120), &of_acme("idle", "leaked", 99)]
        {
            tx.add_api_token(token).await.unwrap();
        }
        let by_tenant = of_acme("link", "last", 130);
        assert!(make_way_for(&mut tx, &by_tenant).await.unwrap_err().is_because(Reason::NameTaken));
        let by_operator = ApiToken { actions: Vec::new(), ..by_tenant };
        make_way_for(&mut tx, &by_operator).await.unwrap();

        let stored = tx.api_tokens().await.unwrap();
        let names =
            Vec::from_iter(token_lineage::with_descendants(&stored, &leaked).into_iter().map(ApiToken::own_name));
        assert_eq!(names, ["leaked", "link~link", "last"]);
    }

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
            assert_eq!(expiry(seconds, MAX_DAYS, limit.map(day), day(1)).ok(), end.map(day), "{seconds} {limit:?}");
        }
    }
}
