//! NVUE's applied revision, and how it differs from another one. `agent` uses it to detect changes by others.

use percent_encoding::{NON_ALPHANUMERIC, utf8_percent_encode};

use super::{command::ask, nvue_http};
use crate::{
    config::HbnSection,
    parse::{changed_places, nv_document, revision_applied},
};

/// NVUE's applied revision.
///
/// # Errors
/// Why it is not known, as text.
pub(crate) async fn applied_revision(hbn: &HbnSection) -> Result<String, String> {
    match &hbn.rest {
        Some(rest) => {
            let text = nvue_http::get(rest, "/nvue_v1/revision", hbn.command_timeout).await?;
            revision_applied(&text).map_err(|fault| fault.to_string())
        }
        None => ask(&hbn.nv, &["config", "revision", "-o", "json"], hbn.command_timeout, revision_applied).await,
    }
}

/// Returns the applied configuration as a file for `nv config replace`. NVUE may hide secrets in it.
///
/// # Errors
/// Says why it is not known, without quoting the configuration.
pub(crate) async fn applied_configuration(hbn: &HbnSection) -> Result<String, String> {
    let Some(rest) = &hbn.rest else {
        let shown = ask(&hbn.nv, &["config", "show"], hbn.command_timeout, |text| Ok(text.to_owned())).await?;
        if shown.trim().is_empty() || nv_document(&shown).is_err() {
            return Err("`nv config show` prints no configuration".into());
        }
        // Some releases print the header without its dash.
        return Ok(if shown.starts_with("header:") { format!("- {shown}") } else { shown });
    };
    let text = nvue_http::get(rest, "/nvue_v1/?rev=applied&filled=false", hbn.command_timeout).await?;
    let Ok(serde_json::Value::Object(mut set)) = serde_json::from_str(&text) else {
        return Err("NVUE answers with no configuration".into());
    };
    set.remove("header");
    Ok(format!("- set: {}\n", serde_json::Value::Object(set)))
}

/// Where the applied revision differs from another one.
///
/// # Errors
/// Why that is not known, as text.
pub(crate) async fn changed_since(hbn: &HbnSection, revision: &str) -> Result<Vec<String>, String> {
    let Some(rest) = &hbn.rest else {
        return ask(&hbn.nv, &["config", "diff", revision, "applied"], hbn.command_timeout, changed_places).await;
    };
    let id = utf8_percent_encode(revision, NON_ALPHANUMERIC);
    let mut places = Vec::new();
    for (rev, diff) in [("applied", id.to_string().as_str()), (id.to_string().as_str(), "applied")] {
        let path = format!("/nvue_v1/?rev={rev}&diff={diff}&filled=false");
        let text = nvue_http::get(rest, &path, hbn.command_timeout).await?;
        // JSON is YAML, too.
        places.extend(changed_places(&format!("- set: {text}")).map_err(|fault| fault.to_string())?);
    }
    places.sort();
    places.dedup();
    Ok(places)
}
