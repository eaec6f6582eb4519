//! Finds what an operator names, where one name can fit several things.

use fleet::{AmbiguousName, Host, HostRecord, SiteCache};
use store::{DeletedHost, ExpectedHost, StoreError, Tx};

use super::error::OpError;

/// A host by its machine id or name. The error for a DPU's names the host, so this is not for tenants or machines.
pub(crate) fn cached_host(site: &SiteCache, typed: &str) -> Result<HostRecord, OpError> {
    site.find(typed).map_err(|unknown| match site.find_by_dpu(typed) {
        Some(record) => names_a_dpu(&unknown, &record.host),
        None => unknown.into(),
    })
}

/// [`cached_host`] within a transaction.
pub(super) async fn stored_host(tx: &mut Tx, typed: &str) -> Result<Host, OpError> {
    let unknown = match tx.find_host(typed).await {
        Err(unknown @ StoreError::Missing { .. }) => unknown,
        found => return Ok(found?),
    };
    match tx.find_dpu(typed).await {
        Ok(dpu) => Err(names_a_dpu(&unknown, &tx.find_host(dpu.host.as_str()).await?)),
        Err(StoreError::Missing { .. }) => Err(unknown.into()),
        Err(error) => Err(error.into()),
    }
}

fn names_a_dpu(unknown: &impl std::error::Error, host: &Host) -> OpError {
    OpError::NotFound(format!("{unknown}: that is a DPU of {}", host.name))
}

/// A deleted host by its machine id or its former name, which several can have had.
pub(super) fn deleted_host(all: Vec<DeletedHost>, id_or_name: &str) -> Result<Option<DeletedHost>, AmbiguousName> {
    let fits = |host: &DeletedHost| host.id.as_str() == id_or_name || host.name.eq_ignore_ascii_case(id_or_name);
    let describe = |host: &DeletedHost| (host.id.to_string(), format!("{}, deleted at {}", host.name, host.at));
    AmbiguousName::check(id_or_name, "deleted host", all.into_iter().filter(fits).collect(), describe)
}

/// An expected host by its name or its serial, or by only one of them after `name=` or `serial=`.
pub(super) fn expected_host<'a>(all: &'a [ExpectedHost], typed: &str) -> Result<&'a ExpectedHost, OpError> {
    let (name, serial) = match typed.split_once('=') {
        Some(("name", name)) => (name, ""),
        Some(("serial", serial)) => ("", serial),
        _ => (typed, typed),
    };
    let is = |own: &str, wanted: &str| !own.is_empty() && own.eq_ignore_ascii_case(wanted);
    let fitting = all.iter().filter(|host| is(&host.spec.name, name) || is(&host.spec.serial, serial)).collect();
    let describe = |host: &&ExpectedHost| {
        let serial = if host.spec.serial.is_empty() { "unknown" } else { &host.spec.serial };
        (format!("name={}", host.spec.name), format!("serial {serial}"))
    };
    let found = AmbiguousName::check(typed, "expected host", fitting, describe)?;
    found.ok_or_else(|| OpError::NotFound(format!("no expected host `{}`", typed.escape_default())))
}

/// Refuses a text with which the ids of several work orders begin.
pub(super) async fn check_order_prefix(tx: &mut Tx, beginning: &str) -> Result<(), OpError> {
    let fitting = tx.work_beginning_with(beginning).await?;
    AmbiguousName::check(beginning, "work order", fitting, |order| {
        (order.id.to_string(), format!("`{}` for {}", order.line.name, order.host))
    })?;
    Ok(())
}
