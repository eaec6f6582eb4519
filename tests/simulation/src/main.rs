//! `simulate`: runs simulations of a site by their seeds.

use std::{
    collections::BTreeMap,
    num::ParseIntError,
    ops::RangeInclusive,
    path::PathBuf,
    process::ExitCode,
    sync::{
        atomic::{AtomicU64, Ordering},
        mpsc,
    },
    thread,
    time::Instant,
};

use clap::Parser;
use simulation::{Outcome, Plan};

#[global_allocator]
static ALLOCATOR: mimalloc::MiMalloc = mimalloc::MiMalloc;

const OUT_OF_REAL_TIME: &str = "loading and testing the pack did not end within";
const REPEATS: usize = 2;

/// Searches for a way to break the safety rules of a simulated site.
#[derive(Debug, Parser)]
struct Arguments {
    /// Seed of the first simulation; without it, a fresh one.
    #[arg(long)]
    seed: Option<u64>,
    /// Number of simulations, with seeds that rise by one.
    #[arg(long, default_value_t = 1)]
    seeds: u64,
    /// Steps of each: 10,000, or a few hundred with --careless.
    #[arg(long)]
    steps: Option<u32>,
    /// Only these steps, e.g. 3,17-20.
    #[arg(long, value_delimiter = ',', conflicts_with = "steps", value_parser = range)]
    only: Vec<RangeInclusive<u32>>,
    /// Uses the PostgreSQL server that SITE_TEST_POSTGRES names, instead of SQLite.
    #[arg(long)]
    postgres: bool,
    /// An operator makes mistakes in rules and sheets, and restores or loses the database.
    #[arg(long, conflicts_with = "postgres")]
    careless: bool,
    /// Uses the pack in this directory instead of the shipped one.
    #[arg(long, value_name = "DIR")]
    rules: Option<PathBuf>,
    /// Simulates all seeds, with one line for each that breaks a rule, and no story.
    #[arg(long)]
    keep_going: bool,
    /// Prints the story of each simulation while it happens.
    #[arg(long)]
    trace: bool,
    /// Ends with the last step, without a time in which nothing fails.
    #[arg(long)]
    unsettled: bool,
    /// Prints the story of a failed simulation as it is, instead of searching for a shorter one.
    #[arg(long)]
    as_it_is: bool,
}

fn range(text: &str) -> Result<RangeInclusive<u32>, ParseIntError> {
    let (first, last) = text.split_once('-').unwrap_or((text, text));
    Ok(first.parse()?..=last.parse()?)
}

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

fn main() -> ExitCode {
    let (arguments, began) = (&Arguments::parse(), Instant::now());
    let first = arguments.seed.unwrap_or_else(|| fastrand::u64(1_000..1_000_000_000));
    let (next, end) = (&AtomicU64::new(first), first.saturating_add(arguments.seeds));
    let workers = if arguments.trace { 1 } else { thread::available_parallelism().map_or(1, usize::from) };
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
