# A tenant's installation and restarts.
dpus: 1
base:
  site.boot_service: true
  state.path: Assigned/Ready
  instance.present: true
  instance.boot_relay: true
  instance.installing: true
  instance.install_pending: true
  instance.installer_age: 900
  bmc.last_power_request: restart
  bmc.power_request_age: 900
  host.boot_request_age: 30
dpu:
  observation_age: 10
cases:
  - name: an installer that reports is left alone
    facts: { instance.installer_age: 899 }
    expect: { wait: Installing the tenant's operating system, does: [], boots: installer }
  - name: a host that has not asked for its script is named
    facts: { bmc.power_request_age: 899, host.boot_request_age: null }
    expect: { wait: has not asked the boot server since its restart, does: [] }
  - name: a silent installer is restarted
    expect: { wait: installer is silent, does: [redfish.force_restart], counters: { installer_restarts: 1 } }
  - name: but not for ever
    facts: { state.counters: { installer_restarts: 3 } }
    expect: { wait: Installing the tenant's operating system, does: [] }
  - name: nor on a host that was turned off
    facts: { bmc.last_power_request: "off" }
    expect: { wait: Installing the tenant's operating system, does: [] }
  - name: nor behind an agent that does not relay
    facts: { instance.boot_relay: false }
    expect: { wait: relay boot requests, does: [] }
  - name: a failed installation is not repeated
    facts: { instance.installing: false, instance.install_pending: false, instance.install_failed: true }
    expect: { wait: The installation has failed, does: [], boots: disk }
  - name: a failed installation can be released
    facts: { instance.installing: false, instance.install_failed: true, instance.deletion_requested: true }
    expect: { go: Assigned/HostPlatformConfiguration/FactoryResetBmc }
  - name: a tenant restarts its host
    facts: { instance.installing: false, instance.install_pending: false, instance.reboot_requested: true }
    expect: { go: Assigned/Ready, does: [redfish.force_restart, instance.clear_reboot_request] }
  - name: a reinstallation does not unlock the host
    facts: { instance.installing: false, instance.install_pending: false, instance.custom_ipxe_requested: true }
    expect: { go: Assigned/WaitingForRebootToReady, does: [] }
