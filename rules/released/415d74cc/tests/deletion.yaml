# From the request to delete an instance until the host is ready for the next tenant.
dpus: 2
base:
  bmc.vendor: other
  bmc.bios_setup: "yes"
  bmc.boot_order_set: "yes"
  validation.sku_assigned: false
  site.attestation: false
  site.bom_validation: false
  site.dpf: false
  site.infiniband: false
  site.nvlink: false
  site.spdm: false
  site.supernics: true
  instance.present: true
  instance.deletion_requested: true
  instance.extension_services_terminated: true
  host.other_nics_synced: true
dpu:
  desired_network_version: V7-T70
  observed_network_version: V7-T70
  observation_age: 10
cases:
  - name: the BMC is looked after first
    facts: { state.path: Assigned/HostPlatformConfiguration/FactoryResetBmc }
    expect: { go: Assigned/HostPlatformConfiguration/FactoryResetBmc/CheckPreconditions }
  - name: the BMC keeps its settings
    facts: { state.path: Assigned/HostPlatformConfiguration/FactoryResetBmc/CheckPreconditions }
    expect: { go: Assigned/HostPlatformConfiguration/PowerCycle }
  - name: a BMC that could not be entered afterwards keeps them, too
    facts:
      state.path: Assigned/HostPlatformConfiguration/FactoryResetBmc/CheckPreconditions
      site.deletion_bmc_reset: true
      host.factory_credentials_known: false
    expect: { go: Assigned/HostPlatformConfiguration/PowerCycle }
  - name: a BMC that is reset is left alone by site exploration
    facts:
      state.path: Assigned/HostPlatformConfiguration/FactoryResetBmc/CheckPreconditions
      site.deletion_bmc_reset: true
      host.factory_credentials_known: true
    expect:
      go: Assigned/HostPlatformConfiguration/FactoryResetBmc/SuppressExploration
      does: [suppress.site_explorer]
  - name: site exploration has not acknowledged that
    facts: { state.path: Assigned/HostPlatformConfiguration/FactoryResetBmc/SuppressExploration, state.elapsed: 599 }
    expect: { wait: leave the BMC alone }
  - name: site exploration is not waited for for ever
    facts: { state.path: Assigned/HostPlatformConfiguration/FactoryResetBmc/SuppressExploration, state.elapsed: 600 }
    expect: { go: Assigned/HostPlatformConfiguration/FactoryResetBmc/ResetToDefaults }
  - name: site exploration has acknowledged
    facts:
      state.path: Assigned/HostPlatformConfiguration/FactoryResetBmc/SuppressExploration
      decommission.exploration_suppressed: true
    expect: { go: Assigned/HostPlatformConfiguration/FactoryResetBmc/ResetToDefaults }
  - name: the BMC is reset
    facts: { state.path: Assigned/HostPlatformConfiguration/FactoryResetBmc/ResetToDefaults }
    expect:
      go: Assigned/HostPlatformConfiguration/FactoryResetBmc/WaitForBmc
      does: [redfish.host_bmc_factory_reset]
  - name: the BMC is not back
    facts: { bmc.reachable: false, state.path: Assigned/HostPlatformConfiguration/FactoryResetBmc/WaitForBmc }
    expect: { wait: come back }
  - name: the BMC is back
    facts: { state.path: Assigned/HostPlatformConfiguration/FactoryResetBmc/WaitForBmc, bmc.reachable: true }
    expect: { go: Assigned/HostPlatformConfiguration/FactoryResetBmc/RestoreCredentials }
  - name: the BMC gets its credentials back
    facts: { state.path: Assigned/HostPlatformConfiguration/FactoryResetBmc/RestoreCredentials }
    expect:
      go: Assigned/HostPlatformConfiguration/FactoryResetBmc/RemoveSuppression
      does: [redfish.restore_bmc_credentials]
  - name: site exploration may look again
    facts: { state.path: Assigned/HostPlatformConfiguration/FactoryResetBmc/RemoveSuppression }
    expect: { go: Assigned/HostPlatformConfiguration/PowerCycle, does: [suppress.lift_site_explorer] }

  - name: power goes off
    facts: { state.path: Assigned/HostPlatformConfiguration/PowerCycle }
    expect: { wait: off, does: [redfish.power_off] }
  - name: power stays off for the whole wait
    facts:
      state.path: Assigned/HostPlatformConfiguration/PowerCycle
      state.elapsed: 200
      bmc.power: "off"
      state.actions: { redfish.power_off: { status: done, tries: 1, at: 1749999881000000 } }
    expect: { wait: drain, does: [] }
  - name: a host that did not turn off
    facts:
      state.path: Assigned/HostPlatformConfiguration/PowerCycle
      state.elapsed: 200
      bmc.power: "on"
      state.actions: { redfish.power_off: { status: done, tries: 1, at: 1749999880000000 } }
    expect: { wait: again, does: [redfish.power_off] }
  - name: power comes back
    facts:
      state.path: Assigned/HostPlatformConfiguration/PowerCycle
      state.elapsed: 200
      bmc.power: "off"
      state.actions: { redfish.power_off: { status: done, tries: 1, at: 1749999880000000 } }
    expect: { wait: "Powering the host on", does: [redfish.power_on], counters: { power_ons: 1 } }
  - name: an old reading of the power is not believed
    facts:
      state.path: Assigned/HostPlatformConfiguration/PowerCycle
      bmc.power: "on"
      bmc.power_requested_at: 1749999990000000
      bmc.power_read_at: 1749999985000000
      state.counters: { power_ons: 1 }
      state.actions: { redfish.power_off: { status: done }, redfish.power_on: { status: done } }
    expect: { wait: to be on, does: [] }
  - name: a host that does not turn on is asked again
    facts:
      state.path: Assigned/HostPlatformConfiguration/PowerCycle
      bmc.power: "off"
      bmc.power_request_age: 120
      state.counters: { power_ons: 3 }
      state.actions: { redfish.power_off: { status: done }, redfish.power_on: { status: done } }
    expect: { wait: "Powering the host on", does: [redfish.power_on], counters: { power_ons: 4 } }
  - name: the fifth time by AC power
    facts:
      state.path: Assigned/HostPlatformConfiguration/PowerCycle
      bmc.power: "off"
      bmc.power_request_age: 120
      state.counters: { power_ons: 4 }
      state.actions: { redfish.power_off: { status: done }, redfish.power_on: { status: done } }
    expect: { wait: AC power, does: [redfish.ac_power_cycle], counters: { power_ons: 5 } }
  - name: the host is on
    facts:
      state.path: Assigned/HostPlatformConfiguration/PowerCycle
      bmc.power: "on"
      bmc.power_requested_at: 1749999990000000
      bmc.power_read_at: 1749999995000000
      state.counters: { power_ons: 1 }
      state.actions: { redfish.power_off: { status: done }, redfish.power_on: { status: done } }
    expect: { go: Assigned/HostPlatformConfiguration/UnlockHost/DisableLockdown, counters: {} }
  - name: unlocking
    facts: { state.path: Assigned/HostPlatformConfiguration/UnlockHost/DisableLockdown, bmc.vendor: dell }
    expect: { go: Assigned/HostPlatformConfiguration/CheckHostConfig, does: [redfish.disable_lockdown] }
  - name: a Supermicro host is restarted after unlocking
    facts: { state.path: Assigned/HostPlatformConfiguration/UnlockHost/DisableLockdown, bmc.vendor: supermicro }
    expect: { go: Assigned/HostPlatformConfiguration/UnlockHost/RebootHost, does: [redfish.disable_lockdown] }
  - name: the restart
    facts: { state.path: Assigned/HostPlatformConfiguration/UnlockHost/RebootHost }
    expect: { go: Assigned/HostPlatformConfiguration/UnlockHost/WaitForUefiBoot, does: [redfish.force_restart] }
  - name: firmware boots for five minutes
    facts: { state.path: Assigned/HostPlatformConfiguration/UnlockHost/WaitForUefiBoot, state.elapsed: 299 }
    expect: { wait: firmware }
  - name: and no longer
    facts: { state.path: Assigned/HostPlatformConfiguration/UnlockHost/WaitForUefiBoot, state.elapsed: 300 }
    expect: { go: Assigned/HostPlatformConfiguration/CheckHostConfig }
  - name: DPUs that have not reported since
    facts: { state.path: Assigned/HostPlatformConfiguration/CheckHostConfig }
    dpu1: { observation_age: 90 }
    expect: { wait: DPUs to report, gate: dpus_seen, explained_by: [dpu1] }
  - name: DPUs that have
    facts: { state.path: Assigned/HostPlatformConfiguration/CheckHostConfig }
    expect: { go: Assigned/HostPlatformConfiguration/LockHost }
  - name: locking
    facts: { state.path: Assigned/HostPlatformConfiguration/LockHost }
    expect: { go: Assigned/WaitingForDpusToUp, does: [redfish.enable_lockdown] }
  - name: a host that is never locked
    facts: { state.path: Assigned/HostPlatformConfiguration/LockHost, host.never_locked: true }
    expect: { go: Assigned/WaitingForDpusToUp, does: [] }
  - name: DPUs are waited for before the host boots
    facts: { state.path: Assigned/WaitingForDpusToUp }
    dpu0: { observation_age: 90 }
    expect: { wait: "", gate: dpus_seen }
  - name: no boot into a network that is still starting
    facts: { state.path: Assigned/WaitingForDpusToUp }
    health:
      dpu0_agent: { alerts: [{ id: PostConfigCheckWait, message: x, classifications: [PreventAllocations] }] }
    expect: { wait: "network to start", gate: primary_network_started, explained_by: [dpu0] }
  - name: a network that the primary DPU refuses does not start, which the reason says
    facts: { state.path: Assigned/WaitingForDpusToUp }
    health:
      dpu0_agent: { alerts: [{ id: BgpStats, message: x, classifications: [PreventAllocations] }] }
    dpu0: { observed_network_version: null, config_refused: true }
    expect: { wait: delete the instance again, does: [] }
  - name: no image boots over it either
    facts: { state.path: Assigned/BootingWithDiscoveryImage, state.elapsed: 5400, bmc.power_request_age: 5400 }
    dpu0: { observed_network_version: null, config_refused: true }
    expect: { wait: delete the instance again, does: [] }
  - name: an operator lets that release go on
    facts: { state.path: Assigned/BootingWithDiscoveryImage, requests.retry: true }
    dpu0: { observed_network_version: null, config_refused: true }
    expect: { go: Assigned/SwitchToAdminNetwork, does: [redfish.force_restart, db.clear_request] }
  - name: a missing report of the primary DPU does not stop the boot
    facts: { state.path: Assigned/WaitingForDpusToUp }
    expect: { go: Assigned/BootingWithDiscoveryImage, does: [redfish.force_restart] }
  - name: custom iPXE goes back to the restart
    facts:
      state.path: Assigned/WaitingForDpusToUp
      instance.deletion_requested: false
      instance.custom_ipxe_requested: true
      bmc.lockdown: enabled
    expect: { go: Assigned/WaitingForRebootToReady, does: [] }
  - name: a lock that needs a restart gets it before custom iPXE
    facts:
      state.path: Assigned/WaitingForDpusToUp
      instance.deletion_requested: false
      instance.custom_ipxe_requested: true
      bmc.lockdown: partial
    expect: { go: Assigned/BootingWithDiscoveryImage, does: [redfish.force_restart] }
  - name: the discovery image has booted
    facts: { state.path: Assigned/BootingWithDiscoveryImage, host.rebooted_since_state_change: true }
    expect: { go: Assigned/SwitchToAdminNetwork }
  - name: it has booted, and nobody wants anything
    facts:
      state.path: Assigned/BootingWithDiscoveryImage
      host.rebooted_since_state_change: true
      instance.deletion_requested: false
    expect: { go: Assigned/WaitingForRebootToReady }
  - name: it has booted for an update of DPUs
    facts:
      state.path: Assigned/BootingWithDiscoveryImage
      host.rebooted_since_state_change: true
      instance.deletion_requested: false
    dpu1: { reprovision_requested: true, reprovision_approved: true }
    expect:
      go: DPUReprovision/WaitingForNetworkInstall
      does:
        - { name: redfish.boot_once_uefi_http, dpus: [dpu1] }
        - { name: redfish.restart_dpu, dpus: [dpu1] }
        - { name: db.start_dpu_reprovision, dpus: [dpu1] }
      dpus: { dpu0: { go: DPUReprovision/NotUnderReprovision } }
      notes: { entered_from: assigned }
  - name: it has booted for an update of DPUs over Redfish
    facts:
      state.path: Assigned/BootingWithDiscoveryImage
      host.rebooted_since_state_change: true
      instance.deletion_requested: false
      site.dpu_secure_boot: true
    dpu0: { bmc_firmware: "24.10" }
    dpu1: { bmc_firmware: "24.10", reprovision_approved: true }
    expect:
      go: DPUReprovision/InstallDpuOs/InstallingBFB
      does: [redfish.restart_dpu, db.start_dpu_reprovision]
      notes: { entered_from: assigned }
  - name: it has booted for an update of DPUs by DPF
    facts:
      state.path: Assigned/BootingWithDiscoveryImage
      host.rebooted_since_state_change: true
      instance.deletion_requested: false
      site.dpf: true
      host.ingested_with_dpf: true
    dpu1: { reprovision_approved: true }
    expect:
      go: DPUReprovision/DpfStates/Reprovisioning
      does: [db.start_dpu_reprovision]
      notes: { entered_from: assigned }
  - name: it has booted for an update of the host
    facts:
      state.path: Assigned/BootingWithDiscoveryImage
      host.rebooted_since_state_change: true
      instance.deletion_requested: false
      requests.host_reprovision_approved: true
    expect: { go: HostReprovision/CheckingFirmware, notes: { entered_from: assigned } }
  - name: deletion comes before updates
    facts:
      state.path: Assigned/BootingWithDiscoveryImage
      host.rebooted_since_state_change: true
      requests.host_reprovision_approved: true
    expect: { go: Assigned/SwitchToAdminNetwork }
  - name: it has not booted yet
    facts: { state.path: Assigned/BootingWithDiscoveryImage, bmc.power_request_age: 70 }
    expect: { wait: "Waiting for the discovery image", does: [] }
  - name: it has not booted for the whole retry time
    facts: { state.path: Assigned/BootingWithDiscoveryImage, state.elapsed: 5400, bmc.power_request_age: 5400 }
    expect: { wait: Restarting, does: [redfish.force_restart] }
  - name: back to the admin network
    facts: { state.path: Assigned/SwitchToAdminNetwork }
    expect: { go: Assigned/WaitingForNetworkReconfig, does: [network.use_admin] }
  - name: a DPU still has the tenant's network
    facts: { state.path: Assigned/WaitingForNetworkReconfig }
    health: { dpu0_agent: {}, dpu1_agent: {} }
    dpu0: { observed_network_version: V6-T60 }
    expect: { wait: "", gate: managed_host_config_synced, explained_by: [dpu0] }
  - name: extension services still run
    facts: { instance.extension_services: 1, state.path: Assigned/WaitingForNetworkReconfig, instance.extension_services_terminated: false }
    health: { dpu0_agent: {}, dpu1_agent: {} }
    expect: { wait: "", gate: extension_services_gone }
  - name: SuperNICs still have the tenant's network
    facts: { state.path: Assigned/WaitingForNetworkReconfig, site.supernics: true, host.other_nics_synced: false }
    health: { dpu0_agent: {}, dpu1_agent: {} }
    expect: { wait: "", gate: other_nics_synced }
  - name: blocking health is an error here
    facts: { state.path: Assigned/WaitingForNetworkReconfig }
    health: { dpu0_agent: {} }
    expect: { error: "", gate: no_blocking_health }
  - name: the manager of NVLink is asked to detach the host
    facts: { site.nvlink: true, state.path: Assigned/WaitingForNetworkReconfig }
    health: { dpu0_agent: {}, dpu1_agent: {} }
    expect: { wait: NVLink, does: [nvlink.detach] }
  - name: the manager of InfiniBand is asked to detach the host
    facts: { site.infiniband: true, state.path: Assigned/WaitingForNetworkReconfig }
    health: { dpu0_agent: {}, dpu1_agent: {} }
    expect: { wait: InfiniBand, does: [infiniband.detach] }
  - name: a service removes the segments
    facts:
      state.path: Assigned/WaitingForNetworkReconfig
      site.segment_service: true
      instance.generated_segments: 1
    health: { dpu0_agent: {}, dpu1_agent: {} }
    expect: { wait: Removing, does: [segments.remove] }
  - name: InfiniBand still attached
    facts: { site.infiniband: true, state.path: Assigned/WaitingForNetworkReconfig, instance.infiniband_detached: "no", state.actions: { infiniband.detach: { status: done } } }
    health: { dpu0_agent: {}, dpu1_agent: {} }
    expect: { wait: InfiniBand, gate: infiniband_detached }
  - name: InfiniBand that cannot be observed leaves an alert
    facts: { site.infiniband: true, state.path: Assigned/WaitingForNetworkReconfig, state.actions: { infiniband.detach: { status: failed } } }
    health: { dpu0_agent: {}, dpu1_agent: {} }
    expect:
      wait: InfiniBand cannot be observed
      does: [{ name: health.put_report, args: { probe: IbCleanupPending } }]
  - name: and is not waited for
    facts: { site.infiniband: true, state.path: Assigned/WaitingForNetworkReconfig, state.actions: { infiniband.detach: { status: failed } } }
    health:
      dpu0_agent: {}
      dpu1_agent: {}
      host:infiniband-cleanup: { alerts: [{ id: IbCleanupPending, message: x }] }
    expect:
      go: WaitingForCleanup/Init
      does: [instance.release_and_force_restart]
      notes: { validation_context: cleanup }
  - name: the tenant's network is gone
    facts: { state.path: Assigned/WaitingForNetworkReconfig, instance.infiniband_detached: "yes" }
    health: { dpu0_agent: {}, dpu1_agent: {} }
    expect:
      go: WaitingForCleanup/Init
      does: [instance.release_and_force_restart]
      notes: { validation_context: cleanup }
  - name: where the site attests, the host is measured before its cleanup
    facts:
      state.path: Assigned/WaitingForNetworkReconfig
      instance.infiniband_detached: "yes"
      site.attestation: true
    health: { dpu0_agent: {}, dpu1_agent: {} }
    expect:
      go: PostAssignedMeasuring/WaitingForMeasurements
      does: [instance.release_and_force_restart]
      notes: { measuring_for: release, validation_context: cleanup }

  - name: cleanup begins
    facts: { state.path: WaitingForCleanup/Init, state.notes: { validation_context: cleanup } }
    expect: { go: WaitingForCleanup/HostCleanup, notes: { validation_context: cleanup } }
  - name: cleanup under way
    facts: { state.path: WaitingForCleanup/HostCleanup }
    expect: { wait: clean }
  - name: cleanup overdue
    facts: { state.path: WaitingForCleanup/HostCleanup, state.elapsed: 300 }
    expect: { wait: Restarting, does: [redfish.force_restart] }
  - name: cleaned
    facts: { state.path: WaitingForCleanup/HostCleanup, host.cleaned_since_state_change: true }
    expect: { go: BomValidating/UpdatingInventory, does: [redfish.force_restart] }
  - name: the inventory is waited for
    facts: { state.path: BomValidating/UpdatingInventory }
    expect: { wait: inventory }
  - name: the inventory is overdue
    facts: { state.path: BomValidating/UpdatingInventory, state.elapsed: 301 }
    expect: { wait: Restarting, does: [redfish.force_restart] }
  - name: the inventory is there
    facts: { state.path: BomValidating/UpdatingInventory, host.discovered_since_state_change: true }
    expect: { go: BomValidating/MatchingSku }
  - name: nothing more to wait for
    facts:
      state.path: HostInit/Discovered
      state.notes: { validation_context: cleanup, skip_reboot_wait: "yes" }
      bmc.bios_setup: "yes"
      bmc.boot_order_set: "yes"
      bmc.lockdown: enabled
    expect: { go: Ready, notes: {} }
