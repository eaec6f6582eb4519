# From the first record of a host to Ready, and where that can end.

- name: DPUs without secure boot, installed over the network
  dpus: 2
  start: Created
  facts: { dpu.secure_boot: disabled }
  steps:
    - then: DPUInit/Init
      by:
        - DpuDiscoveringState/Initializing
        - DpuDiscoveringState/Configuring
        - DpuDiscoveringState/EnableRshim
        - DpuDiscoveringState/DisableSecureBoot/CheckSecureBootStatus
        - DpuDiscoveringState/SetUefiHttpBoot
        - DpuDiscoveringState/RebootAllDPUS
      does: [redfish.enable_rshim, redfish.boot_once_uefi_http, redfish.restart_all_dpus]
    - now: [dpu0.discovered_at]
      then: DPUInit/Init
      wait: to be discovered
    - now: [dpu0.discovered_at, dpu1.discovered_at]
      then: DPUInit/WaitingForPlatformPowercycle/Off
      does: [redfish.restart_all_dpus]
    - agents: {}
      then: DPUInit/WaitingForPlatformPowercycle/On
      by: [DPUInit/WaitingForPlatformPowerOff]
      does: [redfish.power_off]
    - after: 120
      then: DPUInit/WaitingForNetworkConfig
      by: [DPUInit/WaitingForPlatformConfiguration, DPUInit/PollingBiosSetup]
      does: [redfish.power_on, redfish.machine_setup_dpu]
    - agents: { alerts: [{ id: PostConfigCheckWait, message: x, classifications: [PreventHostStateChanges] }] }
      then: DPUInit/WaitingForNetworkConfig
    - agents: {}
      then: HostInit/WaitingForDiscovery
      by:
        - HostInit/EnableIpmiOverLan
        - HostInit/WaitingForPlatformConfiguration
        - HostInit/PollingBiosSetup
        - HostInit/SetBootOrder/SetBootOrder
        - HostInit/SetBootOrder/WaitForSetBootOrderJobCompletion
        - HostInit/SetBootOrder/CheckBootOrder
      does: [redfish.enable_ipmi_over_lan, redfish.machine_setup, redfish.force_restart]
    - now: [host.discovered_at]
      then: HostInit/UefiSetup/WaitForPasswordJobCompletion
      by:
        - HostInit/UefiSetup/SetUefiPassword
        - HostInit/UefiSetup/WaitForPasswordJobScheduled
        - HostInit/UefiSetup/PowercycleHost
      does: [redfish.offer_uefi_password, redfish.force_restart]
    - now: [host.rebooted_at]
      then: HostInit/WaitingForLockdown/TimeWaitForDPUDown
      by:
        - HostInit/UefiSetup/LockdownHost
        - HostInit/WaitingForLockdown/SetLockdown
      does: [redfish.confirm_uefi_password, db.record_bios_password_set, redfish.enable_lockdown]
    - after: 300
      then: HostInit/WaitingForLockdown/WaitForDPUUp
    - agents: {}
      then: HostInit/Discovered
      by: [HostInit/WaitingForLockdown/PollingLockdownStatus, BomValidating/MatchingSku]
      does: [redfish.force_restart]
    - now: [host.rebooted_at]
      then: Ready
      wait: Nothing is requested

- name: secure boot is switched off first
  dpus: 1
  start: Created
  facts: { dpu.secure_boot: enabled }
  steps:
    - then: DpuDiscoveringState/DisableSecureBoot/RebootDPUWait
      by: [DpuDiscoveringState/DisableSecureBoot/DisableSecureBoot, DpuDiscoveringState/DisableSecureBoot/RebootDPU]
      does: [redfish.disable_secure_boot, redfish.restart_dpu]
    - now: [dpu.booted_at]
      then: DpuDiscoveringState/DisableSecureBoot/CheckSecureBootStatusWait
      by: [DpuDiscoveringState/DisableSecureBoot/RebootDPU, DpuDiscoveringState/DisableSecureBoot/CheckSecureBootStatus]
      does: [redfish.restart_dpu]
    - facts: { dpu.secure_boot: disabled }
      after: 300
      then: DPUInit/Init
      by: [DpuDiscoveringState/DisableSecureBoot/CheckSecureBootStatus, DpuDiscoveringState/SetUefiHttpBoot]

- name: DPUs with secure boot on a Dell host of a site that checks everything
  dpus: 1
  start: Created
  facts:
    site.dpu_secure_boot: true
    site.attestation: true
    site.spdm: true
    site.bom_validation: true
    site.machine_validation: true
    dpu.bmc_firmware: BF-24.10-17
    dpu.secure_boot: error
    dpu.platform_cert_present: false
    dpu.install_task: new
    bmc.vendor: dell
    bmc.bios_setup: "no"
    bmc.boot_order_set: "no"
    bmc.bios_job: JID_1
    bmc.boot_order_job: JID_2
    bmc.uefi_password_job: JID_3
    attestation.ek_cert_verified: true
    attestation.signature_bad: false
    validation.sku_assigned: false
    validation.sku_match_found: false
    validation.sku_exists: false
  steps:
    - then: DpuDiscoveringState/EnableSecureBoot/RebootDPUWait
      by: [DpuDiscoveringState/EnableSecureBoot/CheckSecureBootStatus, DpuDiscoveringState/EnableSecureBoot/RebootDPU]
    - facts: { dpu.secure_boot: disabled }
      now: [dpu.booted_at]
      then: DpuDiscoveringState/EnableSecureBoot/CheckSecureBootStatusWait
    - now: [dpu.booted_at]
      then: DpuDiscoveringState/EnableSecureBoot/WaitCertificateUpload
      by: [DpuDiscoveringState/EnableSecureBoot/SetSecureBoot]
      does: [redfish.upload_platform_certificate]
    - facts: { dpu.cert_upload_task: completed, dpu.platform_cert_present: true }
      then: DpuDiscoveringState/EnableSecureBoot/RebootDPUWait
      does: [redfish.enable_secure_boot, redfish.restart_dpu]
    - now: [dpu.booted_at]
      then: DpuDiscoveringState/EnableSecureBoot/CheckSecureBootStatusWait
    - facts: { dpu.secure_boot: enabled }
      now: [dpu.booted_at]
      then: DPUInit/InstallDpuOs/WaitForInstallComplete
      by: [DPUInit/InstallDpuOs/InstallingBFB]
      does: [redfish.install_dpu_os]
    - facts: { dpu.install_task: completed }
      then: DPUInit/Init
      by: [DPUInit/InstallDpuOs/Completed]
    - now: [dpu.discovered_at]
      agents: {}
      then: DPUInit/WaitingForPlatformPowercycle/Off
    - agents: {}
    - after: 120
      agents: {}
      then: DPUInit/WaitingForNetworkConfig
    - agents: {}
      then: HostInit/WaitingForBiosJob/WaitForBiosJobScheduled
      by: [HostInit/WaitingForBiosJob]
    - facts: { bmc.bios_job_state: scheduled }
      then: HostInit/WaitingForBiosJob/WaitForBiosJobCompletion
      by: [HostInit/WaitingForBiosJob/RebootHost]
      does: [redfish.force_restart]
    - facts: { bmc.bios_job_state: completed }
      then: HostInit/PollingBiosSetup
    - facts: { bmc.bios_setup: "yes" }
      then: HostInit/SetBootOrder/WaitForSetBootOrderJobScheduled
      does: [redfish.set_boot_order]
    - facts: { bmc.boot_order_job_state: scheduled }
      then: HostInit/SetBootOrder/WaitForSetBootOrderJobCompletion
      by: [HostInit/SetBootOrder/RebootHost]
    - facts: { bmc.boot_order_job_state: failed }
      then: HostInit/SetBootOrder/HandleJobFailure
    - { after: 120 }
    - { after: 120, then: HostInit/SetBootOrder/CheckBootOrder }
    - facts: { bmc.boot_order_job_state: completed, bmc.boot_order_set: "yes" }
      then: HostInit/SpdmMeasuring
      does: [attestation.start_spdm]
    - facts: { attestation.spdm: "yes" }
      then: HostInit/Measuring/WaitingForMeasurements
    - facts: { attestation.measurement: pending_bundle }
      then: HostInit/Measuring/PendingBundle
    - facts: { attestation.measurement: measured }
      then: HostInit/WaitingForDiscovery
    - now: [host.discovered_at]
      then: HostInit/UefiSetup/WaitForPasswordJobScheduled
    - facts: { bmc.uefi_password_job_state: scheduled }
      then: HostInit/UefiSetup/WaitForPasswordJobCompletion
    - facts: { bmc.uefi_password_job_state: completed }
      then: HostInit/WaitingForLockdown/TimeWaitForDPUDown
    - { after: 300, agents: {}, then: HostInit/WaitingForLockdown/WaitForDPUUp }
    - agents: {}
      then: BomValidating/WaitingForSkuAssignment
      by: [BomValidating/MatchingSku]
      does: [health.sku_report, sku.find_match]
    - facts: { validation.sku_match_found: true }
      then: BomValidating/UpdatingInventory
      does: [db.assign_sku]
    - now: [host.discovered_at]
      then: BomValidating/SkuMissing
      by: [BomValidating/VerifyingSku]
      does: [sku.generate]
    - facts: { validation.sku_exists: true, validation.sku_differences: 2 }
      then: BomValidating/UpdatingInventory
    - now: [host.discovered_at]
      then: BomValidating/SkuVerificationFailed
      wait: operator
    - facts: { validation.sku_differences: 0 }
      now: [validation.verify_requested_at]
      then: BomValidating/UpdatingInventory
    - now: [host.discovered_at]
      then: Validation/MachineValidating
      by: [BomValidating/VerifyingSku, Validation/RebootHost]
      does: [health.clear_sku_report, redfish.force_restart]
    - now: [host.rebooted_at]
      wait: to end
    - facts: { validation.completed: true }
      then: HostInit/Discovered
      does: [redfish.force_restart]
    - now: [host.rebooted_at]
      then: Ready

- name: DPUs by way of DPF, with a power cycle that it asks for
  dpus: 2
  start: Created
  facts: { site.dpf: true, host.dpf_selected: true, host.ingested_with_dpf: true, dpu.dpf_phase: provisioning }
  steps:
    - then: DPUInit/DpfStates/WaitingForReady
      by: [DpuDiscoveringState/RebootAllDPUS, DPUInit/DpfStates/Provisioning]
      does: [dpf.register]
    - facts:
        host.dpf_registration: "yes"
        host.dpf_node_labels_current: true
        dpu0.dpf_phase: ready
        dpu1.dpf_reboot_wanted: true
      then: DPUInit/DpfStates/HandleReboot
      does: [redfish.power_off]
    - facts: { dpu1.dpf_reboot_wanted: false }
      after: 120
      then: DPUInit/DpfStates/WaitingForReady
      does: [redfish.power_on, dpf.acknowledge_reboot]
    - facts: { dpu1.dpf_phase: ready }
      agents: {}
      then: DPUInit/WaitingForNetworkConfig
      by: [DPUInit/DpfStates/DeviceReady, DPUInit/WaitingForPlatformConfiguration]
    - agents: {}
      then: HostInit/WaitingForDiscovery

- name: a host without DPUs whose profile never locks it
  start: DpuDiscoveringState/Initializing
  facts: { host.never_locked: true }
  steps:
    - then: HostInit/WaitingForDiscovery
      by: [HostInit/WaitingForPlatformConfiguration, HostInit/SetBootOrder/WaitForSetBootOrderJobCompletion]
    - now: [host.discovered_at]
    - after: 300
      then: HostInit/Discovered
      by: [HostInit/WaitingForLockdown/SetLockdown, BomValidating/MatchingSku]
    - after: 5400
      then: HostInit/Discovered
      does: [redfish.force_restart]
    - now: [host.rebooted_at]
      then: Ready

- name: ASTRA NICs come before DPUs
  dpus: 1
  start: Created
  facts: { site.astra: true, host.paired: false }
  steps:
    - { then: Created, wait: host's record }
    - facts: { host.paired: true }
      then: ConfigureAstra
      does: [nics.enable_astra]
    - facts: { host.astra_nics_enabled: true, dpu.secure_boot: disabled }
      then: DPUInit/Init

- name: a locked host is unlocked before its BIOS is set up
  dpus: 1
  start: HostInit/EnableIpmiOverLan
  facts: { bmc.lockdown: null }
  steps:
    - { then: HostInit/WaitingForPlatformConfiguration, wait: lockdown }
    - facts: { bmc.lockdown: enabled }
      then: HostInit/WaitingForLockdown/TimeWaitForDPUDown
      does: [redfish.disable_lockdown, redfish.force_restart]
    - { after: 300, then: HostInit/WaitingForLockdown/WaitForDPUUp }
    - agents: {}
      then: HostInit/WaitingForDiscovery
      by:
        - HostInit/WaitingForLockdown/PollingLockdownStatus
        - HostInit/WaitingForPlatformConfiguration
        - HostInit/PollingBiosSetup

- name: secure boot that stays unclear is a failure
  dpus: 1
  start: DpuDiscoveringState/Initializing
  facts: { dpu.secure_boot: missing_data }
  steps:
    - { then: DpuDiscoveringState/DisableSecureBoot/CheckSecureBootStatusWait }
    - { after: 300, times: 8, then: DpuDiscoveringState/DisableSecureBoot/CheckSecureBootStatusWait }
    - { after: 300, times: 2, then: Failed, wait: operator }
    - facts: { requests.force_delete: true }
      then: ForceDeletion
      deleted: true

- name: an image that cannot be installed
  dpus: 2
  start: DPUInit/InstallDpuOs/InstallingBFB
  facts: { dpu.install_task: running }
  steps:
    - { then: DPUInit/InstallDpuOs/WaitForInstallComplete }
    - facts: { dpu1.install_task: exception }
      then: DPUInit/InstallDpuOs/WaitForInstallComplete
    - facts: { dpu0.install_task: completed }
      then: DPUInit/InstallDpuOs/InstallationError
      wait: operator
    - facts: { requests.reset: true, dpu.secure_boot: disabled }
      then: DPUInit/Init
      by: [Reset, DpuDiscoveringState/Initializing]

- name: DPF refuses a host
  dpus: 1
  start: DPUInit/DpfStates/Provisioning
  facts: { site.dpf: true, host.dpf_selected: true }
  steps:
    - { then: DPUInit/DpfStates/WaitingForReady }
    - facts: { host.dpf_registration: "no" }
      then: Failed
      wait: operator
      does: []

- name: a BIOS that does not take its settings fails, and recovers when it has
  dpus: 1
  start: HostInit/WaitingForPlatformConfiguration
  facts: { bmc.bios_setup: "no", bmc.bios_job: JID_1, bmc.bios_job_state: failed }
  steps:
    - { then: HostInit/WaitingForBiosJob/HandleBiosJobFailure, does: [redfish.power_off_bmc_reset_power_on] }
    - { after: 120, times: 5, then: HostInit/WaitingForBiosJob/HandleBiosJobFailure }
    - after: 120
      then: Failed
      wait: operator
    - facts: { bmc.bios_setup: "yes" }
      then: HostInit/WaitingForDiscovery
      by: [HostInit/SetBootOrder/SetBootOrder]

- name: BIOS settings that never show
  start: HostInit/PollingBiosSetup
  facts: { bmc.bios_setup: "no" }
  steps:
    - { after: 900, then: HostInit/WaitingForBiosJob/HandleBiosJobFailure }
    - { after: 120, times: 2, then: HostInit/PollingBiosSetup }
    - { after: 900, then: HostInit/WaitingForBiosJob/HandleBiosJobFailure }
    - { after: 120, times: 2, then: HostInit/PollingBiosSetup }
    - { after: 900, then: HostInit/WaitingForBiosJob/HandleBiosJobFailure }
    - { after: 120, times: 2, then: HostInit/PollingBiosSetup }
    - { after: 900, then: Failed, wait: operator }

- name: a boot order that never shows needs manual intervention
  dpus: 1
  start: HostInit/SetBootOrder/SetBootOrder
  facts: { bmc.boot_order_set: "no" }
  steps:
    - { then: HostInit/SetBootOrder/CheckBootOrder }
    - { after: 1800, agents: {}, times: 3, then: HostInit/SetBootOrder/CheckBootOrder }
    - { after: 1800, agents: {}, then: HostInit/SetBootOrder/CheckBootOrder, error: manual intervention }

- name: recovery by restarts ends
  start: HostInit/WaitingForDiscovery
  steps:
    - { after: 300, then: HostInit/WaitingForDiscovery, does: [redfish.force_restart] }
    - { after: 5400, times: 3 }
    - { after: 5400, does: [redfish.power_off] }
    - { after: 120, does: [redfish.power_on] }
    - { after: 5400, times: 12, then: HostInit/WaitingForDiscovery, error: manual intervention }
    - now: [host.discovered_at]
    - now: [host.rebooted_at]
      then: HostInit/Discovered

- name: a state of no use in host initialization
  start: HostInit/Init
  steps:
    - { then: HostInit/Init, error: operator }

- name: a state of no use for assigned hosts
  start: Assigned/Init
  steps:
    - { then: Assigned/Init, error: operator }

- name: a state of no use in cleanup
  start: WaitingForCleanup/DisableBIOSBMCLockdown
  steps:
    - { then: WaitingForCleanup/DisableBIOSBMCLockdown, error: operator }
