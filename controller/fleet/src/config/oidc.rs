//! The table `[oidc]` of the configuration.

use std::path::{Path, PathBuf};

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
    /// Lets operators and viewers sign in to the web UI at this issuer; they need `sitectl ui login` if absent.
    pub ui: Option<OidcClient>,
}

/// The web UI as a client of the issuer.
#[derive(Debug, Clone, PartialEq, Eq, Deserialize)]
#[serde(deny_unknown_fields)]
#[non_exhaustive]
pub struct OidcClient {
    /// The address at which browsers reach the web UI, such as `https://controller.example.net:1081`. The issuer has to
    /// allow this address, followed by `/signed-in`, as the client's redirect URI.
    pub url: String,
    /// The id under which the issuer knows the web UI.
    pub client_id: String,
    /// File with the client's secret; the client is a public one if absent.
    pub client_secret_file: Option<PathBuf>,
    /// The scopes that the UI asks for beside `openid`. They have to put `roles_claim` into the ID token.
    #[serde(default)]
    pub scopes: Vec<String>,
}

impl OidcClient {
    /// Returns the first setting with which nobody could sign in.
    fn fault(&self) -> Option<&'static str> {
        let is_origin = url::Url::parse(&self.url).is_ok_and(|url| {
            let origin = url.origin().ascii_serialization();
            url.scheme() == "https" && url.as_str().strip_prefix(&origin) == Some("/")
        });
        let is_scope = |scope: &String| !scope.is_empty() && scope.bytes().all(|byte| byte.is_ascii_graphic());
        if !is_origin || !self.url.bytes().all(|byte| byte.is_ascii_graphic()) {
            Some("oidc.ui.url: needs https://, a host and perhaps a port, and no path")
        } else if self.client_id.trim().is_empty() {
            Some("oidc.ui.client_id: is empty")
        } else if !self.scopes.iter().all(is_scope) {
            Some("oidc.ui.scopes: each item has to be one word")
        } else {
            None
        }
    }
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

    /// Makes its relative paths relative to the directory of the settings.
    pub(super) fn resolve_paths(&mut self, base: &Path) {
        let secret = self.ui.as_mut().and_then(|client| client.client_secret_file.as_mut());
        for file in [self.ca.as_mut(), secret].into_iter().flatten() {
            *file = base.join(&*file);
        }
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
        } else if self.ui.is_some() && self.operators.is_empty() && self.viewers.is_empty() {
            Some("oidc.ui: needs a group in `operators` or `viewers`, since tenants cannot use the web UI".to_owned())
        } else if let Some(fault) = self.ui.as_ref().and_then(OidcClient::fault) {
            Some(fault.to_owned())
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

    #[test]
    fn the_web_ui_needs_an_origin_and_somebody_who_may_see_it() {
        for (role, url, scopes, fault) in [
            ("viewers", "https://ui.example:1081", "['groups']", None),
            ("operators", "https://ui.example/", "[]", None),
            ("tenants", "https://ui.example", "[]", Some("tenants cannot use the web UI")),
            ("viewers", "http://ui.example", "[]", Some("oidc.ui.url")),
            ("viewers", "https://ui.example/signed-in", "[]", Some("oidc.ui.url")),
            ("viewers", "https://me@ui.example", "[]", Some("oidc.ui.url")),
            ("viewers", "https://ui.example ", "[]", Some("oidc.ui.url")),
            ("viewers", "https://ui.example", "['email groups']", Some("oidc.ui.scopes")),
        ] {
            let text = format!(
                "[oidc]\nissuer = 'https://id.example'\naudience = 'site'\n{role} = ['a']\n\
                 [oidc.ui]\nurl = '{url}'\nclient_id = 'ui'\nscopes = {scopes}"
            );
            let error = Config::parse("c", &text).err().map(|error| error.to_string());
            assert_eq!(error.is_some(), fault.is_some(), "{url}: {error:?}");
            assert!(error.unwrap_or_default().contains(fault.unwrap_or_default()), "{url}");
        }
    }
}
