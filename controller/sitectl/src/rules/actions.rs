//! `sitectl rules actions`: what arms can have done.

use std::time::Duration;

use app::{ActionEntry, action_dictionary};

use crate::{
    failure::Failure,
    output::{Format, span, table},
};

pub(super) fn list(part: &str, format: Format) -> Result<String, Failure> {
    let mut actions = action_dictionary();
    actions.retain(|action| action.name.contains(part));
    format.answer(&actions, |actions| {
        let row = |action: &ActionEntry| {
            // All names are in the JSON.
            let stale = match action.makes_stale.split_at_checked(3) {
                Some((named, rest)) if !rest.is_empty() => format!("{} and {} more", named.join(", "), rest.len()),
                _ => action.makes_stale.join(", "),
            };
            let arguments = action.arguments.iter().flatten().filter_map(|argument| argument.split(':').next());
            let limit = span(Duration::from_secs(action.limit_seconds));
            let arguments = arguments.collect::<Vec<_>>().join(", ");
            [action.name.to_owned(), action.done_by.to_owned(), limit, arguments, stale, action.impact.to_owned()]
        };
        let headers = ["ACTION", "DONE BY", "WITHIN", "ARGUMENTS", "UNKNOWN AFTERWARDS", "IMPACT"];
        table(headers, actions.iter().map(row).collect(), "no such action")
    })
}
