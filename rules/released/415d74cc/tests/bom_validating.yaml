# Bill of materials, and machine validation after it.
dpus: 0
base:
  bmc.bios_setup: "yes"
  bmc.boot_order_set: "yes"
  validation.sku_assigned: false
  validation.sku_exists: false
  validation.sku_match_found: false
  validation.sku_differences: 0
  state.path: BomValidating/MatchingSku
  site.bom_validation: true
  site.attestation: false
  site.dpf: false
  site.infiniband: false
  site.nvlink: false
  site.spdm: false
  site.supernics: false
cases:
  - name: the inventory is waited for
    facts: { state.path: BomValidating/UpdatingInventory }
    expect: { wait: inventory }
  - name: fresh inventory is held against the assigned SKU
    facts:
      state.path: BomValidating/UpdatingInventory
      host.discovered_since_state_change: true
      validation.sku_assigned: true
    expect: { go: BomValidating/VerifyingSku }
  - name: fresh inventory needs a SKU
    facts: { state.path: BomValidating/UpdatingInventory, host.discovered_since_state_change: true }
    expect: { go: BomValidating/MatchingSku }

  - name: no service is asked to match the SKUs of the site file
    facts: { state.path: BomValidating/WaitingForSkuAssignment, hardware.skus_in_site_file: true }
    expect: { wait: No SKU is assigned, does: [] }
  - name: nor to define one
    facts: { state.path: BomValidating/SkuMissing, hardware.skus_in_site_file: true, validation.sku_assigned: true }
    expect: { wait: is not defined, does: [] }
  - name: a host that no longer differs from its SKU in the site file is checked again
    facts:
      state.path: BomValidating/SkuVerificationFailed
      hardware.skus_in_site_file: true
      validation.sku_assigned: true
    expect: { go: BomValidating/UpdatingInventory }

  - name: an assigned SKU is verified
    facts: { validation.sku_assigned: true, state.notes: { validation_context: ingestion } }
    expect: { go: BomValidating/VerifyingSku, does: [], notes: { validation_context: ingestion } }
  - name: a SKU that matches is assigned
    facts: { validation.sku_match_found: true }
    expect: { go: BomValidating/VerifyingSku, does: [db.assign_sku] }
  - name: no SKU matches
    expect:
      go: BomValidating/WaitingForSkuAssignment
      does: [{ name: health.sku_report, args: { source: SkuValidation, classifications: [PreventAllocations] } }]
  - name: no SKU matches, and the site does not mind
    facts: { site.bom_ignore_unassigned: true, state.notes: { validation_context: cleanup } }
    expect:
      go: HostInit/Discovered
      does: [health.clear_sku_report]
      notes: { validation_context: cleanup, skip_reboot_wait: "yes" }
  - name: the site does not validate
    facts: { site.bom_validation: false, state.notes: { validation_context: ingestion } }
    expect: { go: HostInit/Discovered, does: [health.clear_sku_report], notes: { validation_context: ingestion } }
  - name: machine validation follows where the site wants it
    facts: { site.bom_validation: false, site.machine_validation: true, state.notes: { validation_context: cleanup } }
    expect: { go: Validation/RebootHost, does: [health.clear_sku_report], notes: { validation_context: cleanup } }
  - name: a check that was asked for at rest ends there
    facts: { site.bom_validation: false, site.machine_validation: true }
    expect: { go: HostInit/Discovered, notes: { skip_reboot_wait: "yes" } }

  - name: the SKU was taken away
    facts: { state.path: BomValidating/VerifyingSku }
    expect: { go: BomValidating/MatchingSku }
  - name: the SKU is not defined
    facts: { state.path: BomValidating/VerifyingSku, validation.sku_assigned: true }
    expect: { go: BomValidating/SkuMissing, does: [health.sku_report] }
  - name: the host is built differently
    facts:
      state.path: BomValidating/VerifyingSku
      validation.sku_assigned: true
      validation.sku_exists: true
      validation.sku_differences: 1
    expect: { go: BomValidating/SkuVerificationFailed, does: [health.sku_report] }
  - name: the host is built differently, and the site does not mind
    facts:
      state.path: BomValidating/VerifyingSku
      validation.sku_assigned: true
      validation.sku_exists: true
      validation.sku_differences: 1
      site.bom_allow_on_failure: true
    expect: { go: HostInit/Discovered }
  - name: the host is built as its SKU says
    facts:
      state.path: BomValidating/VerifyingSku
      validation.sku_assigned: true
      validation.sku_exists: true
      state.notes: { validation_context: ingestion }
      site.machine_validation: true
    expect: { go: Validation/RebootHost, does: [health.clear_sku_report] }

  - name: differences need an operator
    facts: { state.path: BomValidating/SkuVerificationFailed, validation.sku_assigned: true }
    expect: { wait: operator }
  - name: an operator asks for another look
    facts:
      state.path: BomValidating/SkuVerificationFailed
      validation.sku_assigned: true
      validation.verify_requested_since_state_change: true
    expect: { go: BomValidating/UpdatingInventory, does: [{ name: db.clear_request, args: { kind: bom_validation } }] }
  - name: an older request is none
    facts:
      state.path: BomValidating/SkuVerificationFailed
      validation.sku_assigned: true
      validation.verify_requested_since_state_change: false
    expect: { wait: operator }
  - name: an operator takes the SKU away
    facts: { state.path: BomValidating/SkuVerificationFailed }
    expect: { go: BomValidating/WaitingForSkuAssignment }

  - name: a SKU is searched for
    facts: { state.path: BomValidating/WaitingForSkuAssignment }
    expect: { wait: Searching, does: [sku.find_match] }
  - name: not all the time
    facts:
      state.path: BomValidating/WaitingForSkuAssignment
      state.elapsed: 400
      state.actions: { sku.find_match: { status: done, tries: 1, at: 1749999701000000 } }
    expect: { wait: No SKU is assigned, does: [] }
  - name: a SKU turned up
    facts: { state.path: BomValidating/WaitingForSkuAssignment, validation.sku_match_found: true }
    expect: { go: BomValidating/UpdatingInventory, does: [db.assign_sku] }
  - name: a SKU was assigned
    facts: { state.path: BomValidating/WaitingForSkuAssignment, validation.sku_assigned: true }
    expect: { go: BomValidating/UpdatingInventory, does: [] }
  - name: the site no longer validates
    facts:
      state.path: BomValidating/WaitingForSkuAssignment
      site.bom_validation: false
      state.notes: { validation_context: ingestion }
    expect: { go: HostInit/Discovered, does: [health.clear_sku_report] }

  - name: a SKU is made of the inventory
    facts: { state.path: BomValidating/SkuMissing, validation.sku_assigned: true }
    expect: { wait: Making a SKU, does: [sku.generate] }
  - name: the SKU is still missing
    facts:
      state.path: BomValidating/SkuMissing
      validation.sku_assigned: true
      state.actions: { sku.generate: { status: done, tries: 1, at: 1749999999000000 } }
    expect: { wait: not defined, does: [] }
  - name: the SKU is there
    facts: { state.path: BomValidating/SkuMissing, validation.sku_assigned: true, validation.sku_exists: true }
    expect: { go: BomValidating/UpdatingInventory }
  - name: the SKU that was missing was taken away
    facts: { state.path: BomValidating/SkuMissing }
    expect: { go: BomValidating/WaitingForSkuAssignment }

  # Machine validation
  - name: the host is restarted for its tests
    facts:
      state.path: Validation/RebootHost
      site.machine_validation: true
      state.notes: { validation_context: ingestion }
    expect:
      go: Validation/MachineValidating
      does: [redfish.force_restart]
      notes: { validation_context: ingestion }
  - name: it is not where the site does not test
    facts: { state.path: Validation/RebootHost }
    expect: { go: Validation/MachineValidating, does: [] }
  - name: a boot configuration that was undone is repaired first
    facts: { state.path: Validation/RebootHost, bmc.boot_order_set: "no" }
    expect: { go: Validation/BootRepair, does: [], counters: {} }
  - name: repair unlocks
    facts: { state.path: Validation/BootRepair, bmc.bios_setup: "no" }
    expect: { wait: Unlocking, does: [redfish.disable_lockdown] }
  - name: repair sets up the BIOS
    facts:
      state.path: Validation/BootRepair
      bmc.bios_setup: "no"
      state.actions: { redfish.disable_lockdown: { status: done } }
    expect: { wait: BIOS, does: [redfish.machine_setup] }
  - name: repair sets the boot order
    facts:
      state.path: Validation/BootRepair
      bmc.boot_order_set: "no"
      state.actions: { redfish.disable_lockdown: { status: done } }
    expect: { wait: boot order, does: [redfish.set_boot_order] }
  - name: repair restarts
    facts:
      state.path: Validation/BootRepair
      bmc.boot_order_set: "no"
      state.actions: { redfish.disable_lockdown: { status: done }, redfish.set_boot_order: { status: done } }
    expect: { wait: takes effect, does: [redfish.force_restart] }
  - name: repair waits
    facts:
      state.path: Validation/BootRepair
      bmc.bios_setup: "no"
      state.actions:
        redfish.disable_lockdown: { status: done }
        redfish.machine_setup: { status: done }
        redfish.force_restart: { status: done }
    expect: { wait: confirm, does: [] }
  - name: repair is tried again
    facts:
      state.path: Validation/BootRepair
      bmc.bios_setup: "no"
      state.elapsed: 1800
      state.counters: { boot_repairs: 2 }
    expect: { go: Validation/BootRepair, counters: { boot_repairs: 3 } }
  - name: repair is given up
    facts:
      state.path: Validation/BootRepair
      bmc.bios_setup: "no"
      state.elapsed: 1800
      state.counters: { boot_repairs: 3 }
    expect: { go: Failed, failure: BiosSetupFailed }
  - name: repaired, and locked again
    facts: { state.path: Validation/BootRepair }
    expect: { go: Validation/RebootHost, does: [redfish.enable_lockdown] }
  - name: repaired, and never locked
    facts: { state.path: Validation/BootRepair, host.never_locked: true }
    expect: { go: Validation/RebootHost, does: [] }
  - name: tests wait for the boot
    facts: { state.path: Validation/MachineValidating, site.machine_validation: true, validation.completed: true }
    expect: { wait: report its boot }
  - name: tests are running
    facts:
      state.path: Validation/MachineValidating
      site.machine_validation: true
      host.rebooted_since_state_change: true
    expect: { wait: to end }
  - name: tests found a fault
    facts:
      state.path: Validation/MachineValidating
      site.machine_validation: true
      host.rebooted_since_state_change: true
      validation.completed: true
      validation.failed: true
    expect: { go: Failed, failure: MachineValidation }
  - name: tests found nothing
    facts:
      state.path: Validation/MachineValidating
      site.machine_validation: true
      host.rebooted_since_state_change: true
      validation.completed: true
    expect: { go: HostInit/Discovered, does: [redfish.force_restart], notes: {} }
  - name: tests were switched off meanwhile
    facts: { state.path: Validation/MachineValidating }
    expect: { go: HostInit/Discovered, does: [], notes: { skip_reboot_wait: "yes" } }
