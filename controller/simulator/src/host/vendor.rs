//! A vendor's BMC, defined by a profile: its resources, where to write changes, what takes effect at a boot, what it
//! refuses. Its Redfish service is `vendor_service`; `vendor_bmc` shows tests its real state.

use std::{
    collections::{BTreeMap, BTreeSet},
    fs,
    path::PathBuf,
    sync::{Arc, Mutex, PoisonError},
    time::{Instant, SystemTime},
};

use serde_json::{Value, json};
use tokio::sync::{broadcast, watch};

use super::{
    described::{link, merge},
    new_firmware::NewFirmware,
    profile::Profile,
    vendor_faults::{BmcFaults, VendorFaults},
};
use crate::{BMC_PASSWORD, BMC_USER, passwords::note_password};

#[derive(Debug)]
pub(super) struct VendorState {
    pub(super) resources: BTreeMap<String, Value>,
    pub(super) pending: BTreeMap<String, Value>,
    pub(super) tags: u64,
    /// The BMC's only user.
    pub(super) user: String,
    pub(super) password: String,
    pub(super) uefi_password: String,
    pub(super) next_uefi_password: Option<String>,
    pub(super) boots: u32,
    /// The host's firmware gets new accounts at each boot.
    pub(super) has_firmware_accounts: bool,
    /// When the boot began that has not ended yet.
    pub(super) boot_began: Option<Instant>,
    pub(super) requests: usize,
    /// Each request that is held has a clone.
    pub(super) held: Arc<()>,
    pub(super) jobs: u32,
    /// Jobs that run at the next boot.
    pub(super) scheduled: BTreeSet<String>,
    pub(super) refused: Vec<String>,
    pub(super) changes: Vec<String>,
    /// The body of the last change at each path.
    pub(super) bodies: BTreeMap<String, Value>,
    pub(super) faults: VendorFaults,
    pub(super) bmc_faults: BmcFaults,
    /// Executed resets, oldest first, and the number of refused ones.
    pub(super) resets: Vec<String>,
    pub(super) refused_resets: u32,
    /// Running firmware updates, by the path of their task.
    pub(super) updates: BTreeMap<String, NewFirmware>,
    /// Firmware that waits for a restart.
    pub(super) staged: Vec<NewFirmware>,
    /// URL of a DPU's image that has yet to be downloaded.
    pub(super) bundle_url: Option<String>,
}

#[derive(Debug)]
pub(super) struct Vendor {
    pub(super) profile: Profile,
    /// Changes whenever the system begins to boot (true) or is turned off.
    pub(super) power: watch::Sender<bool>,
    /// The lines that the host prints on its serial port.
    pub(super) console: broadcast::Sender<&'static str>,
    /// A file, possibly missing, in which a test in another process writes the [`BmcFaults`].
    fault_file: Option<PathBuf>,
    state: Mutex<VendorState>,
}

/// A slow reader of a console can be this many lines behind.
const CONSOLE_LINES: usize = 16;

impl Vendor {
    pub(super) fn new(profile: Profile, fault_file: Option<PathBuf>) -> Self {
        let mut resources = profile.resources.clone();
        for (path, settings) in &profile.settings {
            resources.entry(path.clone()).or_insert_with(|| json!({ "@odata.id": path }));
            if let Some(resource) = resources.get_mut(&settings.of) {
                resource["@Redfish.Settings"] = json!({ "SettingsObject": { "@odata.id": path } });
            }
        }
        if let Some(log) = &profile.log {
            log.create(&mut resources);
        }
        link(&mut resources);
        let state = VendorState {
            resources,
            pending: BTreeMap::new(),
            tags: 1,
            has_firmware_accounts: false,
            user: BMC_USER.to_owned(),
            password: BMC_PASSWORD.to_owned(),
            uefi_password: profile.first_password.clone(),
            next_uefi_password: None,
            boots: 0,
            boot_began: None,
            requests: 0,
            held: Arc::default(),
            jobs: 0,
            scheduled: BTreeSet::new(),
            refused: Vec::new(),
            changes: Vec::new(),
            bodies: BTreeMap::new(),
            faults: VendorFaults::default(),
            bmc_faults: BmcFaults::default(),
            resets: Vec::new(),
            refused_resets: 0,
            updates: BTreeMap::new(),
            staged: Vec::new(),
            bundle_url: None,
        };
        Self {
            profile,
            power: watch::Sender::new(true),
            console: broadcast::Sender::new(CONSOLE_LINES),
            fault_file,
            state: Mutex::new(state),
        }
    }

    pub(super) fn with<T>(&self, change: impl FnOnce(&mut VendorState) -> T) -> T {
        // After a panic, the failed test reports its own reason.
        change(&mut self.state.lock().unwrap_or_else(PoisonError::into_inner))
    }

    pub(super) fn bmc_faults(&self) -> BmcFaults {
        let Some(file) = &self.fault_file else { return self.with(|state| state.bmc_faults.clone()) };
        toml::from_str(&fs::read_to_string(file).unwrap_or_default()).unwrap_or_else(|error| {
            eprintln!("{}: {error}", file.display());
            BmcFaults::default()
        })
    }

    /// Whether the lockdown is on and refuses changes at this path.
    pub(super) fn closes(&self, path: &str) -> bool {
        let Some(lock) = &self.profile.lock else { return false };
        let on = self.with(|state| state.resources.get(&lock.path).and_then(|it| it.pointer(&lock.pointer)).cloned());
        on.as_ref() == Some(&lock.locked) && lock.closes.iter().any(|closed| path.starts_with(closed))
    }

    /// Whether the response to a change at this path is lost.
    pub(super) fn loses_answer(&self, path: &str) -> bool {
        self.with(|state| state.faults.lost_answer.take_if(|end| path.ends_with(end.as_str())).is_some())
    }

    /// Whether the BMC becomes unreachable with a change at this path.
    pub(super) fn goes_with(&self, path: &str) -> bool {
        self.with(|state| {
            let goes = state.faults.goes_with.take_if(|end| path.ends_with(end.as_str())).is_some();
            state.faults.gone |= goes;
            goes
        })
    }

    /// Keeps a new UEFI password for the next boot; false if the old one is wrong.
    pub(super) fn stage_password(&self, old: &str, new: Option<&str>) -> bool {
        note_password(new.unwrap_or_default());
        self.with(|state| {
            let right = old == state.uefi_password;
            if right {
                state.next_uefi_password = new.map(str::to_owned);
            }
            right
        })
    }

    /// Imports a configuration profile with the UEFI password, and restarts the machine. Returns the job, which fails if
    /// the old password is wrong.
    pub(super) fn import_password(&self, profile: &str) -> String {
        let text = |name: &str| {
            let (_, after) = profile.split_once(&format!("Name=\"{name}\">"))?;
            Some(after.split_once('<')?.0)
        };
        let right = self.stage_password(text("OldSetupPassword").unwrap_or_default(), text("NewSetupPassword"));
        let job = self.start_job("Import Configuration", true);
        self.with(|state| state.faults.failing_jobs += u32::from(!right));
        self.begin_boot();
        job
    }

    /// Starts a job with this name and returns its path.
    pub(super) fn start_job(&self, name: &str, waits_for_boot: bool) -> String {
        let at = self.profile.jobs.clone().unwrap_or_else(|| "/redfish/v1/TaskService/Tasks".to_owned());
        self.with(|state| {
            state.jobs += 1;
            let id = format!("JID_{:012}", state.jobs);
            let path = format!("{at}/{id}");
            let why = state.faults.failing_work.clone().filter(|_| !waits_for_boot);
            let word = match &why {
                _ if waits_for_boot => "Scheduled",
                Some(_) => "Exception",
                None => "Completed",
            };
            let now = prost_types::Timestamp::from(SystemTime::now());
            // Local time without an offset, like iDRACs.
            let start = prost_types::Timestamp { nanos: 0, ..now }.to_string().replace('Z', "");
            let mut job = json!({
                "@odata.id": path, "Id": id, "Name": name, "JobState": word, "PercentComplete": 0, "StartTime": start,
            });
            if let Some(why) = why {
                job["Messages"] = json!([{ "Message": "Begun." }, { "Message": why }]);
            }
            state.resources.insert(path.clone(), job);
            let jobs = state.resources.entry(at).or_insert_with(|| json!({ "Members": [] }));
            if let Some(members) = jobs["Members"].as_array_mut() {
                members.push(json!({ "@odata.id": path }));
            }
            if waits_for_boot {
                state.scheduled.insert(path.clone());
            }
            path
        })
    }

    /// Ends a boot: runs jobs and applies pending settings.
    pub(super) fn boot(&self) {
        self.take_firmware(false);
        self.with(|state| {
            state.boots += 1;
            if state.has_firmware_accounts {
                super::firmware_accounts::rename(&mut state.resources, state.boots);
            }
            state.tags += 1;
            let system = self.profile.system.clone();
            let jobs = std::mem::take(&mut state.scheduled);
            let fails = state.faults.failing_jobs > 0 && !jobs.is_empty();
            for job in jobs {
                if let Some(job) = state.resources.get_mut(&job) {
                    job["JobState"] = if fails { "Failed".into() } else { "Completed".into() };
                    job["Message"] = if fails { "Unable to apply the configuration.".into() } else { "Done.".into() };
                }
            }
            let pending = std::mem::take(&mut state.pending);
            if fails {
                state.faults.failing_jobs -= 1;
            } else if !state.faults.loses_attributes {
                for (path, mut change) in pending {
                    if let Some(attributes) =
                        change["Attributes"].as_object_mut().filter(|_| state.faults.halves_attributes)
                    {
                        let mut turn = 0;
                        attributes.retain(|_, _| {
                            turn += 1;
                            turn % 2 == 0
                        });
                    }
                    if let Some(resource) = state.resources.get_mut(&path) {
                        merge(resource, &change);
                    }
                }
                if let Some(password) = state.next_uefi_password.take() {
                    state.uefi_password = password;
                }
            }
            let bios = format!("{system}/Bios");
            if let Some(attributes) = state.resources.get_mut(&bios).map(|bios| &mut bios["Attributes"]) {
                for (name, words) in &self.profile.becomes {
                    if let Some(next) = attributes[name].as_str().and_then(|word| words.get(word)).cloned() {
                        attributes[name] = next;
                    }
                }
            }
            let attributes = state.resources.get(&bios).map(|bios| bios["Attributes"].clone()).unwrap_or_default();
            for appearing in &self.profile.appears {
                let there = appearing.with.iter().all(|(name, value)| attributes[name] == *value);
                if there && !state.resources.contains_key(&appearing.path) {
                    state.resources.insert(appearing.path.clone(), appearing.body.clone());
                    if let Some(members) =
                        state.resources.get_mut(&appearing.collection).and_then(|it| it["Members"].as_array_mut())
                    {
                        members.push(json!({ "@odata.id": appearing.path }));
                    }
                }
            }
            if let Some(resource) = state.resources.get_mut(&system) {
                resource["PowerState"] = "On".into();
                if state.faults.slow_boots {
                    resource["BootProgress"]["LastState"] = "MemoryInitializationStarted".into();
                }
            }
            if let Some(secure_boot) = state.resources.get_mut(&format!("{system}/SecureBoot")) {
                let on = secure_boot["SecureBootEnable"] == true;
                secure_boot["SecureBootCurrentBoot"] = if on { "Enabled" } else { "Disabled" }.into();
            }
        });
        self.order_options();
    }

    /// Sorts the boot options, for BMCs that list them in boot order.
    fn order_options(&self) {
        self.with(|state| {
            let system = &self.profile.system;
            let Some(order) = state.resources.get(system).map(|system| system["Boot"]["BootOrder"].clone()) else {
                return;
            };
            let collection = format!("{system}/BootOptions");
            let references: BTreeMap<String, String> = state
                .resources
                .iter()
                .filter(|(path, _)| path.starts_with(&format!("{collection}/")))
                .filter_map(|(path, option)| Some((path.clone(), option["BootOptionReference"].as_str()?.to_owned())))
                .collect();
            let place = |path: &str| {
                let reference = references.get(path)?;
                order.as_array()?.iter().position(|entry| entry.as_str() == Some(reference))
            };
            if let Some(members) = state.resources.get_mut(&collection).and_then(|it| it["Members"].as_array_mut()) {
                members.sort_by_key(|link| link["@odata.id"].as_str().and_then(place).unwrap_or(usize::MAX));
            }
        });
    }
}
