//! A record of commands and their answers, for the check of a card. The daemon keeps none.

use std::{cell::RefCell, pin::Pin, time::Duration};

use serde::Serialize;

tokio::task_local! {
    static CALLS: RefCell<Vec<Call>>;
}

/// One command and its answer.
#[derive(Debug, Clone, Serialize)]
pub(crate) struct Call {
    /// This is the program with its arguments. The way to HBN is left out, because it may include a login.
    pub(crate) command: String,
    /// A command that was stopped, or never started, has no exit status.
    pub(crate) exit: Option<i32>,
    pub(crate) stdout: String,
    pub(crate) stderr: String,
    pub(crate) millis: u64,
}

impl Call {
    /// Returns a call that has no answer yet.
    pub(super) fn new(prefix: &[String], arguments: &[&str], took: Duration) -> Self {
        let program = prefix.last().and_then(|program| program.rsplit('/').next()).unwrap_or_default();
        let millis = u64::try_from(took.as_millis()).unwrap_or(u64::MAX);
        let command = format!("{program} {}", arguments.join(" "));
        Self { command, exit: None, stdout: String::new(), stderr: String::new(), millis }
    }
}

/// Does some work, and also returns the commands that it has run.
pub(crate) async fn recorded<T>(work: Pin<Box<dyn Future<Output = T> + '_>>) -> (T, Vec<Call>) {
    CALLS.scope(RefCell::default(), async { (work.await, CALLS.with(RefCell::take)) }).await
}

/// Adds a call to the record, if one is kept.
pub(super) fn note(call: &dyn Fn() -> Call) {
    // This fails outside `recorded`.
    let _ = CALLS.try_with(|calls| calls.borrow_mut().push(call()));
}
