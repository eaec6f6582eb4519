//! When credentials are tried at a BMC. BMCs lock an account after three failures or more, so there are at
//! most two in a while, and credentials that were refused are not repeated unless an operator asks.

use std::{
    cmp::Reverse,
    collections::{BTreeMap, HashMap, HashSet},
    time::Duration,
};

use bmc::Class;
use proto::site::BmcSpec;
use store::{ExpectedHost, LoginAttempt, LoginOutcome};
use types::Timestamp;

use crate::inventory::DEFAULT_BMC_USER;

/// Failures that a BMC may see within [`WINDOW`].
const MAX_FAILURES: usize = 2;
/// Longer than BMCs count failures.
const WINDOW: Duration = Duration::from_secs(30 * 60);
/// BMCs that may refuse guessed credentials, for each host that lists them, and once more.
const REFUSALS_PER_HOST: usize = 4;

/// User and password. They are not `Debug`.
#[derive(Clone, PartialEq, Eq, PartialOrd, Ord, Hash)]
pub(super) struct Credentials {
    pub(super) username: String,
    pub(super) password: String,
}

impl Credentials {
    /// Those of a listed BMC, if it has a password.
    pub(super) fn of(bmc: Option<&BmcSpec>) -> Option<Self> {
        let bmc = bmc.filter(|bmc| !bmc.password.is_empty())?;
        let username = if bmc.username.is_empty() { DEFAULT_BMC_USER } else { &bmc.username };
        Some(Self { username: username.to_owned(), password: bmc.password.clone() })
    }

    pub(super) fn of_factory(class: Class) -> Option<Self> {
        class.factory_login().map(|(user, password)| Self { username: user.to_owned(), password: password.to_owned() })
    }
}

/// Why credentials are offered to a BMC.
#[derive(Debug, Clone, Copy, PartialEq, Eq)]
pub(super) enum Basis {
    /// They are listed for this BMC.
    Listed,
    /// They are its vendor's default.
    Factory,
    /// The same, after listed ones. They wait, so that an attempt is left for a corrected password.
    Fallback,
    /// They are listed for BMCs whose addresses are not known.
    Guess,
}

pub(super) type Candidate = (Credentials, Basis);

/// An earlier attempt at one BMC. Its credentials are unknown if their host is no longer listed with them.
#[derive(Clone)]
pub(super) struct Attempt {
    pub(super) credentials: Option<Credentials>,
    pub(super) at: Timestamp,
    pub(super) outcome: LoginOutcome,
}

/// Why no credentials are tried.
#[derive(Debug, Clone, Copy, PartialEq, Eq)]
pub(super) enum Stop {
    /// There are none.
    NoCredentials,
    /// The next ones are tried from then on.
    Wait(Timestamp),
    /// Only an operator's run tries again, from then on. Corrected credentials are tried at once if there is no `Wait`.
    Refused(Timestamp),
}

/// The outcome of the last attempt with these credentials. Attempts are in the order of their times.
pub(super) fn last_outcome(attempts: &[Attempt], credentials: &Credentials) -> Option<LoginOutcome> {
    attempts.iter().rfind(|attempt| attempt.credentials.as_ref() == Some(credentials)).map(|attempt| attempt.outcome)
}

/// The position of the candidate to try now. `is_requested` says whether an operator has asked for this run.
pub(super) fn next(
    candidates: &[Candidate],
    attempts: &[Attempt],
    is_requested: bool,
    now: Timestamp,
) -> Result<usize, Stop> {
    let with = |wanted: fn(Option<LoginOutcome>) -> bool| {
        candidates.iter().position(|(credentials, _)| wanted(last_outcome(attempts, credentials)))
    };
    if let Some(accepted) = with(|outcome| outcome == Some(LoginOutcome::Accepted)) {
        return Ok(accepted);
    }
    if candidates.is_empty() {
        return Err(Stop::NoCredentials);
    }
    let failures = attempts.iter().filter(|attempt| attempt.outcome != LoginOutcome::Accepted);
    let failures: Vec<Timestamp> = failures.map(|attempt| attempt.at).collect();
    // From when on fewer than so many failures are within the window.
    let free_at = |limit: usize| failures.iter().rev().nth(limit - 1).map_or(now, |at| at.after(WINDOW));
    let Some(untried) = with(|outcome| outcome != Some(LoginOutcome::Refused)) else {
        let tried_at = |place: &usize| {
            let credentials = candidates.get(*place).map(|(credentials, _)| credentials);
            attempts.iter().rposition(|attempt| attempt.credentials.as_ref() == credentials)
        };
        let oldest = (0..candidates.len()).min_by_key(tried_at).unwrap_or_default();
        let last = tried_at(&oldest).and_then(|place| attempts.get(place));
        let at = last.map_or(now, |last| last.at.after(WINDOW)).max(free_at(MAX_FAILURES));
        return if is_requested && at <= now { Ok(oldest) } else { Err(Stop::Refused(at)) };
    };
    let basis = candidates.get(untried).map(|(_, basis)| *basis);
    let at = free_at(if basis == Some(Basis::Fallback) { 1 } else { MAX_FAILURES });
    if !is_requested && basis != Some(Basis::Listed) && failures.len() >= MAX_FAILURES {
        Err(Stop::Refused(at))
    } else if at > now {
        Err(Stop::Wait(at))
    } else {
        Ok(untried)
    }
}

/// The credentials of all expected hosts and vendors, and the names under which attempts with them are recorded.
pub(super) struct Keyring {
    by_source: HashMap<String, Credentials>,
    /// Each with a source, and how many hosts list it.
    sources: HashMap<Credentials, (String, usize)>,
}

impl Keyring {
    pub(super) fn of(hosts: &[ExpectedHost]) -> Self {
        let mut all = Vec::new();
        for (name, class) in Class::ALL {
            all.extend(Credentials::of_factory(class).map(|credentials| (format!("factory/{name}"), credentials)));
        }
        for ExpectedHost { spec, changed_at, .. } in hosts {
            let bmcs = [&spec.bmc, &spec.dpu_bmc].into_iter().chain(spec.dpus.iter().map(|dpu| &dpu.bmc));
            for (place, bmc) in bmcs.enumerate() {
                let source = format!("{}/{place}@{}", spec.name, changed_at.micros());
                all.extend(Credentials::of(bmc.as_ref()).map(|credentials| (source, credentials)));
            }
        }
        let mut sources: HashMap<Credentials, (String, usize)> = HashMap::new();
        for (source, credentials) in &all {
            sources.entry(credentials.clone()).or_insert_with(|| (source.clone(), 0)).1 += 1;
        }
        Self { by_source: all.into_iter().collect(), sources }
    }

    pub(super) fn source_of(&self, credentials: &Credentials) -> String {
        self.sources.get(credentials).map(|(source, _)| source.clone()).unwrap_or_default()
    }

    /// Stored attempts by BMC.
    pub(super) fn resolve(&self, stored: Vec<LoginAttempt>) -> HashMap<String, Vec<Attempt>> {
        let mut attempts: HashMap<String, Vec<Attempt>> = HashMap::new();
        for LoginAttempt { bmc, source, at, outcome } in stored {
            attempts.entry(bmc).or_default().push(Attempt {
                credentials: self.by_source.get(&source).cloned(),
                at,
                outcome,
            });
        }
        attempts
    }

    /// To how many more BMCs each of the credentials may be sent as a guess. One that accepts them does not count.
    pub(super) fn guesses_left(&self, attempts: &HashMap<String, Vec<Attempt>>) -> HashMap<Credentials, usize> {
        let limits =
            self.sources.iter().map(|(credentials, (_, hosts))| (credentials.clone(), REFUSALS_PER_HOST * (hosts + 1)));
        let mut left: HashMap<Credentials, usize> = limits.collect();
        for at_bmc in attempts.values() {
            let failed = at_bmc.iter().filter(|attempt| attempt.outcome != LoginOutcome::Accepted);
            for credentials in failed.filter_map(|attempt| attempt.credentials.as_ref()).collect::<HashSet<_>>() {
                if let Some(left) = left.get_mut(credentials) {
                    *left = left.saturating_sub(1);
                }
            }
        }
        left
    }
}

/// The credentials that are worth a guess, the most frequent first: those that several hosts share, or all if there are
/// only two. Among many individual passwords, two attempts would hardly find the right one.
pub(super) fn guesses(listed: impl IntoIterator<Item = Credentials>) -> Vec<Candidate> {
    let mut counts: BTreeMap<Credentials, usize> = BTreeMap::new();
    listed.into_iter().for_each(|credentials| *counts.entry(credentials).or_default() += 1);
    let are_few = counts.len() <= MAX_FAILURES;
    let mut worthwhile: Vec<_> = counts.into_iter().filter(|(_, count)| are_few || *count > 1).collect();
    worthwhile.sort_by_key(|(_, count)| Reverse(*count));
    worthwhile.into_iter().map(|(credentials, _)| (credentials, Basis::Guess)).collect()
}

#[cfg(test)]
mod tests {
    use super::*;

    fn credentials(password: &str) -> Credentials {
        Credentials { username: "root".into(), password: password.into() }
    }

    fn minute(number: u64) -> Timestamp {
        Timestamp::from_micros(number * 60_000_000)
    }

    /// The minutes at which a BMC that refuses everything is tried, if discovery runs each minute for 100 minutes.
    fn failures(bases: &[Basis], is_requested: bool) -> Vec<(u64, usize)> {
        let candidates: Vec<_> =
            bases.iter().enumerate().map(|(n, basis)| (credentials(&n.to_string()), *basis)).collect();
        let (mut attempts, mut tried) = (Vec::new(), Vec::new());
        for now in 0..100 {
            while let Ok(place) = next(&candidates, &attempts, is_requested, minute(now)) {
                let credentials = Some(candidates[place].0.clone());
                attempts.push(Attempt { credentials, at: minute(now), outcome: LoginOutcome::Refused });
                tried.push((now, place));
            }
        }
        tried
    }

    #[test]
    fn a_bmc_sees_two_failures_in_half_an_hour_and_no_more_unless_an_operator_asks() {
        use Basis::*;
        assert_eq!(failures(&[Factory, Guess, Guess], false), [(0, 0), (0, 1)]);
        assert_eq!(failures(&[Listed], false), [(0, 0)]);
        assert_eq!(failures(&[Listed, Fallback], false), [(0, 0), (30, 1)]);
        assert_eq!(failures(&[Listed], true), [(0, 0), (30, 0), (60, 0), (90, 0)]);
        assert_eq!(failures(&[Factory, Guess, Guess], true)[..6], [(0, 0), (0, 1), (30, 2), (30, 0), (60, 1), (60, 2)]);
    }

    #[test]
    fn individual_passwords_are_no_guesses() {
        let guessed = |passwords: &[&str]| -> Vec<String> {
            guesses(passwords.iter().copied().map(credentials)).into_iter().map(|(it, _)| it.password).collect()
        };
        assert_eq!(guessed(&["a", "b", "b"]), ["b", "a"]);
        assert_eq!(guessed(&["a", "b", "c", "c"]), ["c"]);
        assert!(guessed(&["a", "b", "c"]).is_empty());
    }
}
