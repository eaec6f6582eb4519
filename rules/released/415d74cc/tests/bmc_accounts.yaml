# The accounts of a host's BMC are read before its first tenant, and compared after each.
base:
  bmc.boot_order_set: "yes"
  bmc.bios_setup: "yes"
  bmc.lockdown: enabled
cases:
  - name: a released host is not ready before the comparison
    facts: { state.path: HostInit/Discovered, state.notes: { skip_reboot_wait: "yes" }, hardware.bmc_accounts_due: true }
    expect: { wait: Comparing, does: [redfish.compare_accounts] }
  - name: a host that has come to Ready without it goes to no tenant
    facts: { state.path: Ready, instance.present: true, hardware.bmc_accounts_due: true }
    expect: { wait: Comparing, does: [redfish.compare_accounts] }
  - name: the first reading comes with the hand-over
    facts: { state.path: Assigned/WaitingForRebootToReady, instance.present: true, host.bios_password_set: true, hardware.bmc_accounts_unread: true }
    expect: { go: Assigned/Ready, does: [redfish.compare_accounts, redfish.force_restart] }
