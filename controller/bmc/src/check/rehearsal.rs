//! Runs the steps with which the shipped rules set a new machine up, and reports what each would write.

use serde_json::Map;

use super::report::CheckReport;
use crate::{
    Access, BmcError, Class, Lockdown, bios, bios_registry, bios_resource, boot, lockdown,
    machine::Machine,
    manager, password,
    setup::{self, Bios},
    tables,
    wire::{Change, DryRun},
};

/// The shipped rules let no host of these vendors go without a UEFI password.
const NEED_UEFI_PASSWORD: [Class; 5] = [Class::Dell, Class::LenovoXcc, Class::LenovoAmi, Class::Viking, Class::Grace];

struct Rehearsal<'a> {
    machine: &'a Machine<'a>,
    dry_run: &'a DryRun,
    report: &'a mut CheckReport,
}

/// The requests of `machine` have to go through `dry_run`.
pub(super) async fn run(machine: &Machine<'_>, dry_run: &DryRun, access: &Access, report: &mut CheckReport) {
    report.secure_boot = report.optional("Secure Boot", is_secure_boot_on(machine).await);
    if report.require("vendor", machine.known_class("which settings it needs")).is_none() {
        // The recording has to show the BIOS to whoever describes this model.
        report.optional("BIOS", machine.bios().await);
        return;
    }
    let mut rehearsal = Rehearsal { machine, dry_run, report };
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

impl Rehearsal<'_> {
    async fn dpu(&mut self) {
        self.bios().await;
        self.uefi_password().await;
        self.report.has_lockdown = Some(false);
        self.report.note_not_checked("DPU", "the installation of its image, and its Secure Boot for that");
    }

    async fn host(&mut self, access: &Access) {
        let machine = self.machine;
        let found = lockdown::read(machine).await;
        let found = self.report.require("lockdown", found);
        self.report.has_lockdown = found.map(|state| state != Lockdown::Unsupported);
        if matches!(found, Some(Lockdown::Enabled | Lockdown::Partial)) {
            self.report.setup.unlock = self.changes_of("unlock", lockdown::set(machine, false).await);
        }
        self.report.setup.ipmi = self.changes_of("IPMI", manager::enable_ipmi(machine).await);
        self.bios().await;
        if self.report.secure_boot == Some(true) && !self.writes(|name| name.starts_with("SecureBoot")) {
            self.report.note_missing("Secure Boot", "it is on, so the discovery image cannot boot: turn it off");
        }
        self.boot_order().await;
        self.uefi_password().await;
        if self.report.has_lockdown == Some(true) && !access.never_lock {
            self.report.setup.lockdown = self.changes_of("lockdown", lockdown::set(machine, true).await);
        }
    }

    /// Returns what the step with this result has written, unless it has failed.
    fn changes_of<T>(&mut self, topic: &str, result: Result<T, BmcError>) -> Option<Vec<Change>> {
        let changes = self.dry_run.take_changes();
        self.report.require(topic, result)?;
        Some(changes)
    }

    /// Returns true if the setup of the BIOS writes a setting with such a name.
    fn writes(&self, is_wanted: impl Fn(&str) -> bool) -> bool {
        self.report.setup.bios.iter().flatten().any(|change| is_wanted(&change.name()))
    }

    async fn bios(&mut self) {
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
            if changes.doubtful.contains_key(&wrong.attribute) {
                self.report.note_missing("BIOS", &format!("{wrong}, and the BIOS's registry forbids the change"));
            } else if !changes.allowed.contains_key(&wrong.attribute) {
                self.report.note_missing("BIOS", &format!("{wrong}, which a setup does not change: set it yourself"));
            }
        }
        Ok(())
    }

    async fn boot_order(&mut self) {
        const TOPIC: &str = "boot order";
        let machine = self.machine;
        let listed = manager::nic_macs(machine).await.unwrap_or_default();
        let hint = if listed.is_empty() { String::new() } else { format!("; the BMC lists {}", listed.join(", ")) };
        let Some(mac) = self.report.boot_mac.clone() else {
            self.report.note_not_checked(TOPIC, &format!("the boot port is not known: give it with --mac{hint}"));
            return;
        };
        let result = Box::pin(boot::put_first(machine, Some(&mac))).await;
        let changes_bios = self.report.setup.bios.as_ref().is_none_or(|changes| !changes.is_empty());
        if changes_bios && result == Err(boot::no_option(machine, &mac)) {
            let why = format!("{mac} has no HTTP boot option yet, which may come with the BIOS's new settings{hint}");
            self.report.note_not_checked(TOPIC, &why);
            return;
        }
        self.report.setup.boot_order = self.changes_of(TOPIC, result);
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
