//! Runs the steps with which the shipped rules set a new machine up, and reports what each would write.

use serde_json::Map;

use super::{boot_port, openings, report::CheckReport};
use crate::{
    Access, BmcError, Class, Lockdown, bios, bios_registry, bios_resource,
    lockdown::{self, Coverage},
    machine::Machine,
    manager, password,
    setup::{self, Bios},
    tables, vendors,
    wire::{Change, DryRun},
};

/// The shipped rules let no host of these vendors go without a UEFI password.
const NEED_UEFI_PASSWORD: [Class; 5] = [Class::Dell, Class::LenovoXcc, Class::LenovoAmi, Class::Viking, Class::Grace];

struct Rehearsal<'a> {
    machine: &'a Machine<'a>,
    dry_run: &'a DryRun,
    report: &'a mut CheckReport,
    /// The BIOS shows its attributes, but none of the tables'. The controller would wait for those for good.
    has_unknown_bios: bool,
    /// The machine was locked when it was read.
    was_locked: bool,
}

/// The requests of `machine` have to go through `dry_run`.
pub(super) async fn run(machine: &Machine<'_>, dry_run: &DryRun, access: &Access, report: &mut CheckReport) {
    report.secure_boot = report.optional("Secure Boot", is_secure_boot_on(machine).await);
    if report.require("vendor", machine.known_class("which settings it needs")).is_none() {
        // The recording has to show the BIOS to whoever describes this model.
        report.optional("BIOS", machine.bios().await);
        return;
    }
    let has_unknown_bios = has_unknown_bios(machine).await == Ok(true);
    let mut rehearsal = Rehearsal { machine, dry_run, report, has_unknown_bios, was_locked: false };
    if machine.class == Class::BlueField {
        rehearsal.dpu().await;
    } else {
        rehearsal.host(access).await;
    }
}

async fn is_secure_boot_on(machine: &Machine<'_>) -> Result<bool, BmcError> {
    let resource = machine.call.get(&machine.part_of_system("SecureBoot").await?).await?;
    resource.body["SecureBootEnable"].as_bool().ok_or_else(|| machine.call.unsupported("`SecureBootEnable`"))
}

async fn has_unknown_bios(machine: &Machine<'_>) -> Result<bool, BmcError> {
    let Some(bios) = machine.bios().await? else { return Ok(false) };
    let attributes = bios_resource::attributes(machine, &bios)?;
    if attributes.is_empty() || setup::sees_any(&tables::of(machine).await?.bios, attributes) {
        return Ok(false);
    }
    Ok(!manager::read_system(machine).await?.booting)
}

impl Rehearsal<'_> {
    async fn dpu(&mut self) {
        self.bios().await;
        self.uefi_password().await;
        self.report.has_lockdown = Some(false);
        self.report.note_not_checked("DPU", "the installation of its image, and its Secure Boot for that");
    }

    async fn host(&mut self, access: &Access) {
        let machine = self.machine;
        let can_be_locked = Box::pin(self.read_lockdown(access.never_lock)).await;
        if self.was_locked {
            self.report.setup.unlock = self.changes_of("unlock", lockdown::set(machine, false).await);
        }
        self.report.setup.ipmi = self.changes_of("IPMI", manager::enable_ipmi(machine).await);
        self.bios().await;
        if self.report.secure_boot == Some(true) && !self.writes(|name| name.starts_with("SecureBoot")) {
            self.report.note_missing("Secure Boot", "it is on, so the discovery image cannot boot: turn it off");
        }
        let changes_bios = self.report.setup.bios.as_ref().is_none_or(|changes| !changes.is_empty());
        Box::pin(boot_port::rehearse(machine, self.dry_run, changes_bios && !self.has_unknown_bios, self.report)).await;
        self.uefi_password().await;
        if can_be_locked && !access.never_lock {
            self.report.setup.lockdown = self.changes_of("lockdown", lockdown::set(machine, true).await);
        }
    }

    /// Notes the state of the lockdown, the parts that the machine lacks, and what would stay open. Returns true if the
    /// machine has a lockdown, and all parts of it.
    async fn read_lockdown(&mut self, never_lock: bool) -> bool {
        const TOPIC: &str = "lockdown";
        let machine = self.machine;
        let coverage = lockdown::coverage(machine).await;
        let Some(Coverage { shown, missing }) = self.require(TOPIC, coverage) else { return false };
        let locked = if never_lock { &[] } else { shown.as_slice() };
        self.report.stays_open = self.report.optional(TOPIC, openings::left_by(machine, locked).await);

        let state = lockdown::read(machine).await;
        self.was_locked = matches!(state, Ok(Lockdown::Enabled | Lockdown::Partial));
        if missing.is_empty() || never_lock {
            self.report.has_lockdown = self.require(TOPIC, state).map(|state| state != Lockdown::Unsupported);
            return missing.is_empty() && self.report.has_lockdown == Some(true);
        }
        self.report.has_lockdown = Some(true);
        for absence in lockdown::absences(&missing) {
            self.report.note_missing(TOPIC, &format!("the BMC {absence}"));
        }
        let system = machine.system().await.map(|system| system.body).unwrap_or_default();
        let model = system["Model"].as_str().unwrap_or_default().trim();
        self.report.lockdown_entry = Some(vendors::entry_without(machine.class, model, &missing));
        false
    }

    /// Returns the value of a step that the controller needs. A step that waits for an unknown BIOS is not blamed.
    fn require<T>(&mut self, topic: &str, result: Result<T, BmcError>) -> Option<T> {
        if self.has_unknown_bios && matches!(result, Err(BmcError::NotReady { .. })) {
            self.report.note_not_checked(topic, "it depends on a BIOS that the vendor tables do not know");
            return None;
        }
        self.report.require(topic, result)
    }

    /// Returns what the step with this result has written, unless it has failed.
    fn changes_of<T>(&mut self, topic: &str, result: Result<T, BmcError>) -> Option<Vec<Change>> {
        let changes = self.dry_run.take_changes();
        self.require(topic, result)?;
        Some(changes)
    }

    /// Returns true if the setup of the BIOS writes a setting with such a name.
    fn writes(&self, is_wanted: impl Fn(&str) -> bool) -> bool {
        self.report.setup.bios.iter().flatten().any(|change| is_wanted(&change.name()))
    }

    async fn bios(&mut self) {
        if self.has_unknown_bios {
            let why = "it is not one that the vendor tables know, as it has none of their settings: describe the model";
            self.report.note_missing("BIOS", why);
            return;
        }
        let compared = self.compare_bios_with_tables().await;
        if self.report.require("BIOS", compared).is_some() {
            let result = Box::pin(bios::set_up(self.machine, self.report.boot_mac.as_deref())).await;
            self.report.setup.bios = self.changes_of("BIOS", result);
        }
    }

    /// Notes the settings that the BIOS lacks, and those that a setup cannot make right.
    async fn compare_bios_with_tables(&mut self) -> Result<(), BmcError> {
        let machine = self.machine;
        let table = tables::of(machine).await?.bios;
        if table.is_empty() {
            self.report.note_not_checked("BIOS", "no table has settings for it, so you manage them yourself");
            return Ok(());
        }
        let resource = bios_resource::filled(machine).await?;
        let active = bios_resource::attributes(machine, &resource)?;
        self.report.setup.not_found = setup::not_found(&table, active);
        let registry = bios_registry::read(machine, &resource).await;
        let bios = Bios { class: machine.class, active, pending: &Map::new(), registry: &registry };
        let changes = setup::changes(&bios, &table, None);
        for wrong in setup::differences(machine.class, &table, active, None) {
            let is_doubtful = changes.doubtful.contains_key(&wrong.attribute);
            if is_doubtful && self.was_locked {
                let why =
                    format!("{wrong}, which the locked BMC calls read-only: the controller unlocks it, and tries");
                self.report.note_not_checked("BIOS", &why);
            } else if is_doubtful {
                self.report.note_missing("BIOS", &format!("{wrong}, and the BIOS's registry forbids the change"));
            } else if !changes.allowed.contains_key(&wrong.attribute) {
                self.report.note_missing("BIOS", &format!("{wrong}, which a setup does not change: set it yourself"));
            }
        }
        Ok(())
    }

    async fn uefi_password(&mut self) {
        const TOPIC: &str = "UEFI password";
        let is_supported = password::is_supported(self.machine).await;
        self.report.takes_uefi_password = self.report.require(TOPIC, is_supported);
        if self.report.takes_uefi_password == Some(false) && NEED_UEFI_PASSWORD.contains(&self.machine.class) {
            self.report.note_missing(TOPIC, "this vendor's hosts need one, but the BMC offers no way to set it");
        }
    }
}
