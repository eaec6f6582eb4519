# Updates of hosts and DPUs, from rest and from a tenant.

- name: host firmware, component by component, every way there is
  start: Ready
  facts:
    requests.host_reprovision: true
    firmware.catalog_entry_found: true
    bmc.vendor: hpe
    firmware.component: uefi
    firmware.component_type: uefi
    firmware.file_available: true
    firmware.upload_slot_free: true
    firmware.pre_update_reset: true
    firmware.endpoint_explored: false
    firmware.at_target: false
    firmware.scout_upgrade_overdue: false
  steps:
    - then: HostReprovision/CheckingFirmwareRepeat
      by: [HostReprovision/CheckingFirmware]
      does: [health.host_update_in_progress]
    # Nothing was explored: the first component goes by script.
    - facts: { firmware.endpoint_explored: true, firmware.method: script, firmware.script: running }
      now: [firmware.explored_at]
      then: HostReprovision/WaitingForScript
      does: [script.start]
    - { facts: { firmware.script: ok }, then: HostReprovision/CheckingFirmwareRepeat }
    # The next one is uploaded in two files, and its power has to be drained.
    - facts:
        firmware.method: redfish_upload
        firmware.upload: running
        firmware.task: running
        firmware.power_drains_left: 1
        firmware.more_files: true
      now: [firmware.explored_at]
      then: HostReprovision/WaitingForUpload
    - { facts: { firmware.upload: accepted }, then: HostReprovision/WaitingForFirmwareUpgrade }
    - { facts: { firmware.task: completed, firmware.upload: running }, then: HostReprovision/WaitingForUpload }
    - facts: { firmware.task: running, firmware.upload: accepted, firmware.more_files: false }
      then: HostReprovision/WaitingForFirmwareUpgrade
    - facts: { firmware.task: completed }
      then: HostReprovision/ResetForNewFirmware
      does: [redfish.power_drain_step]
    - { after: 60, does: [redfish.power_drain_step], then: HostReprovision/ResetForNewFirmware }
    - after: 90
      then: HostReprovision/NewFirmwareReportedWait
      does: [redfish.power_drain_step, redfish.reset_for_component]
    - { after: 1800, then: HostReprovision/NewFirmwareReportedWait, does: [redfish.reset_for_component] }
    - facts: { firmware.at_target: true, firmware.component: bmc, firmware.component_type: bmc }
      then: HostReprovision/CheckingFirmwareRepeat
    # The next one by the discovery image.
    - facts: { firmware.method: scout, firmware.at_target: false, firmware.scout_upgrade: running }
      now: [firmware.explored_at]
      then: HostReprovision/WaitingForScoutUpgrade
    - { facts: { firmware.scout_upgrade: ok }, then: HostReprovision/NewFirmwareReportedWait }
    - { facts: { firmware.at_target: true, firmware.component: cpld }, then: HostReprovision/CheckingFirmwareRepeat }
    # The last one by hand.
    - facts: { firmware.method: manual }
      now: [firmware.explored_at]
      then: HostReprovision/WaitingForManualUpgrade
      wait: by hand
    - { facts: { requests.manual_upgrade_done: true }, then: HostReprovision/CheckingFirmwareRepeat }
    - { facts: { firmware.component: "" }, now: [firmware.explored_at], then: Ready }

- name: a component that wants a reset first
  start: HostReprovision/CheckingFirmware
  facts:
    firmware.endpoint_explored: true
    firmware.catalog_entry_found: true
    bmc.vendor: hpe
    firmware.component: uefi
    firmware.pre_update_reset: true
    bmc.reachable: false
  steps:
    - then: HostReprovision/InitialReset/BMCWasReset
      by: [HostReprovision/InitialReset/Start]
      does: [redfish.power_off, redfish.bmc_reset]
    - { facts: { bmc.reachable: true }, then: HostReprovision/InitialReset/WaitBoot, does: [redfish.power_on] }
    - { after: 1200, then: HostReprovision/CheckingFirmwareRepeat }

- name: an update that keeps failing needs an operator
  start: HostReprovision/WaitingForScript
  facts:
    firmware.endpoint_explored: true
    firmware.catalog_entry_found: true
    bmc.vendor: hpe
    firmware.component: uefi
    firmware.method: script
    firmware.pre_update_reset: false
    firmware.script: failed
  steps:
    - { then: HostReprovision/FailedFirmwareUpgrade }
    - { after: 3600, times: 5, then: HostReprovision/FailedFirmwareUpgrade, wait: operator }
    - facts: { firmware.script: running }
      now: [requests.host_reprovision_requested_at]
      then: HostReprovision/WaitingForScript

- name: an update by the rack, which fails
  start: Ready
  facts: { requests.host_reprovision: true, requests.host_reprovision_by_rack: true }
  steps:
    - { then: HostReprovision/WaitingForRackFirmwareUpgrade }
    - { facts: { firmware.rack_upgrade: failed }, then: HostReprovision/FailedFirmwareUpgrade }

- name: a tenant agrees to an update of its host
  start: Assigned/Ready
  facts:
    host.bios_password_set: true
    instance.present: true
    requests.host_reprovision: true
    firmware.endpoint_explored: true
    firmware.catalog_entry_found: true
    bmc.vendor: hpe
    firmware.component: ""
  steps:
    - { then: Assigned/Ready, wait: tenant }
    - { facts: { requests.host_reprovision_approved: true }, then: Assigned/BootingWithDiscoveryImage }
    - { now: [host.rebooted_at], then: Assigned/Ready, by: [HostReprovision/CheckingFirmware] }

- name: one of two DPUs is installed again over the network
  dpus: 2
  start: Ready
  facts: { dpu1.reprovision_requested: true, bmc.lockdown: enabled }
  steps:
    - agents: {}
      then: DPUReprovision/WaitingForNetworkInstall
      by: [DPUReprovision/NotUnderReprovision]
      does: [health.host_update_in_progress, redfish.restart_dpu, db.start_dpu_reprovision]
    - now: [dpu1.discovered_at]
      then: DPUReprovision/PowerDown
      by: [DPUReprovision/PoweringOffHost]
      does: [redfish.power_off]
    - after: 120
      then: DPUReprovision/WaitingForNetworkConfig
      by: [DPUReprovision/VerifyFirmareVersions]
      does: [redfish.power_on]
    - agents: {}
      then: HostInit/Discovered
      by: [DPUReprovision/RebootHostBmc, DPUReprovision/RebootHost]
      does: [redfish.force_restart, db.clear_dpu_reprovision_request]
    - { now: [host.rebooted_at], then: Ready, wait: Nothing is requested }

- name: both DPUs of a tenant's host are installed again over Redfish, and then the host itself is updated
  dpus: 2
  start: Assigned/Ready
  facts:
    host.bios_password_set: true
    instance.present: true
    site.dpu_secure_boot: true
    bmc.vendor: lenovo
    dpu.bmc_firmware: "24.10"
    dpu.install_task: running
    dpu.reprovision_requested: true
    dpu.reprovision_approved: true
  steps:
    - { then: Assigned/HostPlatformConfiguration/CheckHostConfig }
    - { agents: {}, then: Assigned/WaitingForDpusToUp }
    - { agents: {}, then: Assigned/BootingWithDiscoveryImage }
    - now: [host.rebooted_at]
      then: DPUReprovision/InstallDpuOs/WaitForInstallComplete
      by: [DPUReprovision/InstallDpuOs/InstallingBFB]
    - facts: { dpu.install_task: completed }
      then: DPUReprovision/WaitingForNetworkInstall
      by: [DPUReprovision/InstallDpuOs/Completed]
    - { now: [dpu.discovered_at], agents: {}, then: DPUReprovision/PowerDown }
    - { after: 120, then: DPUReprovision/WaitingForNetworkConfig }
    - facts: { bmc.boot_order_set: "no" }
      agents: {}
      then: DPUReprovision/HostBootRepair
      does: [redfish.disable_lockdown, redfish.set_boot_order, redfish.force_restart]
    - facts:
        bmc.boot_order_set: "yes"
        requests.host_reprovision: true
        requests.host_reprovision_approved: true
        firmware.endpoint_explored: true
        firmware.catalog_entry_found: false
      then: Assigned/Ready
      by: [DPUReprovision/RebootHostBmc, DPUReprovision/RebootHost, HostReprovision/CheckingFirmware]
      does: [redfish.enable_lockdown, redfish.bmc_reset, redfish.force_restart]

- name: an installation that fails is started over
  dpus: 2
  start: Ready
  facts:
    site.dpu_secure_boot: true
    dpu.bmc_firmware: "24.10"
    dpu.install_task: exception
    dpu0.reprovision_requested: true
  steps:
    - { then: DPUReprovision/InstallDpuOs/InstallationError, wait: restart the reprovisioning }
    - facts: { dpu.install_task: running }
      now: [dpu0.reprovision_restart_requested_at]
      then: DPUReprovision/InstallDpuOs/WaitForInstallComplete
      does: [redfish.restart_dpu, redfish.install_dpu_os]

- name: by way of DPF, with a check, a restart that fails, a power cycle and a failure
  dpus: 2
  start: Ready
  facts:
    site.dpf: true
    host.ingested_with_dpf: true
    host.dpf_reprovision_check_pending: true
    dpu.dpf_phase: ready
    dpu1.reprovision_requested: true
  steps:
    - { then: Ready, wait: deployment fits }
    - facts: { host.dpf_reprovision_check_pending: false, dpu1.dpf_phase: provisioning }
      then: DPUReprovision/DpfStates/WaitingForReady
      by: [DPUReprovision/DpfStates/Reprovisioning]
      does: [db.start_dpu_reprovision, dpf.reprovision]
    - { facts: { dpu1.dpf_reboot_wanted: true }, then: DPUReprovision/DpfStates/HandleReboot }
    - facts: { dpu1.dpf_reboot_wanted: false }
      after: 120
      then: DPUReprovision/DpfStates/WaitingForReady
      does: [dpf.acknowledge_reboot]
    - { facts: { dpu1.dpf_phase: error }, then: Failed, wait: operator }
    - facts: { dpu1.dpf_phase: missing }
      now: [dpu1.reprovision_restart_requested_at]
      then: DPUReprovision/DpfStates/WaitingForReady
      does: [dpf.register, dpf.reprovision]
    - { facts: { dpu1.dpf_phase: ready }, then: DPUReprovision/PowerDown, by: [DPUReprovision/DpfStates/DeviceReady] }

- name: DPF fails for a tenant's host
  dpus: 1
  start: DPUReprovision/DpfStates/WaitingForReady
  facts: { instance.present: true, dpu.dpf_phase: error }
  steps:
    - { then: Assigned/Failed, wait: operator }

- name: firmware states of an older release
  dpus: 1
  start: DPUReprovision/BmcFirmwareUpgrade
  steps:
    - { then: DPUReprovision/WaitingForNetworkInstall, by: [DPUReprovision/FirmwareUpgrade] }

- name: the buffer state of an older release
  dpus: 1
  start: DPUReprovision/BufferTime
  steps:
    - { then: DPUReprovision/WaitingForNetworkConfig }
