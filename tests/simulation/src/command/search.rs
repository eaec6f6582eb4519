//! Runs searches by their seeds, and prints the shortened story of one that breaks a rule.

use std::{
    collections::BTreeMap,
    process::ExitCode,
    sync::{
        atomic::{AtomicU64, Ordering},
        mpsc,
    },
    thread,
    time::Instant,
};

use simulation::{Outcome, Plan};

use crate::arguments::Arguments;

const OUT_OF_REAL_TIME: &str = "loading and testing the pack did not end within";
const REPEATS: usize = 2;

impl Arguments {
    fn plan(&self, seed: u64) -> Plan {
        let usual = if self.careless { Plan::careless(seed) } else { Plan::new(seed, 10_000) };
        let mut plan =
            Plan { settles: !self.unsettled, on_postgres: self.postgres, rules: self.rules.clone(), ..usual };
        if let Some(steps) = self.steps {
            plan.steps = (1..=steps).collect();
        }
        if !self.only.is_empty() {
            plan.steps = self.only.iter().cloned().flatten().collect();
        }
        plan
    }

    /// The time limit for loading a pack is in real time, which a busy machine can use up. So such a seed is repeated.
    fn simulate(&self, plan: &Plan) -> Outcome {
        let once = || if self.trace { plan.simulate_aloud() } else { plan.simulate() };
        for _ in 0..REPEATS {
            let outcome = once();
            if !outcome.broken.as_ref().is_some_and(|(_, rule)| rule.contains(OUT_OF_REAL_TIME)) {
                return outcome;
            }
            println!("seed {} is repeated: {OUT_OF_REAL_TIME} its limit", plan.seed);
        }
        once()
    }
}

pub(crate) fn run(arguments: &Arguments) -> ExitCode {
    let began = Instant::now();
    let seeds = arguments.chosen_seeds();
    let next = &AtomicU64::new(seeds.start);
    let end = seeds.end;
    let workers = arguments.workers();
    let (mut counts, mut failed, mut broken) = (BTreeMap::<_, u64>::new(), None, 0);
    thread::scope(|scope| {
        let (sender, outcomes) = mpsc::channel();
        for sender in vec![sender; workers] {
            scope.spawn(move || {
                for seed in std::iter::repeat_with(|| next.fetch_add(1, Ordering::Relaxed)).take_while(|it| *it < end) {
                    let plan = arguments.plan(seed);
                    let outcome = arguments.simulate(&plan);
                    if outcome.broken.is_some() && !arguments.keep_going {
                        next.store(end, Ordering::Relaxed);
                    }
                    let _ = sender.send((plan, outcome));
                }
            });
        }
        for (plan, outcome) in outcomes {
            if !arguments.keep_going {
                println!("seed {}: {} lines, hash {:016x}", plan.seed, outcome.story.len(), outcome.hash);
            }
            outcome.counts.iter().for_each(|(what, count)| *counts.entry(*what).or_default() += count);
            if let Some((_, rule)) = &outcome.broken {
                println!("seed {} breaks a rule: {rule}", plan.seed);
                broken += 1;
                failed.get_or_insert((plan, outcome));
            }
        }
    });
    let counts = counts.iter().map(|(what, count)| format!("{count} {what}")).collect::<Vec<_>>().join(", ");
    let seconds = began.elapsed().as_secs_f32();
    let Some((plan, outcome)) = failed else {
        println!("No rule was broken in {seconds:.0} s: {counts}.");
        return ExitCode::SUCCESS;
    };
    if arguments.keep_going {
        println!("{broken} of {} seeds broke a rule in {seconds:.0} s: {counts}.", arguments.seeds);
    } else if !arguments.as_it_is {
        let shorter = plan.shortened(&outcome);
        println!("{}\n{}", shorter.simulate(), shorter.command());
    } else if !arguments.trace {
        println!("{outcome}");
    }
    ExitCode::FAILURE
}
