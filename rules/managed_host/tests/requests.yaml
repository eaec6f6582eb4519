# Operators' requests for a tenant's host, and the report of a failed update.
base:
  state.path: Assigned/Ready
  instance.present: true
  instance.phone_home_seen: true
cases:
  - name: a power operation that is not approved waits for the release
    facts: { requests.maintenance: true, requests.maintenance_operation: power_off }
    expect: { wait: tenant owns, does: [] }
  - name: a host that was turned off says so
    facts: { bmc.last_power_request: "off", bmc.power: "off" }
    expect: { wait: The host is off, tenant_sees: Ready }
  - name: a network update waits for a host that is off
    facts: { bmc.last_power_request: "off", bmc.power: "off", instance.network_update_pending: true }
    expect: { wait: The host is off }
  - name: a network update goes on if the host was turned on by hand
    facts: { bmc.last_power_request: "off", bmc.power: "on", instance.network_update_pending: true, state.elapsed: 120 }
    expect: { go: Assigned/NetworkConfigUpdate/WaitingForNetworkSegmentToBeReady }
  - name: a release turns a host on whose DPUs have to acknowledge an update
    facts: { bmc.last_power_request: "off", instance.network_update_pending: true, instance.deletion_requested: true }
    expect: { go: Assigned/Ready, does: [redfish.power_on] }
  - name: an approved update waits for a slot
    facts: { requests.host_reprovision: true, requests.host_reprovision_approved: true, requests.update_queued: true }
    expect: { wait: max_concurrent_updates }
  - name: a failure is reported in WaitingForRackFirmwareUpgrade
    facts: { state.path: HostReprovision/WaitingForRackFirmwareUpgrade, firmware.failed_since_state_change: true }
    expect: { go: HostReprovision/FailedFirmwareUpgrade }
  - name: a failure is reported in WaitingForScoutUpgrade
    facts: { state.path: HostReprovision/WaitingForScoutUpgrade, firmware.failed_since_state_change: true }
    expect: { go: HostReprovision/FailedFirmwareUpgrade }
  - name: a failure is reported in WaitingForScript
    facts: { state.path: HostReprovision/WaitingForScript, firmware.failed_since_state_change: true }
    expect: { go: HostReprovision/FailedFirmwareUpgrade }
  - name: a failure is reported in WaitingForFirmwareUpgrade
    facts: { state.path: HostReprovision/WaitingForFirmwareUpgrade, firmware.failed_since_state_change: true }
    expect: { go: HostReprovision/FailedFirmwareUpgrade }
