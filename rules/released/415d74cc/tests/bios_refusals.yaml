# BIOS settings that restarts do not mend.
dpus: 0
base:
  bmc.vendor: dell
  bmc.lockdown: disabled
  bmc.bios_setup: "no"
  site.attestation: false
  site.bom_validation: false
  site.dpf: false
  site.infiniband: false
  site.nvlink: false
  site.spdm: false
  site.supernics: false
cases:
  - name: "HostInit: a refused setting fails the host without a restart"
    facts:
      state.path: HostInit/WaitingForPlatformConfiguration
      state.actions: { redfish.machine_setup: { status: done } }
      bmc.bios_refusal: the BMC refuses to change UefiVariableAccess
    expect: { go: Failed, does: [] }
  - name: "HostInit: the first recovery is tried"
    facts:
      state.path: HostInit/PollingBiosSetup
      state.elapsed: 900
      state.counters: { bios_config_retries: 0 }
      bmc.bios_unchanged: true
    expect: { go: HostInit/WaitingForBiosJob/HandleBiosJobFailure }
  - name: "HostInit: one that has changed something is repeated"
    facts:
      state.path: HostInit/PollingBiosSetup
      state.elapsed: 900
      state.counters: { bios_config_retries: 1 }
      bmc.bios_unchanged: false
    expect: { go: HostInit/WaitingForBiosJob/HandleBiosJobFailure }
  - name: "HostInit: one that has changed nothing is not"
    facts:
      state.path: HostInit/PollingBiosSetup
      state.elapsed: 900
      state.counters: { bios_config_retries: 1 }
      bmc.bios_unchanged: true
    expect: { go: Failed }
  - name: "Assigned/HostPlatformConfiguration: a refused setting fails the host without a restart"
    facts:
      instance.present: true
      state.path: Assigned/HostPlatformConfiguration/ConfigureBios
      state.actions: { redfish.machine_setup: { status: done } }
      bmc.bios_refusal: the BMC refuses to change UefiVariableAccess
    expect: { go: Assigned/Failed, does: [] }
  - name: "Assigned/HostPlatformConfiguration: the first recovery is tried"
    facts:
      instance.present: true
      state.path: Assigned/HostPlatformConfiguration/PollingBiosSetup
      state.elapsed: 900
      state.counters: { bios_config_retries: 0 }
      bmc.bios_unchanged: true
    expect: { go: Assigned/HostPlatformConfiguration/WaitingForBiosJob/HandleBiosJobFailure }
  - name: "Assigned/HostPlatformConfiguration: one that has changed something is repeated"
    facts:
      instance.present: true
      state.path: Assigned/HostPlatformConfiguration/PollingBiosSetup
      state.elapsed: 900
      state.counters: { bios_config_retries: 1 }
      bmc.bios_unchanged: false
    expect: { go: Assigned/HostPlatformConfiguration/WaitingForBiosJob/HandleBiosJobFailure }
  - name: "Assigned/HostPlatformConfiguration: one that has changed nothing is not"
    facts:
      instance.present: true
      state.path: Assigned/HostPlatformConfiguration/PollingBiosSetup
      state.elapsed: 900
      state.counters: { bios_config_retries: 1 }
      bmc.bios_unchanged: true
    expect: { go: Assigned/Failed }
