//! The links in HBN, as NVUE and as the kernel show them.

use super::{command::ask, nvue_http};
use crate::{
    config::HbnSection,
    parse::{self, Link, LinkState},
};

/// The state of each link, according to NVUE.
///
/// # Errors
/// Why it is not known, as text.
pub(crate) async fn link_states(hbn: &HbnSection) -> Result<Vec<LinkState>, String> {
    match &hbn.rest {
        Some(rest) => {
            let text = nvue_http::get(rest, "/nvue_v1/interface", hbn.command_timeout).await?;
            parse::link_states(&text).map_err(|fault| fault.to_string())
        }
        None => ask(&hbn.nv, &["show", "interface", "-o", "json"], hbn.command_timeout, parse::link_states).await,
    }
}

/// The links that the command `ip` shows.
///
/// # Errors
/// Why they are not known, as text.
pub(crate) async fn links(ip: &[String], hbn: &HbnSection) -> Result<Vec<Link>, String> {
    ask(ip, &["-j", "link", "show"], hbn.command_timeout, parse::links).await
}
