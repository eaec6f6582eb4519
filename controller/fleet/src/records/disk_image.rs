//! The URL of a tenant's disk image, which can hold credentials.

use std::net::IpAddr;

use url::{Host, Url};

/// What stands for credentials, a query, and parts of a path.
const MASK: &str = "***";
/// Limit for a URL, in bytes. Signed ones can have a few thousand.
const MAX_BYTES: usize = 8 << 10;
/// Longest extension of a file's name, as in `.qcow2`.
const MAX_EXTENSION_BYTES: usize = 5;
/// Shorter parts of a URL, such as `v1`, are not masked where they stand alone in a text.
const MIN_SECRET_BYTES: usize = 8;

/// Where an image is downloaded from. Neither `Debug` nor `Display`, so that it cannot be logged.
#[derive(Clone, PartialEq, Eq)]
pub struct ImageUrl(Url);

impl ImageUrl {
    /// Parses a URL that a host can download from.
    ///
    /// # Errors
    /// Why it is invalid, without any part of it.
    pub fn parse(text: &str) -> Result<Self, String> {
        if text.len() > MAX_BYTES {
            return Err(format!("is longer than {MAX_BYTES} bytes"));
        }
        let url = match Url::parse(text) {
            Ok(url) if matches!(url.scheme(), "http" | "https") => url,
            Ok(_) | Err(url::ParseError::RelativeUrlWithoutBase) => {
                return Err("must start with http:// or https://, because the host downloads the image".to_owned());
            }
            Err(error) => return Err(format!("is not a valid URL: {error}")),
        };
        // Escapes can make it three times as long, and the stored form has to be valid too.
        if url.as_str().len() > MAX_BYTES {
            return Err(format!("is longer than {MAX_BYTES} bytes once its special characters are escaped"));
        }
        if url.username() == MASK || url.query() == Some(MASK) || url.path().split('/').any(|part| part == MASK) {
            return Err(format!("has `{MASK}` in place of its credentials: give the whole URL"));
        }
        Ok(Self(url))
    }

    /// The whole URL, with its credentials.
    #[must_use]
    pub fn expose(&self) -> &str {
        self.0.as_str()
    }

    /// A URL as tenants and operators see it: without credentials and query. All of an invalid one is masked.
    #[must_use]
    pub fn masked(text: &str) -> String {
        Self::parse(text).map_or_else(|_| MASK.to_owned(), |Self(url)| shown(&url, url.path()))
    }

    /// A URL as anybody may see it: its server and its file's name, since a path can be a secret too. It may have been
    /// masked before.
    #[must_use]
    pub fn outline(text: &str) -> String {
        let url = Url::parse(text).ok().filter(|url| matches!(url.scheme(), "http" | "https"));
        url.map_or_else(|| MASK.to_owned(), |url| shown(&url, &outline_of_path(url.path())))
    }

    /// A text without what [`Self::outline`] masks of this URL.
    #[must_use]
    pub fn redact(&self, text: &str) -> String {
        let (path, outline) = (self.0.path(), outline_of_path(self.0.path()));
        let text = text.replace(self.expose(), &Self::outline(self.expose())).replace(path, &outline);
        let parts = path.split(['/', ';']).filter(|part| !outline.ends_with(part)).chain([self.0.username()]);
        let parts = parts.filter(|part| part.len() >= MIN_SECRET_BYTES);
        let secrets = [self.0.password(), self.0.query()].into_iter().flatten().chain(parts);
        secrets.filter(|secret| !secret.is_empty()).fold(text, |text, secret| text.replace(secret, MASK))
    }

    /// The server's address, unless the URL has a name.
    #[must_use]
    pub fn address(&self) -> Option<IpAddr> {
        match self.0.host()? {
            Host::Domain(_) => None,
            Host::Ipv4(address) => Some(address.into()),
            Host::Ipv6(address) => Some(address.into()),
        }
    }

    /// The server's port.
    #[must_use]
    pub fn port(&self) -> u16 {
        self.0.port_or_known_default().unwrap_or(80)
    }
}

fn shown(url: &Url, path: &str) -> String {
    let has_login = !url.username().is_empty() || url.password().is_some();
    let login = if has_login { format!("{MASK}@") } else { String::new() };
    let query = url.query().map(|_| format!("?{MASK}")).unwrap_or_default();
    format!("{}://{login}{}{path}{query}", url.scheme(), &url[url::Position::BeforeHost..url::Position::AfterPort])
}

/// A path without its folders, and without its last part unless that looks like a file's name.
fn outline_of_path(path: &str) -> String {
    let (folders, name) = path.rsplit_once('/').unwrap_or_default();
    let is_name = name.bytes().all(|byte| byte.is_ascii_alphanumeric() || b"._-+~".contains(&byte))
        && name.rsplit('.').next().is_some_and(|extension| extension.len() <= MAX_EXTENSION_BYTES);
    match (is_name, folders) {
        (false, _) => format!("/{MASK}"),
        (true, "") => format!("/{name}"),
        (true, _) => format!("/{MASK}/{name}"),
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn credentials_of_an_image_url_are_never_shown() {
        for (url, shown) in [
            ("http://example.com:81/a.qcow2", "http://example.com:81/a.qcow2"),
            ("https://me:s3cret@example.com/a.raw#s3cret", "https://***@example.com/a.raw"),
            ("https://s3cret@[2001:db8::1]/a?sig=s3cret", "https://***@[2001:db8::1]/a?***"),
            ("https://me:s3cret/x@example.com/a", "***"),
        ] {
            assert_eq!(ImageUrl::masked(url), shown);
        }
        for url in ["ftp://me:s3cret@example.com/a", "s3cret.qcow2", "http://me:s3cret@/a", "http://***@s3cret/a"] {
            assert!(!ImageUrl::parse(url).err().unwrap().contains("s3cret"), "{url}");
        }
        let url = ImageUrl::parse("https://me:s3cret@example.com/a?sig=abc").unwrap();
        assert_eq!(url.redact("403 for /a?sig=abc as me:s3cret"), "403 for /a?*** as me:***");
    }
}
