//! Adds up how long sound hosts were neither rented nor on offer, and why.

use std::{cmp::Reverse, collections::BTreeMap, fmt, time::Duration};

const CAUSES_SHOWN: usize = 3;

#[derive(Debug, Clone, Default)]
pub(super) struct Idleness {
    /// One cause for each host that is idle now.
    pub(super) causes: Vec<String>,
    by_cause: BTreeMap<String, Duration>,
}

impl Idleness {
    pub(super) fn forget_past(&mut self) {
        self.by_cause.clear();
    }

    /// Counts a time for each host that is idle now.
    pub(super) fn pass(&mut self, time: Duration) {
        for cause in &self.causes {
            *self.by_cause.entry(cause.clone()).or_default() += time;
        }
    }
}

pub(super) fn hours(time: Duration) -> f64 {
    time.as_secs_f64() / 3_600.0
}

impl fmt::Display for Idleness {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        let total = hours(self.by_cause.values().sum());
        write!(f, "Sound hosts were neither rented nor on offer for {total:.1} host-hours.")?;
        let mut causes = Vec::from_iter(&self.by_cause);
        causes.sort_by_key(|(_, time)| Reverse(**time));
        for (cause, time) in causes.into_iter().take(CAUSES_SHOWN) {
            write!(f, "\n{:>8.1}  {cause}", hours(*time))?;
        }
        Ok(())
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn each_host_counts_and_the_three_largest_causes_are_named() {
        let hour = Duration::from_secs(3_600);
        let mut idleness = Idleness { causes: ["wipe", "wipe", "boot"].map(String::from).into(), ..Default::default() };
        idleness.pass(hour);
        idleness.causes = ["update", "alert"].map(String::from).into();
        idleness.pass(hour * 3);
        let expected = "Sound hosts were neither rented nor on offer for 9.0 host-hours.\n     \
                        3.0  alert\n     3.0  update\n     2.0  wipe";
        assert_eq!(idleness.to_string(), expected);
    }
}
