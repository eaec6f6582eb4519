//! Tenants renew and revoke their own API tokens, and the judge checks that no revoked token ever works again.

use std::sync::Arc;

use anyhow::Result;
use app::ops::{Caller, Role};
use fleet::ApiToken;
use proto::site::{ApiTokenRef, CreateApiTokenRequest, site_server::Site as _};
use store::TokenSecret;
use tonic::Request;

use super::calls::ask;
use crate::{clock, site::Site, violation::Check, world::tenants::Token};

/// Returns a token's record if the gatekeeper would admit it. The simulation has no listener, and so no gatekeeper.
fn admitted(site: &Site, token: &Token) -> Option<Arc<ApiToken>> {
    let store = &site.controller.store;
    let stored = store.cached_now()?.api_tokens.get(&token.hash)?;
    if stored.has_expired(clock::now()) || store.is_token_suspended(&stored) { None } else { Some(stored) }
}

/// Returns the caller for a tenant's newest token, unless that no longer works.
fn sign_in(site: &Site, tenant: &str) -> Option<Caller> {
    let stored = admitted(site, site.world.tenants.tokens.get(tenant)?.last()?)?;
    Some(Caller::new(Role::of_token(&stored), None).with_token(Some(stored)))
}

fn request_of<T>(caller: Caller, message: T) -> Request<T> {
    let mut request = Request::new(message);
    request.extensions_mut().insert(caller);
    request
}

pub(super) async fn renew(site: &mut Site, tenant: &str) -> Result<()> {
    if sign_in(site, tenant).is_none() {
        site.world.tenants.tokens.remove(tenant);
        create(site, tenant, "an operator", Caller::new(Role::Operator, None)).await?;
    }
    let Some(caller) = sign_in(site, tenant) else { return Ok(()) };
    create(site, tenant, tenant, caller).await
}

async fn create(site: &mut Site, tenant: &str, author: &str, caller: Caller) -> Result<()> {
    let name = format!("{tenant}-{}", site.world.tenants.requests);
    let request = CreateApiTokenRequest {
        name: name.clone(),
        role: "tenant".to_owned(),
        tenant: tenant.to_owned(),
        renewable: true,
        ..Default::default()
    };
    let operators = site.controller.operators.clone();
    let call = operators.create_api_token(request_of(caller, request));
    let Some(created) = ask(site, &format!("{author} creates token {name}"), call).await? else { return Ok(()) };
    let token = Token { name, hash: TokenSecret::sent(&created.secret).hash() };
    if admitted(site, &token).is_none_or(|stored| stored.tenant.as_deref() != Some(tenant)) {
        site.violation(Check::Token, &token.name, format!("the new token {} does not work for {tenant}", token.name));
    }
    site.count("tokens created");
    site.world.tenants.tokens.entry(tenant.to_owned()).or_default().push(token);
    Ok(())
}

pub(super) async fn revoke(site: &mut Site, tenant: &str, generations: usize) -> Result<()> {
    let Some(caller) = sign_in(site, tenant) else { return Ok(()) };
    let tokens = site.world.tenants.tokens.get(tenant).cloned().unwrap_or_default();
    let (kept, lost) = tokens.split_at(tokens.len().saturating_sub(generations.saturating_add(1)));
    let Some(leaked) = lost.first() else { return Ok(()) };
    let operators = site.controller.operators.clone();
    let call = operators.revoke_api_token(request_of(caller, ApiTokenRef { name: leaked.name.clone(), force: true }));
    if ask(site, &format!("{tenant} revokes token {}", leaked.name), call).await?.is_some() {
        site.count("tokens revoked");
        site.world.tenants.revoked_tokens.extend_from_slice(lost);
        site.world.tenants.tokens.insert(tenant.to_owned(), kept.to_vec());
    }
    Ok(())
}

pub(super) fn judge(site: &Site) {
    for token in &site.world.tenants.revoked_tokens {
        if admitted(site, token).is_some() {
            site.violation(Check::Token, &token.name, format!("token {} works, although it was revoked", token.name));
        }
    }
}
