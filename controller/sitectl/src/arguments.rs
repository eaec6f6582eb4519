//! Parsers of values that several commands take.

/// `NAME=VALUE`, for clap.
pub(super) fn pair(text: &str) -> Result<(String, String), String> {
    match text.split_once('=') {
        Some((name, value)) if !name.is_empty() => Ok((name.to_owned(), value.to_owned())),
        _ => Err("expected NAME=VALUE".into()),
    }
}

/// An IP address, for clap.
pub(super) fn address(text: &str) -> Result<std::net::IpAddr, types::ValueError> {
    text.parse::<types::Address>().map(|address| address.0)
}

/// The tenant that a command is for.
#[derive(clap::Args)]
pub(crate) struct OfTenant {
    /// The tenant; not needed with credentials that are bound to one
    #[arg(long, default_value = "", hide_default_value = true)]
    pub(crate) tenant: String,
}
