# Restarts that help along a host which waits for a report. HostInit/Discovered stands for all that do.
dpus: 0
base: { state.path: HostInit/Discovered }
cases:
  - name: the first comes after five minutes
    facts: { state.elapsed: 299 }
    expect: { wait: report its boot, does: [] }
  - name: here it is
    facts: { state.elapsed: 300 }
    expect: { wait: Restarting the host, does: [redfish.force_restart], counters: { recovery_reboots: 1 } }
  - name: a restart before this state reaches into it
    facts: { state.elapsed: 300, bmc.power_request_age: 301 }
    expect: { wait: report its boot, does: [] }
  - name: a restart long before this state does not
    facts: { state.elapsed: 300, bmc.power_request_age: 5700 }
    expect: { wait: Restarting the host, does: [redfish.force_restart] }
  - name: the next comes a retry time after the last
    facts: { state.elapsed: 6000, bmc.power_request_age: 5399, state.counters: { recovery_reboots: 1 } }
    expect: { wait: report its boot, does: [] }
  - name: here is the next
    facts: { state.elapsed: 6000, bmc.power_request_age: 5400, state.counters: { recovery_reboots: 1 } }
    expect: { wait: Restarting the host, does: [redfish.force_restart], counters: { recovery_reboots: 2 } }
  - name: every fourth takes the power away
    facts: { state.elapsed: 30000, bmc.power_request_age: 5400, state.counters: { recovery_reboots: 4 } }
    expect: { wait: Powering the host off, does: [redfish.power_off], counters: { recovery_reboots: 5 } }
  - name: from a Lenovo host AC power
    facts:
      state.elapsed: 30000
      bmc.power_request_age: 5400
      state.counters: { recovery_reboots: 8 }
      bmc.vendor: lenovo
    expect: { wait: AC power, does: [redfish.ac_power_cycle], counters: { recovery_reboots: 9 } }
  - name: power drains
    facts: { bmc.last_power_request: "off", bmc.power: "off", bmc.power_request_age: 119, state.elapsed: 30000 }
    expect: { wait: drain, does: [] }
  - name: power comes back
    facts:
      state.elapsed: 30000
      bmc.last_power_request: "off"
      bmc.power: "off"
      bmc.power_is_fresh: true
      bmc.power_request_age: 120
    expect: { wait: Powering the host on, does: [redfish.power_on] }
  - name: that the host is off was read before it was asked to turn off
    facts:
      state.elapsed: 30000
      bmc.last_power_request: "off"
      bmc.power: "off"
      bmc.power_is_fresh: false
      bmc.power_request_age: 120
    expect: { wait: again, does: [redfish.power_off] }
  - name: a host that did not turn off
    facts: { bmc.last_power_request: "off", bmc.power: "on", bmc.power_request_age: 120, state.elapsed: 30000 }
    expect: { wait: did not turn off, does: [redfish.power_off] }
  - name: an alert stops recovery by restarts
    facts: { state.elapsed: 300 }
    health:
      host:operator:
        alerts:
          - { id: BgpStats, message: hands off, classifications: [StopRebootForAutomaticRecoveryFromStateMachine] }
    expect: { wait: report its boot, does: [] }
  - name: fifteen restarts are enough
    facts: { state.elapsed: 90000, bmc.power_request_age: 5400, state.counters: { recovery_reboots: 15 } }
    expect: { error: manual intervention }
  - name: the counter is of this state alone
    facts: { host.rebooted_since_state_change: true, state.counters: { recovery_reboots: 15 } }
    expect: { go: Ready, counters: {} }
