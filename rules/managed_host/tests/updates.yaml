# Automatic updates.
dpus: 1
base:
  state.path: Ready
  host.bios_password_set: true
  site.attestation: false
  site.dpf: false
  site.spdm: false
  site.hardware_health: disabled
  site.local_time: 3600
cases:
  - name: an outdated host waits for its turn
    facts: { updates.host_outdated: [uefi] }
    expect: { wait: Nothing is requested, does: [] }
  - name: then it requests its update
    facts: { updates.host_may_begin: true }
    expect: { wait: its update is requested, does: [{ name: db.request_update, args: { kind: host_reprovision } }] }
  - name: or that of its DPUs
    facts: { updates.dpus_may_begin: true }
    expect: { wait: their update is requested, does: [{ name: db.request_update, args: { kind: dpu_reprovision } }] }
  - name: a host that a tenant has just got requests none
    facts: { updates.host_may_begin: true, instance.present: true }
    expect: { go: Assigned/WaitingForNetworkSegmentToBeReady }
  - name: a queued request is taken back when the host may no longer begin
    facts: { updates.host_requested: true, requests.host_reprovision: true, requests.update_queued: true }
    expect: { wait: is put off, does: [db.clear_host_reprovision_request] }
  - name: so is one for its DPUs
    facts: { updates.dpus_requested: true }
    expect: { wait: is put off, does: [db.clear_dpu_reprovision_request] }
  - name: an operator's request is not
    facts: { requests.host_reprovision: true, requests.update_queued: true }
    expect: { wait: Waiting for an update slot, does: [] }
  - name: the first host with a BMC's file is restarted
    facts: { updates.unproven: true, updates.restart_due: true }
    expect: { wait: to prove its new firmware, does: [redfish.force_restart] }
  - name: unless it was switched off
    facts: { updates.unproven: true, updates.restart_due: true, bmc.last_power_request: "off" }
    expect: { wait: The host is off, does: [] }
  - name: a host that boots with new firmware is left alone
    facts: { updates.unproven: true, updates.awaits_boot: true, state.elapsed: 1199 }
    expect: { wait: Waiting for a boot with the new firmware, does: [] }
  - name: one that does not come up is restarted
    facts: &late { updates.unproven: true, updates.awaits_boot: true, state.elapsed: 1200 }
    expect: { wait: to prove its new firmware, does: [redfish.force_restart] }
  - name: so is one whose boot does not count
    facts: { <<: *late, host.rebooted_since_state_change: true }
    expect: { wait: to prove its new firmware, does: [redfish.force_restart] }
  - name: one that has come up is not
    facts: { updates.unproven: true, state.elapsed: 1200 }
    expect: { wait: Waiting for the proof of the new firmware, does: [] }
