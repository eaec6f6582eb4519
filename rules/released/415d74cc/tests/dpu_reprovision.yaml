# DPU reprovisioning: dpu1 is installed again, dpu0 takes no part.
dpus: 2
base:
  bmc.vendor: other
  bmc.boot_order_set: "yes"
  site.attestation: false
  site.bom_validation: false
  site.dpf: false
  site.infiniband: false
  site.nvlink: false
  site.spdm: false
  site.supernics: false
  state.path: DPUReprovision/WaitingForNetworkInstall
  state.notes: { entered_from: ready }
  bmc.bios_setup: "yes"
dpu: { desired_network_version: V5-T50, observed_network_version: V5-T50, observation_age: 10 }
cases:
  - name: the image is installed
    facts: { state.path: DPUReprovision/InstallDpuOs/InstallingBFB }
    dpu0: { state: DPUReprovision/NotUnderReprovision }
    expect:
      go: DPUReprovision/InstallDpuOs/WaitForInstallComplete
      dpus: { dpu0: { wait: not being reprovisioned }, dpu1: { does: [redfish.install_dpu_os] } }
  - name: the image is being installed
    facts: { state.path: DPUReprovision/InstallDpuOs/WaitForInstallComplete }
    dpu0: { state: DPUReprovision/NotUnderReprovision }
    dpu1: { install_task: starting }
    expect: { wait: image }
  - name: the image is there
    facts: { state.path: DPUReprovision/InstallDpuOs/WaitForInstallComplete }
    dpu0: { state: DPUReprovision/NotUnderReprovision }
    dpu1: { install_task: completed }
    expect: { go: DPUReprovision/InstallDpuOs/Completed }
  - name: the installation failed
    facts: { state.path: DPUReprovision/InstallDpuOs/WaitForInstallComplete }
    dpu0: { state: DPUReprovision/NotUnderReprovision }
    dpu1: { install_task: exception }
    expect: { go: DPUReprovision/InstallDpuOs/InstallationError }
  - name: a failed installation waits for an operator
    facts: { state.path: DPUReprovision/InstallDpuOs/InstallationError }
    expect: { wait: restart the reprovisioning }
  - name: an installed DPU boots
    facts: { state.path: DPUReprovision/InstallDpuOs/Completed }
    expect: { go: DPUReprovision/WaitingForNetworkInstall }
  - name: a state of an older release
    facts: { state.path: DPUReprovision/BmcFirmwareUpgrade }
    expect: { go: DPUReprovision/FirmwareUpgrade }
  - name: another state of an older release
    facts: { state.path: DPUReprovision/FirmwareUpgrade }
    expect: { go: DPUReprovision/WaitingForNetworkInstall }
  - name: a third state of an older release
    facts: { state.path: DPUReprovision/BufferTime }
    expect: { go: DPUReprovision/VerifyFirmareVersions }

  - name: DPF does not know the DPU
    dpu0: { dpf_phase: missing }
    facts: { state.path: DPUReprovision/DpfStates/Reprovisioning }
    expect: { wait: Registering, dpus: { dpu0: { does: [dpf.register] } } }
  - name: DPF is told to reprovision
    facts: { state.path: DPUReprovision/DpfStates/Reprovisioning }
    dpu0: { state: DPUReprovision/NotUnderReprovision }
    dpu1: { dpf_phase: ready }
    expect: { go: DPUReprovision/DpfStates/WaitingForReady, dpus: { dpu1: { does: [dpf.reprovision] } } }
  - name: DPF refuses
    facts: { state.path: DPUReprovision/DpfStates/Reprovisioning, host.dpf_registration: "no" }
    expect: { go: Failed, failure: DpfProvisioning }
  - name: DPF refuses a tenant's host
    facts:
      state.path: DPUReprovision/DpfStates/Reprovisioning
      host.dpf_registration: "no"
      state.notes: { entered_from: assigned }
    expect: { go: Assigned/Failed, failure: DpfProvisioning, notes: { entered_from: assigned } }
  - name: DPF is at work
    facts: { state.path: DPUReprovision/DpfStates/WaitingForReady }
    dpu0: { dpf_phase: provisioning }
    expect: { wait: DPF }
  - name: DPF failed
    facts: { state.path: DPUReprovision/DpfStates/WaitingForReady }
    dpu1: { dpf_phase: error }
    expect: { go: Failed, failure: DpfProvisioning }
  - name: DPF failed with a tenant's host
    facts: { state.path: DPUReprovision/DpfStates/WaitingForReady, state.notes: { entered_from: assigned } }
    dpu1: { dpf_phase: error }
    expect: { go: Assigned/Failed, failure: DpfProvisioning }
  - name: DPF asks for a power cycle, in which the other DPU takes no part
    facts: { state.path: DPUReprovision/DpfStates/WaitingForReady }
    dpu0: { state: DPUReprovision/NotUnderReprovision }
    dpu1: { dpf_reboot_wanted: true }
    expect: { go: DPUReprovision/DpfStates/HandleReboot, dpus: { dpu1: { go: DPUReprovision/DpfStates/HandleReboot } } }
  - name: the host is power cycled for DPF
    facts: { state.path: DPUReprovision/DpfStates/HandleReboot }
    dpu0: { state: DPUReprovision/NotUnderReprovision }
    expect: { wait: Powering the host off, does: [redfish.power_off] }
  - name: the host does not follow
    facts:
      state.path: DPUReprovision/DpfStates/HandleReboot
      bmc.power: "off"
      bmc.power_request_age: 120
      state.counters: { power_ons: 3 }
    expect: { error: operator }
  - name: the host was power cycled for DPF
    facts: { state.path: DPUReprovision/DpfStates/HandleReboot, bmc.power: "on", state.counters: { power_ons: 1 } }
    dpu0: { state: DPUReprovision/NotUnderReprovision }
    expect:
      go: DPUReprovision/DpfStates/WaitingForReady
      does: [dpf.acknowledge_reboot]
      dpus: { dpu1: { go: DPUReprovision/DpfStates/WaitingForReady } }
  - name: DPF is done with one DPU
    facts: { state.path: DPUReprovision/DpfStates/WaitingForReady }
    dpu0: { state: DPUReprovision/NotUnderReprovision }
    dpu1: { dpf_phase: ready }
    expect: { go: DPUReprovision/DpfStates/DeviceReady }
  - name: DPF is done
    facts: { state.path: DPUReprovision/DpfStates/DeviceReady }
    dpu0: { state: DPUReprovision/NotUnderReprovision }
    expect: { go: DPUReprovision/PoweringOffHost }

  - name: the DPU has not reported itself
    dpu0: { state: DPUReprovision/NotUnderReprovision }
    expect: { wait: to report itself, dpus: { dpu1: { wait: to report itself } } }
  - name: the DPU has reported itself
    dpu0: { state: DPUReprovision/NotUnderReprovision }
    dpu1: { discovered_since_state_change: true }
    expect: { go: DPUReprovision/PoweringOffHost, dpus: { dpu1: { go: DPUReprovision/PoweringOffHost } } }
  - name: the barrier waits for both if both are installed again
    dpu0: { state: DPUReprovision/PoweringOffHost }
    expect: { wait: to report itself, dpus: { dpu0: { wait: "dpu1 in DPUReprovision/WaitingForNetworkInstall" } } }
  - name: the barrier does not wait for a DPU that takes no part
    facts: { state.path: DPUReprovision/PoweringOffHost }
    dpu0: { state: DPUReprovision/NotUnderReprovision }
    expect:
      go: DPUReprovision/PowerDown
      does: [{ name: redfish.power_off, dpus: [] }]
      dpus: { dpu1: { go: DPUReprovision/PowerDown } }
  - name: power drains
    facts: { state.path: DPUReprovision/PowerDown, bmc.power: "off", bmc.power_request_age: 119 }
    expect: { wait: drain }
  - name: the host did not turn off
    facts: { state.path: DPUReprovision/PowerDown, bmc.power: "on", bmc.power_request_age: 120 }
    expect: { wait: again, does: [redfish.power_off] }
  - name: that the host is off was read before it was asked to turn off
    facts:
      state.path: DPUReprovision/PowerDown
      bmc.power: "off"
      bmc.power_is_fresh: false
      bmc.power_request_age: 120
    expect: { wait: again, does: [redfish.power_off] }
  - name: the host is off
    facts:
      state.path: DPUReprovision/PowerDown
      bmc.power: "off"
      bmc.power_is_fresh: true
      bmc.power_request_age: 120
    expect: { go: DPUReprovision/VerifyFirmareVersions, does: [redfish.power_on] }
  - name: firmware is not the baseline
    dpu0: { firmware_matches: false }
    facts: { state.path: DPUReprovision/VerifyFirmareVersions }
    expect: { wait: baseline }
  - name: the catalogue has a file for the firmware
    facts: { state.path: DPUReprovision/VerifyFirmareVersions }
    dpu0: { firmware_matches: false, firmware_update: due }
    expect: { wait: Updating, dpus: { dpu0: { does: [redfish.update_dpu_firmware] } } }
  - name: the file is being installed
    facts: { state.path: DPUReprovision/VerifyFirmareVersions }
    dpu0: { firmware_matches: false, firmware_update: running }
    expect: { wait: report its new firmware, dpus: { dpu0: { does: [] } } }
  - name: the file is installed
    facts: { state.path: DPUReprovision/VerifyFirmareVersions }
    dpu0: { firmware_matches: false, firmware_update: installed }
    expect: { wait: Activating, dpus: { dpu0: { does: [redfish.activate_dpu_firmware] } } }
  - name: an update that failed earlier is repeated
    facts: { state.path: DPUReprovision/VerifyFirmareVersions }
    dpu0: { firmware_matches: false, firmware_update: failed }
    expect: { wait: Updating, dpus: { dpu0: { does: [redfish.update_dpu_firmware] } } }
  - name: firmware is the baseline
    facts: { state.path: DPUReprovision/VerifyFirmareVersions }
    dpu0: { state: DPUReprovision/NotUnderReprovision }
    dpu1: { firmware_matches: true }
    expect: { go: DPUReprovision/WaitingForNetworkConfig }
  - name: DPF answers for the firmware
    facts: { state.path: DPUReprovision/VerifyFirmareVersions, site.dpf: true, host.ingested_with_dpf: true }
    expect: { go: DPUReprovision/WaitingForNetworkConfig }

  - name: the DPU has no network yet
    facts: { state.path: DPUReprovision/WaitingForNetworkConfig }
    health: { dpu0_agent: {}, dpu1_agent: {} }
    dpu0: { state: DPUReprovision/NotUnderReprovision }
    dpu1: { observed_network_version: V4-T40 }
    expect: { wait: current network configuration }
  - name: the DPU that takes no part has to be well, too
    facts: { state.path: DPUReprovision/WaitingForNetworkConfig }
    health:
      dpu0_agent: { alerts: [{ id: BgpStats, message: x, classifications: [PreventHostStateChanges] }] }
      dpu1_agent: {}
    dpu0: { state: DPUReprovision/NotUnderReprovision }
    expect: { wait: other DPUs }
  - name: every DPU is well
    facts: { state.path: DPUReprovision/WaitingForNetworkConfig }
    health: { dpu0_agent: {}, dpu1_agent: {} }
    dpu0: { state: DPUReprovision/NotUnderReprovision }
    expect: { go: DPUReprovision/RebootHostBmc, notes: { entered_from: ready } }
  - name: the boot configuration did not survive
    facts: { state.path: DPUReprovision/WaitingForNetworkConfig, bmc.boot_order_set: "no" }
    health: { dpu0_agent: {}, dpu1_agent: {} }
    expect: { go: DPUReprovision/HostBootRepair }
  - name: the lock of a tenant's host is not in effect
    facts:
      state.path: DPUReprovision/WaitingForNetworkConfig
      state.notes: { entered_from: assigned }
      bmc.lockdown: partial
    health: { dpu0_agent: {}, dpu1_agent: {} }
    expect: { go: DPUReprovision/HostBootRepair }
  - name: it is locked before it goes back
    facts:
      state.path: DPUReprovision/HostBootRepair
      state.notes: { entered_from: assigned }
      bmc.lockdown: partial
    expect: { wait: Locking, does: [redfish.enable_lockdown, redfish.force_restart] }
  - name: the boot configuration is repaired
    facts: { state.path: DPUReprovision/HostBootRepair, bmc.boot_order_set: "no" }
    expect: { wait: Unlocking, does: [redfish.disable_lockdown] }
  - name: the boot configuration was repaired
    facts: { state.path: DPUReprovision/HostBootRepair }
    expect: { go: DPUReprovision/RebootHostBmc, does: [redfish.enable_lockdown] }
  - name: the boot configuration of a host that is never locked was repaired
    facts: { state.path: DPUReprovision/HostBootRepair, host.never_locked: true }
    expect: { go: DPUReprovision/RebootHostBmc, does: [] }
  - name: the BMC of a Lenovo host is restarted
    facts: { state.path: DPUReprovision/RebootHostBmc, bmc.vendor: lenovo }
    expect: { go: DPUReprovision/RebootHost, does: [redfish.bmc_reset] }
  - name: that of others is not
    facts: { state.path: DPUReprovision/RebootHostBmc }
    expect: { go: DPUReprovision/RebootHost, does: [] }
  - name: a host at rest is discovered
    facts: { state.path: DPUReprovision/RebootHost }
    expect: { go: HostInit/Discovered, does: [redfish.force_restart, db.clear_dpu_reprovision_request], notes: {} }
  - name: a tenant's host goes back to it
    facts: { state.path: DPUReprovision/RebootHost, state.notes: { entered_from: assigned } }
    expect: { go: Assigned/Ready, does: [redfish.force_restart, db.clear_dpu_reprovision_request] }
  - name: a tenant's host that waits for its own update goes on to that
    facts:
      state.path: DPUReprovision/RebootHost
      state.notes: { entered_from: assigned }
      requests.host_reprovision_approved: true
    expect:
      go: HostReprovision/CheckingFirmware
      does: [redfish.force_restart, db.clear_dpu_reprovision_request]
      notes: { entered_from: assigned }

  # Starting over
  - name: an operator starts a reprovisioning over
    facts: { state.path: DPUReprovision/InstallDpuOs/InstallationError }
    dpu0: { state: DPUReprovision/NotUnderReprovision }
    dpu1: { reprovision_requested: true, reprovision_started: true, reprovision_restart_requested: true }
    expect:
      go: DPUReprovision/WaitingForNetworkInstall
      does:
        - { name: redfish.boot_once_uefi_http, dpus: [dpu1] }
        - { name: redfish.restart_dpu, dpus: [dpu1] }
      dpus: { dpu0: { go: DPUReprovision/NotUnderReprovision }, dpu1: { go: DPUReprovision/WaitingForNetworkInstall } }
      notes: { entered_from: ready }
  - name: over Redfish
    facts: { state.path: DPUReprovision/InstallDpuOs/InstallationError, site.dpu_secure_boot: true }
    dpu0: { bmc_firmware: "24.10" }
    dpu1:
      bmc_firmware: "24.10"
      reprovision_requested: true
      reprovision_started: true
      reprovision_restart_requested: true
    expect: { go: DPUReprovision/InstallDpuOs/InstallingBFB, does: [redfish.restart_dpu] }
  - name: by DPF, after its failure
    facts: { state.path: Failed, failure.cause: DpfProvisioning, site.dpf: true, host.ingested_with_dpf: true }
    dpu1: { reprovision_requested: true, reprovision_started: true, reprovision_restart_requested: true }
    expect: { go: DPUReprovision/DpfStates/Reprovisioning, failure: none }
  - name: after the BIOS of a tenant's host failed
    facts: { state.path: Assigned/Failed, failure.cause: BiosSetupFailed, failure.on_host: true }
    dpu1: { reprovision_requested: true, reprovision_started: true, reprovision_restart_requested: true }
    expect: { go: DPUReprovision/WaitingForNetworkInstall, failure: none }
  - name: not after another failure
    facts: { state.path: Failed, failure.cause: Reprovisioning }
    dpu1: { reprovision_requested: true, reprovision_started: true, reprovision_restart_requested: true }
    expect: { wait: operator }
  - name: a request that is older than the state is none
    facts: { state.path: DPUReprovision/InstallDpuOs/InstallationError }
    dpu1: { reprovision_requested: true, reprovision_started: true, reprovision_restart_requested: false }
    expect: { wait: "" }
