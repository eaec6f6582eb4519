//! Takes the controller's answers to requests. No refusal may be an error of the controller or tell a secret, and a year
//! also collects the answers, so that `year/refusals.rs` can judge whether a request had to be accepted.

use anyhow::{Result, ensure};
use tonic::{Code, Response, Status};

use crate::{collected_answers::Refusal, logs::SECRET, site::Site};

impl Site {
    /// Adds an answer to the story. Returns `None` for a refusal.
    pub(crate) fn answered<T>(&self, what: &str, answer: Result<Response<T>, Status>) -> Result<Option<T>> {
        match answer {
            Ok(response) => {
                self.say(what, "");
                self.note_acceptance();
                Ok(Some(response.into_inner()))
            }
            Err(status) => self.refused(what, &status).map(|()| None),
        }
    }

    pub(crate) fn note_acceptance(&self) {
        if let Some(answers) = &mut *self.answers.borrow_mut() {
            answers.has_acceptance = true;
        }
    }

    /// Adds a refusal to the story. It is an error if the controller owes a better answer, whatever was asked.
    pub(crate) fn refused(&self, what: &str, status: &Status) -> Result<()> {
        self.say(&format!("{what} is refused: {:?}", status.code()), status.message());
        ensure!(!status.message().contains(SECRET), "the refusal of {what} tells a secret: {status}");
        ensure!(
            !matches!(status.code(), Code::Internal | Code::Unknown | Code::DataLoss),
            "the controller has an error of its own about {what}: {status}"
        );
        if let Some(answers) = &mut *self.answers.borrow_mut() {
            answers.refusals.push(Refusal { what: what.to_owned(), status: status.clone(), is_expected: false });
        }
        Ok(())
    }

    /// Excuses the last refusal if its message has these words. A step of a runbook calls this after its request, and
    /// says in a comment why the operator could not have known better.
    pub(crate) fn expect_refusal(&mut self, words: &str) {
        if let Some(last) = self.answers.get_mut().as_mut().and_then(|answers| answers.refusals.last_mut()) {
            last.is_expected |= last.status.message().contains(words);
        }
    }
}
