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
  - name: a host that restarts after its cleaning has its first reading before that
    facts: { state.path: WaitingForCleanup/HostCleanup, host.cleaned_since_state_change: true, hardware.bmc_accounts_due: true }
    expect: { wait: Comparing, does: [redfish.compare_accounts] }
  - name: accounts that only one reading has shown cost a restart
    facts: { state.path: HostInit/Discovered, host.rebooted_at: 101, hardware.bmc_accounts_unconfirmed: true }
    expect: { wait: Restarting the host, does: [redfish.force_restart] }
  - name: that boot is waited for
    facts: { state.path: HostInit/Discovered, state.notes: { skip_reboot_wait: "yes" }, hardware.bmc_accounts_unconfirmed: true }
    expect: { wait: report its boot }
  - name: a free host goes back for that restart
    facts: { state.path: Ready, hardware.bmc_accounts_unconfirmed: true }
    expect: { go: HostInit/Discovered, does: [redfish.force_restart] }
  - name: no tenant gets it meanwhile
    facts: { state.path: Ready, instance.present: true, hardware.bmc_accounts_unconfirmed: true }
    expect: { wait: new accounts }
