//! The forms that operators have opened, in memory. Each is known by the hash of a secret that only its page has.

use std::{
    collections::VecDeque,
    sync::{Arc, Mutex, MutexGuard, PoisonError, atomic::AtomicBool},
    time::Duration,
};

use sha2::{Digest as _, Sha256};
use tokio::sync::OnceCell;
use tonic::Status;
use types::Timestamp;

use crate::{access::new_secret, ui::proposal::Proposal};

/// A form can be sent for so long after it was opened.
const FORM_TIME: Duration = Duration::from_secs(15 * 60);

/// The API keeps no longer reason either.
pub(super) const MAX_REASON_CHARS: usize = 500;

/// A new form beyond this limit ends its operator's oldest.
const MAX_PER_OPERATOR: usize = 100;

#[derive(Default)]
pub(super) struct Forms(Mutex<VecDeque<Arc<Form>>>);

pub(super) struct Form {
    hash: [u8; 32],
    pub(super) operator: String,
    end: Timestamp,
    pub(super) proposal: Proposal,
    /// Its second step has been shown, so an agreement counts.
    pub(super) has_asked: AtomicBool,
    /// It is set once the form has been carried out or refused, and says that in words.
    pub(super) result: OnceCell<Result<String, Status>>,
}

impl Forms {
    /// Returns a new form with its secret.
    pub(super) fn open(&self, operator: &str, proposal: Proposal, now: Timestamp) -> (String, Arc<Form>) {
        let secret = new_secret();
        let form = Arc::new(Form {
            hash: Sha256::digest(&secret).into(),
            operator: operator.to_owned(),
            end: now.after(FORM_TIME),
            proposal,
            has_asked: AtomicBool::new(false),
            result: OnceCell::new(),
        });
        let mut forms = self.current(now);
        let is_own = |form: &Arc<Form>| form.operator == operator;
        if forms.iter().filter(|form| is_own(form)).count() >= MAX_PER_OPERATOR
            && let Some(oldest) = forms.iter().position(is_own)
        {
            forms.remove(oldest);
        }
        forms.push_back(Arc::clone(&form));
        (secret, form)
    }

    /// Returns the form with this secret, unless it has expired or another operator has opened it.
    pub(super) fn find(&self, secret: &str, operator: &str, now: Timestamp) -> Option<Arc<Form>> {
        let hash: [u8; 32] = Sha256::digest(secret).into();
        self.current(now).iter().find(|form| form.hash == hash && form.operator == operator).cloned()
    }

    fn current(&self, now: Timestamp) -> MutexGuard<'_, VecDeque<Arc<Form>>> {
        let mut forms = self.0.lock().unwrap_or_else(PoisonError::into_inner);
        forms.retain(|form| now < form.end);
        forms
    }
}
