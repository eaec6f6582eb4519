# The readiness gates as one complete table, written by hand from NICo's documents, not from the rules.
# gates.rs tries every combination of the columns' values: exactly one row has to match, and the pack has to agree.
# A cell is `*`, or values and SETS joined by commas. Columns, sets and outcomes are defined below the table.
rows:
  # Managed Host State Diagrams, "Network Readiness Gates": observations, then aggregate health, then the PXE signal.
  # state   dpus    versions             host_report                 dpu_report bypass        outcome
  - config  SOME    HOST_OLD             *                           *          none          wait_host_version
  - config  SOME    INSTANCE_OLD         *                           *          none          wait_instance_version
  # "WaitingForRebootToReady repeats the aggregate health and primary p0 checks", but not those of the observations.
  # A host Replace report takes precedence; without one, the primary DPU's Replace report does over its Merge reports.
  - config  SOME    CURRENT              HOST_BLOCKS                 *          none          wait_health
  - config  SOME    CURRENT              replace_p0                  *          none          wait_p0
  - config  SOME    CURRENT              replace_empty               *          none          go
  - config  SOME    CURRENT              none,merge_p0               BLOCKS     none          wait_health
  - config  PRIMARY CURRENT              none,merge_p0               P0         none          wait_p0
  - config  OTHER   CURRENT              none,merge_p0               P0         none          go
  - config  SOME    CURRENT              none,merge_p0               FINE       none          go
  - reboot  SOME    *                    HOST_BLOCKS                 *          none          wait_health
  - reboot  SOME    *                    replace_p0                  *          none          wait_p0
  - reboot  SOME    *                    replace_empty               *          none          go
  - reboot  SOME    *                    none,merge_p0               BLOCKS     none          wait_health
  - reboot  PRIMARY *                    none,merge_p0               P0         none          wait_p0
  - reboot  OTHER   *                    none,merge_p0               P0         none          go
  - reboot  SOME    *                    none,merge_p0               FINE       none          go
  # "A host without associated DPUs skips both the DPU observation and aggregate health checks in this state", but "a
  # host Replace report can supply the matching signal".
  - config  zero    *                    replace_p0                  *          none          wait_p0
  - config  zero    *                    none,merge_p0,replace_empty *          none          go
  - config  zero    *                    HOST_BLOCKS                 *          none          go
  # "Hosts without managed DPUs skip this PXE signal check, including one supplied by a host Replace report, but still
  # receive the aggregate health check."
  - reboot  zero    *                    HOST_BLOCKS                 *          none          wait_health
  - reboot  zero    *                    none,merge_p0,HOST_HIDES    *          none          go
  # "The following requests bypass these initial provisioning readiness checks": deletion, and custom iPXE.
  - config  *       *                    *                           *          deletion      go
  # On purpose, custom iPXE still waits for the DPUs' versions, or a tenant's script could run on the admin network.
  - config  SOME    HOST_OLD             *                           *          ipxe          wait_host_version
  - config  SOME    INSTANCE_OLD         *                           *          ipxe          wait_instance_version
  - config  SOME    CURRENT              *                           *          ipxe          go
  - config  zero    *                    *                           *          ipxe          go
  - reboot  *       *                    *                           *          deletion,ipxe go

  # Managed Host State Diagrams, "Live Network Update Resource Release": three checks in order, made twice, with no PXE
  # gate and no bypass. "Missing or stale acknowledgements cause a wait. Blocking health causes a handler error."
  # state   dpus    versions             host_report                 dpu_report bypass        outcome
  - UPDATE  SOME    HOST_OLD             *                           *          *             wait_host_version
  - UPDATE  SOME    INSTANCE_OLD         *                           *          *             wait_instance_version
  - UPDATE  SOME    CURRENT              HOST_BLOCKS                 *          *             error_health
  - UPDATE  SOME    CURRENT              HOST_HIDES                  *          *             go
  - UPDATE  SOME    CURRENT              none,merge_p0               BLOCKS     *             error_health
  - UPDATE  SOME    CURRENT              none,merge_p0               FINE,P0    *             go
  # "A host without associated DPUs skips these acknowledgement and aggregate health checks."
  - UPDATE  zero    *                    *                           *          *             go

  # DPU Configuration, "Configuration Versioning": an instance is Terminating until the "expected ManagedHost network
  # config is applied" and the DPU is healthy. That blocking health is an error, also without DPUs, is not said there:
  # it is what NICo does.
  # state   dpus    versions             host_report                 dpu_report bypass        outcome
  - release SOME    HOST_OLD             *                           *          *             wait_host_version
  - release SOME    CURRENT,INSTANCE_OLD HOST_BLOCKS                 *          *             error_health
  - release SOME    CURRENT,INSTANCE_OLD HOST_HIDES                  *          *             go
  - release SOME    CURRENT,INSTANCE_OLD none,merge_p0               BLOCKS     *             error_health
  - release SOME    CURRENT,INSTANCE_OLD none,merge_p0               FINE,P0    *             go
  - release zero    *                    HOST_BLOCKS                 *          *             error_health
  - release zero    *                    none,merge_p0,HOST_HIDES    *          *             go

sets:
  UPDATE: [synced, release_old]
  SOME: [one_primary, one_other, two_primary, two_other]
  PRIMARY: [one_primary, two_primary]
  OTHER: [one_other, two_other]
  CURRENT: [current, removed]
  HOST_OLD: [host_stale, unreported, removal_failed]
  INSTANCE_OLD: [instance_stale, instance_missing, removal_pending]
  HOST_BLOCKS: [merge_block, replace_block]
  HOST_HIDES: [replace_empty, replace_p0]
  FINE: [healthy, p1, other_probe, replace_empty]
  P0: [p0, merge_p0, replace_p0]
  BLOCKS: [missing, block, both_down, replace_block]

# `go` leads to the state's `next`. The others give the closed gate and a part of the reason.
outcomes:
  wait_host_version: { wait: managed-host network, gate: managed_host_config_synced }
  wait_instance_version: { wait: instance, gate: instance_config_synced }
  wait_health: { wait: prevent host state changes, gate: no_blocking_health }
  wait_p0: { wait: primary DPU p0 BGP session, gate: primary_p0_ready }
  error_health: { error: prevent host state changes, gate: no_blocking_health }

state:
  config: { path: Assigned/WaitingForNetworkConfig, next: Assigned/WaitingForRebootToReady }
  reboot: { path: Assigned/WaitingForRebootToReady, next: Assigned/Ready }
  synced:
    path: Assigned/NetworkConfigUpdate/WaitingForConfigSynced
    next: Assigned/NetworkConfigUpdate/ReleaseOldResources
  release_old: { path: Assigned/NetworkConfigUpdate/ReleaseOldResources, next: Assigned/Ready }
  release: { path: Assigned/WaitingForNetworkReconfig, next: WaitingForCleanup/Init }

# For each DPU, whether it is the primary one. `versions` and `dpu_report` are those of the last DPU; one before it is
# current and healthy.
dpus:
  zero: []
  one_primary: [true]
  one_other: [false]
  two_primary: [false, true]
  two_other: [true, false]

versions:
  current: {}
  host_stale: { observed_network_version: V4-T40 }
  unreported: { observed_network_version: null, instance_observed: false, observed_instance_version: null }
  instance_stale: { observed_instance_version: V1-T10 }
  instance_missing: { instance_observed: false, observed_instance_version: null }
  # "A DPU that loses all tenant interfaces still belongs to the host topology."
  removed: { required_by_instance: false, instance_observed: false, observed_instance_version: null }
  removal_pending: { required_by_instance: false }
  removal_failed:
    required_by_instance: false
    instance_observed: false
    observed_instance_version: null
    observed_network_version: null

host_report:
  none: {}
  merge_p0:
    merges:
      operator: &p0
        alerts: [{ id: BgpPeeringTor, target: p0_if, message: down, classifications: [PreventAllocations] }]
  merge_block:
    merges:
      operator: &block
        alerts: [{ id: PostConfigCheckWait, message: checking, classifications: [PreventHostStateChanges] }]
  replace_empty: { replace: {} }
  replace_p0:
    # The PXE gate "does not inspect the alert target".
    replace: &signal
      alerts: [{ id: BgpPeeringTor, target: p1_if, message: down, classifications: [PreventAllocations] }]
  replace_block: { replace: *block }

dpu_report:
  healthy: { agent: {} }
  missing: {} # counts as a heartbeat timeout
  p0: { agent: *p0 }
  p1: { agent: { alerts: [{ id: BgpPeeringTor, target: p1_if, message: down }] } }
  other_probe: { agent: { alerts: [{ id: BgpStats, message: x, classifications: [PreventAllocations] }] } }
  block: { agent: *block }
  both_down:
    agent: &both_down
      alerts: [{ id: BgpPeeringTor, message: down, classifications: [PreventAllocations, PreventHostStateChanges] }]
  merge_p0: { agent: {}, merges: { operator: *p0 } }
  replace_empty: { agent: *both_down, merges: { operator: *both_down }, replace: {} }
  replace_p0: { agent: {}, replace: *signal }
  replace_block: { agent: {}, replace: *block }

bypass:
  none: {}
  deletion: { instance.deletion_requested: true }
  ipxe: { instance.custom_ipxe_requested: true }

# Facts of every host and every DPU: nothing outside the table holds the host back.
base:
  site.attestation: false
  site.bom_validation: false
  site.dpf: false
  site.hardware_health: disabled
  site.infiniband: false
  site.nvlink: false
  site.spdm: false
  site.supernics: false
  bmc.bios_setup: "yes"
  bmc.boot_order_set: "yes"
  bmc.lockdown: enabled
  host.bios_password_set: true
  instance.present: true
  instance.network_version: V2-T20
dpu:
  bios_setup: "yes"
  desired_network_version: V5-T50
  observed_network_version: V5-T50
  required_by_instance: true
  instance_observed: true
  observed_instance_version: V2-T20
  observation_age: 10
