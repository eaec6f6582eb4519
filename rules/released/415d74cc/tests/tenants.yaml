# What tenants see of an instance.
dpus: 1
base:
  instance.present: true
  instance.phone_home_seen: true
  site.attestation: false
  site.bom_validation: false
  site.dpf: false
  site.hardware_health: disabled
  site.infiniband: false
  site.nvlink: false
  site.spdm: false
  site.supernics: false
cases:
  - name: an instance on a host that has not left its pool is provisioned
    facts: { state.path: Ready }
    expect: { tenant_sees: Provisioning }
  - name: an instance whose network is configured is provisioned
    facts: { state.path: Assigned/WaitingForNetworkConfig }
    expect: { tenant_sees: Provisioning }
  - name: an instance whose host restarts into it is provisioned
    facts: { state.path: Assigned/WaitingForRebootToReady }
    expect: { tenant_sees: Provisioning }
  - name: an instance whose SuperNICs change networks is provisioned
    facts: { state.path: Assigned/DpaProvisioning }
    expect: { tenant_sees: Provisioning }
  - name: an instance on a host at rest is ready
    facts: { state.path: Assigned/Ready }
    expect: { tenant_sees: Ready }
  - name: an instance whose host is to be maintained stays ready
    facts: { state.path: Assigned/Ready }
    health: { host:host-update: { alerts: [{ id: Maintenance, message: x }] } }
    expect: { tenant_sees: Ready }
  - name: an instance that is being installed is provisioned
    facts: { state.path: Assigned/Ready, instance.installing: true }
    expect: { tenant_sees: Provisioning }
  - name: an instance whose installation has failed has failed
    facts: { state.path: Assigned/Ready, instance.install_failed: true, instance.phone_home_seen: false }
    expect: { tenant_sees: Failed }
  - name: an instance that is about to be restarted is configured
    facts: { state.path: Assigned/Ready, instance.reboot_requested: true }
    expect: { tenant_sees: Configuring }
  - name: an instance that is still to call home is provisioned
    facts: { state.path: Assigned/Ready, instance.phone_home_seen: false }
    expect: { tenant_sees: Provisioning }
  - name: an instance whose host a repair service was asked for is repaired
    facts: { state.path: Assigned/Ready }
    health: { host:repair-request: { alerts: [{ id: RequestRepair, message: x }] } }
    expect: { tenant_sees: Repairing }
  - name: an instance that is repaired while it runs is repaired
    facts: { state.path: Assigned/Ready }
    health: { host:request-online-repair: { alerts: [{ id: RequestOnlineRepair, message: x }] } }
    expect: { tenant_sees: Repairing }
  - name: an instance that fails while it is repaired has failed
    facts: { state.path: Assigned/Failed }
    health: { host:request-online-repair: { alerts: [{ id: RequestOnlineRepair, message: x }] } }
    expect: { tenant_sees: Failed }
  - name: an instance whose network is changed is configured
    facts: { state.path: Assigned/NetworkConfigUpdate/WaitingForConfigSynced }
    expect: { tenant_sees: Configuring }
  - name: an instance whose host's platform is put in order is configured
    facts: { state.path: Assigned/HostPlatformConfiguration/LockHost }
    expect: { tenant_sees: Configuring }
  - name: an instance whose DPUs restart is configured
    facts: { state.path: Assigned/WaitingForDpusToUp }
    expect: { tenant_sees: Configuring }
  - name: an instance whose host runs the discovery image is updated
    facts: { state.path: Assigned/BootingWithDiscoveryImage }
    expect: { tenant_sees: Updating }
  - name: an instance whose host gets firmware is updated
    facts: { state.path: HostReprovision/CheckingFirmware }
    expect: { tenant_sees: Updating }
  - name: an instance whose DPUs are installed again is updated
    dpu0: { state: DPUReprovision/WaitingForNetworkInstall }
    facts: { state.path: DPUReprovision/WaitingForNetworkInstall }
    expect: { tenant_sees: Updating }
  - name: an instance whose host leaves its network is given back
    facts: { state.path: Assigned/SwitchToAdminNetwork }
    expect: { tenant_sees: Terminating }
  - name: an instance on a host that is force-deleted is given back
    facts: { state.path: ForceDeletion }
    expect: { tenant_sees: Terminating }
  - name: an instance on a host that failed has failed
    facts: { state.path: Assigned/Failed }
    expect: { tenant_sees: Failed }
  - name: an instance that is given up is given back wherever its host is
    facts: { state.path: Assigned/Failed, instance.deletion_requested: true, instance.phone_home_seen: false }
    expect: { tenant_sees: Terminating }
  - name: an instance on a host that is still being set up is where none should be
    facts: { state.path: HostInit/WaitingForDiscovery }
    expect: { tenant_sees: Invalid }
  - name: an instance whose host comes back from a cleaning is provisioned
    facts: { state.path: HostInit/Discovered }
    expect: { tenant_sees: Provisioning }
  - name: an instance whose host is attested is provisioned
    facts: { state.path: PreAssignedMeasuring }
    expect: { tenant_sees: Provisioning }
  - name: an instance whose host begins its assignment is provisioned
    facts: { state.path: StartAssignmentCycle }
    expect: { tenant_sees: Provisioning }
  - name: an instance whose host failed its attestation has failed
    facts: { state.path: Failed }
    expect: { tenant_sees: Failed }
  - name: an instance whose host has to end other work first is provisioned
    facts: { state.path: RotatingBmc }
    expect: { tenant_sees: Provisioning }
  - name: an instance whose host leaks stays ready
    facts: { state.path: Assigned/Ready, sensors.leaks: [leak_detector ColdPlate] }
    expect: { tenant_sees: Ready }
  - name: an instance whose rack leaks stays ready
    facts: { state.path: Assigned/Ready, sensors.leaking_in_rack: 2 }
    expect: { tenant_sees: Ready }
  - name: an instance whose host has lost a part stays ready
    facts: { state.path: Assigned/Ready, hardware.missing_parts: [1 GPU] }
    expect: { tenant_sees: Ready }
