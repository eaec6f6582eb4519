//! Finds the host for `sitectl host show` by whatever was typed. Commands that change a host never search.

use proto::site::{HostMatch, SearchHostsRequest, SearchHostsResponse};
use tonic::{Code, Response, Status};

use super::expected;
use crate::{connect::Controller, failure::Failure, output::table, terminal};

/// Calls `get` for the host with this name or id, or otherwise for the one that a search identifies.
///
/// # Errors
/// [`Failure::NotFound`] with the list of matches, if there are several.
pub(super) async fn read_host<T, F: Future<Output = Result<Response<T>, Status>>>(
    mut controller: Controller,
    typed: String,
    get: impl Fn(Controller, String) -> F,
) -> Result<T, Failure> {
    let failure = controller.failure();
    let unknown = match get(controller.clone(), typed.clone()).await {
        Err(status) if status.code() == Code::NotFound => failure(status),
        answer => {
            let answer = answer.map_err(failure)?.into_inner();
            mention_others(&mut controller, &typed).await;
            return Ok(answer);
        }
    };
    let found = match controller.site.search_hosts(SearchHostsRequest { query: typed.clone(), limit: 0 }).await {
        Ok(found) => found.into_inner(),
        // The controller has no search.
        Err(status) if status.code() == Code::Unimplemented => {
            return Err(expected::instead_of(unknown, &typed, &mut controller).await);
        }
        Err(status) if status.code() == Code::InvalidArgument => return Err(unknown),
        Err(status) => return Err(failure(status)),
    };
    match found.matches.first() {
        None if found.note.is_empty() => Err(unknown),
        None => Err(Failure::NotFound(found.note.clone())),
        Some(_) if found.host.is_empty() => Err(Failure::NotFound(choices(&typed, &found))),
        Some(best) => {
            terminal::warn(&format!("found {} by {}", found.host, matched(best)));
            get(controller, best.machine_id.clone()).await.map(Response::into_inner).map_err(failure)
        }
    }
}

/// Says what else a host's name fits. That is no refusal: a tenant's choice of a name must not hide a host.
async fn mention_others(controller: &mut Controller, typed: &str) {
    let found = controller.site.search_hosts(SearchHostsRequest { query: typed.to_owned(), limit: 0 }).await;
    let matches = found.map(|found| found.into_inner().matches).unwrap_or_default();
    let is_other = |one: &&HostMatch| one.exact && one.machine_id != typed && !one.host.eq_ignore_ascii_case(typed);
    for other in matches.iter().filter(is_other) {
        terminal::warn(&format!("`{typed}` also fits {}, by {}", other.host, matched(other)));
    }
}

fn matched(found: &HostMatch) -> String {
    format!("{}{}", if found.exact { "" } else { "part of " }, found.description)
}

fn choices(typed: &str, found: &SearchHostsResponse) -> String {
    let typed = types::one_line(typed.trim());
    let heading = match found.total {
        _ if !found.note.is_empty() => format!("{}\nother hosts match:", found.note),
        1 => format!("there is no host `{typed}`, but a similar one:"),
        total => format!("{total} hosts match `{typed}`:"),
    };
    let row = |one: &HostMatch| [one.host.clone(), one.state.clone(), one.tenant.clone(), matched(one)];
    let list = table(["HOST", "STATE", "TENANT", "MATCHED"], found.matches.iter().map(row).collect(), "");
    match (found.total as usize).saturating_sub(found.matches.len()) {
        0 => format!("{heading}\n{list}"),
        more => format!("{heading}\n{list}\nand {more} more"),
    }
}
