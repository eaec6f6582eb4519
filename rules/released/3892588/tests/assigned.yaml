# Provisioning of an instance, gate by gate.
dpus: 2
base:
  state.path: Assigned/WaitingForNetworkConfig
  host.other_nics_synced: true
  instance.present: true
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
    facts: { instance.deletion_requested: true, host.other_nics_synced: false }
    dpu0: { observed_network_version: V4-T40 }
    expect: { go: Assigned/WaitingForRebootToReady }
  - name: a DPU with an older version has not acknowledged
    health: { dpu0_agent: {}, dpu1_agent: {} }
    dpu1: { observed_network_version: V4-T50 }
    expect: { wait: managed-host network, gate: managed_host_config_synced, blames: [dpu1] }
  - name: every DPU that blocks is named
    health: { dpu0_agent: {}, dpu1_agent: {} }
    dpu0: { observed_network_version: null }
    dpu1: { observed_network_version: V4-T50 }
    expect: { wait: "", gate: managed_host_config_synced, blames: [dpu0, dpu1] }
  - name: a higher version than the desired one is not current either
    health: { dpu0_agent: {}, dpu1_agent: {} }
    dpu1: { observed_network_version: V6-T60 }
    expect: { wait: "", gate: managed_host_config_synced }
  - name: a DPU of the topology without a snapshot has not acknowledged
    facts: { host.associated_dpus: 3 }
    health: { dpu0_agent: {}, dpu1_agent: {} }
    expect: { wait: "", gate: managed_host_config_synced }
  - name: other NICs are waited for
    facts: { host.other_nics_synced: false }
    health: { dpu0_agent: {}, dpu1_agent: {} }
    expect: { wait: other managed NICs, gate: other_nics_synced }
  - name: a required DPU without observation is waited for
    health: { dpu0_agent: {}, dpu1_agent: {} }
    dpu1: { instance_observed: false, observed_instance_version: null }
    expect: { wait: "", gate: instance_config_synced, blames: [dpu1] }
  - name: an observation too many is waited for
    health: { dpu0_agent: {}, dpu1_agent: {} }
    dpu1: { required_by_instance: false }
    expect: { wait: "", gate: instance_config_synced, blames: [dpu1] }
  - name: a DPU that the instance does not need reports none
    health: { dpu0_agent: {}, dpu1_agent: {} }
    dpu1: { required_by_instance: false, instance_observed: false, observed_instance_version: null }
    expect: { go: Assigned/WaitingForRebootToReady }
  - name: an outdated observation is waited for
    health: { dpu0_agent: {}, dpu1_agent: {} }
    dpu0: { observed_instance_version: V1-T10 }
    expect: { wait: "", gate: instance_config_synced, blames: [dpu0] }
  - name: a blocking alert is waited for
    health:
      dpu0_agent: {}
      dpu1_agent:
        alerts: [{ id: PostConfigCheckWait, message: checking, classifications: [PreventHostStateChanges] }]
    expect: { wait: prevent host state changes, gate: no_blocking_health, blames: [dpu1] }
  - name: an agent without a report blocks
    health: { dpu0_agent: {} }
    facts: {}
    expect: { wait: "", gate: no_blocking_health, blames: [dpu1] }
  - name: a host replace report hides everything else
    health: { host_replace: {} }
    expect: { go: Assigned/WaitingForRebootToReady }
  - name: p0 of the primary DPU down
    health:
      dpu0_agent:
        alerts: [{ id: BgpPeeringTor, target: p0_if, message: down, classifications: [PreventAllocations] }]
      dpu1_agent: {}
    expect: { wait: primary DPU p0 BGP session, gate: primary_p0_ready, blames: [dpu0] }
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
    facts: { instance.nvlink_synced: false }
    health: { dpu0_agent: {}, dpu1_agent: {} }
    expect: { wait: NVLink, gate: fabrics_synced }

  - name: a state that no host is meant to be in
    facts: { state.path: Assigned/Init }
    expect: { error: operator }
  - name: SuperNICs change networks
    facts: { state.path: Assigned/DpaProvisioning }
    expect: { go: Assigned/WaitingForDpaToBeReady, does: [nics.use_tenant] }
  - name: SuperNICs have not changed networks
    facts: { state.path: Assigned/WaitingForDpaToBeReady, host.other_nics_synced: false }
    expect: { wait: "", gate: other_nics_synced }
  - name: SuperNICs have changed networks
    facts: { state.path: Assigned/WaitingForDpaToBeReady }
    expect: { go: Assigned/WaitingForNetworkSegmentToBeReady }

  - name: segments not ready
    facts:
      state.path: Assigned/WaitingForNetworkSegmentToBeReady
      instance.generated_segments: 1
    expect: { wait: segments, gate: segments_ready }
  - name: segments ready
    facts:
      state.path: Assigned/WaitingForNetworkSegmentToBeReady
      instance.generated_segments: 1
      instance.segments_ready: true
    expect: { go: Assigned/WaitingForNetworkConfig, does: [network.use_tenant] }

  - name: the storage state of an older release is left at once
    facts: { state.path: Assigned/WaitingForStorageConfig }
    expect: { go: Assigned/WaitingForExtensionServicesConfig }
  - name: extension services not ready
    facts: { state.path: Assigned/WaitingForExtensionServicesConfig, instance.extension_services: 1 }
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
