//! The table `[oidc]` of the configuration.

use std::path::PathBuf;

use serde::Deserialize;

/// The issuer whose tokens sign people and programs in, and the roles that their claims give.
#[derive(Debug, Clone, PartialEq, Eq, Deserialize)]
#[serde(deny_unknown_fields)]
#[non_exhaustive]
pub struct Oidc {
    /// The issuer's URL, exactly as in the claim `iss`. It needs `https://`, except on loopback.
    pub issuer: String,
    /// What the claim `aud` has to contain.
    pub audience: String,
    /// CA of the issuer's certificate; the system's CAs if absent.
    pub ca: Option<PathBuf>,
    /// The claim with a caller's groups or roles. Dots lead into objects, as in `realm_access.roles`.
    #[serde(default = "default_roles_claim")]
    pub roles_claim: String,
    /// The claim with the name of a caller's tenant.
    #[serde(default = "default_tenant_claim")]
    pub tenant_claim: String,
    /// The claim that names a caller in audit events; `sub` if a token lacks it.
    #[serde(default = "default_name_claim")]
    pub name_claim: String,
    /// Values of `roles_claim` that make an operator.
    #[serde(default)]
    pub operators: Vec<String>,
    /// Those that make a viewer.
    #[serde(default)]
    pub viewers: Vec<String>,
    /// Those that bind a caller to the tenant of `tenant_claim`.
    #[serde(default)]
    pub tenants: Vec<String>,
}

fn default_roles_claim() -> String {
    "groups".to_owned()
}

fn default_tenant_claim() -> String {
    "tenant".to_owned()
}

fn default_name_claim() -> String {
    "sub".to_owned()
}

impl Oidc {
    /// Whether nobody on the network can change what is read from a URL.
    #[must_use]
    pub fn is_protected(address: &str) -> bool {
        url::Url::parse(address).is_ok_and(|url| match (url.scheme(), url.host()) {
            ("https", _) | ("http", Some(url::Host::Domain("localhost"))) => true,
            ("http", Some(url::Host::Ipv4(address))) => address.is_loopback(),
            ("http", Some(url::Host::Ipv6(address))) => address.is_loopback(),
            _ => false,
        })
    }

    /// The first setting with which nobody could sign in, or the wrong people.
    pub(super) fn fault(&self) -> Option<String> {
        let groups = Vec::from_iter([&self.operators, &self.viewers, &self.tenants].into_iter().flatten());
        let twice = groups.iter().enumerate().find(|(at, group)| groups[..*at].contains(group));
        if !Self::is_protected(&self.issuer) {
            Some("oidc.issuer: needs a URL with https://, or with http:// on loopback".to_owned())
        } else if self.audience.trim().is_empty() {
            Some("oidc.audience: is empty".to_owned())
        } else if groups.is_empty() || groups.iter().any(|group| group.is_empty()) {
            Some("oidc: needs a group in `operators`, `viewers` or `tenants`, and none may be empty".to_owned())
        } else {
            twice.map(|(_, group)| format!("oidc: the group `{}` is given twice", group.escape_debug()))
        }
    }
}

#[cfg(test)]
mod tests {
    use crate::Config;

    #[test]
    fn settings_that_admit_nobody_or_the_wrong_people_are_refused() {
        for (issuer, groups, fault) in [
            ("https://id.example", "viewers = ['a']", None),
            ("http://[::1]:8080/realm", "viewers = ['a']", None),
            ("http://id.example", "viewers = ['a']", Some("needs a URL with https://")),
            ("http://127.0.0.1@id.example", "viewers = ['a']", Some("needs a URL with https://")),
            ("https://id.example", "", Some("needs a group")),
            ("https://id.example", "operators = ['a']\ntenants = ['a']", Some("`a` is given twice")),
        ] {
            let error = Config::parse("c", &format!("[oidc]\nissuer = '{issuer}'\naudience = 'site'\n{groups}")).err();
            assert_eq!(
                error.map(|error| error.to_string().contains(fault.unwrap())),
                fault.map(|_| true),
                "{issuer} {groups}"
            );
        }
    }
}
