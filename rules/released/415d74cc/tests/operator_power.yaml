# An operator's power operation in a state that has no arm of its own for it, and the start of a host before its DPU.
base:
  host.use_admin_network: true
  state.path: HostInit/WaitingForDiscovery
  requests.maintenance: true
  requests.maintenance_immediate: true
cases:
  - name: a power cycle
    facts: { requests.maintenance_operation: power_cycle }
    expect: { wait: Power-cycling, does: [redfish.ac_power_cycle, db.clear_request] }
  - name: a reset of the BMC
    facts: { requests.maintenance_operation: bmc_reset }
    expect: { wait: Resetting the BMC, does: [redfish.bmc_reset, db.clear_request] }
  - name: a power-off is remembered
    facts: { requests.maintenance_operation: power_off }
    expect: { wait: Turning the host off, does: [redfish.power_off, db.clear_request], counters: { operator_power_offs: 1 } }
  - name: a power-on ends that
    facts: { requests.maintenance_operation: power_on, state.counters: { operator_power_offs: 1 } }
    expect: { wait: Turning the host on, does: [redfish.power_on, db.clear_request], counters: {} }
  - name: no recovery turns on what an operator has turned off
    facts: { state.counters: { operator_power_offs: 1 }, bmc.last_power_request: "off", bmc.power: "off", bmc.power_request_age: 9000 }
    expect: { wait: An operator has turned the host off, does: [] }
  - name: a host that was turned on by hand goes on
    facts: { state.counters: { operator_power_offs: 1 }, bmc.last_power_request: "off", bmc.power: "on", bmc.power_request_age: 9000, bmc.power_is_fresh: true }
    expect: { wait: by hand, does: [redfish.power_on], counters: {} }
  - name: a request that is not immediate waits for Ready
    facts: { requests.maintenance_operation: power_cycle, requests.maintenance_immediate: false }
    expect: { wait: to report the host, does: [] }
  - name: a tenant's host needs an approval
    facts: { requests.maintenance_operation: power_cycle, instance.present: true, host.use_admin_network: false }
    expect: { wait: to report the host, does: [] }
  - name: an approved operation on a tenant's host that has failed
    facts:
      state.path: Assigned/Failed
      host.use_admin_network: false
      instance.present: true
      requests.maintenance_operation: power_cycle
      requests.maintenance_approved: true
    expect: { wait: Power-cycling, does: [redfish.ac_power_cycle, db.clear_request] }
  - name: firmware that is written is not interrupted
    facts: { state.path: HostReprovision/WaitingForFirmwareUpgrade, firmware.task: running, requests.maintenance_operation: bmc_reset }
    expect: { wait: update task, does: [] }
  - name: unless the operator risks the damage
    facts:
      state.path: HostReprovision/WaitingForFirmwareUpgrade
      requests.maintenance_operation: power_off
      requests.maintenance_risks_damage: true
    expect: { wait: Turning the host off, does: [redfish.power_off, db.clear_request] }
  - name: a host that has started before its DPU is restarted
    facts: { state.path: WaitingForCleanup/HostCleanup, host.cleaning_runs: true, tenancy.former_system_may_run: true, bmc.power_request_age: 300 }
    expect: { wait: started before its DPU, does: [redfish.force_restart] }
  - name: but not before the DPU has had time to go down
    facts: { state.path: WaitingForCleanup/HostCleanup, host.cleaning_runs: true, tenancy.former_system_may_run: true, bmc.power_request_age: 299 }
    expect: { wait: to clean the host, does: [] }
  - name: a release does not turn on a host that leaks
    facts:
      state.path: Assigned/Ready
      instance.present: true
      instance.deletion_requested: true
      bmc.last_power_request: "off"
      sensors.leaks: [leak_detector Tray]
    expect: { wait: has a coolant leak, does: [] }
  - name: unless an operator asks for that
    facts:
      state.path: Assigned/Ready
      instance.present: true
      instance.deletion_requested: true
      bmc.last_power_request: "off"
      sensors.leaks: [leak_detector Tray]
      requests.maintenance_approved: true
      requests.maintenance_operation: power_on
    expect: { go: Assigned/HostPlatformConfiguration/FactoryResetBmc }
  - name: nor does an update of a free host
    facts:
      state.path: Ready
      requests.maintenance: false
      requests.host_reprovision: true
      bmc.last_power_request: "off"
      sensors.leaks: [leak_detector Tray]
    expect: { wait: has a coolant leak, does: [] }
  - name: a host that has failed by a power operation goes back to Ready by the next
    facts: { state.path: Failed, requests.maintenance_operation: power_cycle, requests.maintenance_since_state_change: true }
    expect: { go: Maintenance }
