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
        let cause = unknown_key(message).unwrap_or_else(|| message.to_owned());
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
