//! How a check reports. A year goes on after any violation. A search goes on only after that of a known fault.

use std::time::Duration;

use anyhow::{Result, bail};

use crate::{
    site::Site,
    violation::{Check, Violation},
};

impl Site {
    /// Records what may never happen. The subject is the host, tenant or number that it is about: a violation that
    /// lasts is recorded once for it.
    pub(crate) fn violation(&self, check: Check, subject: &str, text: impl Into<String>) {
        self.suspect(check, subject, Duration::ZERO, text);
    }

    /// Records a contradiction if each round of the judge has raised it for as long as its grace.
    pub(crate) fn suspect(&self, check: Check, subject: &str, grace: Duration, text: impl Into<String>) {
        if !self.suspicions.borrow_mut().raise(check, subject, grace) {
            return;
        }
        let violation = Violation { check, text: text.into() };
        match self.setup.known_faults.explaining(&violation) {
            Some(fault) => self.say(&format!("KNOWN FAULT {} violates `{check}`", fault.id), &violation.text),
            None => self.say(&format!("VIOLATION of `{check}`"), &violation.text),
        }
        self.violations.borrow_mut().push(violation);
    }

    /// Ends a search at a violation that no known fault explains.
    pub(crate) fn fail_on_unknown_violation(&self) -> Result<()> {
        for violation in self.violations.take() {
            if self.setup.known_faults.explaining(&violation).is_none() {
                bail!("{}", violation.text);
            }
            self.count("known faults met");
        }
        Ok(())
    }
}
