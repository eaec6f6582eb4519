//! Machine validation: tests that write to no disk. Only one that has done its work passes.

mod disks;
mod memory;
mod pcie;
mod program;
mod result;
#[cfg(test)]
mod tests;

use std::{
    sync::{
        Mutex, PoisonError,
        mpsc::{self, Receiver, RecvTimeoutError},
    },
    thread,
    time::{Duration, Instant},
};

use proto::hardware::{TestOrder, TestResult};
use types::validation::{Outcome, Test, TestKind};

use self::result::result;
use crate::machine::Machine;

/// A test whose program is killed at its limit gets so much longer to say so.
const GRACE: Duration = Duration::from_secs(30);

/// The test of a controller that names none.
pub(crate) fn disks_test() -> TestOrder {
    let test = Test::of(TestKind::Disks);
    TestOrder { kind: test.name.clone(), name: test.name, timeout_secs: test.timeout_secs, ..Default::default() }
}

/// A result in words, unless it has passed or was skipped.
pub(crate) fn fault(result: &TestResult) -> Option<String> {
    let TestResult { test, part, outcome, message, .. } = result;
    let subject = if part.is_empty() { test.clone() } else { format!("{test} of {part}") };
    (Outcome::named(outcome) > Outcome::Passed).then(|| format!("test {subject}: {message}"))
}

/// A test in a thread of its own, which a drive or a device can block for ever.
pub(crate) struct Running {
    test: TestOrder,
    began: Instant,
    results: Mutex<Receiver<Vec<TestResult>>>,
}

impl Running {
    pub(crate) fn start(machine: &Machine, test: TestOrder) -> Self {
        let ((sender, results), began) = (mpsc::channel(), Instant::now());
        let (own, order) = (machine.clone(), test.clone());
        let work = move || drop(sender.send(run(&own, &order)));
        if machine.is_simulated() {
            work()
        } else {
            drop(thread::spawn(work))
        }
        Self { test, began, results: Mutex::new(results) }
    }

    /// `None` if it still runs after `time`.
    pub(crate) fn results_within(&self, time: Duration) -> Option<Vec<TestResult>> {
        let limit = self.test.timeout_secs;
        let mut results = match self.results.lock().unwrap_or_else(PoisonError::into_inner).recv_timeout(time) {
            Ok(results) => results,
            Err(RecvTimeoutError::Disconnected) => vec![result("", Outcome::Error, "it has crashed")],
            Err(RecvTimeoutError::Timeout) if self.began.elapsed() < Duration::from_secs(limit.into()) + GRACE => {
                return None;
            }
            Err(RecvTimeoutError::Timeout) => {
                vec![result("", Outcome::Error, format!("it has not ended within {limit} s"))]
            }
        };
        // The controller takes so many, and the worst must be among them.
        results.sort_by_key(|result| std::cmp::Reverse(Outcome::named(&result.outcome)));
        results.truncate(256);
        for result in &mut results {
            result.test.clone_from(&self.test.name);
            result.seconds = self.began.elapsed().as_secs().try_into().unwrap_or(u32::MAX);
        }
        Some(results)
    }
}

/// At least one result.
fn run(machine: &Machine, test: &TestOrder) -> Vec<TestResult> {
    machine.log(format_args!("test {} begins", test.name));
    let results = match test.kind.as_str() {
        "disks" => Ok(disks::test(machine)),
        "pcie" => Ok(pcie::test(machine)),
        "memory" => memory::test(machine, test).map(|result| vec![result]),
        "program" => program::test(machine, test).map(|result| vec![result]),
        _ => Err(anyhow::anyhow!("this discovery image does not know that kind of test: build it again")),
    };
    match results {
        Ok(results) if results.is_empty() => vec![result("", Outcome::Skipped, "the host has no such part")],
        Ok(results) => results,
        Err(error) => vec![result("", Outcome::Error, format!("{error:#}"))],
    }
}
