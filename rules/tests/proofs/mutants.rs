//! Soundness: no pack is called proved or equivalent if the real evaluator finds a host that says otherwise.

use std::collections::BTreeMap;

use fastrand::Rng;
use rules::{Action, Decision, FailureChange, RuleSet, Safety, Sameness, Snapshot, Verdict, compare};

use super::shipped::{Files, directory, files, impact, load};

const SLIPS: [(&str, &str); 12] = [
    (" && ", " || "),
    (" || ", " && "),
    ("!h.", "h."),
    (" == ", " != "),
    (" != ", " == "),
    (" >= ", " < "),
    (" > ", " >= "),
    (".when(", ".unless("),
    (".unless(", ".when("),
    (".any(", ".all("),
    (".all(", ".any("),
    ("h.instance.deletion_requested", "h.instance.reboot_requested"),
];

/// The pack with one slip, and where that is.
fn mutant(files: &Files, rng: &mut Rng) -> (RuleSet, String) {
    let mut places = Vec::new();
    for (file, (_, text)) in files.iter().enumerate().filter(|(_, (name, _))| !name.starts_with("never")) {
        places.extend(SLIPS.iter().flat_map(|slip| text.match_indices(slip.0).map(move |(at, _)| (file, at, slip))));
    }
    loop {
        let ((file, at, (old, new)), mut files) = (places[rng.usize(..places.len())], files.clone());
        let (name, text) = &mut files[file];
        let place = format!("{name}:{}: `{new}` for `{old}`", text[..at].lines().count());
        text.replace_range(at..at + old.len(), new);
        if let Ok(rules) = load(&files) {
            return (rules, place);
        }
    }
}

/// The hosts of the pack's tests by state.
struct Hosts(BTreeMap<String, Vec<Snapshot>>);

impl Hosts {
    fn read() -> Self {
        let (tests, mut all) = (rules::read_tests(directory()).unwrap(), BTreeMap::<_, Vec<_>>::new());
        for (_, host) in rules::test_snapshots(tests.iter().map(|(name, text)| (name.as_str(), text.as_str()))).unwrap()
        {
            all.entry(host.state.path.to_string()).or_default().push(host);
        }
        Self(all)
    }

    /// A host of a state, with some areas of its facts from other hosts.
    fn draw(&self, state: &str, rng: &mut Rng) -> Option<Snapshot> {
        let mut host = rng.choice(self.0.get(state)?)?.clone();
        for _ in 0..rng.usize(..3) {
            let others = rng.choice(self.0.values())?;
            let other = rng.choice(others)?.clone();
            match rng.usize(..6) {
                0 => host.instance = other.instance,
                1 => host.requests = other.requests,
                2 => host.bmc = other.bmc,
                3 => host.site = other.site,
                4 => host.host = other.host,
                _ => host.dpus.truncate(rng.usize(..2)),
            }
        }
        Some(host)
    }
}

fn actions(decision: &Decision) -> Vec<&Action> {
    let (own, dpus) = match decision {
        Decision::Go(go) => (&go.actions, &go.dpus[..]),
        Decision::Wait(wait) => (&wait.actions, &wait.dpus[..]),
        Decision::Delete(delete) => (&delete.actions, &[][..]),
        Decision::Error(_) => return Vec::new(),
    };
    own.iter().chain(dpus.iter().flat_map(|step| &step.actions)).collect()
}

/// All that happens to a host, without words.
fn treatment(rules: &RuleSet, host: &Snapshot) -> String {
    let decision = rules.decision(host);
    let (outcome, dpus) = match &decision {
        Decision::Go(go) => (format!("{} {:?} {:?} {:?}", go.to, go.notes, go.counters, go.failure), &go.dpus[..]),
        Decision::Wait(wait) => (format!("wait {:?}", wait.counters), &wait.dpus[..]),
        Decision::Delete(_) => ("delete".to_owned(), &[][..]),
        Decision::Error(_) => ("error".to_owned(), &[][..]),
    };
    let moves = Vec::from_iter(dpus.iter().filter_map(|step| Some((&step.dpu, step.to.as_ref()?))));
    let views =
        (rules.boots(host).map(|choice| choice.target), rules.scout_task(host, None), rules.tenant_sees(host).0);
    format!("{outcome} {moves:?} {:?} {views:?}", actions(&decision))
}

/// Walks from `Ready` with a tenant, and returns the invariant that a step breaks. They are written again here, in Rust.
fn walk(rules: &RuleSet, hosts: &Hosts, rng: &mut Rng) -> Option<&'static str> {
    let (mut state, mut notes, mut cause) = ("Ready".to_owned(), BTreeMap::new(), String::new());
    let (mut present, mut released, mut on_admin) = (false, false, true);
    for _ in 0..150 {
        let mut host = hosts.draw(&state, rng).filter(|_| !rules.is_dpu_state(&state.as_str().into()))?;
        released |= present && rng.usize(..40) == 0;
        (host.instance.present, host.instance.deletion_requested) = (present, released);
        (host.host.use_admin_network, host.state.notes, host.failure.cause) = (on_admin, notes.clone(), cause.clone());
        if state == "Ready" && !present {
            let is_idle = matches!(rules.decision(&host), Decision::Wait(_));
            host.instance.present = true;
            present = is_idle && matches!(rules.decision(&host), Decision::Go(_));
            if !present {
                continue;
            }
        }
        let decision = rules.decision(&host);
        let acknowledged = host.dpus.iter().all(|dpu| dpu.observed_network_version == dpu.desired_network_version);
        for action in actions(&decision) {
            match &*action.name {
                "network.use_admin" | "instance.release_and_force_restart"
                    if host.instance.present && !host.instance.deletion_requested =>
                {
                    return Some("release nobody has requested");
                }
                "redfish.boss_secure_erase" if present && !released && !on_admin => return Some("disks are erased"),
                "instance.release_and_force_restart" if host.host.associated_dpus != 0 && !acknowledged => {
                    return Some("before every DPU has acknowledged");
                }
                "instance.release_and_force_restart" if !on_admin => return Some("on its tenant's network"),
                "instance.release_and_force_restart" => (present, released) = (false, false),
                "network.use_admin" => on_admin = true,
                "network.use_tenant" => on_admin = false,
                _ => {}
            }
        }
        if let Decision::Go(go) = decision {
            (state, notes) = (go.to.to_string(), go.notes);
            match go.failure {
                FailureChange::Set { cause: new, .. } => cause = new.to_string(),
                FailureChange::Clear => cause.clear(),
                FailureChange::Keep => {}
            }
        }
    }
    None
}

/// Prints how many got each answer. `MUTANTS=500` tries more.
#[test]
fn no_mutant_is_called_proved_or_equivalent_against_the_evaluator() {
    let count = std::env::var("MUTANTS").map_or(4, |count| count.parse().unwrap());
    let (files, hosts, mut answers) = (files(), Hosts::read(), BTreeMap::<&str, usize>::new());
    let shipped = load(&files).unwrap();
    for seed in 0..count {
        let rng = &mut Rng::with_seed(seed);
        let (rules, place) = mutant(&files, rng);
        let Safety { invariants: proofs, harms, .. } = rules.prove_safety(impact, &[]);
        let sameness = compare(&shipped, &rules, impact).verdict;
        if let Some(broken) = (0..20).find_map(|_| walk(&rules, &hosts, rng)) {
            let is_proved = match harms.iter().find(|proof| proof.harm.never().contains(broken)) {
                Some(proof) => proof.is_proved(),
                None => proofs.iter().find(|proof| proof.never.contains(broken)).unwrap().verdict == Verdict::Proved,
            };
            assert!(!is_proved, "{place}: {broken}");
            *answers.entry("of these, violated in a walk too").or_default() += 1;
        }
        if sameness == Sameness::Equivalent {
            let drawn: Vec<_> = hosts.0.keys().cycle().take(3000).filter_map(|state| hosts.draw(state, rng)).collect();
            for host in hosts.0.values().flatten().chain(&drawn) {
                assert_eq!(treatment(&shipped, host), treatment(&rules, host), "{place}: {host:?}");
            }
        }
        let has = |is: fn(&Verdict) -> bool| proofs.iter().any(|proof| is(&proof.verdict));
        let answer = match sameness {
            _ if has(|verdict| matches!(verdict, Verdict::Violated(_))) => "violated",
            _ if harms.iter().any(|proof| !proof.sites.is_empty()) => "violated",
            _ if harms.iter().any(|proof| !proof.is_proved()) => "undecided",
            _ if has(|verdict| matches!(verdict, Verdict::Undecided { .. })) => "undecided",
            Sameness::Equivalent => "equivalent",
            Sameness::Different => "different",
            _ => "undecided",
        };
        println!("{answer}: {place}");
        *answers.entry(answer).or_default() += 1;
    }
    println!("{answers:?}");
    assert!(answers.contains_key("different"), "{answers:?}");
}
