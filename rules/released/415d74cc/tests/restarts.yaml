# Restarts that a host is spared while its image runs, and those that trust needs.
dpus: 1
base:
  site.boot_service: true
  site.attestation: false
  site.bom_validation: false
  site.dpf: false
  site.infiniband: false
  site.nvlink: false
  site.spdm: false
  site.supernics: false
  site.machine_validation: true
  bmc.vendor: supermicro
cases:
  - name: a released host that is as it was set up stays locked
    facts: &intact
      state.path: Assigned/HostPlatformConfiguration/UnlockHost/DisableLockdown
      state.notes: { power_cycled: "yes" }
      instance.present: true
      instance.deletion_requested: true
      instance.boot_relay: true
      bmc.bios_setup: "yes"
      bmc.boot_order_set: "yes"
      bmc.lockdown: enabled
    expect: { go: Assigned/WaitingForDpusToUp, does: [], notes: { boot_goes_on: "yes" } }
  - name: one whose tenant has changed the boot order is set up again
    facts: { <<: *intact, bmc.boot_order_set: "no" }
    expect: { go: Assigned/HostPlatformConfiguration/UnlockHost/RebootHost, notes: {} }
  - name: so is one that is not locked
    facts: { <<: *intact, bmc.lockdown: partial }
    expect: { go: Assigned/HostPlatformConfiguration/UnlockHost/RebootHost }
  - name: and one that has not been power-cycled
    facts: { <<: *intact, state.notes: {} }
    expect: { go: Assigned/HostPlatformConfiguration/UnlockHost/RebootHost }

  - name: the image gets time to start after the power cycle
    facts: &cycled
      state.path: Assigned/WaitingForDpusToUp
      state.notes: { boot_goes_on: "yes" }
      instance.present: true
      instance.deletion_requested: true
      instance.boot_relay: true
      bmc.power_request_age: 599
    dpu0: { seen_since_state_change: true }
    expect: { wait: to start after the power cycle, does: [] }
  - name: a host that has not started it by then is restarted
    facts: { <<: *cycled, bmc.power_request_age: 600 }
    dpu0: { seen_since_state_change: true }
    expect: { go: Assigned/BootingWithDiscoveryImage, does: [redfish.force_restart] }
  - name: one that has is not
    facts: { <<: *cycled, host.rebooted_since_state_change: true }
    dpu0: { seen_since_state_change: true }
    expect: { go: Assigned/BootingWithDiscoveryImage, does: [] }
  - name: and goes to the admin network
    facts: { <<: *cycled, state.path: Assigned/BootingWithDiscoveryImage, host.rebooted_since_state_change: true }
    expect: { go: Assigned/SwitchToAdminNetwork, does: [] }

  - name: the image that has wiped takes the inventory
    facts:
      state.path: WaitingForCleanup/HostCleanup
      host.cleaned_since_state_change: true
      host.rebooted_since_state_change: true
    expect: { go: BomValidating/UpdatingInventory, does: [] }
  - name: a wipe that was waived while no image runs is followed by a restart
    facts: { state.path: WaitingForCleanup/HostCleanup, host.cleaned_since_state_change: true }
    expect: { go: BomValidating/UpdatingInventory, does: [redfish.force_restart] }
  - name: the running image validates
    facts: &validating
      state.path: Validation/RebootHost
      host.rebooted_since_state_change: true
      bmc.bios_setup: "yes"
      bmc.boot_order_set: "yes"
    expect: { go: Validation/MachineValidating, does: [] }
  - name: a silent one is started again
    facts: { <<: *validating, host.scout_age: 301 }
    expect: { go: Validation/MachineValidating, does: [redfish.force_restart] }
  - name: it goes on running after the validation
    facts: { state.path: Validation/MachineValidating, host.rebooted_since_state_change: true, validation.completed: true }
    expect: { go: HostInit/Discovered, does: [] }
  - name: a new host whose boot with the lock has reached the image is not restarted again
    facts: { state.path: HostInit/WaitingForLockdown/WaitForDPUUp, host.rebooted_since_state_change: true }
    dpu0: { seen_since_state_change: true }
    expect: { go: HostInit/WaitingForLockdown/PollingLockdownStatus, does: [] }

  - name: a Dell's lock opens for its boot storage without a restart
    facts: { state.path: WaitingForCleanup/SecureEraseBoss/UnlockHost, bmc.vendor: dell, bmc.lockdown: enabled }
    expect: { go: WaitingForCleanup/SecureEraseBoss/SecureEraseBoss, does: [redfish.disable_lockdown] }
  - name: and closes without one
    facts: { state.path: WaitingForCleanup/CreateBossVolume/LockHost, bmc.vendor: dell }
    expect: { go: BomValidating/UpdatingInventory, does: [redfish.enable_lockdown] }
  - name: unless it is never to be locked
    facts: { state.path: WaitingForCleanup/CreateBossVolume/LockHost, bmc.vendor: dell, host.never_locked: true }
    expect: { go: BomValidating/UpdatingInventory, does: [] }
