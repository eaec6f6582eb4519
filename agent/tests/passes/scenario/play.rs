//! Plays scenarios: a few at a time, each on a DPU of its own.

use std::{
    collections::BTreeMap,
    env, fs,
    sync::Mutex,
    thread,
    time::{Duration, SystemTime},
};

use agent::{Agent, Pass};
use proto::forge::ManagedHostNetworkConfigResponse;
use testbed::{NvAnswers, Trials, real::ScriptedController};
use tonic::Code;

use super::{Answer, Seen, Step, Story, look::Inspection, read};
use crate::{answers::answer, sim::Dpu};

/// Most scenarios wait for commands that hang, so more of them run at once than there are cores.
const AT_ONCE: usize = 8;
/// Time for a command to hang.
const HANGS_WITHIN: Duration = Duration::from_secs(60);

/// Plays all scenarios of a file and fails with everything that was seen otherwise. The environment variable `SCENARIO` picks
/// those with a text in their names. With `ANSWERS`, such as `{lists_revisions: false}`, NVUE answers in that way in all
/// of them; then it only has to hold that what is reported runs, and that a last configuration is reported in the end.
pub(crate) fn play_all(file: &str) {
    let only = env::var("SCENARIO").unwrap_or_default();
    let stories: Vec<_> = read(file).into_iter().filter(|(name, _)| name.contains(&only)).collect();
    assert!(!stories.is_empty() || !only.is_empty(), "no scenario");
    let (queue, faults) = (Mutex::new(stories.into_iter()), Mutex::new(Vec::new()));
    thread::scope(|scope| {
        for _ in 0..AT_ONCE {
            scope.spawn(|| {
                loop {
                    let next = queue.lock().unwrap().next();
                    let Some((name, story)) = next else { break };
                    let runtime = tokio::runtime::Builder::new_current_thread().enable_all().build().unwrap();
                    let found = runtime.block_on(play(&story));
                    faults.lock().unwrap().extend(found.into_iter().map(|fault| format!("{name}; {fault}")));
                }
            });
        }
    });
    let faults = faults.into_inner().unwrap();
    assert!(faults.is_empty(), "{} are seen otherwise:\n{}", faults.len(), faults.join("\n"));
}

/// A scenario that is being played.
pub(super) struct Scene {
    pub(super) dpu: Dpu,
    pub(super) controller: ScriptedController,
    /// What the controller answered, by version.
    pub(super) answers: BTreeMap<String, ManagedHostNetworkConfigResponse>,
    /// Number of reports before the pass.
    pub(super) reports: usize,
    /// The agent's files before the pass.
    pub(super) written: BTreeMap<String, SystemTime>,
}

/// What was seen otherwise, each with its step.
async fn play(story: &Story) -> Vec<String> {
    let controller = ScriptedController::start();
    let mut dpu = Dpu::new(&controller.url());
    if story.rest {
        dpu.reach_by_rest().await;
    }
    let imposed: Option<NvAnswers> = env::var("ANSWERS").ok().map(|text| serde_yaml::from_str(&text).unwrap());
    dpu.answers = imposed.as_ref().unwrap_or(&story.answers).clone();
    dpu.fails(testbed::Scenario::default());
    let mut scene = Scene { dpu, controller, answers: BTreeMap::new(), reports: 0, written: BTreeMap::new() };
    scene.dpu.configure(&story.settings);
    story.files.iter().for_each(|(name, text)| scene.dpu.write(name, text));
    let mut agent = scene.dpu.agent();
    if story.start != "nothing" {
        scene.answer(&Answer::Plain(story.start.clone()));
        // A trial that fails for no known reason is repeated once.
        let tries = if scene.dpu.answers.trials == Trials::Fail { 3 } else { 1 };
        let mut healthy = false;
        for _ in 0..tries {
            healthy = healthy || agent.pass().await.healthy;
        }
        if !healthy {
            return vec![format!("it does not start well: {:?}", scene.dpu.status())];
        }
    }
    let anything = Seen::default();
    let (mut faults, mut next_in) = (Vec::new(), Duration::ZERO);
    for (number, step) in (1..).zip(&story.steps) {
        if scene.prepare(step, imposed.is_some()) {
            agent = scene.dpu.agent();
        }
        if step.hurried {
            agent.retry_now();
        }
        if step.in_time {
            tokio::time::sleep(next_in).await;
        }
        scene.dpu.commands();
        let passes = step.within.unwrap_or(step.passes);
        for count in 1..=passes {
            scene.reports = scene.controller.script().reports.len();
            scene.written = scene.dpu.written();
            let pass = if step.killed {
                scene.kill(agent, imposed.is_none()).await;
                agent = scene.dpu.agent();
                Pass { next_in: Duration::ZERO, healthy: false }
            } else {
                agent.pass().await
            };
            next_in = pass.next_in;
            let look = Inspection { scene: &scene, pass };
            let mut found = look.faults(if imposed.is_some() { &anything } else { &step.then });
            if step.within.is_some() && found.is_empty() {
                break;
            }
            if step.within.is_some() && count < passes {
                found = look.faults(&anything);
            }
            faults.extend(found.into_iter().map(|it| format!("step {number}, pass {count}: {it}")));
        }
    }
    // A scenario that starts from nothing, or changes the settings, may be about an agent that cannot work.
    if imposed.is_some() && story.start != "nothing" && story.steps.iter().all(|step| step.settings.is_none()) {
        faults.extend(scene.recovers(agent).await);
    }
    faults
}

impl Scene {
    /// What is seen otherwise if a new configuration is not reported soon after all faults have ended.
    async fn recovers(&mut self, mut agent: Agent) -> Vec<String> {
        self.dpu.fails(testbed::Scenario::default());
        // Time passes: a trial that nobody could end expires.
        self.dpu.try_nv("nv config apply --confirm-no");
        self.answer(&Answer::Plain("V9".into()));
        let (expected, mut found) = (Seen { reported: Some("V9".into()), ..Seen::default() }, Vec::new());
        for _ in 0..4 {
            agent.retry_now();
            self.reports = self.controller.script().reports.len();
            let pass = agent.pass().await;
            found = Inspection { scene: self, pass }.faults(&expected);
            if found.is_empty() {
                break;
            }
        }
        found
    }

    /// Does what happens before a pass. True if a new agent is to take over. With `imposed` answers, somebody's
    /// command or an aged file may not fit what the agent has done.
    fn prepare(&mut self, step: &Step, imposed: bool) -> bool {
        step.controller.iter().for_each(|answer| self.answer(answer));
        let mut scenario = self.dpu.dir.scenario().unwrap();
        if let Some(dpu) = &step.dpu {
            let faults = std::mem::take(&mut scenario.faults);
            scenario = testbed::Scenario { faults, ..dpu.clone() };
        }
        if let Some(faults) = &step.faults {
            scenario.faults.clone_from(faults);
        }
        if step.dpu.is_some() || step.faults.is_some() {
            self.dpu.fails(scenario);
        }
        for (name, text) in &step.files {
            match text {
                Some(text) => self.dpu.write(name, text),
                None => self.dpu.remove(name),
            }
        }
        step.somebody
            .iter()
            .for_each(|command| if imposed { drop(self.dpu.try_nv(command)) } else { self.dpu.nv(command) });
        for (name, secs) in step.aged.iter().filter(|(name, _)| !imposed || self.dpu.dir.join(name).exists()) {
            let file = fs::File::options().write(true).open(self.dpu.dir.join(name)).unwrap();
            file.set_modified(SystemTime::now() - Duration::from_secs(*secs)).unwrap();
        }
        step.settings.iter().for_each(|settings| self.dpu.configure(settings));
        step.restart || step.settings.is_some()
    }

    fn answer(&mut self, answer: &Answer) {
        let config = match answer {
            Answer::Plain(name) => match numbered(name) {
                Some(config) => config,
                None => return self.controller.fails(code(name)),
            },
            Answer::Changed { like, change } => testbed::changed(&numbered(like).unwrap(), change).unwrap(),
        };
        self.answers.insert(config.managed_host_config_version.clone(), config.clone());
        self.controller.wants(config);
    }

    /// Ends an agent while a command hangs.
    async fn kill(&self, mut agent: Agent, must_hang: bool) {
        let hangs = async {
            while !self.dpu.hangs() {
                tokio::time::sleep(Duration::from_millis(5)).await;
            }
        };
        tokio::select! {
            _ = agent.pass() => assert!(!must_hang, "the pass ended, and no command hung"),
            hung = tokio::time::timeout(HANGS_WITHIN, hangs) => hung.unwrap(),
        }
    }
}

/// The configuration of a name such as `V2`.
fn numbered(name: &str) -> Option<ManagedHostNetworkConfigResponse> {
    name.strip_prefix('V')?.parse().ok().map(answer)
}

fn code(name: &str) -> Code {
    let codes = [Code::NotFound, Code::Unavailable, Code::Internal, Code::Unknown, Code::Unauthenticated];
    let known = codes.into_iter().chain([Code::DeadlineExceeded]).find(|code| format!("{code:?}") == name);
    known.unwrap_or_else(|| panic!("`{name}` is neither a configuration nor an error of a controller"))
}
