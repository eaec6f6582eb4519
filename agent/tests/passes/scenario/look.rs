//! Compares what is seen after a pass with what a scenario says.

use std::{fmt::Debug, sync::Mutex};

use agent::{
    Pass, Settings,
    render::{self, Dhcp, Environment, NetworkConfig, Templates},
};
use proto::forge::ManagedHostNetworkConfigResponse;
use serde_json::Value;
use testbed::{HostSide, Revisions, Tree};

use super::{Seen, Texts, play::Scene};

/// A pass that ended.
pub(super) struct Inspection<'a> {
    pub(super) scene: &'a Scene,
    pub(super) pass: Pass,
}

/// What was seen otherwise.
#[derive(Default)]
struct Faults(Vec<String>);

impl Faults {
    /// Compares, if the scenario says something.
    fn compare<T: PartialEq + Debug>(&mut self, what: &str, expected: Option<&T>, seen: impl FnOnce() -> T) {
        if let Some(expected) = expected {
            let seen = seen();
            if seen != *expected {
                self.0.push(format!("{what}: {seen:?}, not {expected:?}"));
            }
        }
    }

    fn must(&mut self, holds: bool, fault: impl FnOnce() -> String) {
        if !holds {
            self.0.push(fault());
        }
    }
}

/// Commands that change nothing and are run at each pass.
fn is_probe(command: &str) -> bool {
    ["vtysh", "nv show", "nv config revision", "supervisorctl status", "crictl", "GET"]
        .iter()
        .any(|start| command.starts_with(start))
}

impl Inspection<'_> {
    pub(super) fn faults(&self, expected: &Seen) -> Vec<String> {
        let mut faults = Faults::default();
        faults.compare("healthy", expected.healthy.as_ref(), || self.pass.healthy);
        if let Some(limit) = expected.next_within_secs {
            let next_in = self.pass.next_in;
            faults.must(next_in.as_secs_f64() <= limit, || format!("the next pass is in {next_in:?}"));
        }
        self.reports(expected, &mut faults);
        self.dpu(expected, &mut faults);
        let (probes, commands): (Vec<_>, Vec<_>) =
            self.scene.dpu.commands().into_iter().partition(|command| is_probe(command));
        for (counts, all) in [(&expected.ran, &commands), (&expected.probed, &probes)] {
            for (text, count) in counts {
                let ran = all.iter().filter(|command| command.contains(text.as_str())).count();
                faults.must(ran == *count, || format!("`{text}` ran {ran} times, not {count}: {all:?}"));
            }
        }
        faults.compare("commands", expected.commands.as_ref(), || commands);
        faults.compare("probes", expected.probes.as_ref(), || probes);
        if !faults.0.is_empty() {
            faults.0.push(format!("(the error is {:?})", self.error()));
        }
        faults.0
    }

    fn error(&self) -> String {
        let script = self.scene.controller.script();
        script.reports.last().and_then(|report| report.network_config_error.clone()).unwrap_or_default()
    }

    /// What the controller was told.
    fn reports(&self, expected: &Seen, faults: &mut Faults) {
        let reports = self.scene.controller.script().reports.clone();
        faults.compare("reports", expected.reports.as_ref(), || reports.len() - self.scene.reports);
        let report = reports.last().cloned().unwrap_or_default();
        let version = report.network_config_version.as_deref();
        faults.compare("reported", expected.reported.as_ref(), || short(version));
        let error = self.error();
        match &expected.error {
            Some(Texts::One(none)) if none == "none" => faults.must(error.is_empty(), || format!("error: {error}")),
            texts => texts.iter().flat_map(Texts::iter).for_each(|text| {
                faults.must(error.contains(text), || format!("the error does not say `{text}`"));
            }),
        }
        for text in expected.error_without.iter().flat_map(Texts::iter) {
            faults.must(!error.contains(text), || format!("the error says `{text}`"));
        }
        let alerts = expected.alerts.as_ref().map(|alerts| alerts.iter().map(|it| self.scene.dpu.placed(it)).collect());
        faults.compare("alerts", alerts.as_ref(), || -> Vec<String> {
            let alerts = report.dpu_health.iter().flat_map(|health| &health.alerts);
            alerts.map(|alert| format!("{} {}", alert.id, alert.target()).trim_end().to_owned()).collect()
        });
        if let Some(secret) = &expected.secret {
            let told = format!("{report:?}{:?}", self.scene.dpu.read("state/status.json"));
            faults.must(!told.contains(secret), || format!("`{secret}` is told: {told}"));
        }
        values("report", &serde_json::to_value(&report).unwrap(), &expected.report, faults);
        // Whatever a scenario is about: what is reported as running runs, and for good.
        if reports.len() > self.scene.reports
            && let Some(version) = version
        {
            let desired = &self.scene.answers[version];
            faults.must(self.nvue_runs(desired), || format!("{version} was reported, and NVUE does not run it"));
            faults.must(self.dhcp_serves(desired), || format!("{version} was reported, and DHCP does not serve it"));
            faults.must(!self.on_trial(), || format!("{version} was reported, and something is on trial"));
        }
    }

    /// What runs on the DPU, and its files.
    fn dpu(&self, expected: &Seen, faults: &mut Faults) {
        let dpu = &self.scene.dpu;
        let nvue = || match self.name(|it| self.nvue_runs(it)) {
            Some(name) => name,
            None if self.revisions().applied() == 1 => "nothing".into(),
            None if HostSide::of(&dpu.running()).is_closed() => "isolated".into(),
            None => "something else".into(),
        };
        let dhcp = || match dpu.served() {
            None => "stopped".into(),
            Some(_) => self.name(|it| self.dhcp_serves(it)).unwrap_or_else(|| "something else".into()),
        };
        faults.compare("nvue", expected.nvue.as_ref(), nvue);
        faults.compare("dhcp", expected.dhcp.as_ref(), dhcp);
        faults.compare("runs", expected.runs.as_ref(), || match (nvue(), dhcp()) {
            (nvue, dhcp) if nvue == dhcp || dhcp == "stopped" && matches!(&*nvue, "isolated" | "nothing") => nvue,
            (nvue, dhcp) => format!("{nvue}, and DHCP {dhcp}"),
        });
        faults.compare("written", expected.written.as_ref(), || {
            let now = dpu.written().into_iter();
            now.filter(|(name, time)| self.scene.written.get(name) != Some(time)).map(|(name, _)| name).collect()
        });
        faults.compare("trial", expected.trial.as_ref(), || self.on_trial());
        faults.compare("pending", expected.pending.as_ref(), || self.revisions().has_pending());
        for (name, texts) in &expected.files {
            let file = dpu.read(name);
            let holds = match texts {
                Some(texts) => texts.iter().all(|text| file.as_ref().is_some_and(|it| it.contains(&dpu.placed(text)))),
                None => file.is_none(),
            };
            faults.must(holds, || format!("{name} is {file:?}, not {texts:?}"));
        }
        let status = dpu.read("state/status.json").unwrap_or_default();
        values("status", &serde_json::from_str(&status).unwrap_or_default(), &expected.status, faults);
    }

    /// The name of the configuration that runs, if the controller ever desired it.
    fn name(&self, runs: impl Fn(&ManagedHostNetworkConfigResponse) -> bool) -> Option<String> {
        let known = self.scene.answers.values().find(|answer| runs(answer))?;
        Some(short(Some(&known.managed_host_config_version)))
    }

    fn revisions(&self) -> Revisions {
        Revisions::open(&self.scene.dpu.dir).unwrap()
    }

    fn on_trial(&self) -> bool {
        self.revisions().has_trial()
    }

    fn nvue_runs(&self, answer: &ManagedHostNetworkConfigResponse) -> bool {
        self.rendered(answer).is_some_and(|files| Tree::parse(&files.nvue).unwrap() == self.scene.dpu.running())
    }

    fn dhcp_serves(&self, answer: &ManagedHostNetworkConfigResponse) -> bool {
        self.rendered(answer).is_some_and(|files| match files.dhcp {
            Dhcp::Serve(files) => self.scene.dpu.served() == Some(files.config),
            Dhcp::Stop(_) => self.scene.dpu.served().is_none(),
            Dhcp::Unmanaged => true,
        })
    }

    /// The files for an answer; none if it cannot be rendered.
    fn rendered(&self, answer: &ManagedHostNetworkConfigResponse) -> Option<render::RenderedFiles> {
        let settings = Settings::parse(&self.scene.dpu.settings_text()).unwrap();
        let mut environment = settings.environment();
        if environment.hbn_version.is_none() {
            let scenario = self.scene.dpu.dir.scenario().unwrap();
            let tag = scenario.container.tag.parse().ok().filter(|_| !settings.health.crictl.is_empty());
            let build = || scenario.nv.build.strip_prefix("HBN ")?.parse().ok();
            environment.hbn_version = tag.or_else(build);
        }
        render_once(answer, environment)
    }
}

/// Renders the files for an answer. The scenarios expect the same few after nearly every pass, so they are kept.
fn render_once(answer: &ManagedHostNetworkConfigResponse, environment: Environment) -> Option<render::RenderedFiles> {
    type Input = (ManagedHostNetworkConfigResponse, Environment);
    static RENDERED: Mutex<Vec<(Input, Option<render::RenderedFiles>)>> = Mutex::new(Vec::new());

    let input = (answer.clone(), environment);
    if let Some((_, files)) = RENDERED.lock().unwrap().iter().find(|(known, _)| *known == input) {
        return files.clone();
    }
    let config = NetworkConfig::try_from(answer).ok()?;
    let files = render::files(&config, &input.1, &Templates::embedded().unwrap()).ok();
    RENDERED.lock().unwrap().push((input, files.clone()));
    files
}

/// `V1` for `V1-T1`.
fn short(version: Option<&str>) -> String {
    version.map_or("nothing", |version| version.split('-').next().unwrap_or(version)).to_owned()
}

/// Compares values of a document. `{has: TEXT}` stands for any text that has this one in it.
fn values<'a>(
    what: &str,
    tree: &Value,
    expected: impl IntoIterator<Item = (&'a String, &'a Value)>,
    faults: &mut Faults,
) {
    for (place, value) in expected {
        let seen = tree.pointer(place).unwrap_or(&Value::Null);
        let holds = match value.get("has").and_then(Value::as_str) {
            Some(text) => seen.as_str().is_some_and(|seen| seen.contains(text)),
            None => seen == value,
        };
        faults.must(holds, || format!("{what} has {seen} at {place}, not {value}"));
    }
}
