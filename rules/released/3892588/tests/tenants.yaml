# What tenants see of an instance.
dpus: 1
base: { instance.present: true, instance.phone_home_seen: true }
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
  - name: an instance that is still to call home is provisioned
    facts: { state.path: Assigned/Ready, instance.phone_home_seen: false }
    expect: { tenant_sees: Provisioning }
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
  - name: an instance whose DPUs are installed anew is updated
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
    facts: { state.path: HostInit/Discovered }
    expect: { tenant_sees: Invalid }
