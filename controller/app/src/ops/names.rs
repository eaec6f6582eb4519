//! Finds what an operator names, where one name can fit several things.

use fleet::AmbiguousName;
use store::{DeletedHost, ExpectedHost, Tx};

use super::error::OpError;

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
