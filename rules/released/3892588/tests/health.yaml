# Hardware health monitors: what their reports mean, and that one that is silent is an alert where they count.
base: { state.path: Assigned/WaitingForRebootToReady }
cases:
  - name: no monitor is expected
    expect: { go: Assigned/Ready }
  - name: monitors count, and none has reported
    facts: { site.hardware_health: enabled }
    expect: { wait: alerts that prevent host state changes, gate: no_blocking_health }
  - name: monitors count, and all is well
    facts: { site.hardware_health: enabled }
    health: { "host:hardware-health.fans": {} }
    expect: { go: Assigned/Ready }
  - name: monitors count, and one has found a fault
    facts: { site.hardware_health: enabled }
    health:
      "host:hardware-health.fans":
        alerts: [{ id: Fan, message: x, classifications: [PreventHostStateChanges] }]
    expect: { wait: alerts that prevent host state changes }
  - name: monitors are only looked at, and none has reported
    facts: { site.hardware_health: monitor_only }
    expect: { go: Assigned/Ready }
  - name: monitors are only looked at, and one has found a fault
    facts: { site.hardware_health: monitor_only }
    health:
      "host:hardware-health.fans":
        alerts: [{ id: Fan, message: x, classifications: [PreventHostStateChanges] }]
    expect: { go: Assigned/Ready }
