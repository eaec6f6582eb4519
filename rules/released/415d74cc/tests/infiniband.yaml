# InfiniBand with `fabric-agent`: hosts wait for what it reads, and get no work orders.
base:
  site.attestation: false
  site.bom_validation: false
  site.dpf: false
  site.fabric_agent: true
  site.infiniband: true
  site.nvlink: false
  site.spdm: false
  site.supernics: false
  instance.present: true
cases:
  - name: nobody is asked to attach the host
    facts: { state.path: Assigned/WaitingForNetworkSegmentToBeReady }
    expect: { go: Assigned/WaitingForNetworkConfig, does: [network.use_tenant] }
  - name: a port is not in its partition yet
    facts: { state.path: Assigned/WaitingForNetworkConfig, infiniband.pending: [a] }
    expect: { wait: InfiniBand, gate: fabrics_synced }
  - name: a port has another key
    facts: { state.path: Assigned/WaitingForNetworkConfig, infiniband.surplus: [a] }
    expect: { wait: InfiniBand, gate: fabrics_synced }
  - name: the fabric shows what is wanted
    facts: { state.path: Assigned/WaitingForNetworkConfig }
    expect: { go: Assigned/WaitingForRebootToReady }
  - name: a release waits for the ports to leave
    facts: { state.path: Assigned/WaitingForNetworkReconfig, state.elapsed: 10, infiniband.surplus: [a] }
    expect: { wait: InfiniBand, gate: infiniband_detached }
  - name: but not for ever
    facts: { state.path: Assigned/WaitingForNetworkReconfig, state.elapsed: 120, infiniband.surplus: [a] }
    expect: { go: WaitingForCleanup/Init }
  - name: nor for a port that is down
    facts: { state.path: Assigned/WaitingForNetworkReconfig, state.elapsed: 10, infiniband.surplus: [a], infiniband.down: [a] }
    expect: { go: WaitingForCleanup/Init }
  - name: nor for a fabric that cannot be read
    facts: { state.path: Assigned/WaitingForNetworkReconfig, state.elapsed: 10, infiniband.surplus: [a], infiniband.fault: away }
    expect: { go: WaitingForCleanup/Init }
