//! One function per question: what it asks the BMC, and the findings from the answer.

use std::time::Duration;

use bmc::{Access as Bmc, BmcClient, BmcError, BmcSettings, System, Task, TaskState};
use fleet::{
    Finding, FindingId, HostRecord, TypedFinding,
    hardware::{FirmwareTarget, Standing},
};
use proto::MachineId;
use rules::FactId;
use serde::{Serialize, de::DeserializeOwned};
use serde_json::Value;

use super::{bios_differences, question::Question, words};
use crate::firmware::FirmwareUpdates;

/// Long enough for a slow BMC, short enough that a dead one does not delay the host's decision much.
const READ_LIMIT: Duration = Duration::from_secs(15);
/// The same for settings, which take up to fourteen requests.
const SETTINGS_LIMIT: Duration = Duration::from_secs(60);

/// Jobs that actions started, each with the fact that shows its state.
const JOBS: [(FactId, FactId); 4] = [
    (rules::Bmc::bios_job, rules::Bmc::bios_job_state),
    (rules::Bmc::boot_order_job, rules::Bmc::boot_order_job_state),
    (rules::Bmc::uefi_password_job, rules::Bmc::uefi_password_job_state),
    (rules::Bmc::boss_job, rules::Bmc::boss_job_state),
];

/// What is known about a machine when its BMC is asked.
pub(super) struct KnownMachine<'a> {
    pub(super) id: &'a MachineId,
    /// The record of its host.
    record: &'a HostRecord,
    /// Earlier findings.
    known: &'a [Finding],
    /// MAC address of the port that its host boots from.
    boot_mac: Option<&'a str>,
    /// When its host entered its state.
    pub(super) state_since: u64,
}

impl<'a> KnownMachine<'a> {
    pub(super) fn new(record: &'a HostRecord, id: &'a MachineId) -> Self {
        let boot_mac = Some(record.host.mac.as_str()).filter(|mac| !mac.is_empty());
        Self { id, record, known: findings_of(record, id), boot_mac, state_since: record.life.version.micros() }
    }

    /// True if the present update may install this. Anything else has to wait for an offer of its own.
    pub(super) fn may_get(&self, target: &FirmwareTarget) -> bool {
        Standing::of(self.record).is_none_or(|standing| standing.permits(self.record, target))
    }

    pub(super) fn text(&self, id: impl Into<FindingId>) -> Option<&'a str> {
        self.value(id).and_then(Value::as_str)
    }

    /// Where the event log stood before the last restart, while that is `unverified`.
    fn log_before_open_restart(&self, unverified: FactId) -> Option<&'a Finding> {
        let is_open = self.value(unverified) == Some(&Value::Bool(true));
        self.known.iter().find(|known| known.is(FindingId::LOGGED_BEFORE)).filter(|_| is_open)
    }

    /// Returns the value of a typed finding. A host with one that cannot be read is held before its BMCs are asked.
    pub(super) fn typed<T: Serialize + DeserializeOwned>(&self, key: &TypedFinding<T>) -> Option<T> {
        key.decode(self.known.iter().find(|known| known.is(key.id()))?).ok()
    }

    /// The value of a finding, unless it is unknown.
    pub(super) fn value(&self, id: impl Into<FindingId>) -> Option<&'a Value> {
        let id = id.into();
        self.known.iter().find(|known| known.is(id)).map(|known| &known.value).filter(|value| !value.is_null())
    }
}

pub(super) type Answers = Vec<(FindingId, Value)>;

/// Reads from one machine's BMC, with a time limit for each answer.
pub(super) struct BmcReader<'a> {
    pub(super) bmc: &'a dyn BmcClient,
    pub(super) access: &'a Bmc,
    pub(super) machine: KnownMachine<'a>,
    pub(super) firmware: &'a FirmwareUpdates,
    /// Why something could not be read.
    pub(super) faults: &'a mut Vec<String>,
    /// Failed work: the fact that shows its progress, and the BMC's reason.
    pub(super) failed: &'a mut Vec<(FactId, String)>,
    /// Why the BMC does not accept the login.
    pub(super) shut_out: Option<BmcError>,
}

impl BmcReader<'_> {
    /// The findings. What cannot be read becomes unknown, even if it was known before.
    pub(super) async fn ask(&mut self, question: Question) -> Answers {
        match question {
            Question::HostSystem => self.host_system().await,
            Question::HostRestart => self.host_restart().await,
            Question::HostSettings => self.host_settings().await,
            Question::HostJobs => self.host_jobs().await,
            Question::HostStorage => self.host_storage().await,
            Question::HostFirmware => self.host_firmware().await,
            Question::HostFirmwareTarget => self.host_firmware_target().await,
            Question::HostUpload => self.host_upload().await,
            Question::HostFirmwareTask => self.host_firmware_task().await,
            Question::DpuSettings => self.dpu_settings().await,
            Question::DpuRestart => self.dpu_restart().await,
            Question::DpuSystem => self.dpu_system().await,
            Question::DpuSecureBoot => self.dpu_secure_boot().await,
            Question::DpuPlatformKey => self.dpu_platform_key().await,
            Question::DpuInstallTask => self.dpu_install_task().await,
            Question::DpuFirmware => self.dpu_firmware().await,
        }
    }

    async fn host_system(&mut self) -> Answers {
        let system = match self.try_read(self.bmc.system(self.access)).await {
            Ok(system) => system,
            // A BMC that refuses the password is reachable.
            Err(answered) => {
                return vec![(rules::Bmc::reachable.into(), answered.into()), (rules::Bmc::power.into(), Value::Null)];
            }
        };
        self.add(system.faults.iter().map(ToString::to_string));
        vec![
            (rules::Bmc::reachable.into(), true.into()),
            (rules::Bmc::power.into(), system.power.map(words::power).into()),
            (rules::Bmc::booting.into(), system.booting.into()),
            (rules::Bmc::vendor.into(), words::vendor(system.class).into()),
            (rules::Host::factory_credentials_known.into(), system.default_login.into()),
            last_reset(&system),
        ]
    }

    /// Searches for the last restart. If the BMC cannot tell, the search ends: nothing is restarted on a guess.
    async fn host_restart(&mut self) -> Answers {
        let (unverified, attempts) = (rules::Bmc::restart_unverified, rules::Bmc::restart_verification_attempts);
        let Some(before) = self.machine.log_before_open_restart(unverified) else { return Vec::new() };
        let searches = self.machine.value(attempts).and_then(Value::as_i64).unwrap_or_default().saturating_add(1);
        vec![(unverified.into(), self.restart_is_missing(before).await.into()), (attempts.into(), searches.into())]
    }

    async fn dpu_restart(&mut self) -> Answers {
        let unverified = rules::Dpu::restart_unverified;
        let Some(before) = self.machine.log_before_open_restart(unverified) else { return Vec::new() };
        vec![(unverified.into(), self.restart_is_missing(before).await.into())]
    }

    async fn restart_is_missing(&mut self, before: &Finding) -> Option<bool> {
        if before.value != self.limited(self.bmc.logged_restart(self.access)).await?? {
            return Some(false);
        }
        let system = self.limited(self.bmc.system(self.access)).await?;
        // A host that somebody has turned off since is not to be turned on.
        (system.power == Some(bmc::PowerState::On)).then(|| !system.booting && !system.was_reset_since(before.at))
    }

    async fn host_settings(&mut self) -> Answers {
        let settings = self.settings(self.machine.boot_mac).await;
        if settings.lockdown == Some(bmc::Lockdown::Partial) {
            let open = self.within(SETTINGS_LIMIT, self.bmc.open_lockdown_parts(self.access)).await.unwrap_or_default();
            self.add(open.iter().map(|part| format!("the lockdown is partly open: {part}")));
        }
        let still_holds =
            |refusal: &&str| settings.differences.iter().flatten().any(|it| refusal.contains(&it.attribute));
        self.add(self.machine.text(rules::Bmc::bios_refusal).filter(still_holds).map(str::to_owned));
        let wrong = bios_differences::finding(settings.differences.as_deref());
        let unchanged = self.machine.value(FindingId::BIOS_DIFFERENCES_BEFORE).map(|before| *before == wrong.1);
        let mut answers = vec![
            (rules::Bmc::lockdown.into(), settings.lockdown.map(words::lockdown).into()),
            (rules::Bmc::bios_setup.into(), is_set_up(&settings).into()),
            (rules::Bmc::boot_order_set.into(), settings.boot_order_set.map(words::answer).into()),
            wrong,
        ];
        answers.extend(unchanged.map(|unchanged| (rules::Bmc::bios_unchanged.into(), unchanged.into())));
        if settings.differences.is_some() {
            answers.extend(self.host_secure_boot().await);
        }
        answers
    }

    /// No decision depends on a host's Secure Boot, so a BMC that does not show it has no fault.
    async fn host_secure_boot(&mut self) -> Option<(FindingId, Value)> {
        let read = tokio::time::timeout(READ_LIMIT, self.bmc.secure_boot(self.access)).await.ok()?.ok()?;
        Some((FindingId::SECURE_BOOT, words::secure_boot(read).into()))
    }

    async fn dpu_settings(&mut self) -> Answers {
        // DPUs boot from their own ports.
        let settings = self.settings(None).await;
        vec![
            (rules::Dpu::bios_setup.into(), is_set_up(&settings).into()),
            bios_differences::finding(settings.differences.as_deref()),
        ]
    }

    async fn settings(&mut self, boot_mac: Option<&str>) -> BmcSettings {
        let settings = self.within(SETTINGS_LIMIT, self.bmc.settings(self.access, boot_mac)).await.unwrap_or_default();
        if let Some(error) = settings.faults.iter().find(|fault| fault.is_about_login()) {
            self.shut_out = Some(error.clone());
        }
        self.add(settings.faults.iter().map(ToString::to_string));
        self.add(bios_differences::sentences(settings.differences.as_deref().unwrap_or_default()));
        settings
    }

    async fn host_jobs(&mut self) -> Answers {
        let mut found = Vec::new();
        for (job, state) in JOBS {
            let Some(id) = self.machine.text(job).filter(|id| !id.is_empty()) else { continue };
            let word = match self.try_read(self.bmc.job(self.access, id)).await {
                Ok(job) => {
                    self.note(state, &job);
                    Some(words::job(job.state))
                }
                Err(cannot) => cannot.then(|| rules::JobState::QueryError.as_str()),
            };
            found.push((state.into(), word.into()));
        }
        found
    }

    /// Keeps the BMC's message about work that has stopped.
    pub(super) fn note(&mut self, fact: FactId, task: &Task) {
        let why = if task.message.is_empty() { "the BMC does not say why" } else { &task.message };
        match task.state {
            TaskState::Exception | TaskState::Interrupted => self.failed.push((fact, why.to_owned())),
            // The task may not exist yet.
            TaskState::Missing | TaskState::Other => self.add([why.to_owned()]),
            _ => {}
        }
    }

    async fn host_storage(&mut self) -> Answers {
        let controller = self.limited(self.bmc.boot_storage(self.access)).await.map(Option::unwrap_or_default);
        vec![(rules::Bmc::boss_controller.into(), controller.into())]
    }

    async fn dpu_system(&mut self) -> Answers {
        let Some(system) = self.limited(self.bmc.system(self.access)).await else {
            return vec![(rules::Dpu::reachable.into(), false.into())];
        };
        let running = system.os_running.map(|running| (FindingId::OS_RUNNING, Value::from(running)));
        [(rules::Dpu::reachable.into(), true.into()), last_reset(&system)].into_iter().chain(running).collect()
    }

    async fn dpu_secure_boot(&mut self) -> Answers {
        let word = match self.try_read(self.bmc.secure_boot(self.access)).await {
            Ok(read) => Some(words::secure_boot(read)),
            Err(cannot) => cannot.then(|| rules::SecureBoot::Error.as_str()),
        };
        vec![(rules::Dpu::secure_boot.into(), word.into())]
    }

    async fn dpu_platform_key(&mut self) -> Answers {
        let present = self.limited(self.bmc.has_platform_key(self.access)).await;
        vec![(rules::Dpu::platform_cert_present.into(), present.into())]
    }

    async fn dpu_install_task(&mut self) -> Answers {
        let (state, percent) = (rules::Dpu::install_task, rules::Dpu::install_percent);
        let Some(path) = self.machine.text(FindingId::INSTALL_TASK) else { return Vec::new() };
        let Some(task) = self.limited(self.bmc.task(self.access, path)).await else {
            return vec![(state.into(), Value::Null), (percent.into(), Value::Null)];
        };
        let task = if task.state == TaskState::Missing { self.install_result_by_version().await } else { Some(task) };
        let Some(task) = task else { return vec![(state.into(), Value::Null), (percent.into(), Value::Null)] };
        self.note(state, &task);
        vec![(state.into(), words::install_task(task.state).into()), (percent.into(), task.percent.into())]
    }

    /// Result of an installation whose task the BMC has forgotten, e.g. after a restart: completed if the image's
    /// version has changed, else failed. `None` if the BMC does not answer now.
    async fn install_result_by_version(&mut self) -> Option<Task> {
        let before = self.machine.text(FindingId::IMAGE_BEFORE);
        let now = self.limited(self.bmc.image_version(self.access)).await?;
        let ended = |state, percent, message| Some(Task { state, percent, message });
        let failed = |why: &str| ended(TaskState::Exception, 0, format!("the BMC has forgotten the task, and {why}"));
        match (before, now) {
            (Some(before), Some(now)) if before == now => failed(&format!("the image's version is still {now}")),
            (Some(_), Some(_)) => ended(TaskState::Completed, 100, String::new()),
            _ => failed("does not report the image's version"),
        }
    }

    /// Findings for people, which no rule reads.
    pub(super) async fn for_people(&mut self, is_host: bool) -> Answers {
        let firmware = self.limited(self.bmc.firmware_version(self.access)).await.flatten();
        let macs = self.limited(self.bmc.nic_macs(self.access)).await;
        let mut answers = vec![(FindingId::BMC_FIRMWARE, firmware.into()), (FindingId::NIC_MACS, macs.into())];
        if is_host {
            let secure_boot = self.limited(self.bmc.secure_boot(self.access)).await;
            answers.push((FindingId::SECURE_BOOT, secure_boot.map(words::secure_boot).into()));
        }
        let restart = self.limited(self.bmc.logged_restart(self.access)).await.flatten();
        answers.push((FindingId::LOGGED_RESTART, restart.into()));
        answers
    }

    /// Keeps faults, each once.
    pub(super) fn add(&mut self, faults: impl IntoIterator<Item = String>) {
        for fault in faults {
            if !self.faults.contains(&fault) {
                self.faults.push(fault);
            }
        }
    }

    /// The answer, or `Err(true)` if asking again would not help.
    pub(super) async fn try_read<T>(&mut self, asked: impl Future<Output = Result<T, BmcError>>) -> Result<T, bool> {
        let mut cannot = false;
        let asked = async { asked.await.inspect_err(|error| cannot = !error.retryable()) };
        let reported = self.limited(asked).await;
        reported.ok_or(cannot)
    }

    pub(super) async fn limited<T>(&mut self, asked: impl Future<Output = Result<T, BmcError>>) -> Option<T> {
        self.within(READ_LIMIT, asked).await
    }

    async fn within<T>(&mut self, limit: Duration, asked: impl Future<Output = Result<T, BmcError>>) -> Option<T> {
        let fault = match tokio::time::timeout(limit, asked).await {
            Ok(Ok(reported)) => return Some(reported),
            Ok(Err(error)) if error.is_about_login() => self.shut_out.insert(error).to_string(),
            Ok(Err(error)) => error.to_string(),
            Err(_) => format!("the BMC did not answer within {} s", limit.as_secs()),
        };
        self.add([fault]);
        None
    }
}

fn last_reset(system: &System) -> (FindingId, Value) {
    (FindingId::LAST_RESET, system.last_reset.map(|at| at.to_string()).into())
}

fn is_set_up(settings: &BmcSettings) -> Option<&'static str> {
    settings.differences.as_ref().map(|differences| words::answer(differences.is_empty()))
}

pub(super) fn findings_of<'r>(record: &'r HostRecord, machine: &MachineId) -> &'r [Finding] {
    record.findings.get(machine).map(Vec::as_slice).unwrap_or_default()
}
