# Provisioning of an instance, gate by gate.
dpus: 2
base:
  site.attestation: false
  site.bom_validation: false
  site.dpf: false
  site.infiniband: true
  site.hardware_health: disabled
  site.nvlink: true
  site.spdm: false
  site.supernics: true
  state.path: Assigned/WaitingForNetworkConfig
  bmc.bios_setup: "yes"
  bmc.boot_order_set: "yes"
  bmc.lockdown: enabled
  host.bios_password_set: true
  host.other_nics_synced: true
  instance.present: true
  instance.phone_home_seen: true
  instance.network_version: V2-T20
  instance.infiniband_synced: true
  instance.nvlink_synced: true
dpu:
  desired_network_version: V5-T50
  observed_network_version: V5-T50
  required_by_instance: true
  instance_observed: true
  observed_instance_version: V2-T20
  observation_age: 10
cases:
  - name: all gates open
    health: { dpu0_agent: {}, dpu1_agent: {} }
    expect: { go: Assigned/WaitingForRebootToReady, does: [] }
  - name: deletion skips every gate
    facts: { instance.deletion_requested: true, site.supernics: true, host.other_nics_synced: false }
    dpu0: { observed_network_version: V4-T40 }
    expect: { go: Assigned/WaitingForRebootToReady }
  - name: a DPU with an older version has not acknowledged
    health: { dpu0_agent: {}, dpu1_agent: {} }
    dpu1: { observed_network_version: V4-T50 }
    expect: { wait: managed-host network, gate: managed_host_config_synced, explained_by: [dpu1] }
  - name: every DPU that blocks is named
    health: { dpu0_agent: {}, dpu1_agent: {} }
    dpu0: { observed_network_version: null }
    dpu1: { observed_network_version: V4-T50 }
    expect: { wait: "", gate: managed_host_config_synced, explained_by: [dpu0, dpu1] }
  - name: a higher version than the desired one is not current either
    health: { dpu0_agent: {}, dpu1_agent: {} }
    dpu1: { observed_network_version: V6-T60 }
    expect: { wait: "", gate: managed_host_config_synced }
  - name: a DPU of the topology without a snapshot has not acknowledged
    facts: { host.associated_dpus: 3 }
    health: { dpu0_agent: {}, dpu1_agent: {} }
    expect: { wait: "", gate: managed_host_config_synced }
  - name: other NICs are waited for
    facts: { site.supernics: true, host.other_nics_synced: false }
    health: { dpu0_agent: {}, dpu1_agent: {} }
    expect: { wait: other managed NICs, gate: other_nics_synced }
  - name: a required DPU without observation is waited for
    health: { dpu0_agent: {}, dpu1_agent: {} }
    dpu1: { instance_observed: false, observed_instance_version: null }
    expect: { wait: "", gate: instance_config_synced, explained_by: [dpu1] }
  - name: an observation too many is waited for
    health: { dpu0_agent: {}, dpu1_agent: {} }
    dpu1: { required_by_instance: false }
    expect: { wait: "", gate: instance_config_synced, explained_by: [dpu1] }
  - name: a DPU that the instance does not need reports none
    health: { dpu0_agent: {}, dpu1_agent: {} }
    dpu1: { required_by_instance: false, instance_observed: false, observed_instance_version: null }
    expect: { go: Assigned/WaitingForRebootToReady }
  - name: an outdated observation is waited for
    health: { dpu0_agent: {}, dpu1_agent: {} }
    dpu0: { observed_instance_version: V1-T10 }
    expect: { wait: "", gate: instance_config_synced, explained_by: [dpu0] }
  - name: a blocking alert is waited for
    health:
      dpu0_agent: {}
      dpu1_agent:
        alerts: [{ id: PostConfigCheckWait, message: checking, classifications: [PreventHostStateChanges] }]
    expect: { wait: prevent host state changes, gate: no_blocking_health, explained_by: [dpu1] }
  - name: an agent without a report blocks
    health: { dpu0_agent: {} }
    facts: {}
    expect: { wait: "", gate: no_blocking_health, explained_by: [dpu1] }
  - name: a host replace report hides everything else
    health: { host_replace: {} }
    expect: { go: Assigned/WaitingForRebootToReady }
  - name: p0 of the primary DPU down
    health:
      dpu0_agent:
        alerts: [{ id: BgpPeeringTor, target: p0_if, message: down, classifications: [PreventAllocations] }]
      dpu1_agent: {}
    expect: { wait: primary DPU p0 BGP session, gate: primary_p0_ready, explained_by: [dpu0] }
  - name: p0 of another DPU down does not matter
    health:
      dpu0_agent: {}
      dpu1_agent:
        alerts: [{ id: BgpPeeringTor, target: p0_if, message: down, classifications: [PreventAllocations] }]
    expect: { go: Assigned/WaitingForRebootToReady }
  - name: p1 of the primary DPU down does not matter
    health:
      dpu0_agent: { alerts: [{ id: BgpPeeringTor, target: p1_if, message: down }] }
      dpu1_agent: {}
    expect: { go: Assigned/WaitingForRebootToReady }
  - name: a replacing report of the primary DPU takes the place of its others
    health:
      dpu0_agent:
        alerts: [{ id: BgpPeeringTor, target: p0_if, message: down, classifications: [PreventAllocations] }]
      dpu0_replace: {}
      dpu1_agent: {}
    expect: { go: Assigned/WaitingForRebootToReady }
  - name: a host replace report supplies the signal, even without DPUs
    dpus: 0
    health:
      host_replace: { alerts: [{ id: BgpPeeringTor, message: down, classifications: [PreventAllocations] }] }
    expect: { wait: "", gate: primary_p0_ready }
  - name: without DPUs nothing of theirs is waited for
    dpus: 0
    health:
      host:operator: { alerts: [{ id: HeartbeatTimeout, message: x, classifications: [PreventHostStateChanges] }] }
    expect: { go: Assigned/WaitingForRebootToReady }
  - name: fabrics are waited for
    facts: { site.nvlink: true, instance.nvlink_synced: false }
    health: { dpu0_agent: {}, dpu1_agent: {} }
    expect: { wait: NVLink, gate: fabrics_synced }

  - name: a state that no host is meant to be in
    facts: { state.path: Assigned/Init }
    expect: { error: operator }
  - name: SuperNICs change networks
    facts: { state.path: Assigned/DpaProvisioning }
    expect: { go: Assigned/WaitingForDpaToBeReady, does: [nics.use_tenant] }
  - name: SuperNICs have not changed networks
    facts: { state.path: Assigned/WaitingForDpaToBeReady, site.supernics: true, host.other_nics_synced: false }
    expect: { wait: "", gate: other_nics_synced }
  - name: SuperNICs have changed networks
    facts: { state.path: Assigned/WaitingForDpaToBeReady }
    expect: { go: Assigned/WaitingForNetworkSegmentToBeReady }

  - name: a disk that has appeared since the allocation is wiped first
    facts:
      state.path: Assigned/WaitingForNetworkSegmentToBeReady
      host.cleaning_due: true
      host.use_admin_network: true
    expect: { go: WaitingForCleanup/Init, does: [] }
  - name: a release wipes it anyway
    facts:
      state.path: Assigned/WaitingForNetworkSegmentToBeReady
      host.cleaning_due: true
      host.use_admin_network: true
      instance.deletion_requested: true
    expect: { go: Assigned/WaitingForNetworkConfig }
  - name: a host on its tenant's network is never sent to a cleaning
    facts:
      state.path: Assigned/WaitingForNetworkSegmentToBeReady
      host.cleaning_due: true
      host.use_admin_network: false
    expect: { wait: InfiniBand }
  - name: a service prepares the segments
    facts:
      state.path: Assigned/WaitingForNetworkSegmentToBeReady
      site.segment_service: true
      instance.generated_segments: 1
    expect: { wait: Preparing, does: [segments.prepare] }
  - name: a deleted instance needs no segments
    facts:
      state.path: Assigned/WaitingForNetworkSegmentToBeReady
      site.segment_service: true
      instance.generated_segments: 1
      instance.deletion_requested: true
    expect: { go: Assigned/WaitingForNetworkConfig }
  - name: segments not ready
    facts:
      state.path: Assigned/WaitingForNetworkSegmentToBeReady
      instance.generated_segments: 1
    expect: { wait: segments, gate: segments_ready }
  - name: the manager of InfiniBand is asked to attach the host
    facts: { state.path: Assigned/WaitingForNetworkSegmentToBeReady }
    expect: { wait: InfiniBand, does: [infiniband.attach] }
  - name: so is that of NVLink
    facts: { state.path: Assigned/WaitingForNetworkSegmentToBeReady, site.infiniband: false }
    expect: { wait: NVLink, does: [nvlink.attach] }
  - name: segments ready
    facts:
      state.actions: { infiniband.attach: { status: done }, nvlink.attach: { status: done } }
      state.path: Assigned/WaitingForNetworkSegmentToBeReady
      instance.generated_segments: 1
      instance.segments_ready: true
    expect: { go: Assigned/WaitingForNetworkConfig, does: [network.use_tenant] }

  - name: the storage state of an older release is left at once
    facts: { state.path: Assigned/WaitingForStorageConfig }
    expect: { go: Assigned/WaitingForExtensionServicesConfig }
  - name: extension services not ready
    facts: { instance.extension_services_ready: false, state.path: Assigned/WaitingForExtensionServicesConfig, instance.extension_services: 1 }
    expect: { wait: extension services, gate: extension_services_ready }
  - name: extension services ready
    facts: { state.path: Assigned/WaitingForExtensionServicesConfig }
    expect: { go: Assigned/WaitingForRebootToReady }

  - name: the checks are repeated before the restart
    facts: { state.path: Assigned/WaitingForRebootToReady }
    health:
      dpu0_agent:
        alerts: [{ id: BgpPeeringTor, target: p0_if, message: down, classifications: [PreventAllocations] }]
      dpu1_agent: {}
    expect: { wait: "", gate: primary_p0_ready }
  - name: blocking health before the restart, also without DPUs
    dpus: 0
    facts: { state.path: Assigned/WaitingForRebootToReady }
    health:
      host:operator: { alerts: [{ id: HeartbeatTimeout, message: x, classifications: [PreventHostStateChanges] }] }
    expect: { wait: "", gate: no_blocking_health }
  - name: without DPUs a host replace signal does not stop the restart
    dpus: 0
    facts: { state.path: Assigned/WaitingForRebootToReady }
    health:
      host_replace: { alerts: [{ id: BgpPeeringTor, message: down, classifications: [PreventAllocations] }] }
    expect: { go: Assigned/Ready, does: [redfish.force_restart] }
  - name: healthy hosts are restarted
    facts: { state.path: Assigned/WaitingForRebootToReady }
    health: { dpu0_agent: {}, dpu1_agent: {} }
    expect: { go: Assigned/Ready, does: [redfish.force_restart] }
  - name: deletion restarts without looking at health
    facts: { state.path: Assigned/WaitingForRebootToReady, instance.deletion_requested: true }
    expect: { go: Assigned/Ready, does: [redfish.force_restart] }
  - name: custom iPXE restarts without looking at health
    facts: { state.path: Assigned/WaitingForRebootToReady, instance.custom_ipxe_requested: true }
    expect: { go: Assigned/Ready, does: [instance.clear_custom_ipxe, redfish.force_restart] }

  - name: a host that somebody unlocked is set up again before its tenant gets it
    facts: { state.path: Assigned/WaitingForRebootToReady, bmc.lockdown: partial }
    health: { dpu0_agent: {}, dpu1_agent: {} }
    expect: { go: Assigned/HostPlatformConfiguration/UnlockHost/DisableLockdown, counters: { boot_repairs: 1 }, does: [] }
  - name: so is one with another BIOS setting
    facts: { state.path: Assigned/WaitingForRebootToReady, bmc.bios_setup: "no" }
    health: { dpu0_agent: {}, dpu1_agent: {} }
    expect: { go: Assigned/HostPlatformConfiguration/UnlockHost/DisableLockdown }
  - name: so is one whose tenant wants custom iPXE
    facts: { state.path: Assigned/WaitingForRebootToReady, bmc.boot_order_set: "no", instance.custom_ipxe_requested: true }
    expect: { go: Assigned/HostPlatformConfiguration/UnlockHost/DisableLockdown, does: [] }
  - name: so is one with a DPU that is open to it
    facts: { state.path: Assigned/WaitingForRebootToReady }
    health: { dpu0_agent: {}, dpu1_agent: {} }
    dpu0: { reachable: true, bios_setup: "yes" }
    dpu1: { reachable: true, bios_setup: "no" }
    expect: { go: Assigned/HostPlatformConfiguration/UnlockHost/DisableLockdown }
  - name: a host that does not stay as it was set up needs an operator
    facts: { state.path: Assigned/WaitingForRebootToReady, bmc.lockdown: disabled, state.counters: { boot_repairs: 3 } }
    health: { dpu0_agent: {}, dpu1_agent: {} }
    expect: { error: does not keep its lock }
  - name: a host whose BMC cannot be read is given to nobody
    facts: { state.path: Assigned/WaitingForRebootToReady, bmc.lockdown: null }
    health: { dpu0_agent: {}, dpu1_agent: {} }
    expect: { wait: "`bmc.lockdown` from the BMC" }
  - name: nor is one with a DPU whose BMC cannot be read
    facts: { state.path: Assigned/WaitingForRebootToReady }
    health: { dpu0_agent: {}, dpu1_agent: {} }
    dpu1: { reachable: false, bios_setup: null }
    expect: { wait: "`dpu.bios_setup` of dpu1 from the BMC" }
  - name: a host that is never locked is given as it is
    facts: { state.path: Assigned/WaitingForRebootToReady, bmc.lockdown: disabled, host.never_locked: true }
    health: { dpu0_agent: {}, dpu1_agent: {} }
    expect: { go: Assigned/Ready }
  - name: a lock that was only asked for is none
    facts:
      state.path: Assigned/WaitingForRebootToReady
      state.notes: { lockdown: enable }
      bmc.lockdown: partial
      instance.custom_ipxe_requested: true
    expect: { go: Assigned/HostPlatformConfiguration/UnlockHost/DisableLockdown, does: [] }
  - name: a host that was taken over gets its UEFI password first
    facts: { state.path: Assigned/WaitingForRebootToReady, host.bios_password_set: null, bmc.vendor: hpe }
    health: { dpu0_agent: {}, dpu1_agent: {} }
    expect: { go: Assigned/HostPlatformConfiguration/UnlockHost/DisableLockdown, does: [] }
  - name: one of an unknown vendor does not
    facts: { state.path: Assigned/WaitingForRebootToReady, host.bios_password_set: null, bmc.vendor: other }
    health: { dpu0_agent: {}, dpu1_agent: {} }
    expect: { go: Assigned/Ready }
  - name: a host whose instance is to be deleted is not set up for it
    facts: { state.path: Assigned/WaitingForRebootToReady, bmc.lockdown: disabled, instance.deletion_requested: true }
    expect: { go: Assigned/Ready, does: [redfish.force_restart] }

  - name: an update comes before deletion
    facts: { state.path: Assigned/Ready, instance.network_update_pending: true, instance.deletion_requested: true }
    expect: { go: Assigned/NetworkConfigUpdate/WaitingForNetworkSegmentToBeReady }
  - name: deletion starts with the platform
    facts: { state.path: Assigned/Ready, instance.deletion_requested: true }
    expect: { go: Assigned/HostPlatformConfiguration/FactoryResetBmc }
  - name: custom iPXE of a running instance
    facts: { state.path: Assigned/Ready, instance.custom_ipxe_requested: true }
    expect: { go: Assigned/HostPlatformConfiguration/UnlockHost/DisableLockdown }
  - name: an approved update of DPUs
    facts: { state.path: Assigned/Ready }
    dpu1: { reprovision_requested: true, reprovision_approved: true }
    expect: { go: Assigned/HostPlatformConfiguration/UnlockHost/DisableLockdown }
  - name: an approved update of the host
    facts: { state.path: Assigned/Ready, requests.host_reprovision: true, requests.host_reprovision_approved: true }
    expect: { go: Assigned/HostPlatformConfiguration/UnlockHost/DisableLockdown }
  - name: an update that nobody approved waits
    facts: { state.path: Assigned/Ready, requests.host_reprovision: true }
    dpu1: { reprovision_requested: true }
    expect: { wait: tenant owns }
  - name: a tenant at rest
    facts: { state.path: Assigned/Ready }
    expect: { wait: tenant owns }

  - name: a failed assigned host waits for an operator
    facts: { state.path: Assigned/Failed, failure.cause: Reprovisioning }
    expect: { wait: operator }
  - name: a failure on record
    facts: { state.path: Assigned/Ready, failure.cause: BiosSetupFailed }
    expect: { go: Assigned/Failed }
  - name: a failed assigned host whose BIOS was set up at last
    facts: { state.path: Assigned/Failed, failure.cause: BiosSetupFailed, bmc.bios_setup: "yes" }
    expect: { go: Assigned/HostPlatformConfiguration/SetBootOrder/SetBootOrder, failure: none }
  - name: what cannot be tried again alone
    facts: { state.path: Assigned/Failed, failure.cause: Reprovisioning, requests.retry: true }
    expect: { wait: cannot be tried again alone, does: [{ name: db.clear_request, args: { kind: retry } }] }
  - name: an operator asks for another try of the BIOS
    facts: { state.path: Assigned/Failed, failure.cause: BiosSetupFailed, requests.retry: true }
    expect: { go: Assigned/HostPlatformConfiguration/SetBootOrder/SetBootOrder, failure: none, does: [db.clear_request] }
  - name: a retry lets the release of a failed host go on
    facts:
      { state.path: Assigned/Failed, failure.cause: Reprovisioning, requests.retry: true, instance.deletion_requested: true }
    expect: { go: Assigned/HostPlatformConfiguration/FactoryResetBmc, failure: none, does: [db.clear_request] }
  - name: the operator is told so
    facts: { state.path: Assigned/Failed, failure.cause: Reprovisioning, instance.deletion_requested: true }
    expect: { wait: a retry lets the release go on }
  - name: a release does not wait for attestation
    facts: { state.path: PreAssignedMeasuring, site.spdm: true, instance.deletion_requested: true }
    expect: { go: Assigned/SwitchToAdminNetwork, does: [] }
  - name: an operating system that has not called home is waited for
    facts: { state.path: Assigned/Ready, instance.phone_home_seen: false }
    expect: { wait: to call home }
  - name: a network that is changed before it is confirmed goes to the DPUs
    facts: { instance.network_update_pending: true }
    expect: { wait: changed network, does: [network.promote_update] }
  - name: a service prepares its segments first
    facts: { instance.network_update_pending: true, site.segment_service: true, instance.generated_segments: 1 }
    expect: { wait: Preparing, does: [segments.prepare] }
  - name: then the changed network is waited for
    facts: { instance.network_update_pending: true, state.counters: { updates_promoted: 1 } }
    dpu1: { observed_network_version: V1-T10 }
    expect: { wait: "", gate: managed_host_config_synced }
  - name: a changed network is not sent before its segments are ready
    facts: { instance.network_update_pending: true, instance.generated_segments: 1 }
    expect: { wait: segments, gate: segments_ready }
