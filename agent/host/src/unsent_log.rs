//! The console's lines that the controller does not have yet.

use std::{
    collections::VecDeque,
    sync::{Mutex, MutexGuard, PoisonError},
};

/// The newest lines that are kept while the controller is away.
const MAX_LINES: usize = 200;

#[derive(Default)]
pub(crate) struct UnsentLog(Mutex<Lines>);

#[derive(Default)]
struct Lines {
    /// The number of the first of `texts`, counted from the program's start.
    first: usize,
    texts: VecDeque<String>,
}

/// Says which lines a report has carried.
#[derive(Clone, Copy)]
pub(crate) struct Receipt(usize);

impl UnsentLog {
    pub(crate) const LINE_BYTES: usize = 500;

    pub(crate) fn push(&self, line: String) {
        let mut lines = self.lines();
        if lines.texts.len() == MAX_LINES {
            lines.texts.pop_front();
            lines.first += 1;
        }
        lines.texts.push_back(line);
    }

    /// The oldest lines that fit into so many bytes. They stay until [`Self::confirm`].
    pub(crate) fn oldest(&self, mut bytes: usize) -> (Vec<String>, Receipt) {
        let lines = self.lines();
        let fits = |line: &&String| bytes.checked_sub(line.len() + 3).map(|rest| bytes = rest).is_some();
        let taken: Vec<String> = lines.texts.iter().take_while(fits).cloned().collect();
        let receipt = Receipt(lines.first + taken.len());
        (taken, receipt)
    }

    /// Drops the lines that the controller has accepted.
    pub(crate) fn confirm(&self, Receipt(end): Receipt) {
        let mut lines = self.lines();
        while lines.first < end && lines.texts.pop_front().is_some() {
            lines.first += 1;
        }
    }

    fn lines(&self) -> MutexGuard<'_, Lines> {
        self.0.lock().unwrap_or_else(PoisonError::into_inner)
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn lines_stay_until_they_are_confirmed_and_the_oldest_give_way() {
        let log = UnsentLog::default();
        (0..MAX_LINES).for_each(|number| log.push(number.to_string()));
        let (lines, receipt) = log.oldest(9);
        assert_eq!((lines, log.oldest(9).0), (vec!["0".to_owned(), "1".to_owned()], vec!["0".into(), "1".into()]));
        log.push("one too many".to_owned());
        log.confirm(receipt);
        let rest = log.oldest(usize::MAX).0;
        assert_eq!((rest[0].as_str(), rest.len()), ("2", MAX_LINES - 1));
    }
}
