//! The one table of actions: what each does, its impact on a tenant, its arguments, what shows that it has happened,
//! its time limit, its backoff, and the facts that it makes stale. The rest of this crate reads it here.
//!
//! [`rules::Deed`] refines the impact, for example of actions that open a host or that an update may use.

#[cfg(test)]
mod tests;

use std::{
    collections::BTreeMap,
    sync::{Mutex, PoisonError},
    time::Duration,
};

use bmc::ResetType;
use fleet::{HostRecord, RequestKind};
use rules::{
    Attestation, Bmc, Credentials, Dpu, FactId, Firmware, Host,
    Impact::{self, Destroys, Harmless, Interrupts},
    Instance, KnownAction, KnownArgument, ScoutTask, Validation,
};

use super::{
    arguments::{ALERT, COMPONENT, IMAGE, ORDER, REASON, REQUEST, SOURCE, UPDATE},
    backoff::Backoff,
    journal_entry::{RESTART_DPU, RESTART_HOST},
    remote::{Evidence, PowerWork, Remote, SettingsWork, StorageWork, UefiWork},
    rows::Rows,
    site_actions::{is_named_by_site, is_site_order, lasting},
};

/// An action that rules can name.
#[derive(Debug, Clone, Copy, PartialEq)]
pub struct ActionSpec {
    /// As rules name it.
    pub name: &'static str,
    /// Who does it, and what.
    pub kind: Kind,
    /// What it does to a tenant who runs on the host.
    pub impact: Impact,
    /// Its arguments. A service gets whichever the pack declares.
    arguments: &'static [KnownArgument],
    /// What shows that it has happened when its result is unknown.
    pub evidence: Evidence,
    /// Time limit; for a service, from when the work was offered.
    pub limit: Duration,
    /// When it is tried again after it failed.
    pub retry: Backoff,
    /// Facts about its machines that it makes stale: values from before it began say nothing about its result.
    pub stales: &'static [FactId],
    /// Further facts that a service can report with the work.
    learns: &'static [FactId],
    /// What the discovery image is told, if this is its work.
    pub(super) task: Option<ScoutTask>,
}

/// Who does an action.
#[derive(Debug, Clone, Copy, PartialEq, Eq)]
pub enum Kind {
    /// Rows change in the transaction that commits the decision.
    Rows(Rows),
    /// A BMC does it, before the decision is committed.
    Bmc(Remote),
    /// A BMC does it, then rows change with the commit.
    BmcThenRows(Remote, Rows),
    /// A service of the site takes it as a work order, does it, and reports the result. Until then it is not done.
    Service,
    /// There is nothing to do.
    Nothing,
}

impl ActionSpec {
    const fn new(name: &'static str, impact: Impact, kind: Kind) -> Self {
        Self {
            name,
            kind,
            impact,
            arguments: &[],
            evidence: Evidence::None,
            limit: Duration::from_secs(60),
            retry: Backoff::from_secs(1),
            stales: &[],
            learns: &[],
            task: None,
        }
    }

    const fn takes(self, arguments: &'static [KnownArgument]) -> Self {
        Self { arguments, ..self }
    }

    const fn stales(self, stales: &'static [FactId]) -> Self {
        Self { stales, ..self }
    }

    const fn learns(self, learns: &'static [FactId]) -> Self {
        Self { learns, ..self }
    }

    const fn seen_by(self, evidence: Evidence) -> Self {
        Self { evidence, ..self }
    }

    const fn within(self, seconds: u64) -> Self {
        Self { limit: Duration::from_secs(seconds), ..self }
    }

    const fn again_after(self, seconds: u64) -> Self {
        Self { retry: Backoff::from_secs(seconds), ..self }
    }

    /// Facts that can be reported with the work when it is done.
    pub fn tells(&self) -> impl Iterator<Item = FactId> + use<> {
        self.stales.iter().chain(self.learns).copied()
    }

    /// Rows that change with the commit.
    pub fn rows(&self) -> Option<Rows> {
        match self.kind {
            Kind::Rows(rows) | Kind::BmcThenRows(_, rows) => Some(rows),
            Kind::Bmc(_) | Kind::Service | Kind::Nothing => None,
        }
    }
}

const fn power(name: &'static str, impact: Impact, work: PowerWork) -> ActionSpec {
    ActionSpec::new(name, impact, Kind::Bmc(Remote::Power(work)))
}

const fn settings(name: &'static str, impact: Impact, work: SettingsWork) -> ActionSpec {
    ActionSpec::new(name, impact, Kind::Bmc(Remote::Settings(work)))
}

const fn storage(name: &'static str, impact: Impact, work: StorageWork) -> ActionSpec {
    ActionSpec::new(name, impact, Kind::Bmc(Remote::Storage(work)))
}

const fn install(name: &'static str, impact: Impact) -> ActionSpec {
    let spec = storage(name, impact, StorageWork::InstallImage).takes(IMAGE);
    spec.seen_by(Evidence::InstallTask).again_after(10).stales(&[Dpu::install_task, Dpu::install_percent])
}

const fn install_bundle(name: &'static str, impact: Impact) -> ActionSpec {
    ActionSpec { kind: Kind::Bmc(Remote::InstallBundle), arguments: &[], ..install(name, impact) }
}

const fn uefi(name: &'static str, impact: Impact, work: UefiWork) -> ActionSpec {
    ActionSpec::new(name, impact, Kind::Bmc(Remote::Uefi(work))).within(180).again_after(10)
}

const fn rows(name: &'static str, impact: Impact, rows: Rows) -> ActionSpec {
    ActionSpec::new(name, impact, Kind::Rows(rows))
}

const fn service(name: &'static str, impact: Impact) -> ActionSpec {
    ActionSpec::new(name, impact, Kind::Service).within(HOUR)
}

const fn image(name: &'static str, impact: Impact, task: ScoutTask) -> ActionSpec {
    ActionSpec { task: Some(task), ..service(name, impact) }
}

const fn nothing(name: &'static str, impact: Impact) -> ActionSpec {
    ActionSpec::new(name, impact, Kind::Nothing)
}

const HOUR: u64 = 3_600;

/// Settings take effect with a boot, so values from before it are stale. So is what the event log showed of the last one.
const BOOT: &[FactId] = &[
    Bmc::bios_setup,
    Bmc::boot_order_set,
    Bmc::booting,
    Bmc::lockdown,
    Bmc::restart_unverified,
    Bmc::restart_verification_attempts,
];

const UEFI_PASSWORD: &[FactId] = &[Bmc::uefi_password_job, Bmc::uefi_password_job_state];
const BOSS: &[FactId] = &[Bmc::boss_job, Bmc::boss_job_state];
const MEASUREMENT: &[FactId] =
    &[Attestation::measurement, Attestation::ek_cert_verified, Attestation::signature_bad, Attestation::redo];

/// Facts from a tenancy say nothing about the host once its tenant has released it.
const TENANCY: &[FactId] = &[
    Attestation::measurement,
    Attestation::ek_cert_verified,
    Attestation::signature_bad,
    Attestation::spdm,
    Bmc::bios_setup,
    Bmc::boot_order_set,
    Bmc::lockdown,
    Bmc::restart_unverified,
    Bmc::restart_verification_attempts,
    Bmc::boss_job,
    Bmc::boss_job_state,
    Validation::sku_match_found,
    Validation::sku_differences,
    Instance::infiniband_synced,
    Instance::infiniband_detached,
    Instance::nvlink_synced,
    Instance::extension_services_ready,
    Instance::extension_services_terminated,
];

/// Services stop giving addresses to the DPUs' out-of-band ports.
pub(crate) const SUPPRESS_OOB_DHCP: &str = "suppress.oob_dhcp";
/// Services stop giving addresses to BMCs.
pub(crate) const SUPPRESS_BMC_DHCP: &str = "suppress.bmc_dhcp";

/// Whether the action asks services to stop giving addresses.
pub(crate) fn is_suppression(name: &str) -> bool {
    matches!(name, SUPPRESS_OOB_DHCP | SUPPRESS_BMC_DHCP)
}

/// Whether a journal line is the host's latest that asks for this suppression.
pub(crate) fn is_latest_suppression(record: &HostRecord, line: &fleet::Action) -> bool {
    let same = record.actions.iter().filter(|other| other.name == line.name);
    is_suppression(&line.name) && same.map(|other| other.number).max() == Some(line.number)
}

pub(crate) const PREPARE_SEGMENTS: &str = "segments.prepare";
pub(crate) const REMOVE_SEGMENTS: &str = "segments.remove";
/// A service looks for the SKU that fits the host.
pub(crate) const FIND_SKU_MATCH: &str = "sku.find_match";

/// Every action that rules can name.
const ACTIONS: &[ActionSpec] = &[
    power(RESTART_HOST, Interrupts, PowerWork::Reset(ResetType::ForceRestart))
        .seen_by(Evidence::LastReset)
        .stales(BOOT),
    power(RESTART_DPU, Interrupts, PowerWork::RestartDpus).seen_by(Evidence::LastReset).stales(&[Dpu::secure_boot]),
    power("redfish.restart_all_dpus", Interrupts, PowerWork::RestartDpus).seen_by(Evidence::LastReset),
    power("redfish.power_off", Interrupts, PowerWork::Reset(ResetType::ForceOff)),
    power(crate::power::SHUT_DOWN, Interrupts, PowerWork::ShutDown),
    power("redfish.power_on", Harmless, PowerWork::Reset(ResetType::On)).stales(BOOT),
    // After a power cycle the BMC may know only of its first half, so there is no evidence, and it is done again.
    power("redfish.ac_power_cycle", Interrupts, PowerWork::Reset(ResetType::PowerCycle)).within(120).stales(BOOT),
    power("redfish.power_drain_step", Interrupts, PowerWork::Drain),
    power("redfish.power_off_bmc_reset_power_on", Interrupts, PowerWork::CycleWithBmc),
    power("redfish.bmc_reset", Harmless, PowerWork::ResetBmc).seen_by(Evidence::BmcReset).stales(&[Bmc::reachable]),
    power("redfish.bmc_factory_reset", Destroys, PowerWork::FactoryResetNextBmc)
        .seen_by(Evidence::LostLogin)
        .again_after(10),
    power("redfish.host_bmc_factory_reset", Destroys, PowerWork::FactoryResetBmc)
        .seen_by(Evidence::LostLogin)
        .again_after(10)
        .stales(&[Bmc::reachable, Bmc::lockdown]),
    power("redfish.reset_for_component", Interrupts, PowerWork::ResetForComponent)
        .takes(COMPONENT)
        .seen_by(Evidence::ComponentReset)
        .stales(&[Firmware::at_target, Firmware::component]),
    settings("redfish.reset_uefi_settings", Destroys, SettingsWork::ResetBios)
        .stales(&[Bmc::bios_setup, Bmc::boot_order_set]),
    settings("redfish.enable_secure_boot", Destroys, SettingsWork::SecureBoot(true)).stales(&[Dpu::secure_boot]),
    settings("redfish.disable_secure_boot", Destroys, SettingsWork::SecureBoot(false)).stales(&[Dpu::secure_boot]),
    settings("redfish.boot_once_uefi_http", Destroys, SettingsWork::BootOnceUefiHttp),
    settings("redfish.set_boot_order", Harmless, SettingsWork::BootOrder).takes(ORDER).stales(&[
        Bmc::boot_order_set,
        Bmc::boot_order_job,
        Bmc::boot_order_job_state,
    ]),
    // It clears the TPM, with the keys that a tenant has sealed in it.
    settings("redfish.machine_setup", Destroys, SettingsWork::MachineSetup).stales(&[
        Bmc::bios_setup,
        Bmc::bios_job,
        Bmc::bios_job_state,
    ]),
    // The restart comes last, so it shows that all of it has happened.
    settings("redfish.machine_setup_dpu", Interrupts, SettingsWork::MachineSetupAndRestart)
        .seen_by(Evidence::LastReset)
        .stales(&[Dpu::bios_setup]),
    settings("redfish.enable_rshim", Harmless, SettingsWork::EnableRshim),
    settings("redfish.enable_console", Harmless, SettingsWork::EnableConsole),
    settings("redfish.enable_ipmi_over_lan", Harmless, SettingsWork::EnableIpmi),
    settings("redfish.set_uefi_password", Interrupts, SettingsWork::SetUefiPassword).stales(UEFI_PASSWORD),
    settings("redfish.offer_uefi_password", Interrupts, SettingsWork::OfferUefiPassword).stales(&[
        Bmc::uefi_password_job,
        Bmc::uefi_password_job_state,
        Host::bios_password_set,
    ]),
    settings("redfish.confirm_uefi_password", Harmless, SettingsWork::ConfirmUefiPassword),
    settings("redfish.confirm_no_uefi_password", Harmless, SettingsWork::ConfirmNoUefiPassword),
    settings("redfish.clear_uefi_password", Interrupts, SettingsWork::ClearUefiPassword).stales(UEFI_PASSWORD),
    settings("redfish.disable_lockdown", Harmless, SettingsWork::Lockdown(false)).stales(&[Bmc::lockdown]),
    ActionSpec::new("redfish.compare_accounts", Harmless, Kind::Bmc(Remote::CompareAccounts)).within(180),
    settings("redfish.enable_lockdown", Harmless, SettingsWork::Lockdown(true)).stales(&[Bmc::lockdown]),
    storage("redfish.boss_secure_erase", Destroys, StorageWork::EraseBootStorage)
        .seen_by(Evidence::StorageJob)
        .again_after(10)
        .stales(BOSS),
    storage("redfish.boss_create_volume", Destroys, StorageWork::CreateBootVolume)
        .seen_by(Evidence::StorageJob)
        .again_after(10)
        .stales(BOSS),
    install("redfish.install_dpu_os", Destroys),
    install_bundle("redfish.install_dpu_bundle", Destroys),
    install("redfish.install_preingestion_dpu_os", Destroys),
    settings("redfish.restore_bmc_credentials", Harmless, SettingsWork::RestoreLogin).again_after(10),
    service("redfish.upload_platform_certificate", Harmless)
        .stales(&[Dpu::cert_upload_task, Dpu::platform_cert_present]),
    ActionSpec::new("redfish.add_platform_key", Harmless, Kind::Bmc(Remote::PlatformKey))
        .again_after(10)
        .stales(&[Dpu::platform_cert_present]),
    ActionSpec::new("redfish.start_firmware_upload", Interrupts, Kind::Bmc(Remote::Firmware))
        .seen_by(Evidence::FirmwareTask)
        .again_after(10)
        .stales(&[Firmware::upload, Firmware::task]),
    ActionSpec::new("redfish.update_dpu_firmware", Interrupts, Kind::Bmc(Remote::DpuFirmware))
        .again_after(10)
        .stales(&[Dpu::firmware_update]),
    ActionSpec::new("redfish.activate_dpu_firmware", Interrupts, Kind::Bmc(Remote::ActivateDpuFirmware))
        .again_after(10)
        .stales(&[Dpu::firmware_matches, Dpu::bmc_firmware]),
    service("script.start", Interrupts).within(4 * HOUR).stales(&[Firmware::script]),
    service("scout.start_upgrade", Interrupts)
        .within(4 * HOUR)
        .stales(&[Firmware::scout_upgrade, Firmware::scout_upgrade_overdue]),
    image("scout.discover", Harmless, ScoutTask::Discover),
    // Large disks take many hours.
    image("scout.clean", Destroys, ScoutTask::Clean).within(24 * HOUR),
    image("scout.validate", Destroys, ScoutTask::Validate).within(24 * HOUR),
    image("scout.measure", Harmless, ScoutTask::Measure).within(4 * HOUR),
    image("scout.retry", Harmless, ScoutTask::Retry),
    service("nics.enable_astra", Harmless).stales(&[Host::astra_nics_enabled]),
    service("nics.use_tenant", Harmless).stales(&[Host::other_nics_synced]),
    service("nics.lock", Harmless),
    service("nics.unlock", Destroys).stales(&[Host::supernics_unlocked]),
    service(PREPARE_SEGMENTS, Harmless),
    service(REMOVE_SEGMENTS, Harmless),
    service("infiniband.attach", Harmless).stales(&[Instance::infiniband_synced]),
    service("infiniband.detach", Destroys).stales(&[Instance::infiniband_detached]),
    service("nvlink.attach", Harmless).stales(&[Instance::nvlink_synced]),
    service("nvlink.detach", Destroys),
    service("dpf.register", Destroys)
        .stales(&[Host::dpf_registration, Host::dpf_node_labels_current])
        .learns(&[Dpu::dpf_phase, Dpu::dpf_detail]),
    service("dpf.reprovision", Destroys).stales(&[Dpu::dpf_phase]).learns(&[Dpu::dpf_detail]),
    service("dpf.delete", Destroys).learns(&[Dpu::dpf_phase, Dpu::dpf_detail]),
    service("dpf.acknowledge_reboot", Interrupts)
        .stales(&[Dpu::dpf_reboot_wanted])
        .learns(&[Dpu::dpf_phase, Dpu::dpf_detail]),
    service("dpf.release_hold", Destroys).learns(&[Dpu::dpf_held]),
    service("attestation.start_spdm", Harmless).stales(&[Attestation::spdm]),
    // The host may have been measured in this boot already, so the order makes nothing stale.
    service("attestation.measure", Harmless).within(4 * HOUR).learns(MEASUREMENT),
    nothing("attestation.forget", Harmless).stales(MEASUREMENT),
    service(FIND_SKU_MATCH, Harmless).stales(&[Validation::sku_match_found]),
    service("sku.generate", Harmless).stales(&[Validation::sku_exists]),
    ActionSpec::new("credentials.rotate_bmc", Harmless, Kind::Bmc(Remote::NewPasswords)).within(180).again_after(10),
    uefi("credentials.rotate_host_uefi", Interrupts, UefiWork::ChangeHost).stales(UEFI_PASSWORD),
    uefi("credentials.confirm_host_uefi", Harmless, UefiWork::ConfirmHost),
    uefi("credentials.rotate_dpu_uefi", Harmless, UefiWork::ChangeDpus),
    uefi("credentials.confirm_dpu_uefi", Harmless, UefiWork::ConfirmDpus),
    service("credentials.rotate_nic_lockdown", Harmless).stales(&[Credentials::nic_lockdown]),
    service(SUPPRESS_OOB_DHCP, Destroys),
    service(SUPPRESS_BMC_DHCP, Destroys),
    // Exploration reads their journal lines. The first is done when no BMC of the host is being explored.
    nothing("suppress.site_explorer", Harmless),
    nothing("suppress.lift_site_explorer", Harmless),
    // The decision to delete does it.
    nothing("db.delete_host", Harmless),
    rows("network.use_tenant", Harmless, Rows::UseTenantNetwork),
    rows("network.use_admin", Destroys, Rows::UseAdminNetwork)
        .stales(&[Host::other_nics_synced, Instance::infiniband_detached]),
    rows("network.promote_update", Harmless, Rows::PromoteUpdate),
    rows("network.release_old_resources", Harmless, Rows::ReleaseOldResources),
    ActionSpec::new(
        "instance.release_and_force_restart",
        Destroys,
        Kind::BmcThenRows(Remote::Power(PowerWork::Reset(ResetType::ForceRestart)), Rows::ReleaseInstance),
    )
    .seen_by(Evidence::LastReset)
    .stales(TENANCY),
    rows("instance.clear_custom_ipxe", Harmless, Rows::BeginReinstallation),
    rows("instance.clear_reboot_request", Harmless, Rows::ClearRequest(RequestKind::InstanceReboot)),
    rows("health.put_report", Harmless, Rows::PutReport).takes(ALERT),
    rows("health.scout_heartbeat_report", Harmless, Rows::PutOrRemoveReport).takes(ALERT),
    rows("health.write_heartbeat_timeout", Harmless, Rows::PutReport).takes(ALERT),
    rows("health.host_update_in_progress", Harmless, Rows::PutReport).takes(ALERT),
    rows("health.sku_report", Harmless, Rows::PutReport).takes(ALERT),
    rows("health.remove_report", Harmless, Rows::RemoveReport).takes(SOURCE),
    rows("health.clear_sku_report", Harmless, Rows::RemoveReport).takes(SOURCE),
    rows("secrets.delete_device_credentials", Destroys, Rows::ForgetCredentials),
    rows("db.assign_sku", Harmless, Rows::Note(Validation::sku_assigned)),
    rows("db.record_bios_password_set", Harmless, Rows::Note(Host::bios_password_set)),
    rows("db.forget_bios_password", Harmless, Rows::Deny(Host::bios_password_set)),
    rows("db.start_dpu_reprovision", Harmless, Rows::Note(Dpu::reprovision_started)),
    rows("db.clear_dpu_reprovision_request", Harmless, Rows::EndDpuReprovision),
    rows("db.clear_host_reprovision_request", Harmless, Rows::ClearRequest(RequestKind::HostReprovision))
        .stales(&[Firmware::rack_upgrade]),
    rows("db.request_update", Harmless, Rows::RequestUpdate).takes(UPDATE),
    rows("db.request_power_off", Interrupts, Rows::RequestPowerOff).takes(REASON),
    rows("db.clear_decommission_request", Harmless, Rows::BeginDecommissioning),
    rows("db.clear_request", Harmless, Rows::ClearNamedRequest).takes(REQUEST),
];

/// The action of this name.
pub fn spec(name: &str) -> Option<&'static ActionSpec> {
    if is_named_by_site(name) {
        return Some(spec_of_site(name));
    }
    ACTIONS.iter().find(|known| known.name == name)
}

/// Returns the spec of an action that a site has named. The pack declares an order's impact and time limit.
fn spec_of_site(name: &str) -> &'static ActionSpec {
    static SPECS: Mutex<BTreeMap<&'static str, &'static ActionSpec>> = Mutex::new(BTreeMap::new());
    let name = lasting(name);
    let mut specs = SPECS.lock().unwrap_or_else(PoisonError::into_inner);
    specs.entry(name).or_insert_with(|| {
        let spec = if is_site_order(name) {
            service(name, Harmless).again_after(10)
        } else if rules::is_step_run(name) {
            rows(name, Harmless, Rows::NoteStepRun)
        } else {
            nothing(name, Harmless)
        };
        Box::leak(Box::new(spec))
    })
}

/// The action of a discovery image's task.
pub(crate) fn spec_of_task(task: ScoutTask) -> Option<&'static ActionSpec> {
    ACTIONS.iter().find(|known| known.task == Some(task))
}

/// The actions that arms can name: all but the tasks of discovery images.
fn of_arms() -> impl Iterator<Item = &'static ActionSpec> {
    ACTIONS.iter().filter(|action| action.task.is_none())
}

/// Whether a service does the action: then it is done when the service reports it, not when the controller has offered
/// it. Until then its journal line and its work order are open.
pub fn is_for_service(name: &str) -> bool {
    spec(name).is_some_and(|spec| spec.kind == Kind::Service)
}

/// Names of the actions that services do, without a site's own.
pub fn service_action_names() -> impl Iterator<Item = &'static str> {
    of_arms().filter(|action| action.kind == Kind::Service).map(|action| action.name)
}

/// The table as the loader of rules checks packs against it.
pub(crate) fn known_actions() -> Vec<KnownAction> {
    let arguments = |action: &ActionSpec| (action.kind != Kind::Service).then_some(action.arguments);
    of_arms().map(|action| KnownAction { name: action.name, arguments: arguments(action) }).collect()
}
