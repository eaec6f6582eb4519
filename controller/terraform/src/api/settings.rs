//! Reads the block `provider "rackgate"`, and the environment for what it leaves out.

use std::{fs, net::IpAddr, time::Duration};

use reqwest::{Certificate, Url, header::HeaderValue};
use serde_json::Value as Json;

use crate::{
    error::{Error, Result},
    object::Object,
    schema::{
        Attribute,
        Mode::Optional,
        Type::{Number, Text},
    },
};

const DEFAULT_TIMEOUT: Duration = Duration::from_hours(1);
const MAX_TIMEOUT_SECONDS: u64 = 86_400;

pub(crate) const SETTINGS: &[Attribute] = &[
    Attribute::new("endpoint", Text, Optional, "The controller's URL; by default RACKGATE_ENDPOINT."),
    Attribute::new("token", Text, Optional, "A tenant's token; by default RACKGATE_TOKEN.").sensitive(),
    Attribute::new("ca_file", Text, Optional, "A PEM file with the site's CA; by default RACKGATE_CA_FILE."),
    Attribute::new("timeout_seconds", Number, Optional, "The limit of each wait; by default an hour."),
];

#[derive(Debug)]
pub(crate) struct Settings {
    pub(super) endpoint: Url,
    /// It is marked as sensitive, so `Debug` does not show it.
    pub(super) authorization: HeaderValue,
    /// If there are none, the system's authorities are trusted.
    pub(super) authorities: Vec<Certificate>,
    pub(super) timeout: Duration,
}

impl Settings {
    pub(crate) fn read(config: &Object, environment: impl Fn(&str) -> Option<String>) -> Result<Self> {
        if let Some(unknown) = SETTINGS.iter().find(|setting| config.is_unknown(setting.name)) {
            return Err(Error::invalid(unknown.name, "must be known when the plan is made"));
        }
        let variable = |name: &str| format!("RACKGATE_{}", name.to_uppercase());
        let optional = |name| match config.get(name).as_str() {
            Some(given) => given.to_owned(),
            None => environment(&variable(name)).unwrap_or_default(),
        };
        let required = |name| match optional(name).trim() {
            "" => Err(Error::invalid(
                name,
                format!("is missing: set it in the provider's block, or set {}", variable(name)),
            )),
            given => Ok(given.to_owned()),
        };
        Ok(Self {
            endpoint: parse_endpoint(&required("endpoint")?)?,
            authorization: parse_token(&required("token")?)?,
            authorities: read_authorities(&optional("ca_file"))?,
            timeout: parse_timeout(config.get("timeout_seconds"))?,
        })
    }
}

fn parse_endpoint(text: &str) -> Result<Url> {
    let malformed = || Error::invalid("endpoint", "must be a URL such as https://controller.example:1079");
    let mut url = Url::parse(text).map_err(|_| malformed())?;
    match url.scheme() {
        "https" => {}
        "http" if is_loopback(&url) => {}
        "http" => return Err(Error::invalid("endpoint", "must begin with https://, or others could read the token")),
        _ => return Err(malformed()),
    }
    if !url.username().is_empty() || url.password().is_some() || url.query().is_some() {
        return Err(Error::invalid("endpoint", "must have neither credentials nor a query"));
    }
    let path = format!("{}/api/v1", url.path().trim_end_matches('/').trim_end_matches("/api/v1"));
    url.set_path(&path);
    Ok(url)
}

pub(super) fn is_loopback(url: &Url) -> bool {
    let host = url.host_str().unwrap_or_default().trim_matches(['[', ']']);
    host == "localhost" || host.parse::<IpAddr>().is_ok_and(|address| address.is_loopback())
}

fn parse_token(token: &str) -> Result<HeaderValue> {
    let header = HeaderValue::try_from(format!("Bearer {token}"));
    let mut header = header.map_err(|_| Error::invalid("token", "must be one line without control characters"))?;
    header.set_sensitive(true);
    Ok(header)
}

fn read_authorities(path: &str) -> Result<Vec<Certificate>> {
    if path.is_empty() {
        return Ok(Vec::new());
    }
    let pem = fs::read(path).map_err(|error| Error::invalid("ca_file", format!("cannot be read: {error}")))?;
    match Certificate::from_pem_bundle(&pem) {
        Ok(authorities) if !authorities.is_empty() => Ok(authorities),
        _ => Err(Error::invalid("ca_file", "has no certificate in PEM")),
    }
}

fn parse_timeout(seconds: &Json) -> Result<Duration> {
    if seconds.is_null() {
        return Ok(DEFAULT_TIMEOUT);
    }
    match seconds.as_u64() {
        Some(seconds @ 1..=MAX_TIMEOUT_SECONDS) => Ok(Duration::from_secs(seconds)),
        _ => Err(Error::invalid("timeout_seconds", format!("must be a whole number from 1 to {MAX_TIMEOUT_SECONDS}"))),
    }
}

#[cfg(test)]
mod tests {
    use serde_json::json;

    use super::*;

    fn read(config: Json) -> Result<Settings> {
        Settings::read(&config.into(), |variable| match variable {
            "RACKGATE_ENDPOINT" => Some("https://site.example".to_owned()),
            "RACKGATE_TOKEN" => Some("secret\n".to_owned()),
            _ => None,
        })
    }

    #[test]
    fn the_block_comes_before_the_environment() {
        for endpoint in ["http://[::1]:1079", "http://[::1]:1079/", "http://[::1]:1079/api/v1/"] {
            let settings = read(json!({"endpoint": endpoint})).unwrap();
            assert_eq!(settings.endpoint.as_str(), "http://[::1]:1079/api/v1");
            assert_eq!(settings.authorization, "Bearer secret");
            assert!(!format!("{settings:?}").contains("secret"));
        }
    }

    #[test]
    fn a_wrong_setting_is_named_but_not_quoted() {
        for (config, expected) in [
            (json!({"endpoint": "http://site.example"}), "`endpoint` must begin with https"),
            (json!({"endpoint": "site.example:1079"}), "`endpoint` must be a URL"),
            (json!({"endpoint": "https://ada:secret@site.example"}), "`endpoint` must have neither"),
            (json!({"token": ""}), "`token` is missing"),
            (json!({"token": "secret\nsecret"}), "`token` must be one line"),
            (json!({"ca_file": "Cargo.toml"}), "`ca_file` has no certificate"),
            (json!({"timeout_seconds": 0}), "`timeout_seconds` must be"),
        ] {
            let message = read(config).unwrap_err().to_string();
            assert!(message.starts_with(expected) && !message.contains("secret"), "{message}");
        }
    }
}
