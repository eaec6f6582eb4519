//! The URL of a tenant's disk image, which can hold credentials.

use std::net::IpAddr;

use url::{Host, Url};

/// What stands for credentials and for a query.
const MASK: &str = "***";
/// Limit for a URL, in bytes. Signed ones can have a few thousand.
const MAX_BYTES: usize = 8 << 10;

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
        if url.username() == MASK || url.query() == Some(MASK) {
            return Err(format!("has `{MASK}` in place of its credentials: give the whole URL"));
        }
        Ok(Self(url))
    }

    /// The whole URL, with its credentials.
    #[must_use]
    pub fn expose(&self) -> &str {
        self.0.as_str()
    }

    /// A URL as it may be shown: without credentials and query. All of an invalid one is masked.
    #[must_use]
    pub fn masked(text: &str) -> String {
        let Ok(Self(url)) = Self::parse(text) else { return MASK.to_owned() };
        let has_login = !url.username().is_empty() || url.password().is_some();
        let login = if has_login { format!("{MASK}@") } else { String::new() };
        let query = url.query().map(|_| format!("?{MASK}")).unwrap_or_default();
        format!("{}://{login}{}{query}", url.scheme(), &url[url::Position::BeforeHost..url::Position::AfterPath])
    }

    /// A text without this URL's password and query.
    #[must_use]
    pub fn redact(&self, text: &str) -> String {
        let text = text.replace(self.expose(), &Self::masked(self.expose()));
        let secrets = [self.0.password(), self.0.query()].into_iter().flatten();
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
