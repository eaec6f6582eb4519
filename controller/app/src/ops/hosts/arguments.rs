//! Checks the kind and the arguments of requests and events.

use std::{
    collections::{BTreeMap, HashMap},
    fmt::Display,
    str::FromStr,
};

use crate::{facts::Signature, ops::error::OpError};

/// Limits for the arguments of a request or event, and for one of them in bytes.
const MAX_ARGUMENTS: usize = 32;

const MAX_ARGUMENT_BYTES: usize = 4_096;

/// The kind of this name, with the arguments that it can have.
pub(super) fn signature_of<K: FromStr + PartialEq + Copy + Display>(
    what: &str,
    name: &str,
    all: &[Signature<K>],
) -> Result<Signature<K>, OpError> {
    let kind = name.parse().ok();
    all.iter().find(|known| Some(known.kind) == kind).copied().ok_or_else(|| {
        let short = types::excerpt(name);
        let names: Vec<String> = all.iter().map(|known| known.kind.to_string()).collect();
        let names: Vec<&str> = names.iter().map(String::as_str).collect();
        OpError::InvalidArgument(format!(
            "there is no {what} `{}`{}",
            short.escape_default(),
            types::did_you_mean(&short, &names)
        ))
    })
}

pub(super) fn check_arguments(arguments: HashMap<String, String>) -> Result<BTreeMap<String, String>, OpError> {
    if arguments.len() > MAX_ARGUMENTS {
        return Err(OpError::InvalidArgument(format!("arguments: more than {MAX_ARGUMENTS}")));
    }
    let long = |(name, value): (&String, &String)| name.len().max(value.len()) > MAX_ARGUMENT_BYTES;
    if arguments.iter().any(long) {
        return Err(OpError::InvalidArgument(format!("arguments: one is longer than {MAX_ARGUMENT_BYTES} bytes")));
    }
    Ok(arguments.into_iter().collect())
}
