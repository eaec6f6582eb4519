//! `sitectl token`: API tokens for people and scripts that have no certificate.

use std::time::{Duration, SystemTime};

use clap::builder::PossibleValuesParser;
use fleet::TokenRole;
use proto::{
    site::{ApiToken, ApiTokenRef, ConfirmApiTokensRequest, CreateApiTokenRequest, ListApiTokensRequest},
    tenants::TenantRef,
};

use crate::{
    connect::Controller,
    events::duration,
    failure::Failure,
    filter::TenantFilter,
    output::{Format, Listing, ago, clock},
};

#[derive(clap::Subcommand)]
pub(crate) enum TokenCommand {
    /// Creates a token, and prints its secret, which is not shown again
    #[command(after_help = "Example:\n  sitectl token create inventory --role viewer --for 90d > token")]
    Create {
        /// Its name; audit events show it as `token:NAME`
        name: String,
        /// What its holder may do; for a tenant it is `tenant` by default, or `viewer`, which only reads
        #[arg(long, value_parser = PossibleValuesParser::new(TokenRole::ALL.map(TokenRole::name)))]
        role: Option<String>,
        /// For a service: an action whose work orders it may take, e.g. `dpf.*`; can be repeated
        #[arg(long = "action", value_name = "ACTION", required_if_eq("role", "service"))]
        actions: Vec<String>,
        /// The only tenant that it acts for and sees
        #[arg(long, value_parser = clap::builder::NonEmptyStringValueParser::new())]
        tenant: Option<String>,
        /// How long it is valid, up to 365d; 30d by default
        #[arg(long = "for", value_name = "TIME", value_parser = duration)]
        valid: Option<Duration>,
        /// For a tenant: the new token can create tokens that expire after it, and so can replace itself
        #[arg(long)]
        renewable: bool,
    },
    /// Lists the tokens, with their expiry and last use
    #[command(after_help = "Example:\n  sitectl token list --tenant acme")]
    List(TenantFilter),
    /// Shows one token, without its secret
    #[command(after_help = "Example:\n  sitectl token show inventory")]
    Show {
        /// Its name
        name: String,
    },
    /// Lets tokens work again that a start on an older copy of the database has suspended; needs a certificate
    #[command(after_help = "Example:\n  sitectl token confirm inventory")]
    Confirm {
        /// Their names
        #[arg(required_unless_present = "all")]
        names: Vec<String>,
        /// Confirms all but those that tenants manage; first revoke those that were revoked after the copy was made
        #[arg(long, conflicts_with = "names")]
        all: bool,
    },
    /// Revokes a token at once, and the tokens that were created with it
    #[command(alias = "revoke")]
    #[command(after_help = "Example:\n  sitectl token delete inventory")]
    Delete {
        /// Its name
        name: String,
        /// For a tenant: also revokes a token that the one in use came from, and with it the one in use
        #[arg(long)]
        force: bool,
    },
}

pub(crate) async fn run(command: TokenCommand, mut controller: Controller, format: Format) -> Result<String, Failure> {
    let failure = controller.failure();
    match command {
        TokenCommand::Create { name, role, actions, tenant, valid, renewable } => {
            // Without this check, an operator who forgets the role would get a token that acts for all tenants.
            if role.is_none() && tenant.is_none() {
                let caller = controller.site.get_caller(()).await.map_err(&failure)?.into_inner();
                if caller.tenant.is_empty() {
                    return Err(Failure::Usage("give --role, or --tenant for a tenant's token".to_owned()));
                }
            }
            let role = role.unwrap_or_else(|| TokenRole::Tenant.to_string());
            let tenant = tenant.unwrap_or_default();
            // An older controller would ignore the tenant, and create a token for all.
            if !tenant.is_empty() {
                controller
                    .site
                    .get_tenant(TenantRef { tenant: tenant.clone(), ..Default::default() })
                    .await
                    .map_err(&failure)?;
            }
            let request = CreateApiTokenRequest {
                name,
                role,
                actions,
                tenant,
                renewable,
                valid_seconds: valid.unwrap_or_default().as_secs(),
            };
            let answer = controller.site.create_api_token(request).await.map_err(failure)?.into_inner();
            format.answer(&answer, |answer| {
                // Standard output has only the secret, so that it can go to a file.
                if let Some(token) = &answer.token {
                    eprintln!(
                        "token {} is valid until {}; it is not shown again",
                        token.name,
                        clock(&token.expires_at)
                    );
                }
                answer.secret.clone()
            })
        }
        TokenCommand::List(filter) => {
            let mut answer =
                controller.site.list_api_tokens(ListApiTokensRequest::default()).await.map_err(failure)?.into_inner();
            answer.tokens.retain(|token| filter.admits(&token.tenant));
            format.list(&answer, list(&answer.tokens))
        }
        TokenCommand::Show { name } => {
            let answer = controller.site.list_api_tokens(ListApiTokensRequest::default()).await.map_err(failure)?;
            let token = answer.get_ref().tokens.iter().find(|token| token.name == name);
            let token = token.ok_or_else(|| Failure::missing("token", &name))?;
            format.answer(token, |token| list(std::slice::from_ref(token)).table())
        }
        TokenCommand::Confirm { names, all } => {
            let request = ConfirmApiTokensRequest { names, all };
            let answer = controller.site.confirm_api_tokens(request).await.map_err(&failure)?.into_inner();
            let mut left = 0;
            if all {
                let listed = controller.site.list_api_tokens(ListApiTokensRequest::default()).await.map_err(failure)?;
                left = listed.get_ref().tokens.iter().filter(|token| token.suspended && !token.expired).count();
            }
            if left > 0 {
                crate::terminal::warn(&format!(
                    "{left} of tenants' tokens stay suspended: ask the tenants which to confirm by name"
                ));
            }
            format.answer(&answer, |answer| {
                if answer.names.is_empty() && left == 0 {
                    return "none of the tokens is suspended".to_owned();
                }
                answer.names.iter().map(|name| format!("token {name} works again")).collect::<Vec<_>>().join("\n")
            })
        }
        TokenCommand::Delete { name, force } => {
            let answer =
                controller.site.revoke_api_token(ApiTokenRef { name, force }).await.map_err(failure)?.into_inner();
            format.answer(&answer, |answer| {
                answer.names.iter().map(|name| format!("token {name} is revoked")).collect::<Vec<_>>().join("\n")
            })
        }
    }
}

fn list(tokens: &[ApiToken]) -> Listing {
    Listing::new(["NAME", "ROLE", "EXPIRES", "LAST USED", "CREATED BY"], tokens.iter().map(row).collect(), "no tokens")
}

fn row(token: &ApiToken) -> [String; 5] {
    let role = match token.actions.as_slice() {
        [] if !token.tenant.is_empty() => format!("{} ({})", token.role, token.tenant),
        [] => token.role.clone(),
        actions => format!("{} ({})", token.role, actions.join(", ")),
    };
    let mut expires = clock(&token.expires_at);
    if token.expired {
        expires += " (expired)";
    } else if token.suspended {
        expires += " (suspended)";
    }
    let used =
        if token.last_used_at.is_empty() { "never".to_owned() } else { ago(&token.last_used_at, SystemTime::now()) };
    [token.name.clone(), role, expires, used, token.created_by.clone()]
}
