# DPUs that the controller installs itself.
dpus: 1
base:
  host.paired: true
  site.attestation: false
  site.bom_validation: false
  site.dpf: false
  site.dpu_install: true
  site.infiniband: false
  site.nvlink: false
  site.spdm: false
  site.supernics: false
dpu:
  bmc_firmware: BF-24.10-17
cases:
  - name: secure boot stays as it is
    facts: { state.path: DpuDiscoveringState/EnableRshim }
    expect: { go: DPUInit/InstallDpuOs/InstallingBFB, dpus: { dpu0: { does: [redfish.enable_rshim] } } }
  - name: also on a DPU that the rules of 561a43b1 have sent to its check
    facts: { state.path: DpuDiscoveringState/EnableSecureBoot/CheckSecureBootStatus }
    dpu0: { secure_boot: disabled }
    expect: { go: DPUInit/InstallDpuOs/InstallingBFB, dpus: { dpu0: { does: [] } } }
  - name: a site that wants secure boot has it checked
    facts: { state.path: DpuDiscoveringState/EnableRshim, site.dpu_secure_boot: true }
    expect:
      go: DpuDiscoveringState/EnableSecureBoot/CheckSecureBootStatus
      dpus: { dpu0: { does: [redfish.enable_rshim] } }
  - name: and turned on
    facts: { state.path: DpuDiscoveringState/EnableSecureBoot/CheckSecureBootStatus, site.dpu_secure_boot: true }
    dpu0: { secure_boot: disabled }
    expect: { go: DpuDiscoveringState/EnableSecureBoot/SetSecureBoot }

  - name: "DPUInit: the BMC is told to install the controller's bundle"
    facts: { state.path: DPUInit/InstallDpuOs/InstallingBFB }
    expect:
      go: DPUInit/InstallDpuOs/WaitForInstallComplete
      dpus: { dpu0: { does: [{ name: redfish.install_dpu_bundle, dpus: [dpu0] }] } }
  - name: "DPUInit: the BMC does not reach the boot server"
    facts: { state.path: DPUInit/InstallDpuOs/WaitForInstallComplete }
    dpu0: { install_task: running, installation_pending: true }
    expect: { wait: has not asked the boot server }
  - name: "DPUInit: the BMC downloads it"
    facts: { state.path: DPUInit/InstallDpuOs/WaitForInstallComplete }
    dpu0: { install_task: running, installation_pending: true, bundle_requested: true }
    expect: { wait: to be installed }
  - name: "DPUInit: a report of the former agent does not count, and the installer is not interrupted"
    facts: { state.path: DPUInit/Init, state.elapsed: 3599 }
    dpu0: { discovered_since_state_change: true, installation_pending: true }
    expect: { wait: to report the id of this installation, dpus: { dpu0: { does: [] } } }
  - name: "DPUInit: after an hour the DPU is restarted"
    facts: { state.path: DPUInit/Init, state.elapsed: 3600 }
    dpu0: { installation_pending: true }
    expect: { wait: to recover it, dpus: { dpu0: { does: [redfish.restart_dpu] } } }
  - name: "DPUInit: between restarts it says where to look"
    facts: { state.path: DPUInit/Init, state.elapsed: 3700 }
    dpu0: { installation_pending: true, reboot_age: 100 }
    expect: { wait: journalctl }
  - name: "DPUInit: the agent of this installation reports"
    facts: { state.path: DPUInit/Init, state.elapsed: 600 }
    dpu0: { discovered_since_state_change: true }
    expect: { go: DPUInit/WaitingForPlatformPowercycle/Off }
  - name: "DPUInit: a site that has stopped installing DPUs takes any report"
    facts: { state.path: DPUInit/Init, state.elapsed: 600, site.dpu_install: false }
    dpu0: { discovered_since_state_change: true, installation_pending: true }
    expect: { go: DPUInit/WaitingForPlatformPowercycle/Off }

  - name: "DPUReprovision: the BMC is told to install the controller's bundle"
    facts: { state.path: DPUReprovision/InstallDpuOs/InstallingBFB }
    expect:
      go: DPUReprovision/InstallDpuOs/WaitForInstallComplete
      dpus: { dpu0: { does: [{ name: redfish.install_dpu_bundle, dpus: [dpu0] }] } }
  - name: "DPUReprovision: the BMC does not reach the boot server"
    facts: { state.path: DPUReprovision/InstallDpuOs/WaitForInstallComplete }
    dpu0: { install_task: running, installation_pending: true }
    expect: { wait: has not asked the boot server }
  - name: "DPUReprovision: the BMC downloads it"
    facts: { state.path: DPUReprovision/InstallDpuOs/WaitForInstallComplete }
    dpu0: { install_task: running, installation_pending: true, bundle_requested: true }
    expect: { wait: to be installed }
  - name: "DPUReprovision: a report of the former agent does not count, and the installer is not interrupted"
    facts: { state.path: DPUReprovision/WaitingForNetworkInstall, state.elapsed: 3599 }
    dpu0: { discovered_since_state_change: true, installation_pending: true }
    expect: { wait: to report the id of this installation, dpus: { dpu0: { does: [] } } }
  - name: "DPUReprovision: after an hour the DPU is restarted"
    facts: { state.path: DPUReprovision/WaitingForNetworkInstall, state.elapsed: 3600 }
    dpu0: { installation_pending: true }
    expect: { wait: to recover it, dpus: { dpu0: { does: [redfish.restart_dpu] } } }
  - name: "DPUReprovision: between restarts it says where to look"
    facts: { state.path: DPUReprovision/WaitingForNetworkInstall, state.elapsed: 3700 }
    dpu0: { installation_pending: true, reboot_age: 100 }
    expect: { wait: journalctl }
  - name: "DPUReprovision: the agent of this installation reports"
    facts: { state.path: DPUReprovision/WaitingForNetworkInstall, state.elapsed: 600 }
    dpu0: { discovered_since_state_change: true }
    expect: { go: DPUReprovision/PoweringOffHost }
  - name: "DPUReprovision: a site that has stopped installing DPUs takes any report"
    facts: { state.path: DPUReprovision/WaitingForNetworkInstall, state.elapsed: 600, site.dpu_install: false }
    dpu0: { discovered_since_state_change: true, installation_pending: true }
    expect: { go: DPUReprovision/PoweringOffHost }

  - name: "DPUInit: a BMC that is too old for the installation is updated first"
    facts: { state.path: DPUInit/InstallDpuOs/InstallingBFB }
    dpu0: { bmc_firmware: BF-23.10-5, firmware_update: due }
    expect: { wait: Updating, dpus: { dpu0: { does: [redfish.update_dpu_firmware] } } }
  - name: "DPUInit: without a file for it, the wait says what to do"
    facts: { state.path: DPUInit/InstallDpuOs/InstallingBFB }
    dpu0: { bmc_firmware: BF-24.07-14 }
    expect: { wait: needs firmware 24.10, dpus: { dpu0: { does: [] } } }
  - name: "DPUInit: the BMC restarts with its new firmware"
    facts: { state.path: DPUInit/InstallDpuOs/InstallingBFB }
    dpu0: { bmc_firmware: null, actions: { redfish.update_dpu_firmware: { status: done, tries: 1 } } }
    expect: { wait: to report its new firmware, dpus: { dpu0: { does: [] } } }
  - name: "DPUInit: then it gets rshim again, and the bundle"
    facts: { state.path: DPUInit/InstallDpuOs/InstallingBFB }
    dpu0: { actions: { redfish.update_dpu_firmware: { status: done, tries: 1 } } }
    expect:
      go: DPUInit/InstallDpuOs/WaitForInstallComplete
      dpus: { dpu0: { does: [redfish.enable_rshim, redfish.install_dpu_bundle] } }
  - name: "DPUInit: a BMC that does not tell its version is tried"
    facts: { state.path: DPUInit/InstallDpuOs/InstallingBFB }
    dpu0: { bmc_firmware: null }
    expect: { go: DPUInit/InstallDpuOs/WaitForInstallComplete }
  - name: "DPUInit: a healthy DPU whose NIC has other settings after the power cycle does not go on"
    facts: { state.path: DPUInit/WaitingForNetworkConfig }
    health: { dpu0_agent: {} }
    dpu0: { installation_pending: true, seen_since_state_change: true }
    expect: { wait: NIC are not in effect, dpus: { dpu0: { does: [] } } }

  - name: "DPUReprovision: a BMC that is too old for the installation is updated first"
    facts: { state.path: DPUReprovision/InstallDpuOs/InstallingBFB }
    dpu0: { bmc_firmware: BF-23.10-5, firmware_update: due }
    expect: { wait: Updating, dpus: { dpu0: { does: [redfish.update_dpu_firmware] } } }
  - name: "DPUReprovision: without a file for it, the wait says what to do"
    facts: { state.path: DPUReprovision/InstallDpuOs/InstallingBFB }
    dpu0: { bmc_firmware: BF-24.07-14 }
    expect: { wait: needs firmware 24.10, dpus: { dpu0: { does: [] } } }
  - name: "DPUReprovision: the BMC restarts with its new firmware"
    facts: { state.path: DPUReprovision/InstallDpuOs/InstallingBFB }
    dpu0: { bmc_firmware: null, actions: { redfish.update_dpu_firmware: { status: done, tries: 1 } } }
    expect: { wait: to report its new firmware, dpus: { dpu0: { does: [] } } }
  - name: "DPUReprovision: then it gets rshim again, and the bundle"
    facts: { state.path: DPUReprovision/InstallDpuOs/InstallingBFB }
    dpu0: { actions: { redfish.update_dpu_firmware: { status: done, tries: 1 } } }
    expect:
      go: DPUReprovision/InstallDpuOs/WaitForInstallComplete
      dpus: { dpu0: { does: [redfish.enable_rshim, redfish.install_dpu_bundle] } }
  - name: "DPUReprovision: a BMC that does not tell its version is tried"
    facts: { state.path: DPUReprovision/InstallDpuOs/InstallingBFB }
    dpu0: { bmc_firmware: null }
    expect: { go: DPUReprovision/InstallDpuOs/WaitForInstallComplete }
  - name: "DPUReprovision: a healthy DPU whose NIC has other settings after the power cycle does not go on"
    facts: { state.path: DPUReprovision/WaitingForNetworkConfig }
    health: { dpu0_agent: {} }
    dpu0: { installation_pending: true, seen_since_state_change: true }
    expect: { wait: NIC are not in effect, dpus: { dpu0: { does: [] } } }
