# A live network update: old resources are kept until every DPU has acknowledged.
dpus: 2
base:
  site.attestation: false
  site.bom_validation: false
  site.dpf: false
  site.infiniband: false
  site.nvlink: false
  site.spdm: false
  site.supernics: false
  state.path: Assigned/NetworkConfigUpdate/WaitingForConfigSynced
  instance.present: true
  instance.network_version: V3-T30
  instance.network_update_pending: true
dpu:
  desired_network_version: V6-T60
  observed_network_version: V6-T60
  required_by_instance: true
  instance_observed: true
  observed_instance_version: V3-T30
  observation_age: 10
cases:
  - name: a service prepares the new segments
    facts:
      state.path: Assigned/NetworkConfigUpdate/WaitingForNetworkSegmentToBeReady
      site.segment_service: true
      instance.generated_segments: 1
    expect: { wait: Preparing, does: [segments.prepare] }
  - name: and removes the former ones
    facts:
      state.path: Assigned/NetworkConfigUpdate/ReleaseOldResources
      site.segment_service: true
      instance.generated_segments: 1
    health: { dpu0_agent: {}, dpu1_agent: {} }
    expect: { wait: Removing, does: [segments.remove] }
  - name: segments not ready
    facts:
      state.path: Assigned/NetworkConfigUpdate/WaitingForNetworkSegmentToBeReady
      instance.generated_segments: 1
    expect: { wait: segments, gate: segments_ready }
  - name: a release waits for segments only until the time limit
    facts:
      state.path: Assigned/NetworkConfigUpdate/WaitingForNetworkSegmentToBeReady
      state.elapsed: 1800
      site.segment_service: true
      instance.generated_segments: 1
      instance.deletion_requested: true
    expect: { go: Assigned/NetworkConfigUpdate/WaitingForConfigSynced, does: [network.promote_update] }
  - name: segments ready
    facts: { state.path: Assigned/NetworkConfigUpdate/WaitingForNetworkSegmentToBeReady }
    expect: { go: Assigned/NetworkConfigUpdate/WaitingForConfigSynced, does: [network.promote_update] }
  - name: acknowledged and healthy
    health: { dpu0_agent: {}, dpu1_agent: {} }
    expect: { go: Assigned/NetworkConfigUpdate/ReleaseOldResources, does: [] }
  - name: deletion does not skip the checks
    facts: { instance.deletion_requested: true }
    health: { dpu0_agent: {}, dpu1_agent: {} }
    dpu1: { observed_network_version: V5-T50 }
    expect: { wait: "", gate: managed_host_config_synced }
  - name: an old instance version is waited for
    health: { dpu0_agent: {}, dpu1_agent: {} }
    dpu1: { observed_instance_version: V2-T20 }
    expect: { wait: "", gate: instance_config_synced }
  - name: a blocking alert is an error
    health:
      dpu0_agent: {}
      dpu1_agent: { alerts: [{ id: BgpStats, message: x, classifications: [PreventHostStateChanges] }] }
    expect: { error: prevent host state changes, gate: no_blocking_health }
  - name: p0 down does not stop a live update
    health:
      dpu0_agent: { alerts: [{ id: BgpPeeringTor, target: p0_if, message: x, classifications: [PreventAllocations] }] }
      dpu1_agent: {}
    expect: { go: Assigned/NetworkConfigUpdate/ReleaseOldResources }
  - name: without DPUs nothing is checked
    dpus: 0
    expect: { go: Assigned/NetworkConfigUpdate/ReleaseOldResources }

  - name: a DPU that lost its interfaces and has not reported holds the release
    facts: { state.path: Assigned/NetworkConfigUpdate/ReleaseOldResources }
    health: { dpu0_agent: {}, dpu1_agent: {} }
    dpu1: { required_by_instance: false }
    expect: { wait: "", gate: instance_config_synced, explained_by: [dpu1] }
  - name: a vanished observation proves nothing without the managed-host version
    facts: { state.path: Assigned/NetworkConfigUpdate/ReleaseOldResources }
    health: { dpu0_agent: {}, dpu1_agent: {} }
    dpu1:
      required_by_instance: false
      instance_observed: false
      observed_instance_version: null
      observed_network_version: V5-T50
    expect: { wait: "", gate: managed_host_config_synced, explained_by: [dpu1] }
  - name: blocking health at the second look is an error
    facts: { state.path: Assigned/NetworkConfigUpdate/ReleaseOldResources }
    health: { dpu0_agent: {} }
    expect: { error: "", gate: no_blocking_health }
  - name: the second look is good
    facts: { state.path: Assigned/NetworkConfigUpdate/ReleaseOldResources }
    health: { dpu0_agent: {}, dpu1_agent: {} }
    expect: { go: Assigned/Ready, does: [network.release_old_resources] }
  - name: without DPUs old resources are released at once
    dpus: 0
    facts: { state.path: Assigned/NetworkConfigUpdate/ReleaseOldResources }
    expect: { go: Assigned/Ready, does: [network.release_old_resources] }

  - name: the error of an abandoned version does not count, however old the update is
    facts: { instance.deletion_requested: true, state.elapsed: 7200, requests.retry: true }
    dpu1: { observed_network_version: V5-T50, config_error: Invalid config }
    expect: { wait: "", gate: managed_host_config_synced, does: [] }
  - name: nor does a release bypass an alert
    facts: { instance.deletion_requested: true, state.elapsed: 7200 }
    health:
      dpu0_agent: {}
      dpu1_agent: {}
      host:operator: { alerts: [{ id: Maintenance, message: x, classifications: [PreventHostStateChanges] }] }
    expect: { error: "", gate: no_blocking_health }
  - name: a DPU that refuses the version of the release, too, raises an alert
    facts: { instance.deletion_requested: true }
    dpu1: { observed_network_version: V5-T50, config_refused: true }
    expect: { wait: alert is recorded, does: [health.put_report] }
  - name: no time ends that wait
    facts: { instance.deletion_requested: true, state.elapsed: 864000 }
    health: { host:release: { alerts: [{ id: ReleaseHeldUp, message: x }] } }
    dpu1: { observed_network_version: V5-T50, config_refused: true }
    expect: { error: retry }
  - name: an operator does, and nothing is released yet
    facts: { instance.deletion_requested: true, requests.retry: true }
    dpu1: { observed_network_version: V5-T50, config_refused: true }
    expect: { go: Assigned/HostPlatformConfiguration/FactoryResetBmc, does: [db.clear_request, health.remove_report] }
  - name: the same at the second look
    facts:
      state.path: Assigned/NetworkConfigUpdate/ReleaseOldResources
      instance.deletion_requested: true
      requests.retry: true
    dpu1: { observed_network_version: V5-T50, config_refused: true }
    expect: { go: Assigned/HostPlatformConfiguration/FactoryResetBmc }
  - name: the alert goes when the DPU has accepted after all
    facts: { instance.deletion_requested: true }
    health: { host:release: { alerts: [{ id: ReleaseHeldUp, message: x }] } }
    expect: { wait: alert is removed, does: [health.remove_report] }
  - name: an instance that stays waits for its tenant to change it
    dpu1: { observed_network_version: V5-T50, config_refused: true }
    expect: { wait: "", gate: managed_host_config_synced }
