//! Starts a site, and lives through the episodes of a seed or the events of a script.

use std::{
    path::{Path, PathBuf},
    rc::Rc,
    time::Duration,
};

use anyhow::{Context as _, Result, ensure};
use fastrand::Rng;
use rules::Purpose;

use super::{
    events::Event,
    life::Life,
    outcome::YearOutcome,
    script::Script,
    stream::{Episode, Stream},
};
use crate::{
    carelessness::Carelessness,
    controller::Setup,
    known_faults::{KnownFaults, scripts_in},
    own_thread::in_own_thread,
    pace::Pace,
    packs::Pack,
    site::Site,
    storage::Storage,
    trace::Trace,
    year_files::YearFiles,
};

/// Where the events come from.
#[derive(Debug, Clone, PartialEq, Eq)]
#[non_exhaustive]
pub enum Course {
    /// The seed draws so many episodes.
    Episodes(u32),
    /// This file lists them.
    Script(PathBuf),
}

impl Course {
    /// The episodes of a whole year.
    pub const YEAR: Self = Self::Episodes(80);

    /// Returns the script in a file, or those in a directory.
    ///
    /// # Errors
    /// If the directory cannot be listed.
    pub fn scripts(path: &Path) -> Result<Vec<Self>> {
        let files = if path.is_dir() { scripts_in(path)? } else { vec![path.to_owned()] };
        Ok(files.into_iter().map(Self::Script).collect())
    }
}

/// A year of a site, or a part of one.
#[derive(Debug, Clone, PartialEq, Eq)]
#[non_exhaustive]
pub struct YearPlan {
    /// The start of all random numbers.
    pub seed: u64,
    /// Where the events come from.
    pub course: Course,
    /// Episodes are drawn from these topics, or from all if it is empty. Every topic judges in any case.
    pub topics: Vec<String>,
    /// The directory of a pack that takes the place of the shipped one.
    pub rules: Option<PathBuf>,
    /// The directory of known faults that takes the place of the repository's.
    pub known_faults: Option<PathBuf>,
    /// The year ends with the first episode that fails, or after which the process has used this much CPU time.
    pub first_failure_within: Option<Duration>,
    /// The story is printed while it happens.
    pub is_aloud: bool,
}

impl YearPlan {
    /// Plans a silent run with the shipped rules.
    #[must_use]
    pub fn new(seed: u64, course: Course) -> Self {
        Self {
            seed,
            course,
            topics: Vec::new(),
            rules: None,
            known_faults: None,
            first_failure_within: None,
            is_aloud: false,
        }
    }

    /// Lives through the plan. What the judge finds is in the outcome.
    ///
    /// # Errors
    /// If the script, the known faults or the rules cannot be used, or a program panics.
    pub fn live(&self) -> Result<YearOutcome> {
        in_own_thread(|| {
            let runtime = tokio::runtime::Builder::new_current_thread().enable_all().build()?;
            runtime.block_on(self.run())
        })?
    }

    async fn run(&self) -> Result<YearOutcome> {
        let mut outcome = YearOutcome::default();
        let life = match &self.course {
            Course::Episodes(count) => {
                let mut stream = Stream::of(&self.topics)?;
                let mut life = self.start().await?;
                self.live_episodes(&mut life, &mut stream, *count, &mut outcome).await;
                life
            }
            Course::Script(file) => {
                let script = Script::read(file)?;
                let mut life = self.start().await?;
                outcome.failures = live_script(&mut life, &script).await;
                life
            }
        };
        life.site.storage.remove().await?;
        outcome.hash = life.site.trace.hash();
        outcome.counts = life.site.trace.counts();
        outcome.elapsed = life.site.clock.elapsed();
        outcome.lived = life.lived();
        outcome.idleness = life.idleness;
        outcome.tallies = life.refusals.tallies;
        Ok(outcome)
    }

    pub(super) async fn start(&self) -> Result<Life> {
        let storage = Rc::new(Storage::new(false).await?);
        let mut files = YearFiles::create(storage.dir())?;
        let options = files.load_options();
        let packs = Pack::whole(self.rules.as_deref(), &options)?;
        ensure!(packs[0].declares_boots(), "a year has the boot service, but the rules do not say what hosts boot");
        let free = packs[0].rules.first_state_for(Purpose::Free).context("the rules have no state for `free`")?;
        for host in &mut files.site.hosts {
            host.initial_state = free.to_string();
        }
        let setup = Setup {
            has_own_rules: self.rules.is_some(),
            has_boot_service: true,
            packs,
            edited: Vec::new(),
            options,
            budget: files.config.interlocks.max_interruptions,
            is_new_site: true,
            waits_for_dpus: true,
            pace: Pace::YEAR,
            known_faults: KnownFaults::read(self.known_faults.as_deref())?,
            year: Some(files),
        };
        let careless = Carelessness::new(self.seed, setup.budget);
        let trace = Trace::new(self.is_aloud);
        let site = Site::start(storage, trace, Rng::with_seed(self.seed), setup, Some(careless)).await;
        let mut life = Life::new(site.context("starting the site")?);
        life.begin().await?;
        Ok(life)
    }

    async fn live_episodes(&self, life: &mut Life, stream: &mut Stream, count: u32, outcome: &mut YearOutcome) {
        // Each episode has its own random numbers, so that a change to one shifts the others as little as possible.
        let mut seeds = Rng::with_seed(self.seed);
        for number in 1..=count {
            life.site.trace.begin_step(number);
            life.site.rng = seeds.fork();
            life.site.count("episodes");
            let episode = stream.episode(&life.site, seeds.fork());
            let mut events = Vec::new();
            let ended = live_episode(life, episode, &mut events).await;
            outcome.add_episode(number, &events, &life.site.violations.take(), &life.site.setup.known_faults);
            if let Err(error) = ended {
                return outcome.failures.push(format!("the year ends in episode {number}: {error:#}"));
            }
            if let Some(limit) = self.first_failure_within
                && (!outcome.failures.is_empty() || testbed::cpu_time() >= limit)
            {
                return;
            }
        }
    }
}

/// Adds all that happens to `events`, which can be pasted into a script.
async fn live_episode(life: &mut Life, mut episode: Episode<'_>, events: &mut Vec<Event>) -> Result<()> {
    while let Some(next) = episode.next_events(&life.site) {
        events.extend(next.iter().cloned());
        live_events(life, &next).await?;
    }
    Ok(())
}

async fn live_events(life: &mut Life, events: &[Event]) -> Result<()> {
    for event in events {
        life.happen(event).await.with_context(|| format!("at {event}"))?;
    }
    Ok(())
}

/// Returns how the violations differ from those that the script expects. The list of known faults excuses none here.
async fn live_script(life: &mut Life, script: &Script) -> Vec<String> {
    life.site.say("the script begins", &script.title);
    let mut failures = Vec::new();
    // At rest, each time of the product, the operator and the judge has run out.
    let mut events = script.events.clone();
    if !matches!(events.last(), Some(Event::Rest)) {
        events.push(Event::Rest);
    }
    if let Err(error) = live_events(life, &events).await {
        failures.push(format!("the script ends {error:#}"));
    }
    let violations = life.site.violations.take();
    for violation in &violations {
        if !script.shows.iter().any(|symptom| symptom.matches(violation)) {
            failures.push(match life.site.setup.known_faults.explaining(violation) {
                Some(fault) => format!("{violation} (this is the known fault {})", fault.id),
                None => violation.to_string(),
            });
        }
    }
    for symptom in &script.shows {
        if !violations.iter().any(|violation| symptom.matches(violation)) {
            let missing = format!("no violation of `{}` says {:?}", symptom.check, symptom.says);
            failures.push(format!("{missing}; if the fault is mended, strike it from `shows`"));
        }
    }
    failures
}
