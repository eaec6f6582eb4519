//! One simulated DPU in a directory, with the configuration of its agent: what all passes run against.

use std::{
    cell::Cell,
    collections::BTreeMap,
    fs,
    path::Path,
    sync::OnceLock,
    time::{Duration, SystemTime},
};

use agent::{Agent, Settings, StatusFile};
use clap::Parser as _;
use serde_json::{Value, json};
use tempfile::TempDir;
use testbed::{
    Binaries, DHCP_PROGRAM, DPU_DIR, DpuDir, HANGS, HostSide, NvAnswers, NvArgs, POLICY_DIR, Refusal, Revisions,
    Scenario, Tree, real::ScriptedController, run_nv, serve_nvue,
};

use crate::answers::answer;

pub(crate) const ID: &str = "fm100ds0123456789abcdefghijklmnopqrstuv0123456789abcdefghij";
/// Trials end when a test says so.
const TRIAL_SECS: f64 = 600.0;

/// One simulated DPU, and the configuration of its agent.
pub(crate) struct Dpu {
    _temporary: [TempDir; 2],
    pub(crate) dir: DpuDir,
    pub(crate) config: Value,
    /// How its NVUE answers where the sources are silent, whatever else goes wrong.
    pub(crate) answers: NvAnswers,
    seen: Cell<usize>,
}

impl Dpu {
    /// A DPU as from the factory, whose agent has this controller.
    pub(crate) fn new(controller: &str) -> Self {
        testbed::record_log();
        let temporary = tempfile::tempdir().unwrap();
        let dir = DpuDir::at(temporary.path()).unwrap();
        let place = temporary.path().display();
        // The agent sees nothing of this machine's `/etc`, and the DPU's directory keeps its path.
        let root = tempfile::tempdir().unwrap();
        let own_path = root.path().join(temporary.path().strip_prefix("/").unwrap());
        fs::create_dir_all(own_path.parent().unwrap()).unwrap();
        std::os::unix::fs::symlink(temporary.path(), own_path).unwrap();
        let command = |words: &[&str]| {
            let (program, arguments) = words.split_first().unwrap();
            let program = programs().path(program).display().to_string();
            let words = ["env".into(), format!("{DPU_DIR}={place}"), program].into_iter();
            words.chain(arguments.iter().map(|&word| word.into())).collect::<Vec<String>>()
        };
        let config = json!({
            "controller": controller,
            "machine_id": ID,
            "state_dir": format!("{place}/state"),
            // These limits only end a test that hangs. A test of a limit sets its own.
            "rpc": { "connect_timeout_secs": 60, "call_timeout_secs": 60 },
            "period": { "loop_secs": 0.05, "post_config_check_secs": 0, "longest_backoff_secs": 0.05 },
            "hbn": {
                "root_dir": root.path(),
                "nv": command(&["nv"]),
                "vtysh": command(&["vtysh"]),
                "command_timeout_secs": 30,
                "confirm_secs": 1,
                "steady_secs": 0,
                "representor_ip": [],
                "policy_dir": format!("{place}/{POLICY_DIR}"),
                "nvue_file": format!("{place}/nvue.yaml"),
            },
            "dhcp": {
                "config_file": format!("{place}/kea-dhcp4.conf"),
                "check": command(&["kea-dhcp4", "-t"]),
                "reload": command(&["supervisorctl", "restart", DHCP_PROGRAM]),
                "stop": command(&["supervisorctl", "stop", DHCP_PROGRAM]),
                "status": command(&["supervisorctl", "status", DHCP_PROGRAM]),
                "nameservers": ["192.0.2.53"],
                "provisioning_server": "192.0.2.54",
            },
        });
        let dpu = Self { _temporary: [temporary, root], dir, config, answers: NvAnswers::default(), seen: 0.into() };
        dpu.fails(Scenario::default());
        dpu
    }

    pub(crate) fn path(&self) -> &Path {
        self.dir.path()
    }

    /// Puts something over the agent's configuration, in which names of places are filled in.
    pub(crate) fn configure(&mut self, settings: &Value) {
        let settings = serde_json::from_str(&self.placed(&settings.to_string())).unwrap();
        merge(&mut self.config, settings);
    }

    /// From now on, the agent reaches NVUE by its REST interface.
    pub(crate) async fn reach_by_rest(&mut self) {
        let url = serve_nvue(&self.dir).await.unwrap();
        let rest = json!({
            "url": url, "user": "agent", "password_file": "{dpu}/password", "certificate": "{dpu}/nvue.pem",
        });
        self.configure(&json!({ "hbn": { "rest": rest } }));
    }

    /// A text with the DPU's directory for `{dpu}` and that of the simulated commands for `{bin}`.
    pub(crate) fn placed(&self, text: &str) -> String {
        let programs = programs().path("").display().to_string();
        text.replace("{dpu}", &self.path().display().to_string()).replace("{bin}", programs.trim_end_matches('/'))
    }

    /// The agent's configuration as a file.
    pub(crate) fn settings_text(&self) -> String {
        toml::to_string(&self.config).unwrap()
    }

    /// An agent as a service manager would start it: nothing but the files of the one before.
    pub(crate) fn agent(&self) -> Agent {
        let mut settings = Settings::parse(&self.settings_text()).unwrap();
        if settings.period.longest_backoff < Duration::from_secs(1) {
            // What failed is tried again at the next pass.
            settings.period.longest_backoff = Duration::from_millis(1);
            settings.period.pass = Duration::from_millis(1);
        }
        Agent::new(settings).unwrap()
    }

    /// What goes wrong from now on.
    pub(crate) fn fails(&self, mut scenario: Scenario) {
        scenario.nv.trial_secs.get_or_insert(TRIAL_SECS);
        scenario.nv.answers = self.answers.clone();
        self.dir.set_scenario(&scenario).unwrap();
    }

    /// Somebody runs `nv` on the DPU, and nothing fails.
    pub(crate) fn nv(&self, line: &str) {
        let answer = self.try_nv(line);
        assert_eq!(answer.code, 0, "{line}: {answer:?}");
    }

    /// The same for a command that NVUE may refuse.
    pub(crate) fn try_nv(&self, line: &str) -> testbed::Answer {
        let scenario = self.dir.scenario().unwrap();
        self.dir.set_scenario(&Scenario::default()).unwrap();
        let line = self.placed(line);
        let answer = run_nv(&self.dir, NvArgs::parse_from(line.split(' '))).unwrap();
        self.fails(scenario);
        answer
    }

    pub(crate) fn write(&self, name: &str, text: &str) {
        let path = self.dir.join(name);
        fs::create_dir_all(path.parent().unwrap()).unwrap();
        fs::write(path, text).unwrap();
    }

    pub(crate) fn remove(&self, name: &str) {
        let path = self.dir.join(name);
        if path.is_dir() { fs::remove_dir_all(path) } else { fs::remove_file(path) }.unwrap();
    }

    pub(crate) fn read(&self, name: &str) -> Option<String> {
        fs::read_to_string(self.dir.join(name)).ok()
    }

    /// The configuration that NVUE runs.
    pub(crate) fn running(&self) -> Tree {
        Revisions::open(&self.dir).unwrap().running().unwrap()
    }

    /// Whether that is the configuration of this number.
    pub(crate) fn runs(&self, number: u8) -> bool {
        let loopback = format!("{}/32", answer(number).managed_host_config.unwrap().loopback_ip);
        self.running().at(&["interface", "lo", "ip", "address", &loopback]).is_some()
    }

    /// From now on, HBN does not take these forms.
    pub(crate) fn refuses(&mut self, refusals: &[Refusal]) {
        self.answers.refuses = refusals.to_vec();
        self.fails(Scenario::default());
    }

    /// What the DHCP server read when it was started; none if it does not run.
    pub(crate) fn served(&self) -> Option<String> {
        self.read("kea-dhcp4.running")
    }

    /// The host reaches nothing and gets no address.
    pub(crate) fn is_isolated(&self) -> bool {
        HostSide::of(&self.running()).is_closed() && self.served().is_none()
    }

    /// What the agent last wrote for people.
    pub(crate) fn status(&self) -> StatusFile {
        StatusFile::read(&self.dir.join("state")).unwrap()
    }

    /// The agent's files, each with the time when it was last written.
    pub(crate) fn written(&self) -> BTreeMap<String, SystemTime> {
        let mut all = BTreeMap::new();
        let mut left = vec![self.dir.join("state"), self.dir.join("nvue.yaml"), self.dir.join("kea-dhcp4.conf")];
        while let Some(path) = left.pop() {
            match fs::read_dir(&path) {
                Ok(entries) => left.extend(entries.map(|entry| entry.unwrap().path())),
                Err(_) => {
                    let time = fs::metadata(&path).and_then(|file| file.modified());
                    let name = path.strip_prefix(self.path()).unwrap().display().to_string();
                    all.extend(time.map(|time| (name, time)));
                }
            }
        }
        all
    }

    /// Commands since the last look.
    pub(crate) fn commands(&self) -> Vec<String> {
        let journal = self.dir.journal().unwrap();
        let place = self.path().display().to_string();
        let news = journal.iter().skip(self.seen.replace(journal.len()));
        let commands = news.map(|(_, command)| command.replace(&place, "DPU"));
        commands.filter(|command| command != HANGS).collect()
    }

    /// Whether a command has come to hang since the last look.
    pub(crate) fn hangs(&self) -> bool {
        self.dir.journal().unwrap().iter().skip(self.seen.get()).any(|(_, command)| command == HANGS)
    }
}

/// A controller that wants V1, and a DPU as from the factory, whose agent has this controller.
pub(crate) fn new_dpu() -> (ScriptedController, Dpu) {
    let controller = ScriptedController::start();
    controller.wants(answer(1));
    let dpu = Dpu::new(&controller.url());
    (controller, dpu)
}

/// The simulated commands.
fn programs() -> &'static Binaries {
    static PROGRAMS: OnceLock<Binaries> = OnceLock::new();
    PROGRAMS.get_or_init(|| Binaries::ready(false).unwrap())
}

/// Puts `over` over a configuration.
fn merge(config: &mut Value, over: Value) {
    match (config, over) {
        (Value::Object(config), Value::Object(over)) => {
            over.into_iter().for_each(|(key, value)| merge(config.entry(key).or_insert(Value::Null), value));
        }
        (_, Value::Null) => (),
        (config, over) => *config = over,
    }
}
