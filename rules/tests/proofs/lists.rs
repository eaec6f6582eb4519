//! Soundness for lists of text: verdicts on random guards are compared with the real evaluator on small hosts.

use std::collections::BTreeMap;

use fastrand::Rng;
use rules::{Decision, RuleSet, Sameness, Snapshot, Verdict, compare};

use super::{assert_passes, shipped::impact};
use crate::small;

const TEXTS: [&str; 4] = ["a", "ab", "b", "cb"];

/// Conditions on the member `m`. `TEXT` and `LIST` are replaced.
const OF_MEMBERS: [&str; 12] = [
    "m == TEXT",
    "m != TEXT",
    "m.starts_with(TEXT)",
    "m.ends_with(TEXT)",
    "m.contains(TEXT)",
    "m.to_lower().contains(TEXT)",
    "m in [TEXT, \"d\"]",
    "m.len() > 1",
    "m == h.host.reserved_for",
    "m in LIST",
    "(m + \"b\") in LIST",
    // This fact can be unknown.
    "h.site.spdm",
];

/// Conditions on the host. `BODY` is replaced too.
const OF_HOSTS: [&str; 12] = [
    "LIST.any(|m| BODY)",
    "LIST.any(|m| BODY)",
    "LIST.all(|m| BODY)",
    "LIST.all(|m| BODY)",
    "LIST.count(|m| BODY) >= 2",
    "LIST.count(|m| BODY) == 1",
    "LIST.len() > 1",
    "LIST.is_empty()",
    "LIST.first() == TEXT",
    "TEXT in LIST",
    "h.host.reserved_for in LIST",
    "LIST.any(|m| m != TEXT && h.sensors.leaks.all(|m| BODY))",
];

fn draw(patterns: &[&str], rng: &mut Rng) -> String {
    let list = if rng.usize(..4) == 0 { "h.sensors.leaks" } else { "h.host.labels" };
    let text = format!("{:?}", rng.choice(TEXTS).unwrap());
    let drawn = rng.choice(patterns).unwrap().replace("LIST", list).replace("TEXT", &text);
    if drawn.contains("BODY") { drawn.replace("BODY", &condition(&OF_MEMBERS, rng)) } else { drawn }
}

fn condition(patterns: &[&str], rng: &mut Rng) -> String {
    let first = draw(patterns, rng);
    match rng.usize(..5) {
        0 => format!("!({first})"),
        1 => format!("({first}) && !({})", draw(patterns, rng)),
        2 => format!("({first}) || ({})", draw(patterns, rng)),
        _ => first,
    }
}

fn hosts() -> Vec<Snapshot> {
    let mut lists = vec![Vec::new(), TEXTS.map(str::to_owned).to_vec()];
    for first in TEXTS {
        lists.push(vec![first.to_owned()]);
        lists.extend(TEXTS.map(|second| vec![first.to_owned(), second.to_owned()]));
    }
    let mut rng = Rng::with_seed(0);
    let mut all = Vec::new();
    for labels in &lists {
        for leaks in &lists {
            let mut host = small::host("Ready", 0);
            host.host.labels = labels.clone();
            host.sensors.leaks = leaks.clone();
            host.host.reserved_for = rng.choice(TEXTS).unwrap().to_owned();
            if rng.bool() {
                host.site.spdm = rng.bool().into();
            }
            all.push(host);
        }
    }
    all
}

/// Returns a pack that moves a host if `guard` holds, and must not if `forbidden` does. A guard that is plainly constant
/// does not load.
fn pack(guard: &str, forbidden: &str) -> Option<RuleSet> {
    let text = format!(
        r#"initial("Ready");
        state("Ready").no_sla().go("Hit").when(|h| {guard}).wait("Idle");
        state("Hit").no_sla().go("Ready").when(|h| h.requests.reset).wait("Hit");
        never("Hit").enters("Hit").when(|h| {forbidden});"#
    );
    super::load(&vec![("a.rhai".to_owned(), text)]).ok()
}

/// Prints how many got each verdict. `GUARDS=5000` tries more.
#[test]
fn no_verdict_on_lists_contradicts_the_evaluator() {
    let count = std::env::var("GUARDS").map_or(150, |count| count.parse().unwrap());
    let hosts = hosts();
    let moves = |rules: &RuleSet, host: &Snapshot| matches!(rules.decision(host), Decision::Go(_));
    let mut answers = BTreeMap::<&str, u64>::new();
    for seed in 0..count {
        let rng = &mut Rng::with_seed(seed);
        let guard = condition(&OF_HOSTS, rng);
        let forbidden = condition(&OF_HOSTS, rng);
        let case = format!("seed {seed}: {guard} against {forbidden}");
        let Some(rules) = pack(&guard, &forbidden) else { continue };
        let Some(mirror) = pack(&forbidden, &guard) else { continue };
        let answer = match rules.prove(impact).remove(0).verdict {
            Verdict::Proved => {
                assert!(!hosts.iter().any(|host| moves(&rules, host) && moves(&mirror, host)), "{case}");
                "proved"
            }
            Verdict::Violated(found) => {
                assert_passes(&rules, &found.test);
                "violated"
            }
            Verdict::Undecided { why } if why.contains("forbids nothing") => {
                assert!(!hosts.iter().any(|host| moves(&mirror, host)), "{case}");
                "empty"
            }
            other => {
                println!("{case}: {other:?}");
                "undecided"
            }
        };
        *answers.entry(answer).or_default() += 1;
        if compare(&rules, &mirror, impact).verdict == Sameness::Equivalent {
            assert!(hosts.iter().all(|host| moves(&rules, host) == moves(&mirror, host)), "{case}");
        }
    }
    println!("{answers:?}");
    assert!(answers["proved"] >= count / 30, "{answers:?}");
    assert!(answers["proved"] + answers["violated"] >= count * 85 / 100, "{answers:?}");
}
