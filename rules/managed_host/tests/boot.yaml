# What hosts boot, the waits for their boots, and the wipe of a new host.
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
  bmc.vendor: other
cases:
  - name: a new host never boots its previous owner's system
    facts: { state.path: HostInit/PollingBiosSetup, host.is_new: true }
    expect: { boots: discovery, scout_task: nothing }
  - name: a host that was taken over boots the discovery image, which leaves its disks alone
    facts: { state.path: Ready }
    expect: { boots: discovery, scout_task: nothing, wait: Nothing is requested }
  - name: a failed host
    facts: { state.path: Failed, failure.cause: BiosSetupFailed }
    expect: { boots: discovery, scout_task: nothing }
  - name: a host that has left management
    facts: { state.path: Decommissioning/Decommissioned }
    expect: { boots: disk }
  - name: a host that is being deleted
    facts: { state.path: ForceDeletion }
    expect: { boots: nothing }
  - name: no installer before the DPUs have confirmed the tenant's network
    facts: { state.path: Assigned/WaitingForNetworkConfig, instance.present: true, instance.install_pending: true }
    expect: { boots: discovery, scout_task: nothing }
  - name: a host that asks before its restart is stored asks again
    facts: { state.path: Assigned/WaitingForRebootToReady, instance.present: true, instance.install_pending: true }
    expect: { boots: nothing }
  - name: so does one that returns to its tenant after an update
    facts: { state.path: DPUReprovision/RebootHost, instance.present: true }
    expect: { boots: nothing }
  - name: without a tenant, it returns to the discovery image
    facts: { state.path: DPUReprovision/RebootHost }
    expect: { boots: discovery }
  - name: the tenant's first boot
    facts: { state.path: Assigned/Ready, instance.present: true, instance.install_pending: true }
    expect: { boots: installer }
  - name: every later one
    facts: { state.path: Assigned/Ready, instance.present: true }
    expect: { boots: disk }
  - name: a restart during a network update
    facts: { state.path: Assigned/NetworkConfigUpdate/WaitingForConfigSynced, instance.present: true }
    expect: { boots: disk }
  - name: a tenant keeps its system in any state
    facts: { state.path: Maintenance, instance.present: true, tenancy.in_use: true }
    expect: { boots: disk }
  - name: until a request takes the host away
    facts: { state.path: Maintenance, instance.present: true, tenancy.in_use: true, tenancy.consent: interruptions }
    expect: { boots: discovery }
  - name: a failed host keeps its tenant's disk as it is
    facts: { state.path: Assigned/Failed, instance.present: true, instance.install_pending: true }
    expect: { boots: disk }
  - name: the tenant's system never runs on the admin network
    facts: { state.path: Assigned/Failed, instance.present: true, host.use_admin_network: true }
    expect: { boots: discovery, scout_task: nothing }
  - name: nor on an unlocked host
    facts: { state.path: Assigned/HostPlatformConfiguration/UnlockHost/WaitForUefiBoot, instance.present: true }
    expect: { boots: discovery, scout_task: nothing }
  - name: nor while its DPUs are installed
    facts: { state.path: DPUReprovision/RebootHostBmc, instance.present: true }
    expect: { boots: discovery, scout_task: nothing }
  - name: a released instance is not installed
    facts:
      state.path: Assigned/Ready
      instance.present: true
      instance.install_pending: true
      instance.deletion_requested: true
    expect: { boots: discovery, scout_task: nothing }

  - name: a restarted host has not asked yet
    facts: { state.path: HostInit/Discovered, host.reboot_age: 1199, bmc.power_request_age: 1199 }
    expect: { wait: has not asked the boot server since its restart, does: [] }
  - name: a request from before the restart does not count
    facts: { state.path: HostInit/Discovered, host.reboot_age: 60, host.boot_request_age: 61 }
    expect: { wait: has not asked the boot server since its restart, does: [] }
  - name: without the boot service, nobody knows
    facts: { state.path: HostInit/Discovered, site.boot_service: false, host.reboot_age: 1200, bmc.power_request_age: 1200 }
    expect: { wait: Waiting for the host to report its boot, does: [] }
  - name: nor of a host without DPUs
    dpus: 0
    facts: { state.path: HostInit/Discovered, host.reboot_age: 1200, bmc.power_request_age: 1200 }
    expect: { wait: Waiting for the host to report its boot, does: [] }
  - name: it loads its image
    facts: { state.path: HostInit/Discovered, host.reboot_age: 600, host.boot_request_age: 300 }
    expect: { wait: has asked the boot server, does: [] }
  - name: its download was interrupted
    facts: { state.path: HostInit/Discovered, host.reboot_age: 1200, host.boot_request_age: 900 }
    expect: { wait: its image has not started, does: [redfish.force_restart], counters: { recovery_reboots: 1 } }
  - name: after three tries it gets more time
    facts:
      state.path: HostInit/Discovered
      state.elapsed: 4800
      state.counters: { recovery_reboots: 3 }
      bmc.power_request_age: 1200
      host.reboot_age: 1200
      host.boot_request_age: 900
    expect: { wait: has asked the boot server, does: [] }
  - name: an alert stops these restarts, too
    facts: { state.path: HostInit/Discovered, host.reboot_age: 1200, site.hardware_health: disabled }
    health:
      'host:operator':
        alerts: [{ id: Maintenance, classifications: [StopRebootForAutomaticRecoveryFromStateMachine] }]
    expect: { wait: has not asked the boot server, does: [] }
  - name: an image that cleans is not restarted
    facts:
      state.path: WaitingForCleanup/HostCleanup
      state.elapsed: 7200
      host.cleaning_runs: true
      host.boot_request_age: 7300
      host.rebooted_since_state_change: true
    expect: { wait: to clean the host, does: [] }
  - name: one that lost power gets time to boot
    facts: { state.path: WaitingForCleanup/HostCleanup, state.elapsed: 7200, host.cleaning_runs: true, host.boot_request_age: 60 }
    expect: { wait: to clean the host, does: [] }
  - name: but not until its order ends
    facts:
      state.path: WaitingForCleanup/HostCleanup
      state.elapsed: 3000
      bmc.power_request_age: 3000
      host.reboot_age: 3000
      host.rebooted_since_state_change: true
      host.cleaning_runs: true
      host.boot_request_age: 1200
    expect: { wait: its image has not started, does: [redfish.force_restart] }

  - name: a new host is wiped once its disks are known
    facts: { state.path: HostInit/WaitingForDiscovery, host.is_new: true, host.discovered_since_state_change: true }
    expect: { go: WaitingForCleanup/Init, does: [], notes: { cleaning_for: ingestion } }
  - name: not before
    facts: { state.path: HostInit/WaitingForDiscovery, host.is_new: true }
    expect: { wait: to report the host, scout_task: discover }
  - name: a host that was taken over is not, even after a reset
    facts: { state.path: HostInit/WaitingForDiscovery, host.discovered_since_state_change: true }
    expect: { go: HostInit/UefiSetup/SetUefiPassword }
  - name: nor is a new one without the boot service
    facts:
      state.path: HostInit/WaitingForDiscovery
      site.boot_service: false
      host.is_new: true
      host.discovered_since_state_change: true
    expect: { go: HostInit/UefiSetup/SetUefiPassword }
  - name: the initialization continues without a restart
    facts:
      state.path: WaitingForCleanup/HostCleanup
      state.notes: { cleaning_for: ingestion }
      host.cleaned_since_state_change: true
    expect: { go: HostInit/WaitingForDiscovery, does: [], notes: {} }
  - name: a wiped host that the rules of 561a43b1 have sent to the inventory continues its initialization
    facts:
      state.path: BomValidating/UpdatingInventory
      state.notes: { cleaning_for: ingestion }
      host.discovered_since_state_change: true
    expect: { go: HostInit/UefiSetup/SetUefiPassword, notes: {} }
  - name: a first wipe that fails is remembered as the first
    facts:
      state.path: WaitingForCleanup/HostCleanup
      state.notes: { cleaning_for: ingestion }
      host.cleaned_since_state_change: true
      host.cleanup_failed: true
    expect: { go: Failed, failure: NVMECleanFailed, notes: { cleaning_for: ingestion } }
  - name: it does not lock the host, which has no UEFI password yet
    facts:
      state.path: Failed
      state.notes: { cleaning_for: ingestion }
      failure.cause: NVMECleanFailed
      bmc.lockdown: disabled
    expect: { wait: Restarting the host to recover, does: [redfish.force_restart] }
  - name: a new host with boot storage is not locked before it has its UEFI password
    facts:
      state.path: WaitingForCleanup/CreateBossVolume/LockHost
      state.notes: { cleaning_for: ingestion }
    expect: { go: HostInit/WaitingForDiscovery, does: [], notes: {} }
  - name: a new host that has missed its wipe gets it before a tenant
    facts: { state.path: Ready, host.is_new: true }
    expect: { go: WaitingForCleanup/Init }

  - name: a release does not wait for an image that cannot report
    facts:
      state.path: Assigned/BootingWithDiscoveryImage
      instance.present: true
      instance.deletion_requested: true
      host.reboot_age: 2
    expect: { go: Assigned/SwitchToAdminNetwork, does: [] }
  - name: if the tenant's system can be up again, the host is restarted first
    facts:
      state.path: Assigned/BootingWithDiscoveryImage
      instance.present: true
      instance.deletion_requested: true
      host.reboot_age: 60
    expect: { go: Assigned/SwitchToAdminNetwork, does: [redfish.force_restart] }
  - name: it waits for an image that can report
    facts:
      state.path: Assigned/BootingWithDiscoveryImage
      instance.present: true
      instance.deletion_requested: true
      instance.boot_relay: true
      host.reboot_age: 2
    expect: { wait: has not asked the boot server, does: [] }
  - name: not behind a primary DPU that refuses the tenant's network and has stayed on the admin network
    facts:
      state.path: Assigned/BootingWithDiscoveryImage
      instance.present: true
      instance.deletion_requested: true
      instance.boot_relay: true
      host.reboot_age: 2
    dpu0: { config_refused: true, observed_network_version: V1-T10 }
    expect: { go: Assigned/SwitchToAdminNetwork, does: [] }
  - name: nor on the admin network, where an accepted DPU leaves a restored release
    facts:
      state.path: Assigned/BootingWithDiscoveryImage
      instance.present: true
      instance.deletion_requested: true
      instance.boot_relay: true
      host.use_admin_network: true
      host.reboot_age: 2
    expect: { go: Assigned/SwitchToAdminNetwork, does: [] }
  - name: but behind one that runs an earlier network of the instance
    facts:
      state.path: Assigned/BootingWithDiscoveryImage
      instance.present: true
      instance.deletion_requested: true
      instance.boot_relay: true
      host.reboot_age: 2
    dpu0: { config_refused: true, observed_network_version: V1-T10, instance_observed: true }
    expect: { wait: has not asked the boot server, does: [] }
  - name: and for the image of a host without DPUs, which the site's own server boots
    dpus: 0
    facts: { state.path: Assigned/BootingWithDiscoveryImage, instance.present: true, instance.deletion_requested: true }
    expect: { wait: to report the boot, does: [] }
  - name: a restart for the lock needs no report
    facts: { state.path: Assigned/BootingWithDiscoveryImage, state.elapsed: 300, instance.present: true }
    expect: { go: Assigned/WaitingForRebootToReady }
  - name: an update does
    facts:
      state.path: Assigned/BootingWithDiscoveryImage
      state.elapsed: 300
      instance.present: true
      requests.host_reprovision_approved: true
    expect: { wait: does not relay, does: [] }
