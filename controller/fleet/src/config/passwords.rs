//! Detects and masks passwords in database URLs, for output and logs.

/// Masks everything between `://` and `@` of URLs in a text, and passwords in their parameters.
pub fn without_passwords(text: &str) -> String {
    let word = |word: &str| {
        let word = match (word.split_once("://"), word.rsplit_once('@')) {
            (Some((scheme, _)), Some((_, host))) => format!("{scheme}://***@{host}"),
            _ => word.to_owned(),
        };
        match word.split_once("password=") {
            Some((before, _)) if before.contains("://") => format!("{before}password=***"),
            _ => word,
        }
    };
    text.split(' ').map(word).collect::<Vec<_>>().join(" ")
}

/// Whether a database URL contains a password.
#[must_use]
pub fn has_password(url: &str) -> bool {
    let user = url.split_once("://").and_then(|(_, rest)| rest.rsplit_once('@')).map(|(user, _)| user);
    user.is_some_and(|user| user.contains(':')) || url.contains("password=")
}
