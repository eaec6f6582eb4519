# Hosts that are off, and the start of a host before its DPU.
base:
  host.use_admin_network: true
cases:
  - name: a host that has started before its DPU is restarted
    facts: { state.path: WaitingForCleanup/HostCleanup, host.cleaning_runs: true, tenancy.former_system_may_run: true, bmc.power_request_age: 300 }
    expect: { wait: started before its DPU, does: [redfish.force_restart] }
  - name: but not before the DPU has had time to go down
    facts: { state.path: WaitingForCleanup/HostCleanup, host.cleaning_runs: true, tenancy.former_system_may_run: true, bmc.power_request_age: 299 }
    expect: { wait: to clean the host, does: [] }
  - name: a host that has failed by a power operation goes back to Ready by the next
    facts: { state.path: Failed, requests.maintenance: true, requests.maintenance_operation: power_cycle, requests.maintenance_since_state_change: true }
    expect: { go: Maintenance }
  - name: an update waits for the start of a host that has shut itself down
    facts:
      state.path: Assigned/Ready
      instance.present: true
      host.went_off: true
      bmc.power: "off"
      requests.host_reprovision: true
      requests.host_reprovision_approved: true
    expect: { wait: The host is off, does: [] }
  - name: an update that has begun turns the host on
    facts:
      state.path: Assigned/HostPlatformConfiguration/CheckHostConfig
      instance.present: true
      bmc.last_power_request: "off"
      bmc.power: "off"
      bmc.power_request_age: 120
    expect: { wait: needs power, does: [redfish.power_on] }
  - name: a change of the network does not
    facts:
      state.path: Assigned/NetworkConfigUpdate/WaitingForConfigSynced
      instance.present: true
      host.went_off: true
      bmc.power: "off"
    expect: { wait: waits for its start, does: [] }
  - name: unless the instance is deleted
    facts:
      state.path: Assigned/NetworkConfigUpdate/WaitingForConfigSynced
      instance.present: true
      instance.deletion_requested: true
      host.went_off: true
      bmc.power: "off"
    expect: { wait: needs power, does: [redfish.power_on] }
  - name: an instance waits until the parts of a host have been read after its power-on
    facts: { state.path: Ready, instance.present: true, site.hardware_health: enabled, sensors.unread_boot_age: 10 }
    expect: { wait: parts to be read, does: [] }
  - name: work on a free host that is off turns it on
    facts: { state.path: Ready, requests.machine_validation: true, host.went_off: true, bmc.power: "off" }
    expect: { wait: needs power, does: [redfish.power_on] }
  - name: unless it leaks
    facts:
      state.path: Ready
      requests.machine_validation: true
      host.went_off: true
      bmc.power: "off"
      site.sensors: true
      sensors.leaks: [leak_detector ColdPlate]
    expect: { wait: coolant leak, does: [] }
