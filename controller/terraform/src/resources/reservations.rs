//! Warns of a reservation that ends while a replacement may still wait for its host.

use std::time::SystemTime;

use prost_types::Timestamp;
use serde_json::Value as Json;

use crate::{
    api::Api,
    error::Result,
    object::{Object, text},
    plan::Warning,
};

/// Returns a warning if a reservation for the server's type and rack ends within the provider's timeout.
pub(super) async fn warn_of_ending(api: &Api, server: &Object) -> Result<Option<Warning>> {
    let Some(deadline) = SystemTime::now().checked_add(api.timeout()) else { return Ok(None) };
    let ends_soon = |reservation: &&Json| {
        let end =
            text(&reservation["ends_at"]).parse::<Timestamp>().ok().and_then(|end| SystemTime::try_from(end).ok());
        reservation["type"] == server.text("type")
            && ["", server.text("rack")].contains(&text(&reservation["rack"]))
            && reservation["state"] != "ended"
            && end.is_some_and(|end| end < deadline)
    };
    let reservations = api.list("reservations", "reservations").await?;
    let Some(ending) = reservations.iter().find(ends_soon) else { return Ok(None) };
    let detail = format!(
        "It ends at {}. If the host of a replaced server is still being wiped then, another tenant can take it, and the \
         successor fails. Ask the site's operators to extend the reservation first.",
        text(&ending["ends_at"])
    );
    Ok(Some(Warning { summary: format!("The reservation `{}` ends soon", text(&ending["name"])), detail }))
}
