//! Runs simulations, and shortens those that break a rule of safety.

use std::{
    collections::BTreeMap,
    fmt,
    path::PathBuf,
    rc::Rc,
    time::{Duration, Instant},
};

use anyhow::{Context as _, Result};
use fastrand::Rng;
use rules::LoadOptions;

use crate::{
    carelessness::Carelessness,
    controller::Setup,
    known_faults::KnownFaults,
    own_thread::in_own_thread,
    pace::Pace,
    packs::{Pack, hasty_options},
    site::Site,
    storage::Storage,
    trace::Trace,
};

/// Tenants run after about a third of these.
const CARELESS_STEPS: u32 = 250;

/// Time that may be spent on shortening a simulation.
const SHRINK_TIMEOUT: Duration = Duration::from_secs(60);

/// A simulation: a seed, and which of its steps happen. Each step has its own random numbers, so that others can be left
/// out.
#[derive(Debug, Clone, PartialEq, Eq)]
pub struct Plan {
    /// Start of all random numbers. With an even one, the site has the boot service.
    pub seed: u64,
    /// Numbers of the steps.
    pub steps: Vec<u32>,
    /// Whether the faults end afterwards, and every host has to arrive where the rules let it.
    pub settles: bool,
    /// Whether the database is on the PostgreSQL server that `SITE_TEST_POSTGRES` names.
    pub on_postgres: bool,
    /// Whether an operator makes mistakes in rules, sheets and with the database, which has to be SQLite. Such a site
    /// does not settle.
    pub careless: bool,
    /// Directory of a pack that takes the place of the shipped one.
    pub rules: Option<PathBuf>,
}

/// What came of a simulation.
#[derive(Debug, Clone)]
pub struct Outcome {
    /// The same whenever the same plan is simulated.
    pub hash: u64,
    /// The rule that was broken, and the step; no step if it was in the end, when nothing failed any more.
    pub broken: Option<(Option<u32>, String)>,
    /// One line for everything that happened.
    pub story: Vec<String>,
    /// How often things happened: a simulation in which nothing does proves nothing.
    pub counts: BTreeMap<&'static str, u64>,
}

impl Plan {
    /// The first steps of a seed.
    #[must_use]
    pub fn new(seed: u64, steps: u32) -> Self {
        Self { seed, steps: (1..=steps).collect(), settles: true, on_postgres: false, careless: false, rules: None }
    }

    /// A seed with a careless operator, and enough steps for its mistakes to show.
    #[must_use]
    pub fn careless(seed: u64) -> Self {
        Self { careless: true, ..Self::new(seed, CARELESS_STEPS) }
    }

    /// The command that simulates it again.
    #[must_use]
    pub fn command(&self) -> String {
        let runs = self.steps.chunk_by(|one, next| one + 1 == *next).map(|run| match run {
            [first, .., last] => format!("{first}-{last}"),
            _ => run.iter().map(ToString::to_string).collect(),
        });
        let (seed, steps) = (self.seed, runs.collect::<Vec<_>>().join(","));
        let end = if self.settles { "" } else { " --unsettled" };
        let database = if self.on_postgres { " --postgres" } else { "" };
        let careless = if self.careless { " --careless" } else { "" };
        let rules = self.rules.as_ref().map(|dir| format!(" --rules {}", dir.display())).unwrap_or_default();
        // With debug assertions the store has more statements, so faults strike elsewhere.
        let program = if cfg!(debug_assertions) { "cargo run --bin simulate --" } else { "cargo simulate" };
        format!("{program} --trace --as-it-is{end}{database}{careless}{rules} --seed {seed} --only {steps}")
    }

    /// Simulates it in a thread of its own, which has its own clock.
    #[must_use]
    pub fn simulate(&self) -> Outcome {
        self.simulate_with(Trace::new(false), false)
    }

    /// The same, and prints the story while it happens.
    #[must_use]
    pub fn simulate_aloud(&self) -> Outcome {
        self.simulate_with(Trace::new(true), false)
    }

    /// Simulates it with rules that wipe no new host, to show that this would be found.
    #[must_use]
    pub fn simulate_without_first_wipe(&self) -> Outcome {
        self.simulate_with(Trace::new(false), true)
    }

    fn simulate_with(&self, trace: Trace, skips_first_wipe: bool) -> Outcome {
        let simulated = in_own_thread(|| {
            let mut step = None;
            let done = self.run(&trace, &mut step, skips_first_wipe);
            done.err().map(|error| (step, format!("{error:#}")))
        });
        let broken = simulated.unwrap_or_else(|panic| Some((trace.step(), format!("{panic:#}"))));
        Outcome { hash: trace.hash(), broken, story: trace.story(), counts: trace.counts() }
    }

    fn setup(&self) -> Result<Setup> {
        let packs = Pack::all(self.rules.as_deref(), self.careless)?;
        Ok(Setup {
            has_own_rules: self.rules.is_some(),
            has_boot_service: self.seed.is_multiple_of(2) && packs[0].declares_boots(),
            packs,
            edited: Vec::new(),
            options: if self.careless { hasty_options() } else { LoadOptions::default() },
            // A short run hardly uses up the default.
            budget: if self.careless { 1 + u16::from(self.seed.is_multiple_of(3)) } else { 3 },
            is_new_site: true,
            waits_for_dpus: self.careless,
            pace: if self.careless { Pace::CARELESS } else { Pace::SEARCH },
            known_faults: KnownFaults::read(None)?,
            year: None,
        })
    }

    fn run(&self, trace: &Trace, step: &mut Option<u32>, skips_first_wipe: bool) -> Result<()> {
        let runtime = tokio::runtime::Builder::new_current_thread().enable_all().build()?;
        let storage = Rc::new(runtime.block_on(Storage::new(self.on_postgres))?);
        let done = runtime.block_on(async {
            let (rng, setup) = (Rng::with_seed(self.seed), self.setup()?);
            let careless = self.careless.then(|| Carelessness::new(self.seed, setup.budget));
            let site = Site::start(Rc::clone(&storage), trace.clone(), rng, setup, careless).await;
            let mut site = site.context("starting the site")?;
            if skips_first_wipe {
                site.drop_first_wipe().await?;
            }
            for number in &self.steps {
                *step = Some(*number);
                trace.begin_step(*number);
                site.rng = Rng::with_seed(self.seed ^ u64::from(*number).wrapping_mul(0x9e37_79b9_7f4a_7c15));
                site.step().await?;
            }
            *step = None;
            if !self.settles || self.careless {
                return Ok(());
            }
            site.rng = Rng::with_seed(self.seed);
            site.settle().await
        });
        done.and(runtime.block_on(storage.remove()))
    }

    /// The shortest plan that was found to break a rule, too.
    #[must_use]
    pub fn shortened(mut self, outcome: &Outcome) -> Self {
        if let Some((Some(step), _)) = &outcome.broken {
            self.steps.retain(|number| number <= step);
            self.settles = false;
        }
        let (mut size, end) = (self.steps.len().div_ceil(2), Instant::now() + SHRINK_TIMEOUT);
        while size > 0 && Instant::now() < end {
            let (mut start, before) = (0, self.steps.len());
            while start < self.steps.len() && Instant::now() < end {
                let next = (start + size).min(self.steps.len());
                let steps = [&self.steps[..start], &self.steps[next..]].concat();
                let shorter = Self { steps, ..self.clone() };
                match shorter.simulate().broken {
                    Some((at, _)) => {
                        self = shorter;
                        self.steps.retain(|number| at.is_none_or(|at| *number <= at));
                    }
                    None => start = next,
                }
            }
            if size == 1 && self.steps.len() == before {
                break;
            }
            size = if size == 1 { 1 } else { size.div_ceil(2) };
        }
        self
    }
}

/// The story, and what it broke.
impl fmt::Display for Outcome {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        self.story.iter().try_for_each(|line| writeln!(f, "{line}"))?;
        match &self.broken {
            None => write!(f, "No rule of safety was broken."),
            Some((Some(step), rule)) => write!(f, "BROKEN in step {step}: {rule}"),
            Some((None, rule)) => write!(f, "BROKEN in the end: {rule}"),
        }
    }
}
