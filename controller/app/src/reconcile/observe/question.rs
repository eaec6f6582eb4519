//! What a BMC can be asked, and which facts each question supplies. Pure.

use std::collections::BTreeSet;

use rules::FactId;

/// One question to a BMC.
#[derive(Debug, Clone, Copy, PartialEq, Eq, PartialOrd, Ord)]
pub(super) enum Question {
    HostSystem,
    HostRestart,
    HostSettings,
    HostJobs,
    HostStorage,
    HostFirmware,
    HostFirmwareTarget,
    HostUpload,
    HostFirmwareTask,
    DpuSystem,
    DpuRestart,
    DpuSettings,
    DpuSecureBoot,
    DpuPlatformKey,
    DpuInstallTask,
    DpuFirmware,
}

impl Question {
    /// Whether it is for the host's BMC, not for those of its DPUs.
    pub(super) fn is_for_host(self) -> bool {
        match self {
            Self::HostSystem
            | Self::HostRestart
            | Self::HostSettings
            | Self::HostJobs
            | Self::HostStorage
            | Self::HostFirmware
            | Self::HostFirmwareTarget
            | Self::HostUpload
            | Self::HostFirmwareTask => true,
            Self::DpuSystem
            | Self::DpuRestart
            | Self::DpuSettings
            | Self::DpuSecureBoot
            | Self::DpuPlatformKey
            | Self::DpuInstallTask
            | Self::DpuFirmware => false,
        }
    }

    /// All questions to a host's BMC, or to a DPU's. The first one shows whether the BMC is reachable.
    pub(super) fn all(for_host: bool) -> impl Iterator<Item = Self> {
        let all: BTreeSet<Self> = SUPPLIED.iter().map(|(_, question)| *question).collect();
        all.into_iter().filter(move |question| question.is_for_host() == for_host)
    }

    /// The question for a fact that a decision read. Every decision reads whether a restart is missing, but the event log
    /// is searched only while one is.
    pub(super) fn for_read(fact: &rules::FactSeen) -> Option<Self> {
        Self::for_fact(&fact.name)
            .filter(|question| !matches!(question, Self::HostRestart | Self::DpuRestart) || fact.value == "true")
    }

    /// The question that supplies a fact, if a BMC does.
    pub(super) fn for_fact(fact: &str) -> Option<Self> {
        SUPPLIED.iter().find(|(known, _)| known.name() == fact).map(|(_, question)| *question)
    }
}

/// Facts that a BMC supplies, with the question that asks for each.
const SUPPLIED: &[(FactId, Question)] = &[
    (rules::Bmc::power, Question::HostSystem),
    (rules::Bmc::power_is_fresh, Question::HostSystem),
    (rules::Bmc::booting, Question::HostSystem),
    (rules::Bmc::reachable, Question::HostSystem),
    (rules::Bmc::vendor, Question::HostSystem),
    (rules::Host::factory_credentials_known, Question::HostSystem),
    (rules::Bmc::restart_unverified, Question::HostRestart),
    (rules::Bmc::restart_verification_attempts, Question::HostRestart),
    (rules::Bmc::lockdown, Question::HostSettings),
    (rules::Bmc::bios_setup, Question::HostSettings),
    (rules::Bmc::bios_unchanged, Question::HostSettings),
    (rules::Bmc::boot_order_set, Question::HostSettings),
    (rules::Bmc::bios_job_state, Question::HostJobs),
    (rules::Bmc::boot_order_job_state, Question::HostJobs),
    (rules::Bmc::uefi_password_job_state, Question::HostJobs),
    (rules::Bmc::boss_job_state, Question::HostJobs),
    (rules::Bmc::boss_controller, Question::HostStorage),
    (rules::Firmware::endpoint_explored, Question::HostFirmware),
    (rules::Firmware::explored_since_state_change, Question::HostFirmware),
    (rules::Firmware::catalog_entry_found, Question::HostFirmware),
    (rules::Firmware::component, Question::HostFirmware),
    (rules::Firmware::method, Question::HostFirmware),
    (rules::Firmware::pre_update_reset, Question::HostFirmware),
    (rules::Firmware::file_available, Question::HostFirmware),
    (rules::Firmware::upload_slot_free, Question::HostFirmware),
    (rules::Firmware::at_target, Question::HostFirmwareTarget),
    (rules::Firmware::upload, Question::HostUpload),
    (rules::Firmware::task, Question::HostFirmwareTask),
    (rules::Dpu::reachable, Question::DpuSystem),
    (rules::Dpu::booted_since_state_change, Question::DpuSystem),
    (rules::Dpu::booted_since_restart, Question::DpuSystem),
    (rules::Dpu::restart_unverified, Question::DpuRestart),
    (rules::Dpu::secure_boot, Question::DpuSecureBoot),
    (rules::Dpu::platform_cert_present, Question::DpuPlatformKey),
    (rules::Dpu::install_task, Question::DpuInstallTask),
    (rules::Dpu::install_percent, Question::DpuInstallTask),
    (rules::Dpu::bios_setup, Question::DpuSettings),
    (rules::Dpu::bmc_firmware, Question::DpuFirmware),
    (rules::Dpu::firmware_update, Question::DpuFirmware),
    (rules::Dpu::firmware_matches, Question::DpuFirmware),
];

#[cfg(test)]
mod tests {
    use super::*;

    /// A host would wait for any other one without end.
    #[test]
    fn every_fact_of_a_bmc_is_asked_for_or_comes_with_something_else() {
        let of_bmcs = rules::fact_dictionary().into_iter().filter(|fact| fact.supplier == rules::Supplier::Bmc);
        let names = of_bmcs.map(|fact| format!("{}.{}", fact.area, fact.name));
        let unasked: Vec<_> = names.filter(|name| Question::for_fact(name).is_none()).collect();
        let with_actions =
            ["bmc.bios_refusal", "bmc.bios_job", "bmc.boot_order_job", "bmc.uefi_password_job", "bmc.boss_job"];
        let with_the_component = ["firmware.component_type", "firmware.more_files", "firmware.power_drains_left"];
        assert_eq!(unasked, [with_actions.as_slice(), &with_the_component].concat());
    }
}
