# DPU initialization.
dpus: 1
base:
  state.path: DPUInit/Init
  host.paired: true
  site.attestation: false
  site.bom_validation: false
  site.dpf: false
  site.infiniband: false
  site.nvlink: false
  site.spdm: false
  site.supernics: false
dpu:
  desired_network_version: V5-T50
  observed_network_version: V5-T50
  observation_age: 10
cases:
  - name: the image is installed
    facts: { state.path: DPUInit/InstallDpuOs/InstallingBFB }
    expect:
      go: DPUInit/InstallDpuOs/WaitForInstallComplete
      dpus: { dpu0: { does: [{ name: redfish.install_dpu_os, dpus: [dpu0] }] } }
  - name: the image is being installed
    facts: { state.path: DPUInit/InstallDpuOs/WaitForInstallComplete }
    dpu0: { install_task: running }
    expect: { wait: image }
  - name: the image is there
    facts: { state.path: DPUInit/InstallDpuOs/WaitForInstallComplete }
    dpu0: { install_task: completed }
    expect: { go: DPUInit/InstallDpuOs/Completed }
  - name: the installation failed
    facts: { state.path: DPUInit/InstallDpuOs/WaitForInstallComplete }
    dpu0: { install_task: exception }
    expect: { go: DPUInit/InstallDpuOs/InstallationError }
  - name: a task in a state that nobody knows has failed
    facts: { state.path: DPUInit/InstallDpuOs/WaitForInstallComplete }
    dpu0: { install_task: other }
    expect: { go: DPUInit/InstallDpuOs/InstallationError }
  - name: a failed installation waits for an operator
    facts: { state.path: DPUInit/InstallDpuOs/InstallationError }
    expect: { wait: operator }
  - name: an installed DPU is initialized, and waits for the others
    dpus: 2
    facts: { state.path: DPUInit/InstallDpuOs/WaitForInstallComplete }
    dpu0: { state: DPUInit/InstallDpuOs/Completed }
    dpu1: { install_task: running }
    expect: { go: DPUInit/InstallDpuOs/WaitForInstallComplete, dpus: { dpu0: { go: DPUInit/Init } } }

  - name: DPF is told of the DPU
    facts: { state.path: DPUInit/DpfStates/Provisioning }
    expect: { go: DPUInit/DpfStates/WaitingForReady, dpus: { dpu0: { does: [dpf.register] } } }
  - name: DPF refuses the host
    facts: { state.path: DPUInit/DpfStates/Provisioning, host.dpf_registration: "no" }
    expect: { go: Failed, failure: DpfProvisioning }
  - name: labels of another release
    facts: { host.dpf_node_labels_current: false, state.path: DPUInit/DpfStates/WaitingForReady, host.dpf_registration: "yes" }
    expect: { go: Failed, failure: DpfProvisioning }
  - name: DPF is at work
    facts: { state.path: DPUInit/DpfStates/WaitingForReady }
    dpu0: { dpf_phase: provisioning }
    expect: { wait: DPF }
  - name: DPF failed
    facts: { state.path: DPUInit/DpfStates/WaitingForReady }
    dpu0: { dpf_phase: error }
    expect: { go: Failed, failure: DpfProvisioning }
  - name: DPF asks for a power cycle of the host, whatever the phase
    dpus: 2
    facts: { state.path: DPUInit/DpfStates/WaitingForReady }
    dpu0: { state: DPUInit/DpfStates/DeviceReady, dpf_phase: ready }
    dpu1: { dpf_reboot_wanted: true, dpf_phase: error }
    expect:
      go: DPUInit/DpfStates/HandleReboot
      dpus: { dpu0: { go: DPUInit/DpfStates/HandleReboot }, dpu1: { go: DPUInit/DpfStates/HandleReboot } }
  - name: the host goes off for DPF
    facts: { state.path: DPUInit/DpfStates/HandleReboot }
    expect: { wait: "Powering the host off", does: [redfish.power_off] }
  - name: a host that does not turn off needs an operator
    facts:
      state.path: DPUInit/DpfStates/HandleReboot
      bmc.power: "on"
      bmc.power_request_age: 120
      state.actions: { redfish.power_off: { status: done, tries: 3 } }
    expect: { error: operator }
  - name: a host that does not turn on needs an operator
    facts:
      state.path: DPUInit/DpfStates/HandleReboot
      bmc.power: "off"
      bmc.power_request_age: 120
      state.counters: { power_ons: 3 }
    expect: { error: operator }
  - name: DPF is told that the host was power cycled
    facts:
      state.path: DPUInit/DpfStates/HandleReboot
      bmc.power: "on"
      state.counters: { power_ons: 1 }
    expect: { go: DPUInit/DpfStates/WaitingForReady, does: [dpf.acknowledge_reboot], counters: { dpf_power_cycles: 1 } }
  - name: a ready DPU
    facts: { state.path: DPUInit/DpfStates/WaitingForReady }
    dpu0: { dpf_phase: ready }
    expect: { go: DPUInit/DpfStates/DeviceReady }
  - name: all DPUs are ready
    facts: { state.path: DPUInit/DpfStates/DeviceReady }
    expect: { go: DPUInit/WaitingForPlatformConfiguration }

  - name: discovery is waited for
    facts: { state.elapsed: 299 }
    expect: { wait: to be discovered, dpus: { dpu0: { does: [] } } }
  - name: discovery is overdue
    facts: { state.elapsed: 300 }
    expect:
      wait: Restarting the DPU
      dpus: { dpu0: { does: [redfish.restart_dpu], counters: { recovery_reboots: 1 } } }
  - name: fifteen restarts did not help
    facts: { state.elapsed: 90000 }
    dpu0: { reboot_age: 9000, counters: { recovery_reboots: 15 } }
    expect: { wait: manual intervention, dpus: { dpu0: { does: [] } } }
  - name: one DPU is discovered, the other is not
    dpus: 2
    dpu0: { discovered_since_state_change: true }
    expect: { wait: to be discovered, dpus: { dpu0: { wait: other DPUs }, dpu1: { wait: to be discovered } } }
  - name: a DPU that is discovered waits for one that is still being installed
    dpus: 2
    facts: { state.path: DPUInit/InstallDpuOs/WaitForInstallComplete }
    dpu0: { state: DPUInit/Init, discovered_since_state_change: true }
    dpu1: { install_task: running, discovered_since_state_change: true }
    expect: { wait: image, dpus: { dpu0: { wait: other DPUs } } }
  - name: all DPUs are discovered and restarted
    dpus: 2
    dpu0: { discovered_since_state_change: true }
    dpu1: { discovered_since_state_change: true }
    expect:
      go: DPUInit/WaitingForPlatformPowercycle/Off
      does: [{ name: redfish.restart_all_dpus, dpus: [dpu0, dpu1] }]

  - name: a DPU has not come back from the restart
    facts: { state.path: DPUInit/WaitingForPlatformPowercycle/Off }
    dpu0: { observation_age: 61 }
    expect: { wait: "", gate: dpus_seen, explained_by: [dpu0] }
  - name: the host goes off
    facts: { state.path: DPUInit/WaitingForPlatformPowercycle/Off }
    expect: { go: DPUInit/WaitingForPlatformPowerOff, does: [{ name: redfish.power_off, dpus: [] }] }
  - name: the host is turning off
    facts: { state.path: DPUInit/WaitingForPlatformPowerOff, bmc.power: "on", bmc.power_request_age: 10 }
    expect: { wait: turn off, does: [] }
  - name: the host did not turn off
    facts: { state.path: DPUInit/WaitingForPlatformPowerOff, bmc.power: "on", bmc.power_request_age: 120 }
    expect: { wait: again, does: [redfish.power_off] }
  - name: the host is off
    facts: { state.path: DPUInit/WaitingForPlatformPowerOff, bmc.power: "off" }
    expect: { go: DPUInit/WaitingForPlatformPowercycle/On }
  - name: power drains
    facts: { state.path: DPUInit/WaitingForPlatformPowercycle/On, bmc.power: "off", state.elapsed: 119 }
    expect: { wait: drain }
  - name: somebody turned the host on meanwhile
    facts: { state.path: DPUInit/WaitingForPlatformPowercycle/On, bmc.power: "on", state.elapsed: 120 }
    expect: { wait: to be off }
  - name: that the host is off was read before it was asked to turn off
    facts:
      state.path: DPUInit/WaitingForPlatformPowercycle/On
      state.elapsed: 120
      bmc.power: "off"
      bmc.power_is_fresh: false
      bmc.power_request_age: 200
    expect: { wait: to be off, does: [] }
  - name: the host goes on
    facts: { state.path: DPUInit/WaitingForPlatformPowercycle/On, bmc.power: "off", state.elapsed: 120 }
    expect: { go: DPUInit/WaitingForPlatformConfiguration, does: [redfish.power_on] }

  - name: a DPU with old firmware is not set up
    dpu0: { firmware_matches: false }
    facts: { state.path: DPUInit/WaitingForPlatformConfiguration }
    expect: { wait: baseline }
  - name: DPF answers for the firmware
    facts: { state.path: DPUInit/WaitingForPlatformConfiguration, site.dpf: true, host.dpf_selected: true }
    expect: { go: DPUInit/PollingBiosSetup }
  - name: the DPU is set up
    facts: { state.path: DPUInit/WaitingForPlatformConfiguration }
    dpu0: { firmware_matches: true }
    expect: { go: DPUInit/PollingBiosSetup, dpus: { dpu0: { does: [redfish.machine_setup_dpu] } } }
  - name: a setup that failed is tried again
    facts: { state.path: DPUInit/WaitingForPlatformConfiguration }
    dpu0: { firmware_matches: true, actions: { redfish.machine_setup_dpu: { status: failed, tries: 1 } } }
    expect: { go: DPUInit/PollingBiosSetup, dpus: { dpu0: { does: [redfish.machine_setup_dpu] } } }
  - name: a setup that keeps failing is helped along by a restart
    facts: { state.path: DPUInit/WaitingForPlatformConfiguration, state.elapsed: 300 }
    dpu0:
      firmware_matches: true
      actions: { redfish.machine_setup_dpu: { status: failed, tries: 9 } }
    expect: { wait: Restarting the DPU, dpus: { dpu0: { does: [redfish.restart_dpu] } } }
  - name: settings are not confirmed yet
    facts: { state.path: DPUInit/PollingBiosSetup }
    dpu0: { bios_setup: "no" }
    expect: { wait: confirm }
  - name: settings are confirmed
    facts: { state.path: DPUInit/PollingBiosSetup }
    dpu0: { bios_setup: "yes" }
    expect: { go: DPUInit/WaitingForNetworkConfig }

  - name: every DPU has its network
    dpus: 2
    facts: { state.path: DPUInit/WaitingForNetworkConfig }
    health: { dpu0_agent: {}, dpu1_agent: {} }
    expect: { go: HostInit/EnableIpmiOverLan, dpus: {} }
  - name: one DPU has its network, the other one an old version of it
    dpus: 2
    facts: { state.path: DPUInit/WaitingForNetworkConfig }
    health: { dpu0_agent: {}, dpu1_agent: {} }
    dpu1: { observed_network_version: V4-T40 }
    expect:
      wait: ""
      dpus: { dpu0: { wait: other DPUs }, dpu1: { wait: current network configuration } }
  - name: an agent without a report has no network
    facts: { state.path: DPUInit/WaitingForNetworkConfig }
    expect: { wait: current network configuration }
  - name: the agent's own alert blocks, an operator's report does not help
    facts: { state.path: DPUInit/WaitingForNetworkConfig }
    health:
      host_replace: {}
      dpu0_replace: {}
      dpu0_agent: { alerts: [{ id: BgpStats, message: x, classifications: [PreventHostStateChanges] }] }
    expect: { wait: good health }
  - name: an alert of somebody else does not block
    facts: { state.path: DPUInit/WaitingForNetworkConfig }
    health:
      host:operator: { alerts: [{ id: BgpStats, message: x, classifications: [PreventHostStateChanges] }] }
      dpu0_agent: {}
    expect: { go: HostInit/EnableIpmiOverLan }
  - name: a DPU that was not seen since
    facts: { state.path: DPUInit/WaitingForNetworkConfig, state.elapsed: 400 }
    health: { dpu0_agent: { alerts: [{ id: HeartbeatTimeout, message: x }] } }
    dpu0: { observation_age: 500 }
    expect: { wait: Restarting the DPU, dpus: { dpu0: { does: [redfish.restart_dpu] } } }
