//! Work at BMCs: on which machines an action runs, and what shows that it has happened. The reconciler calls it before
//! it commits.

mod accounts;
mod bundle;
mod context;
mod firmware;
mod lockdown;
mod password;
mod power;
mod settings;
mod storage;
mod uefi;

use fleet::{FindingId, HostRecord};
use proto::MachineId;
use rules::Action;
use types::Timestamp;

use self::lockdown::LockdownEffect;
use super::{
    ActionError,
    target::{NewFinding, Target, dpu_of},
};

pub(crate) use context::BmcContext;
pub use context::Progress;
pub(crate) use lockdown::relock_due_since;
pub(crate) use password::NewPasswords;
pub(super) use power::{PowerWork, factory_reset_of};
pub(super) use settings::SettingsWork;
pub(super) use storage::StorageWork;
pub(super) use uefi::UefiWork;

/// Work at a BMC.
#[derive(Debug, Clone, Copy, PartialEq, Eq)]
pub enum Remote {
    /// Resets, and sequences of them.
    Power(PowerWork),
    /// Settings of BMC and BIOS.
    Settings(SettingsWork),
    /// Boot storage and images.
    Storage(StorageWork),
    /// Starts a firmware update of a host.
    Firmware,
    /// Starts a firmware update of DPUs.
    DpuFirmware,
    /// Restarts the components of DPUs that have got new firmware.
    ActivateDpuFirmware,
    /// New passwords for the BMCs of the host and its DPUs.
    NewPasswords,
    /// New UEFI passwords.
    Uefi(UefiWork),
    /// Has DPUs install the bundle that the boot service has for them.
    InstallBundle,
    /// Gives DPUs the site's platform certificate.
    PlatformKey,
    /// Compares the accounts of the host's BMC with those from before.
    CompareAccounts,
}

/// What shows that an action has happened when its result is unknown.
#[derive(Debug, Clone, Copy, PartialEq, Eq)]
pub enum Evidence {
    /// Nothing shows it, or doing it twice does no harm: it is done again.
    None,
    /// The machine was last reset after the action began, or is booting.
    LastReset,
    /// The BMC has a job for its boot storage that began after the action.
    StorageJob,
    /// The BMC has a firmware update task that began after the action.
    FirmwareTask,
    /// The same for the task that installs an image.
    InstallTask,
    /// The BMC itself was last reset after the action began.
    BmcReset,
    /// The BMC or the machine was, as the argument `component` says.
    ComponentReset,
    /// The BMC no longer accepts the login with which the action was requested.
    LostLogin,
}

impl Remote {
    /// Does it for every machine that is still open. After an error, `progress` has what was done before it.
    pub async fn run(self, place: BmcContext<'_>, action: &Action, progress: &mut Progress) -> Result<(), ActionError> {
        match Box::pin(self.run_once(place, action, progress)).await {
            Err(ActionError::Bmc(error)) if error.is_about_login() && self != Self::NewPasswords => {
                let record =
                    Box::pin(place.passwords.change_if_forced(place.bmc, place.record, &error)).await?.ok_or(error)?;
                Box::pin(self.run_once(BmcContext { record: &record, ..place }, action, progress)).await
            }
            done => done,
        }
    }

    async fn run_once(
        self,
        BmcContext { bmc, firmware, passwords, record, boot_url, platform_certificate, own_accounts }: BmcContext<'_>,
        action: &Action,
        progress: &mut Progress,
    ) -> Result<(), ActionError> {
        for target in self.open_targets(record, action, progress)? {
            let relock_ends = self.lockdown_effect().prepare(bmc, passwords.store, record, &target).await?;
            let mut findings = match self {
                Self::Power(work) => work.run(bmc, record, action, &target).await?,
                Self::Settings(work) => work.run(bmc, record, action, &target).await?,
                Self::Storage(work) => work.run(bmc, action, boot_url, &target).await?,
                Self::PlatformKey => {
                    let pem = platform_certificate.ok_or(ActionError::NoPlatformCertificate)?;
                    bmc.add_platform_key(target.bmc, pem).await.map(|()| Vec::new())?
                }
                Self::CompareAccounts => accounts::compare(bmc, record, &target, own_accounts).await?,
                Self::InstallBundle => bundle::install(bmc, passwords.store, boot_url, &target).await?,
                Self::Firmware => firmware::start(firmware, bmc, record, &target).await?,
                Self::DpuFirmware => firmware::start_on_dpu(firmware, bmc, record, &target).await?,
                Self::ActivateDpuFirmware => firmware::activate_on_dpu(bmc, record, &target).await?,
                Self::NewPasswords => passwords.change(bmc, &target).await.map(|_| Vec::new())?,
                Self::Uefi(work) => work.run(bmc, passwords, record, action, &target).await?,
            };
            findings.extend(relock_ends);
            progress.add(target.id, findings);
        }
        let rotated = match self {
            Self::NewPasswords => Some(rules::Credentials::bmc),
            Self::Uefi(work) => work.ends(),
            _ => None,
        };
        let done = rules::Rotation::Converged.as_str();
        progress.findings.extend(rotated.map(|fact| NewFinding::new(&record.host.id, fact, done)));
        Ok(())
    }

    /// Asks the BMCs whether an action that may have begun at `since` has happened, and adds the machines where it has
    /// to `progress`. True if it has on all.
    ///
    /// # Errors
    /// If a BMC cannot be asked: then the result stays unknown, and the action must not run again.
    pub(crate) async fn has_happened(
        self,
        evidence: Evidence,
        place: BmcContext<'_>,
        action: &Action,
        since: Timestamp,
        progress: &mut Progress,
    ) -> Result<bool, ActionError> {
        match Box::pin(self.look_for(evidence, place, action, since, progress)).await {
            Err(ActionError::Bmc(error)) if error.is_about_login() => {
                let record =
                    Box::pin(place.passwords.change_if_forced(place.bmc, place.record, &error)).await?.ok_or(error)?;
                Box::pin(self.look_for(evidence, BmcContext { record: &record, ..place }, action, since, progress))
                    .await
            }
            seen => seen,
        }
    }

    async fn look_for(
        self,
        evidence: Evidence,
        BmcContext { bmc, firmware, record, .. }: BmcContext<'_>,
        action: &Action,
        since: Timestamp,
        progress: &mut Progress,
    ) -> Result<bool, ActionError> {
        // BMCs report whole seconds.
        let since = Timestamp::from_micros(since.micros() / 1_000_000 * 1_000_000);
        let mut all = true;
        for target in self.open_targets(record, action, progress)? {
            let seen = match evidence {
                Evidence::None => None,
                Evidence::LastReset => {
                    let restarted = bmc.system(target.bmc).await?.was_reset_since(since);
                    let mut findings = vec![NewFinding::new(target.id, FindingId::RESTART, true)];
                    findings.extend(power::end_of_tenant_system(record, &target));
                    if restarted { Some(findings) } else { None }
                }
                Evidence::StorageJob => {
                    let job = bmc.boot_storage_job(target.bmc, since).await?;
                    job.map(|job| vec![NewFinding::new(target.id, rules::Bmc::boss_job, job)])
                }
                Evidence::FirmwareTask => firmware::begun(firmware, bmc, record, &target, since).await?,
                Evidence::InstallTask => {
                    let task = bmc.firmware_task_since(target.bmc, Some(since)).await?;
                    task.map(|task| storage::installing(&target, task, None))
                }
                Evidence::BmcReset => {
                    let restarted = bmc.last_bmc_reset(target.bmc).await? >= Some(since);
                    restarted.then(|| vec![NewFinding::new(target.id, FindingId::BMC_RESET, true)])
                }
                Evidence::ComponentReset => {
                    let restarted = match power::is_for_bmc(action) {
                        true => bmc.last_bmc_reset(target.bmc).await? >= Some(since),
                        false => bmc.system(target.bmc).await?.was_reset_since(since),
                    };
                    restarted.then(|| firmware::reset_findings(record, &target, power::is_for_bmc(action)))
                }
                Evidence::LostLogin if self == Self::Power(PowerWork::FactoryResetNextBmc) => {
                    power::next_was_reset(bmc, record).await?
                }
                Evidence::LostLogin => {
                    let is_reset = bmc.has_lost_login(target.bmc).await?;
                    is_reset.then(|| vec![NewFinding::new(target.id, FindingId::BMC_RESET, true)])
                }
            };
            match seen {
                Some(findings) => progress.add(target.id, findings),
                None => all = false,
            }
        }
        Ok(all)
    }

    /// Work with jobs is not among those that open it: the rules keep a host unlocked until its job has ended.
    fn lockdown_effect(self) -> LockdownEffect {
        match self {
            Self::Power(
                PowerWork::ResetBmc | PowerWork::CycleWithBmc | PowerWork::Drain | PowerWork::ResetForComponent,
            )
            | Self::Settings(
                SettingsWork::ResetBios
                | SettingsWork::SecureBoot(_)
                | SettingsWork::BootOnceUefiHttp
                | SettingsWork::EnableConsole
                | SettingsWork::EnableIpmi,
            )
            | Self::NewPasswords => LockdownEffect::Opens,
            Self::Power(PowerWork::FactoryResetBmc) => LockdownEffect::Resets,
            Self::Settings(SettingsWork::Lockdown(_)) => LockdownEffect::Sets,
            _ => LockdownEffect::None,
        }
    }

    /// The machines whose BMCs it changes.
    pub(crate) fn machines(self, record: &HostRecord, action: &Action) -> Vec<MachineId> {
        if self == Self::Power(PowerWork::FactoryResetNextBmc) {
            return record.machines().cloned().collect();
        }
        self.targets(record, action).into_iter().flatten().cloned().collect()
    }

    fn open_targets<'a>(
        self,
        record: &'a HostRecord,
        action: &Action,
        progress: &Progress,
    ) -> Result<Vec<Target<'a>>, ActionError> {
        let mut open = self.targets(record, action)?;
        open.retain(|machine| !progress.done.iter().any(|id| id == machine.as_str()));
        open.into_iter().map(|machine| Target::of(record, machine)).collect()
    }

    fn targets<'a>(self, record: &'a HostRecord, action: &Action) -> Result<Vec<&'a MachineId>, ActionError> {
        if !action.dpus.is_empty() {
            let named = |id: &String| {
                let missing = || ActionError::NoSuchDpu { action: action.name.to_string(), dpu: id.clone() };
                dpu_of(record, id).map(|dpu| &dpu.id).ok_or_else(missing)
            };
            return action.dpus.iter().map(named).collect();
        }
        if self == Self::Power(PowerWork::RestartDpus) {
            return Ok(record.dpus.iter().map(|dpu| &dpu.id).collect());
        }
        let host = &record.host;
        let dpus = record.dpus.iter().filter(|dpu| !dpu.bmc.url.is_empty()).map(|dpu| &dpu.id);
        match self {
            Self::NewPasswords => Ok([host]
                .into_iter()
                .filter(|host| !host.bmc.url.is_empty())
                .map(|host| &host.id)
                .chain(dpus)
                .collect()),
            Self::Uefi(work) if work.is_for_dpus() => Ok(dpus.collect()),
            _ => Ok(vec![&host.id]),
        }
    }
}
