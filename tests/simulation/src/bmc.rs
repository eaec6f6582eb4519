//! The BMCs of all machines. They know power, boots, lockdown and images; everything else is as it should be.

use std::{
    collections::BTreeMap,
    sync::{Arc, Mutex, PoisonError},
    time::{Duration, Instant},
};

use async_trait::async_trait;
use bmc::{
    Access, Account, BmcClient, BmcError, BmcSettings, Class, FirmwareImage, ImageSource, InstalledFirmware, Lockdown,
    Model, Nameplate, PowerState, ResetType, SecureBoot, System, Task, TaskState,
};
use serde::{Deserialize, Serialize};
use types::Timestamp;

use crate::{
    clock::now,
    database::Database,
    world::firmware::{Board, Component, Passwords},
};

/// How a BMC behaves.
#[derive(Debug, Clone, Copy, PartialEq, Eq, Default, Serialize, Deserialize)]
#[serde(rename_all = "snake_case")]
pub(crate) enum Mood {
    #[default]
    Fine,
    /// Nothing reaches it.
    Silent,
    /// It does what it is asked, but its answers come too late.
    Late,
    /// It answers with an error.
    Refuses,
    /// It takes requests, and neither does nor answers them.
    Hangs,
    /// It forgets the tasks that it begins.
    Forgetful,
}

/// One machine as its BMC knows it.
#[derive(Debug, Clone)]
pub(crate) struct Machine {
    mood: Mood,
    mood_until: Instant,
    /// Its BMC has been moved to this address, which differs from the first at most by a port.
    pub(crate) new_address: Option<String>,
    pub(crate) bmc_restarts: u32,
    /// A tenant has given itself an account on the BMC.
    pub(crate) has_foreign_account: bool,
    /// The BMC has its factory settings.
    pub(crate) is_reset: bool,
    /// A plain image was installed.
    pub(crate) is_plain: bool,
    pub(crate) on: bool,
    /// How often it was started or restarted.
    pub(crate) boots: u32,
    /// How often it lost power.
    pub(crate) power_losses: u32,
    /// How often its boot storage or its image was replaced.
    erasures: u32,
    last_reset: Option<Timestamp>,
    locked: bool,
    secure_boot: bool,
    /// From the next boot on.
    next_secure_boot: bool,
    /// Only the hosts of a year have firmware.
    pub(crate) board: Option<Board>,
    passwords: Passwords,
}

impl Machine {
    fn new() -> Self {
        Self {
            mood: Mood::Fine,
            mood_until: types::steady_now(),
            new_address: None,
            bmc_restarts: 0,
            has_foreign_account: false,
            is_reset: false,
            is_plain: false,
            on: true,
            boots: 0,
            power_losses: 0,
            erasures: 0,
            last_reset: None,
            locked: true,
            secure_boot: true,
            next_secure_boot: true,
            board: None,
            passwords: Passwords::default(),
        }
    }

    pub(crate) fn set_mood(&mut self, mood: Mood, time: Duration) {
        (self.mood, self.mood_until) = (mood, types::steady_now() + time);
    }

    pub(crate) fn listens_at(&self, url: &str) -> bool {
        self.new_address.as_ref().is_none_or(|address| address == url)
    }

    pub(crate) fn restart_bmc(&mut self) {
        self.bmc_restarts += 1;
        self.activate_firmware(Component::Bmc);
    }

    pub(crate) fn mood(&self) -> Mood {
        if types::steady_now() < self.mood_until { self.mood } else { Mood::Fine }
    }

    /// Somebody makes it ready for the site, and starts it.
    pub(crate) fn set_up(&mut self) {
        // A machine that was only deleted keeps the passwords that the controller has given it.
        if self.is_reset {
            self.passwords = Passwords::default();
        }
        (self.is_reset, self.is_plain, self.locked) = (false, false, true);
        self.reset(ResetType::ForceRestart);
    }

    /// Somebody gives it the passwords of the site file by hand.
    pub(crate) fn reset_passwords(&mut self) {
        self.passwords = Passwords::default();
    }

    /// Somebody turns it on by hand.
    pub(crate) fn turn_on(&mut self) {
        self.reset(ResetType::On);
    }

    /// Its own system restarts it, which its BMC does not record as a reset.
    pub(crate) fn restart_itself(&mut self) {
        self.start();
    }

    fn start(&mut self) {
        self.boots += 1;
        self.passwords.start();
        self.activate_firmware(Component::Uefi);
    }

    fn activate_firmware(&mut self, component: Component) {
        if let Some(board) = &mut self.board {
            board.restart(component);
        }
    }

    /// Whether its firmware gets as far as booting a system.
    pub(crate) fn can_boot(&self) -> bool {
        self.board.as_ref().is_none_or(Board::boots)
    }

    /// Whether its BMC takes the password of a request.
    pub(crate) fn accepts(&self, access: &Access) -> bool {
        match &self.passwords.bmc {
            Some(own) => access.password == *own,
            None => access.password == testbed::marked_password(crate::logs::SECRET),
        }
    }

    fn reset(&mut self, reset: ResetType) {
        // The system of every second boot ignores the request to shut down.
        if reset == ResetType::GracefulShutdown && self.boots.is_multiple_of(2) {
            return;
        }
        let was_on = self.on;
        self.on = !matches!(reset, ResetType::ForceOff | ResetType::GracefulShutdown);
        let starts = self.on && (!was_on || reset != ResetType::On);
        if starts {
            self.start();
            self.last_reset = Some(now());
            self.secure_boot = self.next_secure_boot;
        }
        if was_on && (!self.on || reset == ResetType::PowerCycle) {
            self.power_losses += 1;
        }
    }
}

/// A change that a BMC has carried out.
#[derive(Debug)]
pub(crate) struct Change {
    pub(crate) bmc: String,
    /// The BMC of the machine whose user has asked for it.
    pub(crate) meant_for: String,
    pub(crate) doing: &'static str,
    /// The machine was on, and is off or boots.
    pub(crate) interrupts: bool,
    pub(crate) erases: bool,
}

/// Returns the first address of the BMC that has or had this one.
pub(crate) fn machine_key(url: &str) -> &str {
    match url.rsplit_once(':') {
        Some((first, port)) if port.parse::<u16>().is_ok() => first,
        _ => url,
    }
}

/// All machines, by the first addresses of their BMCs, and their changes that nobody has looked at. Controllers share them.
#[derive(Debug, Clone, Default)]
pub(crate) struct Machines(Arc<Mutex<BTreeMap<String, Machine>>>, Arc<Mutex<Vec<Change>>>);

impl Machines {
    pub(crate) fn take_changes(&self) -> Vec<Change> {
        std::mem::take(&mut self.1.lock().unwrap_or_else(PoisonError::into_inner))
    }

    /// For a clock that is set back: the controller would take an earlier reset for that of an unanswered request.
    pub(crate) fn forget_resets(&self) {
        self.0
            .lock()
            .unwrap_or_else(PoisonError::into_inner)
            .values_mut()
            .for_each(|machine| machine.last_reset = None);
    }

    pub(crate) fn with<T>(&self, url: &str, act: impl FnOnce(&mut Machine) -> T) -> T {
        let mut machines = self.0.lock().unwrap_or_else(PoisonError::into_inner);
        act(machines.entry(machine_key(url).to_owned()).or_insert_with(Machine::new))
    }
}

/// How one controller reaches the BMCs.
pub(crate) struct Bmcs {
    pub(crate) machines: Machines,
    /// Knows whether the controller still lives.
    pub(crate) database: Arc<Database>,
}

type BmcResult<T> = Result<T, BmcError>;

impl Bmcs {
    async fn ask<T>(
        &self,
        access: &Access,
        doing: &'static str,
        act: impl FnOnce(&mut Machine) -> T + Send,
    ) -> BmcResult<T> {
        self.database.pause().await;
        self.answer(access, doing, act)
    }

    /// Answers at once, so that nothing comes between.
    fn answer<T>(&self, access: &Access, doing: &'static str, act: impl FnOnce(&mut Machine) -> T) -> BmcResult<T> {
        let bmc = access.url.clone();
        let silent = || BmcError::Unreachable { bmc: bmc.clone(), doing, why: "no route to host".to_owned() };
        if self.database.is_killed() {
            return Err(silent());
        }
        if access.password.is_empty() {
            return Err(BmcError::Refused { bmc, doing, status: 400, message: "no login".to_owned() });
        }
        self.machines.with(&access.url, |machine| match machine.mood() {
            _ if !machine.listens_at(&access.url) => Err(silent()),
            Mood::Hangs => Err(BmcError::Late { bmc: bmc.clone(), doing, seconds: 30 }),
            Mood::Fine | Mood::Forgetful | Mood::Late if !machine.accepts(access) => Err(BmcError::Unauthorized {
                bmc: bmc.clone(),
                doing,
                message: "wrong password".to_owned(),
                next: now(),
            }),
            Mood::Fine | Mood::Forgetful => Ok(act(machine)),
            Mood::Silent => Err(silent()),
            Mood::Late => {
                act(machine);
                Err(BmcError::Late { bmc: bmc.clone(), doing, seconds: 30 })
            }
            Mood::Refuses => {
                Err(BmcError::Refused { bmc: bmc.clone(), doing, status: 503, message: "busy".to_owned() })
            }
        })
    }

    /// The same for a request that changes something.
    async fn change<T>(
        &self,
        access: &Access,
        doing: &'static str,
        act: impl FnOnce(&mut Machine) -> T + Send,
    ) -> BmcResult<T> {
        let recorded = |machine: &mut Machine| {
            let (before, answer) = (machine.clone(), act(machine));
            self.machines.1.lock().unwrap_or_else(PoisonError::into_inner).push(Change {
                bmc: machine_key(&access.url).to_owned(),
                meant_for: format!("http://{}", access.username),
                doing,
                interrupts: before.on && (!machine.on || machine.boots != before.boots),
                erases: machine.erasures != before.erasures,
            });
            answer
        };
        self.ask(access, doing, recorded).await
    }

    fn lacks<T>(access: &Access, what: &str) -> BmcResult<T> {
        Err(BmcError::Unsupported { bmc: access.url.clone(), what: what.to_owned() })
    }
}

/// Returns the job.
fn erase(machine: &mut Machine) -> String {
    machine.erasures += 1;
    "erase".to_owned()
}

fn forgotten() -> Task {
    Task { state: TaskState::Missing, percent: 0, message: "the BMC does not know it".to_owned() }
}

#[async_trait]
impl BmcClient for Bmcs {
    async fn system(&self, access: &Access) -> BmcResult<System> {
        let system = |machine: &mut Machine| System {
            class: Class::Generic,
            default_login: false,
            power: Some(if machine.on { PowerState::On } else { PowerState::Off }),
            last_reset: machine.last_reset,
            os_running: machine.is_plain.then_some(true),
            booting: false,
            faults: Vec::new(),
        };
        self.ask(access, "reading the system", system).await
    }

    async fn secure_boot(&self, access: &Access) -> BmcResult<SecureBoot> {
        // Only DPUs arrive with it on.
        let is_host = machine_key(&access.url).trim_start_matches("http://host-").parse::<usize>().is_ok();
        let state = |machine: &mut Machine| {
            if machine.secure_boot && !is_host { SecureBoot::Enabled } else { SecureBoot::Disabled }
        };
        self.ask(access, "reading secure boot", state).await
    }

    async fn has_platform_key(&self, access: &Access) -> BmcResult<bool> {
        self.ask(access, "looking for the platform key", |_| true).await
    }

    async fn logged_restart(&self, _: &Access) -> BmcResult<Option<String>> {
        Ok(None)
    }

    async fn task(&self, access: &Access, _: &str) -> BmcResult<Task> {
        let done = Task { state: TaskState::Completed, percent: 100, message: String::new() };
        self.ask(access, "reading a task", |machine| if machine.is_plain { done } else { forgotten() }).await
    }

    async fn job(&self, access: &Access, _: &str) -> BmcResult<Task> {
        self.ask(access, "reading a job", |_| forgotten()).await
    }

    async fn firmware_version(&self, access: &Access) -> BmcResult<Option<String>> {
        self.ask(access, "reading firmware", |_| None).await
    }

    async fn model(&self, access: &Access) -> BmcResult<Model> {
        let model = self.ask(access, "reading the model", |machine| machine.board.as_ref().map(Board::model)).await?;
        Ok(model.unwrap_or(Model { class: Class::Generic, name: String::new() }))
    }

    async fn firmware(&self, access: &Access, patterns: &[String]) -> BmcResult<Vec<InstalledFirmware>> {
        let inventory = |machine: &mut Machine| machine.board.as_ref().map(|board| board.inventory(patterns));
        Ok(self.ask(access, "reading firmware", inventory).await?.unwrap_or_default())
    }

    /// The controller uploads in a task of its own. That must not pause, or no seed would decide when it goes on.
    async fn update_firmware(&self, access: &Access, image: &FirmwareImage) -> BmcResult<String> {
        let ImageSource::File(path) = &image.source else { return Self::lacks(access, "downloads") };
        let file = std::fs::read(path).ok().and_then(|content| serde_json::from_slice(&content).ok());
        match self.answer(access, "uploading firmware", |machine| Some(machine.board.as_mut()?.install(file?)))? {
            Some(task) => Ok(task),
            None => Self::lacks(access, "updates with this file"),
        }
    }

    async fn firmware_task(&self, access: &Access, path: &str) -> BmcResult<Task> {
        let task = self.ask(access, "reading a task", |machine| machine.board.as_ref()?.task(path)).await?;
        Ok(task.unwrap_or_else(forgotten))
    }

    async fn firmware_task_since(&self, access: &Access, since: Option<Timestamp>) -> BmcResult<Option<String>> {
        self.ask(access, "reading tasks", |machine| machine.board.as_ref()?.task_since(since)).await
    }

    async fn image_version(&self, access: &Access) -> BmcResult<Option<String>> {
        self.ask(access, "reading the image", |_| None).await
    }

    async fn nic_macs(&self, access: &Access) -> BmcResult<Vec<String>> {
        self.ask(access, "reading NICs", |_| Vec::new()).await
    }

    /// A machine's serial number is its name. The first host's BMC shows only its own MAC address.
    async fn nameplate(&self, access: &Access) -> BmcResult<Nameplate> {
        let plate = match machine_key(&access.url).trim_start_matches("http://") {
            "host-1" => Nameplate::new(Vec::new(), vec!["02:00:00:00:01:02".to_owned()]),
            name => Nameplate::new(vec![name.to_owned()], Vec::new()),
        };
        self.ask(access, "reading which machine it has", |_| plate).await
    }

    async fn settings(&self, access: &Access, _: Option<&str>) -> BmcResult<BmcSettings> {
        let settings = |machine: &mut Machine| BmcSettings {
            lockdown: Some(if machine.locked { Lockdown::Enabled } else { Lockdown::Disabled }),
            differences: Some(Vec::new()),
            boot_order_set: Some(true),
            faults: Vec::new(),
        };
        self.ask(access, "reading settings", settings).await
    }

    async fn boot_storage(&self, access: &Access) -> BmcResult<Option<String>> {
        self.ask(access, "reading the boot storage", |_| None).await
    }

    async fn boot_storage_job(&self, access: &Access, _: Timestamp) -> BmcResult<Option<String>> {
        self.ask(access, "reading jobs", |_| None).await
    }

    async fn reset(&self, access: &Access, reset: ResetType) -> BmcResult<()> {
        self.database.before_reset();
        self.change(access, "resetting the machine", |machine| machine.reset(reset)).await
    }

    async fn cycle_ac_power(&self, access: &Access) -> BmcResult<()> {
        self.change(access, "cycling AC power", |machine| machine.reset(ResetType::PowerCycle)).await
    }

    async fn change_password(&self, access: &Access, new: &str) -> BmcResult<()> {
        self.change(access, "changing the password", |machine| machine.passwords.bmc = Some(new.to_owned())).await
    }

    async fn accounts(&self, access: &Access) -> BmcResult<Vec<Account>> {
        let accounts = |machine: &mut Machine| {
            let names = [access.username.as_str()].into_iter().chain(machine.has_foreign_account.then_some("intruder"));
            // Every other BMC makes an account for its host's firmware at each start, as that of a GB200 does.
            let of_firmware = access.url.bytes().map(u32::from).sum::<u32>().is_multiple_of(2);
            let of_firmware = of_firmware.then(|| format!("firmware{}", machine.boots));
            names.chain(of_firmware.as_deref()).map(|name| Account::new(name, "Administrator")).collect()
        };
        self.ask(access, "reading its accounts", accounts).await
    }

    async fn reset_bmc(&self, access: &Access) -> BmcResult<()> {
        self.change(access, "resetting the BMC", Machine::restart_bmc).await
    }

    async fn last_bmc_reset(&self, access: &Access) -> BmcResult<Option<Timestamp>> {
        self.ask(access, "reading the BMC", |_| None).await
    }

    async fn has_lost_login(&self, access: &Access) -> BmcResult<bool> {
        self.ask(access, "trying the login", |machine| machine.is_reset).await
    }

    async fn reset_root_of_trust(&self, access: &Access) -> BmcResult<()> {
        self.change(access, "restarting the root of trust", |_| ()).await
    }

    async fn factory_reset_bmc(&self, access: &Access) -> BmcResult<()> {
        self.change(access, "resetting the BMC", |machine| (machine.locked, machine.is_reset) = (false, true)).await
    }

    async fn boot_once_uefi_http(&self, access: &Access) -> BmcResult<()> {
        self.change(access, "setting the next boot", |_| ()).await
    }

    async fn set_secure_boot(&self, access: &Access, enabled: bool) -> BmcResult<()> {
        self.change(access, "setting secure boot", |machine| machine.next_secure_boot = enabled).await
    }

    async fn reset_bios(&self, access: &Access) -> BmcResult<()> {
        self.change(access, "resetting the BIOS", |_| ()).await
    }

    async fn set_up(&self, access: &Access, _: Option<&str>) -> BmcResult<Option<String>> {
        self.change(access, "setting up the BIOS", |_| None).await
    }

    async fn boot_first(&self, access: &Access, _: Option<&str>) -> BmcResult<Option<String>> {
        self.change(access, "setting the boot order", |_| None).await
    }

    async fn set_boot_order(&self, access: &Access, _: &[String]) -> BmcResult<()> {
        self.change(access, "setting the boot order", |_| ()).await
    }

    async fn set_lockdown(&self, access: &Access, on: bool) -> BmcResult<()> {
        self.change(access, "setting lockdown", |machine| machine.locked = on).await
    }

    async fn set_uefi_password(&self, access: &Access) -> BmcResult<Option<String>> {
        self.change(access, "setting the UEFI password", |_| None).await
    }

    async fn clear_uefi_password(&self, access: &Access, _: usize) -> BmcResult<Option<String>> {
        self.change(access, "clearing the UEFI password", |_| None).await
    }

    async fn change_uefi_password(&self, access: &Access, new: &str, _: usize) -> BmcResult<Option<String>> {
        let stage = |machine: &mut Machine| machine.passwords.next_uefi = Some(new.to_owned());
        self.change(access, "changing the UEFI password", stage).await?;
        Ok(None)
    }

    async fn check_uefi_password(&self, access: &Access, password: &str) -> BmcResult<()> {
        let doing = "checking the UEFI password";
        if self.ask(access, doing, |machine| machine.passwords.uefi.as_deref() == Some(password)).await? {
            return Ok(());
        }
        Err(BmcError::Refused { bmc: access.url.clone(), doing, status: 400, message: "wrong password".to_owned() })
    }

    async fn confirm_uefi_password(&self, access: &Access) -> BmcResult<()> {
        self.ask(access, "checking the UEFI password", |_| ()).await
    }

    async fn confirm_no_uefi_password(&self, access: &Access) -> BmcResult<()> {
        self.confirm_uefi_password(access).await
    }

    async fn enable_ipmi(&self, access: &Access) -> BmcResult<()> {
        self.change(access, "enabling IPMI", |_| ()).await
    }

    async fn enable_rshim(&self, access: &Access) -> BmcResult<()> {
        self.change(access, "enabling rshim", |_| ()).await
    }

    async fn erase_boot_storage(&self, access: &Access) -> BmcResult<String> {
        self.change(access, "erasing the boot storage", erase).await
    }

    async fn create_boot_volume(&self, access: &Access) -> BmcResult<String> {
        self.change(access, "creating the boot volume", erase).await
    }

    async fn simple_update(&self, access: &Access, _: &str) -> BmcResult<String> {
        let install = |machine: &mut Machine| {
            if machine.mood() != Mood::Forgetful {
                (machine.is_plain, machine.erasures) = (true, machine.erasures + 1);
                machine.reset(ResetType::ForceRestart);
            }
            "install".to_owned()
        };
        self.change(access, "installing an image", install).await
    }
}
