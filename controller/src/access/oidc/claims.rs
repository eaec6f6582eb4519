//! Maps the claims of a verified token to a role. Pure.

use std::time::Duration;

use app::ops::Role;
use fleet::config::Oidc;
use serde_json::Value;
use tonic::Status;

/// Longest name of a caller or a tenant that is kept, in characters.
const MAX_NAME_CHARS: usize = 200;

/// What a token has proved.
#[derive(Debug)]
pub(crate) struct SignIn {
    /// For audit events and logs. The prefix keeps it apart from the names of certificates and API tokens.
    pub(crate) name: String,
    pub(crate) role: Role,
    /// Since 1970.
    pub(crate) end: Duration,
    /// The id of the issuer's key.
    pub(super) key: Option<String>,
}

/// A claim by its name, which can be a URL with dots in it, or else by its path.
fn claim<'a>(claims: &'a Value, name: &str) -> Option<&'a Value> {
    claims.get(name).or_else(|| name.split('.').try_fold(claims, |object, key| object.get(key)))
}

fn texts<'a>(claims: &'a Value, name: &str) -> Vec<&'a str> {
    match claim(claims, name) {
        Some(Value::Array(all)) => all.iter().filter_map(Value::as_str).collect(),
        Some(Value::String(one)) => vec![one],
        _ => Vec::new(),
    }
}

impl SignIn {
    /// A caller with several roles gets the one that may do most.
    pub(super) fn of(settings: &Oidc, claims: &Value, key: Option<String>) -> Result<Self, Status> {
        let groups = texts(claims, &settings.roles_claim);
        let is_in = |list: &[String]| list.iter().any(|group| groups.contains(&group.as_str()));
        let role = if is_in(&settings.operators) {
            Role::Operator
        } else if is_in(&settings.viewers) {
            Role::Viewer
        } else if !is_in(&settings.tenants) {
            return Err(Status::permission_denied(format!(
                "the token's claim `{}` gives no role here",
                settings.roles_claim
            )));
        } else {
            match texts(claims, &settings.tenant_claim)[..] {
                [tenant] if (1..=MAX_NAME_CHARS).contains(&tenant.chars().count()) => Role::OfTenant(tenant.into()),
                _ => {
                    return Err(Status::permission_denied(format!(
                        "the token's claim `{}` has to name one tenant",
                        settings.tenant_claim
                    )));
                }
            }
        };
        let name = [settings.name_claim.as_str(), "sub"].into_iter().find_map(|name| claim(claims, name)?.as_str());
        let name = types::one_line(&types::first_chars(name.unwrap_or_default(), MAX_NAME_CHARS));
        let end = claims["exp"].as_f64().and_then(|end| Duration::try_from_secs_f64(end).ok()).unwrap_or_default();
        Ok(Self { name: format!("oidc:{name}"), role, end, key })
    }
}

#[cfg(test)]
mod tests {
    use serde_json::json;

    use super::*;

    #[test]
    fn groups_give_the_role_and_a_tenant_needs_one_name() {
        let text = "[oidc]\nissuer = 'https://id.example'\naudience = 'site'\nroles_claim = 'realm.roles'\n\
                    operators = ['ops']\nviewers = ['noc']\ntenants = ['customers']";
        let settings = fleet::Config::parse("c", text).unwrap().oidc.unwrap();
        let acme = Some(Role::OfTenant("acme".into()));
        for (claims, role) in [
            (json!({ "realm": { "roles": ["customers", "ops"] } }), Some(Role::Operator)),
            (json!({ "realm.roles": "noc" }), Some(Role::Viewer)),
            (json!({ "realm": { "roles": ["customers"] }, "tenant": "acme" }), acme.clone()),
            (json!({ "realm": { "roles": ["customers"] }, "tenant": ["acme"] }), acme),
            (json!({ "realm": { "roles": ["customers"] }, "tenant": ["acme", "globex"] }), None),
            (json!({ "realm": { "roles": ["customers"] }, "tenant": "" }), None),
            (json!({ "realm": { "roles": ["customers"] } }), None),
            (json!({ "realm": { "roles": "former ops" } }), None),
            (json!({ "roles": ["ops"], "tenant": "acme" }), None),
        ] {
            assert_eq!(SignIn::of(&settings, &claims, None).ok().map(|one| one.role), role, "{claims}");
        }
    }
}
