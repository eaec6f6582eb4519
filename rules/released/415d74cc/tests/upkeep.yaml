# What is done to hosts at rest.
dpus: 0
base:
  state.path: BootConfiguring
  requests.boot_configuration: true
  site.attestation: false
  site.bom_validation: false
  site.dpf: false
  site.hardware_health: disabled
  site.infiniband: false
  site.nvlink: false
  site.spdm: false
  site.supernics: false
cases:
  - name: the host is unlocked for its boot interface
    facts: { bmc.boot_order_set: "yes" }
    expect: { wait: Unlocking, does: [redfish.disable_lockdown] }
  - name: the boot interface is set
    facts: { bmc.boot_order_set: "yes", state.actions: { redfish.disable_lockdown: { status: done } } }
    expect: { wait: Setting, does: [redfish.set_boot_order] }
  - name: the host is restarted for its boot interface
    facts:
      bmc.boot_order_set: "no"
      state.actions: { redfish.disable_lockdown: { status: done }, redfish.set_boot_order: { status: done } }
    expect: { wait: takes effect, does: [redfish.force_restart] }
  - name: the boot interface does not show yet
    facts:
      bmc.boot_order_set: "no"
      state.actions:
        redfish.disable_lockdown: { status: done }
        redfish.set_boot_order: { status: done }
        redfish.force_restart: { status: done }
    expect: { wait: to show, does: [] }
  - name: the boot interface is right, and the host is locked
    facts: { bmc.boot_order_set: "yes", state.actions: { redfish.set_boot_order: { status: done } } }
    expect:
      go: Ready
      does: [redfish.enable_lockdown, { name: db.clear_request, args: { kind: boot_configuration } }]
  - name: the boot interface is right, and the host is never locked
    facts:
      bmc.boot_order_set: "yes"
      state.actions: { redfish.set_boot_order: { status: done } }
      host.never_locked: true
    expect: { go: Ready, does: [db.clear_request] }
  - name: the boot interface is not taken
    facts: { state.elapsed: 5400, bmc.boot_order_set: "no" }
    expect: { go: BootConfiguring/Failed, does: [redfish.enable_lockdown, db.clear_request] }
  - name: it waits for an operator
    facts: { state.path: BootConfiguring/Failed, requests.boot_configuration: false }
    expect: { wait: operator }
  - name: an operator chooses another interface
    facts: { state.path: BootConfiguring/Failed }
    expect: { go: BootConfiguring }
  - name: an operator maintains the host
    facts: { state.path: BootConfiguring/Failed, requests.maintenance_since_state_change: true }
    expect: { go: Maintenance }

  - name: turning a host on
    facts: { state.path: Maintenance, requests.maintenance_operation: power_on }
    expect:
      go: Ready
      does: [{ name: redfish.power_on, on_failure: Failed }, { name: db.clear_request, args: { kind: maintenance } }]
  - name: turning a host off
    facts: { state.path: Maintenance, requests.maintenance_operation: power_off }
    expect: { go: Ready, does: [redfish.power_off, db.clear_request] }
  - name: power cycling a host
    facts: { state.path: Maintenance, requests.maintenance_operation: power_cycle }
    expect: { go: Ready, does: [redfish.ac_power_cycle, db.clear_request] }
  - name: restarting a BMC
    facts: { state.path: Maintenance, requests.maintenance_operation: bmc_reset, failure.cause: Discovery }
    expect: { go: Ready, does: [redfish.bmc_reset, db.clear_request] }
  - name: a power cycle that a site's step has asked for leaves an operator's request open
    facts: { state.path: Maintenance, state.notes: { asked_by_step: power_cycle }, requests.maintenance_operation: power_off }
    expect: { go: Ready, does: [{ name: redfish.ac_power_cycle, on_failure: Failed }] }
  - name: a restart of the BMC that a site's step has asked for
    facts: { state.path: Maintenance, state.notes: { asked_by_step: bmc_reset } }
    expect: { go: Ready, does: [{ name: redfish.bmc_reset, on_failure: Failed }] }
  - name: an operation that nobody knows
    facts: { state.path: Maintenance }
    expect: { go: Ready, does: [db.clear_request] }

  - name: credentials of the BMCs are rotated
    facts: { state.path: RotatingBmc, credentials.bmc: due }
    expect: { wait: Rotating, does: [credentials.rotate_bmc] }
  - name: credentials of the BMCs are being rotated
    facts:
      state.path: RotatingBmc
      credentials.bmc: due
      state.actions: { credentials.rotate_bmc: { status: done } }
    expect: { wait: to take, does: [] }
  - name: credentials of the BMCs are put off
    facts: { state.path: RotatingBmc, credentials.bmc: backed_off }
    expect: { go: Ready }
  - name: the UEFI password is staged
    facts: { state.path: RotatingHostUefi, credentials.host_uefi: due, bmc.vendor: hpe }
    expect: { wait: Staging, does: [credentials.rotate_host_uefi] }
  - name: a locked Dell takes no UEFI password
    facts: { state.path: RotatingHostUefi, credentials.host_uefi: due, bmc.vendor: dell, bmc.lockdown: enabled }
    expect: { wait: Unlocking, does: [redfish.disable_lockdown] }
  - name: an unlocked Dell takes a UEFI password
    facts: { state.path: RotatingHostUefi, credentials.host_uefi: due, bmc.vendor: dell, bmc.lockdown: disabled }
    expect: { wait: Staging, does: [credentials.rotate_host_uefi] }
  - name: the UEFI password needs a job
    facts:
      bmc.uefi_password_job_state: none
      state.path: RotatingHostUefi
      credentials.host_uefi: due
      bmc.uefi_password_job: JID_4
      state.actions: { credentials.rotate_host_uefi: { status: done } }
    expect: { wait: scheduled, does: [] }
  - name: the UEFI password needs a restart
    facts:
      bmc.uefi_password_job: ""
      state.path: RotatingHostUefi
      credentials.host_uefi: due
      state.actions: { credentials.rotate_host_uefi: { status: done } }
    expect: { wait: Restarting, does: [redfish.force_restart] }
  - name: a job that restarts the host by itself is left alone
    facts:
      bmc.uefi_password_job: JID_4
      bmc.uefi_password_job_state: running
      state.path: RotatingHostUefi
      credentials.host_uefi: due
      state.actions: { credentials.rotate_host_uefi: { status: done } }
    expect: { wait: scheduled, does: [] }
  - name: the UEFI password is being taken
    facts:
      bmc.uefi_password_job: JID_4
      bmc.uefi_password_job_state: scheduled
      state.path: RotatingHostUefi
      credentials.host_uefi: due
      state.actions: { credentials.rotate_host_uefi: { status: done }, redfish.force_restart: { status: done } }
    expect: { wait: to take, does: [] }
  - name: the UEFI password was sent again after the restart
    facts:
      bmc.uefi_password_job: JID_5
      bmc.uefi_password_job_state: scheduled
      state.path: RotatingHostUefi
      credentials.host_uefi: due
      state.actions:
        credentials.rotate_host_uefi: { status: done, at: 1749999995000000 }
        redfish.force_restart: { status: done, at: 1749999940000000 }
    expect: { wait: Restarting, does: [redfish.force_restart] }
  - name: the UEFI password is checked
    facts:
      bmc.uefi_password_job: ""
      state.path: RotatingHostUefi
      credentials.host_uefi: due
      state.actions: { credentials.rotate_host_uefi: { status: done }, redfish.force_restart: { status: done } }
    expect: { wait: Checking, does: [credentials.confirm_host_uefi] }
  - name: the UEFI password is new, and the host is locked again
    facts: { state.path: RotatingHostUefi, credentials.host_uefi: converged, bmc.vendor: dell, bmc.lockdown: disabled }
    expect: { wait: Locking, does: [redfish.enable_lockdown] }
  - name: a lock that was just set is waited for
    facts:
      state.path: RotatingHostUefi
      credentials.host_uefi: converged
      bmc.vendor: dell
      bmc.lockdown: partial
      state.counters: { locks: 1 }
      state.actions: { redfish.enable_lockdown: { status: done, at: 1749999990000000 } }
    expect: { wait: confirm the lockdown, does: [] }
  - name: one that never holds needs an operator
    facts:
      state.path: RotatingHostUefi
      credentials.host_uefi: converged
      bmc.vendor: dell
      bmc.lockdown: partial
      state.counters: { locks: 4 }
      state.actions: { redfish.enable_lockdown: { status: done, at: 1749998200000000 } }
    expect: { error: does not keep its lock }
  - name: the UEFI password is new
    facts: { state.path: RotatingHostUefi, credentials.host_uefi: converged, bmc.vendor: dell, bmc.lockdown: enabled }
    expect: { go: Ready }
  - name: UEFI passwords of DPUs are staged
    facts: { state.path: RotatingDpuUefi, credentials.dpu_uefi: due }
    expect: { wait: Staging, does: [credentials.rotate_dpu_uefi] }
  - name: DPUs are restarted for their UEFI passwords
    facts:
      state.path: RotatingDpuUefi
      credentials.dpu_uefi: due
      state.actions: { credentials.rotate_dpu_uefi: { status: done } }
    expect: { wait: Restarting, does: [redfish.restart_all_dpus] }
  - name: UEFI passwords of DPUs are being taken
    dpus: 1
    facts:
      state.path: RotatingDpuUefi
      credentials.dpu_uefi: due
      state.actions: { credentials.rotate_dpu_uefi: { status: done }, redfish.restart_all_dpus: { status: done } }
    dpu0: { booted_at: 1749999940000000, reboot_requested_at: 1749999980000000 }
    expect: { wait: to boot, does: [] }
  - name: UEFI passwords of DPUs are checked
    dpus: 1
    facts:
      state.path: RotatingDpuUefi
      credentials.dpu_uefi: due
      state.actions: { credentials.rotate_dpu_uefi: { status: done }, redfish.restart_all_dpus: { status: done } }
    dpu0: { booted_at: 1749999990000000, reboot_requested_at: 1749999980000000 }
    expect: { wait: Checking, does: [credentials.confirm_dpu_uefi] }
  - name: UEFI passwords of DPUs are given up
    facts: { state.path: RotatingDpuUefi, credentials.dpu_uefi: quarantined }
    expect: { go: Ready }
  - name: keys of NICs are rotated
    facts: { state.path: RotatingNicLockdown, credentials.nic_lockdown: due }
    expect: { wait: Rotating, does: [credentials.rotate_nic_lockdown] }
  - name: keys of NICs are being taken
    facts:
      state.path: RotatingNicLockdown
      credentials.nic_lockdown: due
      state.actions: { credentials.rotate_nic_lockdown: { status: done } }
    expect: { wait: to take }
  - name: keys of NICs are new
    facts: { state.path: RotatingNicLockdown, credentials.nic_lockdown: converged }
    expect: { go: Ready }

  - name: over from the start
    dpus: 1
    facts: { state.path: Reset, requests.reset: true, failure.cause: Discovery }
    expect:
      go: DpuDiscoveringState/Initializing
      does: [{ name: db.clear_request, args: { kind: reset } }, attestation.forget]
      failure: none
