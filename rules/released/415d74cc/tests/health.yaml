# Hardware health monitors: what their reports mean, and that one that is silent is an alert where they count.
base:
  host.bios_password_set: true
  state.path: Assigned/WaitingForRebootToReady
  bmc.bios_setup: "yes"
  bmc.boot_order_set: "yes"
  bmc.lockdown: enabled
  site.attestation: false
  site.bom_validation: false
  site.dpf: false
  site.infiniband: false
  site.nvlink: false
  site.spdm: false
  site.supernics: false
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
  - name: no tenant gets a host until the site says whether monitors count
    facts: { state.path: Ready, instance.present: true }
    expect: { wait: "`site.hardware_health` from the site's configuration" }
  - name: a site that reads sensors itself needs no monitor
    facts: { site.hardware_health: enabled, site.sensors: true }
    expect: { go: Assigned/Ready }
  - name: a fault of a part holds up no step
    facts: { site.sensors: true, sensors.leaks: [leak_detector ColdPlate], sensors.critical: [drive Bay1] }
    expect: { go: Assigned/Ready }
