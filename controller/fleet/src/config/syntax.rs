//! Parses TOML. Errors have line, key and cause, but never quote the line: it may have a password.

use serde::de::DeserializeOwned;
use toml::de::{Deserializer, Error};
use types::{did_you_mean, plain_spaces, typographic_hint};

pub(super) fn parse<T: DeserializeOwned>(text: &str) -> Result<T, String> {
    let repaired = Deserializer::parse(text).is_err().then(|| plain_spaces(text));
    let text = repaired.as_deref().unwrap_or(text);
    let file = Deserializer::parse(text).map_err(|error| {
        let line = line_of(&error, text).and_then(|line| text.lines().nth(line - 1)).unwrap_or_default();
        let hint = typographic_hint(line).map(|hint| format!("; {hint}")).unwrap_or_default();
        at_line(&error, text, &format!("{}{}{hint}", error.message(), masked_url(line).unwrap_or_default()))
    })?;
    serde_path_to_error::deserialize(file).map_err(|error| {
        let (key, message) = (error.path().to_string(), error.inner().message());
        let cause = unknown_key(message).unwrap_or_else(|| with_range(message));
        at_line(error.inner(), text, &format!("{key}: {cause}"))
    })
}

/// Names the URL with credentials that a line has, by its scheme alone.
fn masked_url(line: &str) -> Option<String> {
    let (before, _) = line.split_once("://").filter(|(_, rest)| rest.contains('@'))?;
    let scheme = before.rsplit(|letter: char| !letter.is_ascii_alphabetic()).next()?;
    Some(format!(" in the line with {scheme}://***@…"))
}

fn line_of(error: &Error, text: &str) -> Option<usize> {
    Some(text.get(..error.span()?.start)?.split('\n').count())
}

fn at_line(error: &Error, text: &str, cause: &str) -> String {
    line_of(error, text).map_or_else(|| cause.to_owned(), |line| format!("line {line}: {cause}"))
}

/// The cause for an unknown key, from serde's message: "unknown field `x`, expected one of `a`, `b`".
fn unknown_key(message: &str) -> Option<String> {
    let (name, known) = message.strip_prefix("unknown field `")?.split_once('`')?;
    let known: Vec<&str> = known.split('`').skip(1).step_by(2).collect();
    Some(format!("unknown key{}", did_you_mean(name, &known)))
}

/// Puts the range of a number in place of the type of Rust that serde names.
fn with_range(message: &str) -> String {
    let Some((found, expected)) = message.rsplit_once(", expected ") else { return message.to_owned() };
    let (least, kind) = expected.strip_prefix("a nonzero ").map_or((0, expected), |kind| (1, kind));
    let most = match kind {
        "u8" => u32::from(u8::MAX),
        "u16" => u32::from(u16::MAX),
        "u32" => u32::MAX,
        _ => return message.to_owned(),
    };
    format!("{found}, expected a whole number from {least} to {most}")
}

#[cfg(test)]
mod tests {
    use crate::Config;

    #[test]
    fn a_number_that_is_too_large_is_told_its_limit() {
        for (line, range) in [("max_tokens = 1000", "from 0 to 255"), ("max_token_days = 0", "from 1 to 65535")] {
            let refusal = Config::parse("c.toml", &format!("[tenants]\n{line}")).unwrap_err().to_string();
            assert!(refusal.ends_with(range), "{refusal}");
        }
    }
}
