//! Protects against a lost, emptied or wrong database: if the site file has hosts but the database never had one, an
//! operator has to confirm that the site is new. Otherwise all hosts would count as free, and their DPUs would
//! disconnect the tenants.

use std::{collections::HashSet, fs};

use fleet::NewHost;
use proto::MachineId;
use store::{DeletedHost, Store, StoreError};
use tracing::warn;

use super::site_input::SiteInput;

/// Why the controller does not start with this database.
#[derive(Debug, thiserror::Error)]
pub enum NewSiteError {
    /// The database is new, and `--new-site` was not given.
    #[error(
        "database {0} has no host and never had one, but the site file has: if the site has a database, correct `database` or \
         put it back; start with --new-site only if the site itself is new, or has only run without hosts so far"
    )]
    NotSaid(String),
    /// `--new-site` was given, and the database is not new.
    #[error(
        "--new-site: database {0} has, or had, hosts: start without it. Left in place, it would let the site start again on \
         the day when its database is lost"
    )]
    NotNew(String),
    /// The database cannot be read.
    #[error(transparent)]
    Store(#[from] StoreError),
}

/// Refuses a missing SQLite database before one is created.
pub(crate) fn refuse_missing(url: &str, file: Option<&SiteInput>, new_site: bool) -> Result<(), NewSiteError> {
    let Some(path) = url.strip_prefix("sqlite:").filter(|path| *path != ":memory:") else { return Ok(()) };
    let is_there = fs::metadata(path).is_ok_and(|found| found.len() > 0);
    if is_there || new_site || !has_hosts(file) { Ok(()) } else { Err(NewSiteError::NotSaid(url.to_owned())) }
}

/// Refuses a server's database without tables before they are created. They would be in the way of `pg_restore`.
pub(crate) async fn refuse_empty_server(
    url: &str,
    file: Option<&SiteInput>,
    new_site: bool,
) -> Result<(), NewSiteError> {
    let needs_hosts = url.starts_with("postgres") && !new_site && has_hosts(file);
    // Opening the database reports any error of it.
    if needs_hosts && matches!(Store::inspect(url).await, Ok(None)) {
        return Err(NewSiteError::NotSaid(fleet::config::without_passwords(url)));
    }
    Ok(())
}

/// Refuses a database that never had hosts if the file has some, unless `new_site`; and `new_site` if it had some.
pub(crate) async fn check(store: &Store, file: Option<&SiteInput>, new_site: bool) -> Result<(), NewSiteError> {
    let known = store.read().await?.has_had_hosts().await?;
    match (known, new_site) {
        (true, true) => Err(NewSiteError::NotNew(store.shown().to_owned())),
        (false, false) if has_hosts(file) => Err(NewSiteError::NotSaid(store.shown().to_owned())),
        _ => Ok(()),
    }
}

pub(super) fn has_hosts(file: Option<&SiteInput>) -> bool {
    file.is_some_and(|file| !file.hosts.is_empty())
}

/// The hosts without deleted ones, which stay deleted.
pub(crate) async fn without_deleted(store: &Store, mut hosts: Vec<NewHost>) -> Result<Vec<NewHost>, StoreError> {
    store.record_unlisted_deletions(&hosts).await?;
    let mut deleted = store.read().await?.deleted_hosts().await?;
    let described: HashSet<&MachineId> = hosts.iter().map(|host| &host.id).collect();
    deleted.retain(|host| described.contains(&host.id));
    for DeletedHost { id, name, at } in &deleted {
        warn!(
            "host {name} ({id}) was deleted at {at} and still stands in the site file: it stays deleted until `sitectl \
             host restore {name}`"
        );
    }
    let deleted: HashSet<MachineId> = deleted.into_iter().map(|host| host.id).collect();
    hosts.retain(|host| !deleted.contains(&host.id));
    Ok(hosts)
}
