//! The command line of `simulate`.

use std::{
    num::ParseIntError,
    ops::{Range, RangeInclusive},
    path::PathBuf,
    thread,
};

use clap::{ArgGroup, Parser};

const YEAR: &str = "A year of a site";
/// These options mean nothing in a year.
const SEARCH_OPTIONS: [&str; 6] = ["steps", "only", "postgres", "careless", "unsettled", "as_it_is"];

/// Searches for a way to break the safety rules of a simulated site, or lives through a year of one.
#[derive(Debug, Parser)]
#[command(group = ArgGroup::new("life").args(["year", "script"]).multiple(true))]
pub(crate) struct Arguments {
    /// Seed of the first simulation; without it, a fresh one.
    #[arg(long)]
    pub(crate) seed: Option<u64>,
    /// Number of simulations, with seeds that rise by one.
    #[arg(long, default_value_t = 1)]
    pub(crate) seeds: u64,
    /// Steps of each: 10,000, or a few hundred with --careless.
    #[arg(long)]
    pub(crate) steps: Option<u32>,
    /// Only these steps, e.g. 3,17-20.
    #[arg(long, value_delimiter = ',', conflicts_with = "steps", value_parser = range)]
    pub(crate) only: Vec<RangeInclusive<u32>>,
    /// Uses the PostgreSQL server that SITE_TEST_POSTGRES names, instead of SQLite.
    #[arg(long)]
    pub(crate) postgres: bool,
    /// An operator makes mistakes in rules and sheets, and restores or loses the database.
    #[arg(long, conflicts_with = "postgres")]
    pub(crate) careless: bool,
    /// Uses the pack in this directory instead of the shipped one.
    #[arg(long, value_name = "DIR")]
    pub(crate) rules: Option<PathBuf>,
    /// Simulates all seeds, with one line for each that breaks a rule, and no story.
    #[arg(long)]
    pub(crate) keep_going: bool,
    /// Prints the story of each simulation while it happens.
    #[arg(long)]
    pub(crate) trace: bool,
    /// Ends with the last step, without a time in which nothing fails.
    #[arg(long)]
    pub(crate) unsettled: bool,
    /// Prints the story of a failed simulation as it is, instead of searching for a shorter one.
    #[arg(long)]
    pub(crate) as_it_is: bool,
    /// Lives through a year with every feature on, and compares what the product says with the machines.
    #[arg(long, conflicts_with_all = SEARCH_OPTIONS, help_heading = YEAR)]
    pub(crate) year: bool,
    /// Episodes of each year, instead of 80. A month has about seven.
    #[arg(long, requires = "year", conflicts_with_all = SEARCH_OPTIONS)]
    #[arg(value_parser = clap::value_parser!(u32).range(1..), help_heading = YEAR)]
    pub(crate) episodes: Option<u32>,
    /// Draws events only from these: tenants, hardware, firmware, disks, fabric, rollouts, recovery, rule_edits, site_steps.
    #[arg(long, requires = "year", conflicts_with_all = SEARCH_OPTIONS)]
    #[arg(value_delimiter = ',', help_heading = YEAR)]
    pub(crate) topics: Vec<String>,
    /// Ends the year with the first episode that fails, or after which the program has used so much CPU time.
    #[arg(long, value_name = "SECONDS", requires = "year", conflicts_with_all = SEARCH_OPTIONS)]
    #[arg(conflicts_with_all = ["seeds", "script"], help_heading = YEAR)]
    pub(crate) first_failure_within: Option<u64>,
    /// Lives through the events in these files, or in each file of these directories.
    #[arg(long, value_name = "PATH", num_args = 1.., conflicts_with_all = SEARCH_OPTIONS, help_heading = YEAR)]
    pub(crate) script: Vec<PathBuf>,
    /// Takes the known faults from this directory. With an empty one, every violation fails the year.
    #[arg(long, value_name = "DIR", requires = "life", help_heading = YEAR)]
    pub(crate) known_faults: Option<PathBuf>,
}

fn range(text: &str) -> Result<RangeInclusive<u32>, ParseIntError> {
    let (first, last) = text.split_once('-').unwrap_or((text, text));
    Ok(first.parse()?..=last.parse()?)
}

impl Arguments {
    /// Returns the seeds to simulate. Without `--seed`, each call draws fresh ones.
    pub(crate) fn chosen_seeds(&self) -> Range<u64> {
        let first = self.seed.unwrap_or_else(|| fastrand::u64(1_000..1_000_000_000));
        first..first.saturating_add(self.seeds)
    }

    /// Returns how many simulations run at a time. Printed stories must not mix.
    pub(crate) fn workers(&self) -> usize {
        if self.trace { 1 } else { thread::available_parallelism().map_or(1, usize::from) }
    }
}
