# Hosts without a tenant, and what comes before any state's own rules.
dpus: 2
base:
  validation.sku_assigned: false
  validation.sku_exists: false
  validation.sku_match_found: false
  host.dpf_reprovision_check_pending: false
  bmc.vendor: other
  state.path: Ready
  site.attestation: false
  site.bom_validation: false
  site.dpf: false
  site.hardware_health: disabled
  site.infiniband: false
  site.nvlink: false
  site.spdm: false
  site.supernics: false
dpu: { observation_age: 10 }
cases:
  - name: nothing to do
    health: { dpu0_agent: {}, dpu1_agent: {} }
    expect: { wait: Nothing is requested }
  - name: a reserved host starts no other tenant's instance
    facts: { host.reserved_for: globex, instance.present: true, instance.tenant: acme }
    expect: { wait: reserved for another tenant }
  - name: a reserved host starts its tenant's instance
    facts: { host.reserved_for: globex, instance.present: true, instance.tenant: globex }
    expect: { go: Assigned/WaitingForNetworkSegmentToBeReady }
  - name: a reservation holds up no release
    facts: { host.reserved_for: globex, instance.present: true, instance.tenant: acme, instance.deletion_requested: true }
    expect: { go: Assigned/WaitingForNetworkSegmentToBeReady }
  - name: the discovery image is silent
    facts: { host.scout_age: 301 }
    expect:
      wait: fallen silent
      does:
        - name: health.scout_heartbeat_report
          args: { source: scout, classifications: [PreventHostStateChanges, SuppressExternalAlerting] }
  - name: the discovery image is silent, and the site wants to know
    facts: { host.scout_age: 301, site.scout_timeout_prevents_allocations: true }
    expect:
      wait: keeps tenants off
      does:
        - name: health.scout_heartbeat_report
          args: { classifications: [PreventAllocations, PreventHostStateChanges, SuppressExternalAlerting] }
  - name: its silence is known, and what is requested goes on
    facts: { host.scout_age: 301, instance.present: true }
    health: { host:scout: { alerts: [{ id: HeartbeatTimeout, target: scout, message: x }] } }
    expect: { go: Assigned/WaitingForNetworkSegmentToBeReady }
  - name: the discovery image is heard of again
    facts: { host.scout_age: 300 }
    health: { host:scout: { alerts: [{ id: HeartbeatTimeout, target: scout, message: x }] } }
    expect: { wait: heard of again, does: [health.scout_heartbeat_report] }
  - name: a discovery image that was never heard of is not missed
    facts: { instance.present: true }
    expect: { go: Assigned/WaitingForNetworkSegmentToBeReady }

  - name: a former tenant's data is cleaned away, whoever waits for the host
    facts: { host.cleaning_due: true, instance.present: true }
    expect: { go: WaitingForCleanup/Init }

  - name: maintenance comes first
    facts: { requests.maintenance: true, requests.decommission: true, instance.present: true }
    expect: { go: Maintenance }
  - name: decommissioning
    facts: { requests.decommission: true }
    expect: { go: Decommissioning/SuppressingSiteExplorer, does: [db.clear_decommission_request] }
  - name: a host with an instance is not decommissioned
    facts: { requests.decommission: true, instance.present: true }
    expect: { go: Assigned/WaitingForNetworkSegmentToBeReady }
  - name: an instance comes before upkeep
    facts: { instance.present: true, requests.boot_configuration: true, requests.host_reprovision: true }
    expect: { go: Assigned/WaitingForNetworkSegmentToBeReady }
  - name: devices are attested for an instance
    facts: { instance.present: true, site.spdm: true }
    expect: { go: PreAssignedMeasuring }
  - name: a boot interface
    facts: { requests.boot_configuration: true, requests.bom_validation: true }
    expect: { go: BootConfiguring }
  - name: a bill of materials
    facts:
      requests.bom_validation: true
      site.bom_validation: true
      validation.sku_assigned: true
      validation.sku_exists: true
    expect:
      go: BomValidating/UpdatingInventory
      does: [{ name: db.clear_request, args: { kind: bom_validation } }]
      notes: {}
  - name: a bill of materials without a SKU
    facts: { requests.bom_validation: true, site.bom_validation: true }
    expect: { go: BomValidating/WaitingForSkuAssignment, does: [db.clear_request] }
  - name: a new inventory may match a SKU of the site file
    facts: { requests.bom_validation: true, site.bom_validation: true, hardware.skus_in_site_file: true }
    expect: { go: BomValidating/UpdatingInventory }
  - name: a bill of materials without a SKU, and the site does not mind
    facts: { requests.bom_validation: true, site.bom_validation: true, site.bom_ignore_unassigned: true }
    expect: { go: BomValidating/UpdatingInventory }
  - name: a bill of materials of a SKU that is not defined
    facts: { requests.bom_validation: true, site.bom_validation: true, validation.sku_assigned: true }
    expect: { go: BomValidating/SkuMissing, does: [db.clear_request] }
  - name: a bill of materials at a site that validates none does not block other requests
    facts: { requests.bom_validation: true, requests.host_reprovision: true }
    expect: { wait: the request is dropped, does: [{ name: db.clear_request, args: { kind: bom_validation } }] }

  - name: an update waits for a slot
    facts: { requests.host_reprovision: true, requests.update_queued: true }
    expect: { wait: max_concurrent_updates, does: [] }
  - name: tenants are kept off a queued host whose rack is updated
    facts: { requests.host_reprovision: true, requests.host_reprovision_by_rack: true, requests.update_queued: true }
    expect: { wait: Keeping tenants off, does: [health.host_update_in_progress] }
  - name: and then it waits for its slot
    facts: { requests.host_reprovision: true, requests.host_reprovision_by_rack: true, requests.update_queued: true }
    health: { host:host-update: {} }
    expect: { wait: max_concurrent_updates, does: [] }
  - name: a host that waits for a slot takes an instance
    facts: { requests.host_reprovision: true, requests.update_queued: true, instance.present: true }
    expect: { go: Assigned/WaitingForNetworkSegmentToBeReady }
  - name: the alert of an update ends with it
    health: { host:host-update: {} }
    expect: { wait: update has ended, does: [{ name: health.remove_report, args: { source: host-update } }] }
  - name: before an update tenants are kept off
    facts: { requests.host_reprovision: true }
    expect:
      wait: Keeping tenants off
      does: [{ name: health.host_update_in_progress, dpus: [], args: { classifications: [PreventAllocations] } }]
  - name: an update of the host's firmware
    facts: { requests.host_reprovision: true, requests.machine_validation: true }
    health: { host:host-update: {} }
    expect: { go: HostReprovision/CheckingFirmware, notes: { entered_from: ready } }
  - name: an update by the rack
    facts: { requests.host_reprovision: true, requests.host_reprovision_by_rack: true }
    health: { host:host-update: {} }
    expect: { go: HostReprovision/WaitingForRackFirmwareUpgrade, notes: { entered_from: ready } }
  - name: machine validation
    facts: { requests.machine_validation: true }
    expect: { go: Validation/RebootHost, does: [{ name: db.clear_request, args: { kind: machine_validation } }] }
  - name: before DPUs are installed again tenants are kept off
    dpu1: { reprovision_requested: true }
    expect: { wait: Keeping tenants off, does: [{ name: health.host_update_in_progress, dpus: [] }] }
  - name: one DPU is installed again over the network
    health: { host:host-update: {} }
    dpu1: { reprovision_requested: true }
    expect:
      go: DPUReprovision/WaitingForNetworkInstall
      does:
        - { name: redfish.boot_once_uefi_http, dpus: [dpu1] }
        - { name: redfish.restart_dpu, dpus: [dpu1] }
        - { name: db.start_dpu_reprovision, dpus: [dpu1] }
      dpus: { dpu0: { go: DPUReprovision/NotUnderReprovision }, dpu1: { go: DPUReprovision/WaitingForNetworkInstall } }
      notes: { entered_from: ready }
  - name: both DPUs are installed again over Redfish
    facts: { site.dpu_secure_boot: true }
    health: { host:host-update: {} }
    dpu0: { reprovision_requested: true, bmc_firmware: "24.10" }
    dpu1: { reprovision_requested: true, bmc_firmware: "24.11" }
    expect:
      go: DPUReprovision/InstallDpuOs/InstallingBFB
      does: [{ name: redfish.restart_dpu, dpus: [dpu0, dpu1] }, db.start_dpu_reprovision]
      dpus:
        dpu0: { go: DPUReprovision/InstallDpuOs/InstallingBFB }
        dpu1: { go: DPUReprovision/InstallDpuOs/InstallingBFB }
  - name: a DPF host waits for its check
    facts: { site.dpf: true, host.ingested_with_dpf: true, host.dpf_reprovision_check_pending: true }
    health: { host:host-update: {} }
    dpu1: { reprovision_requested: true }
    expect: { wait: whether the wanted deployment fits }
  - name: a DPF host repeats a restart that failed
    facts: { site.dpf: true, host.ingested_with_dpf: true }
    health: { host:host-update: {} }
    dpu0: { reprovision_requested: true }
    dpu1: { reprovision_requested: true, restart_retry_pending: true, reprovision_started: true }
    expect: { wait: Repeating, does: [{ name: redfish.restart_dpu, dpus: [dpu1] }] }
  - name: a DPF host begins
    facts: { site.dpf: true, host.ingested_with_dpf: true }
    health: { host:host-update: {} }
    dpu1: { reprovision_requested: true }
    expect:
      go: DPUReprovision/DpfStates/Reprovisioning
      does: [{ name: db.start_dpu_reprovision, dpus: [dpu1] }]
      dpus: { dpu0: { go: DPUReprovision/NotUnderReprovision } }
  - name: measurements that are no longer good
    facts: { site.attestation: true, attestation.redo: true }
    expect: { go: Measuring/WaitingForMeasurements, notes: { measuring_for: ready } }
  - name: a Dell host without a UEFI password
    facts: { host.bios_password_set: false, bmc.vendor: dell }
    expect: { go: HostInit/UefiSetup/UnlockHost }
  - name: a Lenovo host with one
    facts: { bmc.vendor: lenovo, host.bios_password_set: true }
    expect: { wait: Nothing is requested }
  - name: credentials of the BMCs
    facts: { credentials.bmc: due, credentials.host_uefi: due }
    expect: { go: RotatingBmc }
  - name: credentials that were rotated, put off or given up
    facts: { credentials.bmc: converged, credentials.host_uefi: backed_off, credentials.dpu_uefi: quarantined }
    expect: { wait: Nothing is requested }
  - name: the UEFI password of the host
    facts: { credentials.host_uefi: due }
    expect: { go: RotatingHostUefi }
  - name: the UEFI passwords of DPUs
    facts: { credentials.dpu_uefi: due }
    expect: { go: RotatingDpuUefi }
  - name: keys of the NICs
    facts: { credentials.nic_lockdown: due }
    expect: { go: RotatingNicLockdown }

  # Any state
  - name: snapshots missing
    dpus: 0
    facts: { host.associated_dpus: 2 }
    expect: { error: snapshots }
  - name: force deletion comes before everything else
    facts: { requests.force_delete: true, instance.present: true, failure.cause: Discovery }
    expect: { go: ForceDeletion }
  - name: a silent agent
    health: { dpu0_agent: {}, dpu1_agent: {} }
    dpu1: { observation_age: 301 }
    expect:
      wait: silent
      does: [{ name: health.write_heartbeat_timeout, dpus: [dpu1], args: { probe: HeartbeatTimeout } }]
  - name: one silent agent at a time
    health: { dpu0_agent: {}, dpu1_agent: {} }
    dpu0: { observation_age: 301 }
    dpu1: { observation_age: 999 }
    expect: { wait: silent, does: [{ name: health.write_heartbeat_timeout, dpus: [dpu0] }] }
  - name: a silent agent whose last report has alerts
    health: { dpu0_agent: {}, dpu1_agent: { alerts: [{ id: BgpStats, message: x }] } }
    dpu1: { observation_age: 301 }
    expect: { wait: silent, does: [{ name: health.write_heartbeat_timeout, dpus: [dpu1] }] }
  - name: a silent agent gets its alert once
    health: { dpu0_agent: {}, dpu1_agent: { alerts: [{ id: HeartbeatTimeout, message: x }] } }
    dpu1: { observation_age: 301 }
    expect: { wait: Nothing is requested }
  - name: a restart is searched for in the event log
    facts: { bmc.restart_unverified: true, bmc.restart_verification_attempts: 1 }
    expect: { wait: Searching, does: [] }
  - name: the event log gets time to show it
    facts: { bmc.restart_unverified: true, bmc.restart_verification_attempts: 5, host.reboot_age: 119 }
    expect: { wait: Searching, does: [] }
  - name: a restart that is not found is repeated
    facts: { bmc.restart_unverified: true, bmc.restart_verification_attempts: 2 }
    expect: { wait: Restarting the host again, does: [redfish.force_restart], counters: { repeated_restarts: 1 } }
  - name: once
    facts:
      bmc.restart_unverified: true
      bmc.restart_verification_attempts: 2
      state.counters: { repeated_restarts: 1 }
    expect: { wait: Nothing is requested }
  - name: the event log of a DPU gets time to show its restart
    dpu1: { restart_unverified: true, reboot_age: 119 }
    expect: { wait: Searching the event log of a DPU, does: [] }
  - name: only the DPU whose restart is not found is restarted again
    dpu1: { restart_unverified: true, reboot_age: 120 }
    expect: { wait: Restarting a DPU again, does: [{ name: redfish.restart_dpu, dpus: [dpu1] }] }
  - name: an operator starts a host's life over
    facts: { requests.reset: true, failure.cause: Discovery }
    expect: { go: Reset }
  - name: a tenant's host is not reset
    facts: { state.path: Assigned/Ready, requests.reset: true, instance.present: true }
    expect: { wait: tenant }
  - name: a failure on record
    facts: { failure.cause: Discovery, instance.present: true }
    expect: { go: Failed }
  - name: a host that fails unlocked is locked
    facts: { state.path: BootConfiguring, failure.cause: UnhandledState }
    expect: { go: Failed, does: [redfish.enable_lockdown] }
  - name: a host that is never locked is not
    facts: { state.path: BootConfiguring, failure.cause: UnhandledState, host.never_locked: true }
    expect: { go: Failed, does: [] }
  - name: a host out of management fails no more
    facts: { state.path: Decommissioning/Decommissioned, failure.cause: Discovery }
    expect: { wait: out of management }
  - name: a reprovisioned host with a tenant fails as an assigned one
    facts:
      state.path: HostReprovision/CheckingFirmware
      failure.cause: Reprovisioning
      state.notes: { entered_from: assigned }
    expect: { go: Assigned/Failed, notes: { entered_from: assigned } }
  - name: one without a tenant does not
    facts:
      state.path: HostReprovision/CheckingFirmware
      failure.cause: Reprovisioning
      state.notes: { entered_from: ready }
    expect: { go: Failed }
  - name: a host that was turned off goes to no tenant
    facts: { instance.present: true, bmc.last_power_request: "off", bmc.power: "off" }
    expect: { wait: The host is off }
  - name: a host that was turned off says so
    facts: { bmc.last_power_request: "off", bmc.power: "off" }
    expect: { wait: The host is off }
  - name: a host that was turned on by hand is idle again
    facts: { bmc.last_power_request: "off", bmc.power: "on" }
    expect: { wait: Nothing is requested }
