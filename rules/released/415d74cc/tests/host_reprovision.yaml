# Host firmware.
dpus: 0
base:
  firmware.pre_update_reset: false
  firmware.power_drains_left: 0
  firmware.at_target: false
  firmware.more_files: false
  firmware.scout_upgrade_overdue: false
  firmware.method: redfish_upload
  site.attestation: false
  site.bom_validation: false
  site.dpf: false
  site.infiniband: false
  site.nvlink: false
  site.spdm: false
  site.supernics: false
  state.path: HostReprovision/CheckingFirmware
  state.notes: { entered_from: ready }
  requests.host_reprovision: true
  firmware.endpoint_explored: true
  firmware.catalog_entry_found: true
  firmware.component: uefi
  firmware.component_type: uefi
  firmware.file_available: true
  firmware.upload_slot_free: true
  bmc.vendor: hpe
cases:
  - name: the rack is at work
    facts: { firmware.rack_upgrade: running, state.path: HostReprovision/WaitingForRackFirmwareUpgrade }
    expect: { wait: rack }
  - name: the rack is done
    facts: { state.path: HostReprovision/WaitingForRackFirmwareUpgrade, firmware.rack_upgrade: ok }
    expect: { go: Ready, does: [db.clear_host_reprovision_request] }
  - name: the rack failed
    facts: { state.path: HostReprovision/WaitingForRackFirmwareUpgrade, firmware.rack_upgrade: failed }
    expect: { go: HostReprovision/FailedFirmwareUpgrade }

  - name: a BMC that was never explored is looked at later
    facts: { firmware.endpoint_explored: false }
    expect: { go: HostReprovision/CheckingFirmwareRepeat, notes: { entered_from: ready } }
  - name: everything is at its target
    facts: { firmware.component: "" }
    expect: { go: Ready, does: [db.clear_host_reprovision_request], notes: {} }
  - name: nothing is known of this model
    facts: { firmware.catalog_entry_found: false }
    expect: { go: Ready, does: [db.clear_host_reprovision_request] }
  - name: everything is at its target, for a tenant's host
    facts: { firmware.component: "", state.notes: { entered_from: assigned }, bmc.lockdown: enabled }
    expect:
      go: Assigned/Ready
      does: [redfish.enable_lockdown, redfish.force_restart, db.clear_host_reprovision_request]
  - name: everything is at its target, for a tenant's host that is never locked
    facts: { firmware.component: "", state.notes: { entered_from: assigned }, host.never_locked: true }
    expect: { go: Assigned/Ready, does: [redfish.force_restart, db.clear_host_reprovision_request] }
  - name: a host of an older release goes back to its tenant
    facts: { firmware.component: "", state.notes: {}, instance.present: true, bmc.lockdown: enabled }
    expect: { go: Assigned/Ready }
  - name: a host that was given to a tenant on its way back goes through provisioning
    facts: { firmware.component: "", instance.present: true }
    expect: { go: Ready }
  - name: a tenant's host whose lock the firmware has undone is locked and restarted
    facts:
      firmware.component: ""
      state.notes: { entered_from: assigned }
      bmc.lockdown: partial
    expect: { wait: Locking, does: [redfish.enable_lockdown, redfish.force_restart], counters: { locks: 1 } }
  - name: it does not go back before its BMC shows the lock
    facts:
      firmware.component: ""
      state.notes: { entered_from: assigned }
      bmc.lockdown: partial
      state.counters: { locks: 1 }
    expect: { wait: to confirm, does: [] }
  - name: a lock that does not show is set again
    facts:
      firmware.component: ""
      state.notes: { entered_from: assigned }
      bmc.lockdown: partial
      state.counters: { locks: 2 }
      state.actions: { redfish.force_restart: { status: done, at: 1749998200000000 } }
    expect: { wait: Locking, counters: { locks: 3 } }
  - name: one that never shows needs an operator
    facts:
      firmware.component: ""
      state.notes: { entered_from: assigned }
      bmc.lockdown: partial
      state.counters: { locks: 3 }
      state.actions: { redfish.force_restart: { status: done, at: 1749998200000000 } }
    expect: { error: does not keep its lock }
  - name: a Dell host is locked again
    facts: { firmware.component: "", bmc.vendor: dell, bmc.lockdown: disabled }
    expect: { wait: Locking, does: [redfish.enable_lockdown] }
  - name: a Dell host that is locked is done
    facts: { firmware.component: "", bmc.vendor: dell, bmc.lockdown: enabled }
    expect: { go: Ready }
  - name: a Dell host that is never locked is done
    facts: { firmware.component: "", bmc.vendor: dell, bmc.lockdown: disabled, host.never_locked: true }
    expect: { go: Ready }
  - name: a locked Supermicro host takes no firmware
    facts: { bmc.vendor: supermicro, bmc.lockdown: partial }
    expect: { wait: Unlocking, does: [redfish.disable_lockdown] }
  - name: a host whose file is missing stays locked
    facts: { bmc.vendor: supermicro, bmc.lockdown: enabled, firmware.file_available: false }
    expect: { wait: file }
  - name: an unlocked one does
    facts: { bmc.vendor: supermicro, bmc.lockdown: disabled }
    expect: { go: HostReprovision/WaitingForUpload }
  - name: a component that wants a reset first
    facts: { firmware.pre_update_reset: true }
    expect: { go: HostReprovision/InitialReset/Start }
  - name: a component by script
    facts: { firmware.method: script }
    expect: { go: HostReprovision/WaitingForScript, does: [script.start] }
  - name: a component by the discovery image
    facts: { firmware.method: scout }
    expect: { go: HostReprovision/WaitingForScoutUpgrade, does: [scout.start_upgrade] }
  - name: a component by hand
    facts: { firmware.method: manual }
    expect: { go: HostReprovision/WaitingForManualUpgrade, does: [] }
  - name: a component by upload
    expect: { go: HostReprovision/WaitingForUpload, does: [redfish.start_firmware_upload] }
  - name: the file is not there
    facts: { firmware.file_available: false }
    expect: { wait: file }
  - name: all slots are taken
    facts: { firmware.upload_slot_free: false }
    expect: { wait: slots }
  - name: another look needs a new exploration
    facts: { state.path: HostReprovision/CheckingFirmwareRepeat }
    expect: { wait: explored }
  - name: another look finds the next component
    facts:
      state.path: HostReprovision/CheckingFirmwareRepeat
      firmware.explored_since_state_change: true
      firmware.pre_update_reset: true
    expect: { go: HostReprovision/WaitingForUpload, does: [redfish.start_firmware_upload] }
  - name: another look finds nothing
    facts:
      state.path: HostReprovision/CheckingFirmwareRepeat
      firmware.explored_since_state_change: true
      firmware.component: ""
    expect: { go: Ready }

  - name: the reset before an update
    facts: { state.path: HostReprovision/InitialReset/Start }
    expect: { go: HostReprovision/InitialReset/BMCWasReset, does: [redfish.power_off, redfish.bmc_reset] }
  - name: the BMC is not back
    facts: { bmc.reachable: false, state.path: HostReprovision/InitialReset/BMCWasReset }
    expect: { wait: come back }
  - name: the BMC is back
    facts: { state.path: HostReprovision/InitialReset/BMCWasReset, bmc.reachable: true }
    expect: { go: HostReprovision/InitialReset/WaitBoot, does: [redfish.power_on] }
  - name: the host boots for twenty minutes
    facts: { state.path: HostReprovision/InitialReset/WaitBoot, bmc.power_request_age: 1199 }
    expect: { wait: boot }
  - name: and no longer
    facts: { state.path: HostReprovision/InitialReset/WaitBoot, bmc.power_request_age: 1200 }
    expect: { go: HostReprovision/CheckingFirmwareRepeat }

  - name: hands are waited for
    facts: { state.path: HostReprovision/WaitingForManualUpgrade }
    expect: { wait: by hand }
  - name: hands are done
    facts: { state.path: HostReprovision/WaitingForManualUpgrade, requests.manual_upgrade_done: true }
    expect:
      go: HostReprovision/CheckingFirmwareRepeat
      does: [{ name: db.clear_request, args: { kind: manual_upgrade_done } }]
  - name: the discovery image is at work
    facts: { state.path: HostReprovision/WaitingForScoutUpgrade, firmware.scout_upgrade: running }
    expect: { wait: discovery image }
  - name: the discovery image is done
    facts:
      state.path: HostReprovision/WaitingForScoutUpgrade
      firmware.scout_upgrade: ok
      firmware.scout_upgrade_overdue: true
    expect: { go: HostReprovision/ResetForNewFirmware }
  - name: the discovery image takes too long
    facts:
      state.path: HostReprovision/WaitingForScoutUpgrade
      firmware.scout_upgrade: running
      firmware.scout_upgrade_overdue: true
    expect: { go: HostReprovision/FailedFirmwareUpgrade }
  - name: the script is at work
    facts: { state.path: HostReprovision/WaitingForScript, firmware.script: running }
    expect: { wait: script }
  - name: the script failed
    facts: { state.path: HostReprovision/WaitingForScript, firmware.script: failed }
    expect: { go: HostReprovision/FailedFirmwareUpgrade }
  - name: the script is done
    facts: { state.path: HostReprovision/WaitingForScript, firmware.script: ok }
    expect: { go: HostReprovision/CheckingFirmwareRepeat }
  - name: a script of which nobody knows
    facts: { state.path: HostReprovision/WaitingForScript }
    expect: { wait: "`firmware.script` from the service for firmware" }
  - name: a script that has ended
    facts: { state.path: HostReprovision/WaitingForScript, firmware.script: ok }
    expect: { go: HostReprovision/CheckingFirmwareRepeat }

  - name: the upload runs
    facts: { state.path: HostReprovision/WaitingForUpload, firmware.upload: running, state.elapsed: 3599 }
    expect: { wait: uploaded }
  - name: the upload takes too long
    facts: { state.path: HostReprovision/WaitingForUpload, firmware.upload: running, state.elapsed: 3600 }
    expect: { go: HostReprovision/CheckingFirmwareRepeat }
  - name: the upload is accepted
    facts: { state.path: HostReprovision/WaitingForUpload, firmware.upload: accepted }
    expect: { go: HostReprovision/WaitingForFirmwareUpgrade }
  - name: an upload of which nobody knows
    facts: { state.path: HostReprovision/WaitingForUpload }
    expect: { wait: "`firmware.upload` from the BMC" }
  - name: an upload that failed is looked at again
    facts: { state.path: HostReprovision/WaitingForUpload, firmware.upload: failed }
    expect: { go: HostReprovision/CheckingFirmwareRepeat }
  - name: the task runs
    facts: { state.path: HostReprovision/WaitingForFirmwareUpgrade, firmware.task: running }
    expect: { wait: task }
  - name: there is another file
    facts:
      state.path: HostReprovision/WaitingForFirmwareUpgrade
      firmware.task: completed
      firmware.more_files: true
    expect: { go: HostReprovision/WaitingForUpload, does: [redfish.start_firmware_upload] }
  - name: that was the last file
    facts: { state.path: HostReprovision/WaitingForFirmwareUpgrade, firmware.task: completed }
    expect: { go: HostReprovision/ResetForNewFirmware }
  - name: the task was interrupted
    facts: { state.path: HostReprovision/WaitingForFirmwareUpgrade, firmware.task: interrupted }
    expect: { go: HostReprovision/CheckingFirmwareRepeat }
  - name: the task is not found yet
    facts: { state.path: HostReprovision/WaitingForFirmwareUpgrade, firmware.task: missing, state.elapsed: 899 }
    expect: { wait: to find }
  - name: the task is not found for a quarter of an hour
    facts: { state.path: HostReprovision/WaitingForFirmwareUpgrade, firmware.task: missing, state.elapsed: 900 }
    expect: { go: HostReprovision/CheckingFirmwareRepeat }
  - name: the task is not found because it has ended
    facts:
      state.path: HostReprovision/WaitingForFirmwareUpgrade
      firmware.task: query_error
      firmware.at_target: true
    expect: { go: HostReprovision/CheckingFirmwareRepeat }
  - name: the task failed
    facts: { state.path: HostReprovision/WaitingForFirmwareUpgrade, firmware.task: failed }
    expect: { go: HostReprovision/FailedFirmwareUpgrade }

  - name: power is drained first
    facts: { state.path: HostReprovision/ResetForNewFirmware, firmware.power_drains_left: 2 }
    expect: { wait: Draining, does: [redfish.power_drain_step] }
  - name: off for a minute
    facts:
      state.path: HostReprovision/ResetForNewFirmware
      firmware.power_drains_left: 2
      bmc.last_power_request: "off"
      bmc.power_request_age: 59
    expect: { wait: between, does: [] }
  - name: without AC power for a minute and a half
    facts:
      state.path: HostReprovision/ResetForNewFirmware
      firmware.power_drains_left: 2
      bmc.last_power_request: ac_cycle
      bmc.power_request_age: 89
    expect: { wait: between }
  - name: on for five seconds
    facts:
      state.path: HostReprovision/ResetForNewFirmware
      firmware.power_drains_left: 1
      bmc.last_power_request: "on"
      bmc.power_request_age: 5
    expect: { wait: Draining, does: [redfish.power_drain_step] }
  - name: new UEFI firmware needs a restart of the host
    facts: { state.path: HostReprovision/ResetForNewFirmware }
    expect:
      go: HostReprovision/NewFirmwareReportedWait
      does: [{ name: redfish.reset_for_component, args: { component: host } }]
  - name: new BMC firmware needs one of the BMC
    facts: { state.path: HostReprovision/ResetForNewFirmware, firmware.component_type: bmc }
    expect:
      go: HostReprovision/NewFirmwareReportedWait
      does: [{ name: redfish.reset_for_component, args: { component: bmc } }]
  - name: new firmware is not reported yet
    facts: { state.path: HostReprovision/NewFirmwareReportedWait, bmc.reset_age: 1799 }
    expect: { wait: to be reported, does: [] }
  - name: new firmware is not reported for half an hour
    facts:
      state.path: HostReprovision/NewFirmwareReportedWait
      bmc.reset_age: 1800
      state.counters: { firmware_resets: 4 }
    expect:
      wait: Restarting the host again
      does: [{ name: redfish.reset_for_component, args: { component: host } }]
      counters: { firmware_resets: 5 }
  - name: new BMC firmware is not reported for half an hour
    facts: { state.path: HostReprovision/NewFirmwareReportedWait, bmc.reset_age: 1800, firmware.component_type: bmc }
    expect: { wait: Resetting the BMC again, does: [{ name: redfish.reset_for_component, args: { component: bmc } }] }
  - name: new firmware is never reported
    facts:
      state.path: HostReprovision/NewFirmwareReportedWait
      bmc.reset_age: 1800
      state.counters: { firmware_resets: 5 }
    expect: { go: HostReprovision/FailedFirmwareUpgrade }
  - name: new firmware is reported, there is another component
    facts: { state.path: HostReprovision/NewFirmwareReportedWait, firmware.at_target: true }
    expect: { go: HostReprovision/CheckingFirmwareRepeat }
  - name: new firmware is reported, that was all
    facts:
      bmc.lockdown: enabled
      state.path: HostReprovision/NewFirmwareReportedWait
      firmware.at_target: true
      firmware.component: ""
      state.notes: { entered_from: assigned }
    expect:
      go: Assigned/Ready
      does: [redfish.enable_lockdown, redfish.force_restart, db.clear_host_reprovision_request]
  - name: a rented host has to boot with its new firmware
    facts: &not_booted
      bmc.lockdown: enabled
      state.path: HostReprovision/NewFirmwareReportedWait
      state.notes: { entered_from: assigned, restarted_for_firmware: "yes" }
      site.boot_service: true
      site.boot_without_dpus: true
      instance.boot_relay: true
      firmware.at_target: true
      firmware.component: ""
    expect: { wait: to boot with its new firmware, does: [] }
  - name: a rented host that does not boot is restarted
    facts: { <<: *not_booted, state.elapsed: 1200 }
    expect: { wait: Restarting the host again, does: [redfish.force_restart] }
  - name: a rented host that has booted goes back to its tenant
    facts: { <<: *not_booted, host.rebooted_since_state_change: true }
    expect: { go: Assigned/Ready }
  - name: a release does not wait for that boot
    facts: { <<: *not_booted, instance.present: true, instance.deletion_requested: true }
    expect: { go: Assigned/Ready }

  - name: a failed update is tried again after an hour
    facts:
      state.path: HostReprovision/FailedFirmwareUpgrade
      state.elapsed: 3600
      state.counters: { firmware_retries: 4 }
    expect: { go: HostReprovision/CheckingFirmware, counters: { firmware_retries: 5 }, notes: { entered_from: ready } }
  - name: not earlier
    facts: { state.path: HostReprovision/FailedFirmwareUpgrade, state.elapsed: 3599 }
    expect: { wait: tried again later }
  - name: not a sixth time
    facts:
      state.path: HostReprovision/FailedFirmwareUpgrade
      state.elapsed: 3600
      state.counters: { firmware_retries: 5 }
    expect: { wait: operator }
  - name: a new request begins again
    facts:
      state.path: HostReprovision/FailedFirmwareUpgrade
      requests.host_reprovision_since_state_change: true
      state.counters: { firmware_retries: 5 }
    expect: { go: HostReprovision/CheckingFirmware, counters: {} }
