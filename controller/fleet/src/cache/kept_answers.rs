//! Encoded answers to polls, for agents that get the whole configuration each time. For the site cache alone.

use std::sync::{Mutex, MutexGuard, PoisonError};

use ahash::HashMap;
use prost::bytes::Bytes;
use proto::MachineId;

/// Limit for all answers together, in bytes: 2.5 KiB for each DPU of the largest site. Others are encoded for each poll.
const MAX_BYTES: usize = 512 << 20;

/// The revisions of the site in which a host, and the networks of its instance, last changed. The site's settings change
/// only with a restart, so they name all that its DPUs' configurations are made of.
pub(super) type Revisions = (u64, u64);

/// The last answer for each DPU.
#[derive(Debug, Default)]
pub struct KeptAnswers(Mutex<Answers>);

#[derive(Debug, Default)]
struct Answers {
    by_dpu: HashMap<MachineId, (Revisions, Bytes)>,
    bytes: usize,
}

impl KeptAnswers {
    fn answers(&self) -> MutexGuard<'_, Answers> {
        self.0.lock().unwrap_or_else(PoisonError::into_inner)
    }

    /// The answer of these revisions. It is encoded only if it is not kept.
    pub fn get(&self, dpu: &MachineId, revisions: Revisions, encode: impl FnOnce() -> Vec<u8>) -> Bytes {
        if let Some((_, kept)) = self.answers().by_dpu.get(dpu).filter(|(of, _)| *of == revisions) {
            return kept.clone();
        }
        let answer = Bytes::from(encode());
        let mut answers = self.answers();
        answers.remove(dpu);
        if answers.bytes + answer.len() <= MAX_BYTES {
            answers.bytes += answer.len();
            answers.by_dpu.insert(dpu.clone(), (revisions, answer.clone()));
        }
        answer
    }

    /// Frees the answer of a DPU that needs it no more.
    pub fn remove(&self, dpu: &MachineId) {
        self.answers().remove(dpu);
    }
}

impl Answers {
    fn remove(&mut self, dpu: &MachineId) {
        self.bytes -= self.by_dpu.remove(dpu).map_or(0, |(_, former)| former.len());
    }
}

#[cfg(test)]
mod tests {
    use testbed::dpu_id;

    use super::*;

    #[test]
    fn an_answer_is_encoded_once_for_each_revision() {
        let (kept, [one, other]) = (KeptAnswers::default(), [1, 2].map(|host| dpu_id(host, 0)));
        for (dpu, revisions, encoded, sent) in [
            (&one, (1, 1), "a", "a"),
            (&one, (1, 1), "b", "a"),
            (&other, (1, 1), "c", "c"),
            (&one, (1, 2), "dd", "dd"),
            (&one, (2, 2), "eee", "eee"),
            (&other, (1, 1), "f", "c"),
        ] {
            assert_eq!(kept.get(dpu, revisions, || encoded.into()), sent);
        }
        kept.remove(&other);
        assert_eq!(kept.answers().bytes, 3);
        assert_eq!(kept.get(&one, (3, 3), || vec![0; MAX_BYTES + 1]).len(), MAX_BYTES + 1);
        assert_eq!(kept.answers().bytes, 0);
    }
}
