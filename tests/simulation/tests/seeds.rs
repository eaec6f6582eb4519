//! Short simulations. `tests/run --all` searches for longer and on PostgreSQL, `--long` with fresh seeds.

use simulation::Plan;

// These tests spend much of their time allocating. Linking mimalloc replaces `malloc`.
use mimalloc as _;

fn breaks_nothing(plan: &Plan) {
    let outcome = plan.simulate();
    let shortened = || {
        let shorter = plan.clone().shortened(&outcome);
        format!("{}\n{}", shorter.simulate(), shorter.command())
    };
    assert!(outcome.broken.is_none(), "{}", shortened());
    // With the boot service, a new host has to become ready.
    let wiped = plan.seed.is_multiple_of(2).then_some("hosts wiped");
    for what in ["transitions", "versions acknowledged", "notifications", "notifications lost, late or doubled"]
        .into_iter()
        .chain(wiped)
    {
        assert!(outcome.counts.contains_key(what), "no {what}: {:?}", outcome.counts);
    }
}

#[test]
fn the_usual_seeds_break_no_rule_of_safety() {
    (1..=2).for_each(|seed| breaks_nothing(&Plan::new(seed, 500)));
}

#[test]
fn a_seed_always_tells_the_same_story() {
    let [odd, even] = [7, 8].map(|seed| {
        let plan = Plan::new(seed, 150);
        let (one, other) = (plan.simulate(), plan.simulate());
        assert_eq!(one.story.len(), other.story.len());
        assert_eq!(one.hash, other.hash);
        one.hash
    });
    assert_ne!(odd, even);
}

#[test]
fn rules_that_wipe_no_new_host_are_found_out() {
    let broken = |seed: u64| Plan { settles: false, ..Plan::new(2 * seed, 1_000) }.simulate_without_first_wipe().broken;
    let (_, rule) = (1..=10).find_map(broken).expect("no seed gives the new host to a tenant");
    assert!(rule.contains("with data of a previous owner"), "{rule}");
}

#[test]
fn wrong_rules_cost_no_tenant_anything() {
    let plan = Plan::careless(0);
    let outcome = plan.simulate();
    assert!(outcome.broken.is_none(), "{outcome}\n{}", plan.command());
    for what in ["tenants running", "edited packs activated"] {
        assert!(outcome.counts.contains_key(what), "no {what}: {:?}", outcome.counts);
    }
    assert!(outcome.counts.keys().any(|what| what.starts_with("holds")), "no mistake reaches a host: {outcome}");
}
