//! Lives through years or scripts, one on each core, and prints what came of each.

use std::{
    process::ExitCode,
    sync::atomic::{AtomicUsize, Ordering},
    thread,
    time::{Duration, Instant},
};

use anyhow::{Result, ensure};
use simulation::{Course, YearPlan};

use crate::arguments::Arguments;

/// A script draws no events, so its seed decides only how long boots and calls take.
const SCRIPT_SEED: u64 = 1;

pub(crate) fn run(arguments: &Arguments) -> ExitCode {
    let plans = match plans(arguments) {
        Ok(plans) => plans,
        Err(error) => {
            eprintln!("simulate: {error:#}");
            return ExitCode::FAILURE;
        }
    };
    let next = AtomicUsize::new(0);
    let passed = AtomicUsize::new(0);
    thread::scope(|scope| {
        for _ in 0..arguments.workers() {
            scope.spawn(|| {
                while let Some(plan) = plans.get(next.fetch_add(1, Ordering::Relaxed)) {
                    if passes(plan) {
                        passed.fetch_add(1, Ordering::Relaxed);
                    }
                }
            });
        }
    });
    let passed = passed.into_inner();
    println!("{passed} of {} runs have passed.", plans.len());
    if passed == plans.len() { ExitCode::SUCCESS } else { ExitCode::FAILURE }
}

fn plans(arguments: &Arguments) -> Result<Vec<YearPlan>> {
    let mut plans = Vec::new();
    if arguments.year {
        let course = arguments.episodes.map_or(Course::YEAR, Course::Episodes);
        plans.extend(arguments.chosen_seeds().map(|seed| YearPlan::new(seed, course.clone())));
    }
    for path in &arguments.script {
        let seed = arguments.seed.unwrap_or(SCRIPT_SEED);
        plans.extend(Course::scripts(path)?.into_iter().map(|script| YearPlan::new(seed, script)));
    }
    ensure!(!plans.is_empty(), "there is no seed and no script to run");
    for plan in &mut plans {
        plan.topics.clone_from(&arguments.topics);
        plan.rules.clone_from(&arguments.rules);
        plan.known_faults.clone_from(&arguments.known_faults);
        plan.first_failure_within = arguments.first_failure_within.map(Duration::from_secs);
        plan.is_aloud = arguments.trace;
    }
    Ok(plans)
}

/// Lives through one plan, and prints its report.
fn passes(plan: &YearPlan) -> bool {
    let name = match &plan.course {
        Course::Script(file) => file.display().to_string(),
        _ => format!("Seed {}", plan.seed),
    };
    let began = Instant::now();
    let outcome = match plan.live() {
        Ok(outcome) => outcome,
        Err(error) => {
            eprintln!("{name} FAILED: {error:#}");
            return false;
        }
    };
    let has_passed = outcome.failures.is_empty();
    let verdict = if has_passed { "passed" } else { "FAILED" };
    let headline = format!("{name} {verdict} in {:.1} s, hash {:016x}", began.elapsed().as_secs_f32(), outcome.hash);
    if has_passed && matches!(plan.course, Course::Script(_)) && !plan.is_aloud {
        println!("{headline}");
    } else {
        println!("{headline}\n{outcome}\n");
    }
    has_passed
}
