# Cleanup of hosts with boot storage of its own; others are in deletion.yaml.
dpus: 0
base:
  site.attestation: false
  site.bom_validation: false
  site.dpf: false
  site.infiniband: false
  site.nvlink: false
  site.spdm: false
  site.supernics: false
  state.path: WaitingForCleanup/Init
  bmc.vendor: dell
  bmc.boss_controller: BOSS.1
  state.notes: { validation_context: cleanup }
cases:
  - name: an instance that is withdrawn on its host's way through a cleanup is released first
    facts: { instance.present: true, instance.deletion_requested: true, host.use_admin_network: true }
    expect: { go: Assigned/SwitchToAdminNetwork }
  - name: a site without boot storage does not wait to hear of it
    facts: { site.without_boss: true, bmc.boss_controller: null }
    expect: { go: WaitingForCleanup/HostCleanup }
  - name: boot storage of a Dell host is erased first
    expect: { go: WaitingForCleanup/SecureEraseBoss/UnlockHost }
  - name: boot storage of other vendors is the discovery image's
    facts: { bmc.vendor: hpe }
    expect: { go: WaitingForCleanup/HostCleanup }
  - name: the host is unlocked
    facts: { state.path: WaitingForCleanup/SecureEraseBoss/UnlockHost, bmc.lockdown: enabled }
    expect:
      go: WaitingForCleanup/SecureEraseBoss/SecureEraseBoss
      does: [redfish.disable_lockdown, redfish.force_restart]
  - name: the host is unlocked already
    facts: { state.path: WaitingForCleanup/SecureEraseBoss/UnlockHost, bmc.lockdown: disabled }
    expect: { go: WaitingForCleanup/SecureEraseBoss/SecureEraseBoss, does: [] }
  - name: erasing
    facts: { state.path: WaitingForCleanup/SecureEraseBoss/SecureEraseBoss, state.counters: { boss_recoveries: 1 } }
    expect:
      go: WaitingForCleanup/SecureEraseBoss/WaitForJobCompletion
      does: [redfish.boss_secure_erase]
      counters: { boss_recoveries: 1 }
  - name: being erased
    facts: { state.path: WaitingForCleanup/SecureEraseBoss/WaitForJobCompletion, bmc.boss_job_state: running }
    expect: { wait: erased }
  - name: the erase job is lost
    facts:
      state.path: WaitingForCleanup/SecureEraseBoss/WaitForJobCompletion
      bmc.boss_job_state: query_error
      state.elapsed: 300
    expect: { error: does not answer }
  - name: not erased
    facts: { state.path: WaitingForCleanup/SecureEraseBoss/WaitForJobCompletion, bmc.boss_job_state: failed }
    expect: { go: WaitingForCleanup/SecureEraseBoss/HandleJobFailure }
  - name: recovery from a failed erasure
    facts: { state.path: WaitingForCleanup/SecureEraseBoss/HandleJobFailure }
    expect: { wait: one after the other, does: [redfish.power_off_bmc_reset_power_on] }
  - name: erasing again
    facts:
      state.path: WaitingForCleanup/SecureEraseBoss/HandleJobFailure
      bmc.last_power_request: "on"
      bmc.power: "on"
      state.actions: { redfish.power_off_bmc_reset_power_on: { status: done, tries: 3 } }
      state.counters: { boss_recoveries: 2 }
    expect: { go: WaitingForCleanup/SecureEraseBoss/SecureEraseBoss, counters: { boss_recoveries: 3 } }
  - name: erasure fails once too often
    facts: { state.path: WaitingForCleanup/SecureEraseBoss/HandleJobFailure, state.counters: { boss_recoveries: 3 } }
    expect: { go: Failed, failure: BootStorageFailed }
  - name: erased
    facts:
      state.path: WaitingForCleanup/SecureEraseBoss/WaitForJobCompletion
      bmc.boss_job_state: completed
      state.counters: { boss_recoveries: 1 }
    expect: { go: WaitingForCleanup/HostCleanup, does: [redfish.force_restart], counters: {} }
  - name: the discovery image could not clean the disks
    facts:
      state.path: WaitingForCleanup/HostCleanup
      host.cleaned_since_state_change: true
      host.cleanup_failed: true
    expect: { go: Failed, failure: NVMECleanFailed }
  - name: an old failure to clean is none
    facts: { state.path: WaitingForCleanup/HostCleanup, host.cleanup_failed: true }
    expect: { wait: clean }
  - name: a host whose image cleans is not restarted
    facts:
      state.path: WaitingForCleanup/HostCleanup
      state.elapsed: 7200
      host.cleaning_runs: true
    expect: { wait: to clean, does: [] }
  - name: cleaned, and the boot volume is made again
    facts: { state.path: WaitingForCleanup/HostCleanup, host.cleaned_since_state_change: true }
    expect: { go: WaitingForCleanup/CreateBossVolume/CreateBossVolume, does: [] }
  - name: making the boot volume
    facts: { state.path: WaitingForCleanup/CreateBossVolume/CreateBossVolume }
    expect: { go: WaitingForCleanup/CreateBossVolume/WaitForJobScheduled, does: [redfish.boss_create_volume] }
  - name: the volume's job is not scheduled
    facts: { bmc.boss_job_state: none, state.path: WaitingForCleanup/CreateBossVolume/WaitForJobScheduled }
    expect: { wait: scheduled }
  - name: the volume's job is scheduled
    facts: { state.path: WaitingForCleanup/CreateBossVolume/WaitForJobScheduled, bmc.boss_job_state: scheduled }
    expect: { go: WaitingForCleanup/CreateBossVolume/RebootHost }
  - name: the restart that the volume needs
    facts: { state.path: WaitingForCleanup/CreateBossVolume/RebootHost }
    expect: { go: WaitingForCleanup/CreateBossVolume/WaitForJobCompletion, does: [redfish.force_restart] }
  - name: the volume is being made
    facts: { state.path: WaitingForCleanup/CreateBossVolume/WaitForJobCompletion, bmc.boss_job_state: running }
    expect: { wait: to be made }
  - name: the volume's job is lost
    facts:
      state.path: WaitingForCleanup/CreateBossVolume/WaitForJobCompletion
      bmc.boss_job_state: query_error
      state.elapsed: 300
    expect: { error: does not answer }
  - name: the volume is not made
    facts: { state.path: WaitingForCleanup/CreateBossVolume/WaitForJobCompletion, bmc.boss_job_state: failed }
    expect: { go: WaitingForCleanup/CreateBossVolume/HandleJobFailure }
  - name: making the volume again
    facts:
      state.path: WaitingForCleanup/CreateBossVolume/HandleJobFailure
      bmc.last_power_request: "on"
      bmc.power: "on"
      state.actions: { redfish.power_off_bmc_reset_power_on: { status: done, tries: 3 } }
    expect: { go: WaitingForCleanup/CreateBossVolume/CreateBossVolume, counters: { boss_recoveries: 1 } }
  - name: the volume fails once too often
    facts: { state.path: WaitingForCleanup/CreateBossVolume/HandleJobFailure, state.counters: { boss_recoveries: 3 } }
    expect: { go: Failed, failure: BootStorageFailed }
  - name: the volume is made
    facts: { state.path: WaitingForCleanup/CreateBossVolume/WaitForJobCompletion, bmc.boss_job_state: completed }
    expect: { go: WaitingForCleanup/CreateBossVolume/LockHost }
  - name: locked again
    facts: { state.path: WaitingForCleanup/CreateBossVolume/LockHost }
    expect:
      go: BomValidating/UpdatingInventory
      does: [redfish.enable_lockdown, redfish.force_restart]
      notes: { validation_context: cleanup }
  - name: never locked
    facts: { state.path: WaitingForCleanup/CreateBossVolume/LockHost, host.never_locked: true }
    expect: { go: BomValidating/UpdatingInventory, does: [redfish.force_restart] }
  - name: a state that no host is meant to be in
    facts: { state.path: WaitingForCleanup/DisableBIOSBMCLockdown }
    expect: { error: operator }
  - name: the erase job is stuck
    facts:
      state.path: WaitingForCleanup/SecureEraseBoss/WaitForJobCompletion
      bmc.boss_job_state: running
      state.elapsed: 2700
    expect: { go: WaitingForCleanup/SecureEraseBoss/HandleJobFailure }
  - name: the volume's job is never scheduled
    facts:
      state.path: WaitingForCleanup/CreateBossVolume/WaitForJobScheduled
      bmc.boss_job_state: none
      state.elapsed: 2700
    expect: { go: WaitingForCleanup/CreateBossVolume/RebootHost }
  - name: the volume's job is stuck
    facts:
      state.path: WaitingForCleanup/CreateBossVolume/WaitForJobCompletion
      bmc.boss_job_state: scheduled
      state.elapsed: 2700
    expect: { go: WaitingForCleanup/CreateBossVolume/HandleJobFailure }
