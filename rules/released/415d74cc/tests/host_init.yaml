# Host initialization: BIOS, boot order, discovery, UEFI password, lockdown.
dpus: 1
base:
  bmc.bios_setup: "yes"
  state.path: HostInit/WaitingForPlatformConfiguration
  bmc.lockdown: disabled
  site.attestation: false
  site.bom_validation: false
  site.dpf: false
  site.infiniband: false
  site.nvlink: false
  site.spdm: false
  site.supernics: false
dpu: { observation_age: 10 }
cases:
  - name: a state that no host is meant to be in
    facts: { state.path: HostInit/Init }
    expect: { error: operator }
  - name: IPMI is opened
    facts: { state.path: HostInit/EnableIpmiOverLan }
    expect: { go: HostInit/WaitingForPlatformConfiguration, does: [redfish.enable_ipmi_over_lan] }

  # BIOS settings
  - name: lockdown that cannot be read
    facts: { bmc.lockdown: null }
    expect: { wait: "`bmc.lockdown` from the BMC" }
  - name: lockdown that is partly on is lifted first
    facts: { bmc.lockdown: partial, state.counters: { bios_config_retries: 2 } }
    expect:
      go: HostInit/WaitingForLockdown/SetLockdown
      notes: { lockdown: disable }
      counters: { bios_config_retries: 2 }
  - name: the BIOS is set up
    expect: { wait: Setting up, does: [redfish.machine_setup] }
  - name: the setup made a job
    facts: { bmc.bios_job: JID_1, state.actions: { redfish.machine_setup: { status: done } } }
    expect: { go: HostInit/WaitingForBiosJob, does: [] }
  - name: the setup needs no job
    facts: { bmc.bios_job: "", state.actions: { redfish.machine_setup: { status: done } }, state.counters: { bios_config_retries: 1 } }
    expect: { go: HostInit/PollingBiosSetup, does: [redfish.force_restart], counters: { bios_config_retries: 1 } }
  - name: a setup that failed is tried again
    facts: { state.actions: { redfish.machine_setup: { status: failed } } }
    expect: { wait: Setting up, does: [redfish.machine_setup] }
  - name: a setup that keeps failing is helped along by a restart
    facts: { state.elapsed: 300, state.actions: { redfish.machine_setup: { status: failed } } }
    expect: { wait: Restarting, does: [redfish.force_restart] }
  - name: but not for ever
    facts:
      state.elapsed: 300
      state.actions: { redfish.machine_setup: { status: failed } }
      state.counters: { recovery_reboots: 15 }
    expect: { wait: Setting up, does: [redfish.machine_setup] }
  - name: the job's first step
    facts: { state.path: HostInit/WaitingForBiosJob }
    expect: { go: HostInit/WaitingForBiosJob/WaitForBiosJobScheduled }
  - name: the job is not scheduled yet
    facts: { bmc.bios_job_state: none, state.path: HostInit/WaitingForBiosJob/WaitForBiosJobScheduled }
    expect: { wait: scheduled }
  - name: the job is scheduled
    facts: { state.path: HostInit/WaitingForBiosJob/WaitForBiosJobScheduled, bmc.bios_job_state: scheduled }
    expect: { go: HostInit/WaitingForBiosJob/RebootHost }
  - name: a job that is completed already needs no restart
    facts: { state.path: HostInit/WaitingForBiosJob/WaitForBiosJobScheduled, bmc.bios_job_state: completed }
    expect: { go: HostInit/PollingBiosSetup, does: [] }
  - name: a job that failed at once
    facts: { state.path: HostInit/WaitingForBiosJob/WaitForBiosJobScheduled, bmc.bios_job_state: failed }
    expect: { go: HostInit/WaitingForBiosJob/HandleBiosJobFailure }
  - name: a job that failed at once, the last time
    facts:
      state.path: HostInit/WaitingForBiosJob/WaitForBiosJobScheduled
      bmc.bios_job_state: failed
      state.counters: { bios_config_retries: 3 }
    expect: { go: Failed, failure: BiosSetupFailed }
  - name: a BMC that does not answer about the job is tolerated for a while
    facts:
      state.path: HostInit/WaitingForBiosJob/WaitForBiosJobScheduled
      bmc.bios_job_state: query_error
      state.elapsed: 299
    expect: { wait: scheduled }
  - name: and then no more
    facts:
      state.path: HostInit/WaitingForBiosJob/WaitForBiosJobScheduled
      bmc.bios_job_state: query_error
      state.elapsed: 300
    expect: { go: HostInit/WaitingForBiosJob/HandleBiosJobFailure }
  - name: the restart that carries the job out
    facts: { state.path: HostInit/WaitingForBiosJob/RebootHost }
    expect: { go: HostInit/WaitingForBiosJob/WaitForBiosJobCompletion, does: [redfish.force_restart] }
  - name: the job runs
    facts: { state.path: HostInit/WaitingForBiosJob/WaitForBiosJobCompletion, bmc.bios_job_state: running }
    expect: { wait: complete }
  - name: the job is lost
    facts:
      state.path: HostInit/WaitingForBiosJob/WaitForBiosJobCompletion
      bmc.bios_job_state: query_error
      state.elapsed: 300
    expect: { go: HostInit/WaitingForBiosJob/HandleBiosJobFailure }
  - name: a long boot is no lost job
    facts:
      state.path: HostInit/WaitingForBiosJob/WaitForBiosJobCompletion
      bmc.bios_job_state: scheduled
      state.elapsed: 2699
    expect: { wait: complete }
  - name: a job that never ends is lost
    facts:
      state.path: HostInit/WaitingForBiosJob/WaitForBiosJobCompletion
      bmc.bios_job_state: scheduled
      state.elapsed: 2700
    expect: { go: HostInit/WaitingForBiosJob/HandleBiosJobFailure }
  - name: a job that the BMC forgot is lost
    facts:
      state.path: HostInit/WaitingForBiosJob/WaitForBiosJobCompletion
      bmc.bios_job_state: none
      state.elapsed: 300
      state.counters: { bios_config_retries: 3 }
    expect: { go: Failed, failure: BiosSetupFailed }
  - name: the job is done
    facts:
      state.path: HostInit/WaitingForBiosJob/WaitForBiosJobCompletion
      bmc.bios_job_state: completed
      state.counters: { bios_config_retries: 1 }
    expect: { go: HostInit/PollingBiosSetup, counters: { bios_config_retries: 1 } }
  - name: the job failed
    facts:
      state.path: HostInit/WaitingForBiosJob/WaitForBiosJobCompletion
      bmc.bios_job_state: failed
      state.counters: { bios_config_retries: 2 }
    expect: { go: HostInit/WaitingForBiosJob/HandleBiosJobFailure, counters: { bios_config_retries: 2 } }
  - name: the job failed the last time
    facts:
      state.path: HostInit/WaitingForBiosJob/WaitForBiosJobCompletion
      bmc.bios_job_state: failed
      state.counters: { bios_config_retries: 3 }
    expect: { go: Failed, failure: BiosSetupFailed, counters: {} }
  - name: recovery from a failed job begins
    facts: { state.path: HostInit/WaitingForBiosJob/HandleBiosJobFailure }
    expect: { wait: one after the other, does: [redfish.power_off_bmc_reset_power_on] }
  - name: recovery takes one step in two minutes
    facts:
      state.path: HostInit/WaitingForBiosJob/HandleBiosJobFailure
      state.elapsed: 200
      state.actions: { redfish.power_off_bmc_reset_power_on: { status: done, tries: 1, at: 1749999881000000 } }
    expect: { wait: to recover, does: [] }
  - name: recovery's next step
    facts:
      state.path: HostInit/WaitingForBiosJob/HandleBiosJobFailure
      state.elapsed: 200
      state.actions: { redfish.power_off_bmc_reset_power_on: { status: done, tries: 1, at: 1749999880000000 } }
    expect: { wait: one after the other, does: [redfish.power_off_bmc_reset_power_on] }
  - name: recovered, and one retry less
    facts:
      state.path: HostInit/WaitingForBiosJob/HandleBiosJobFailure
      bmc.last_power_request: "on"
      bmc.power: "on"
      state.actions: { redfish.power_off_bmc_reset_power_on: { status: done, tries: 3 } }
      state.counters: { bios_config_retries: 2 }
    expect: { go: HostInit/WaitingForPlatformConfiguration, counters: { bios_config_retries: 3 } }
  - name: settings are not confirmed yet
    facts: { state.path: HostInit/PollingBiosSetup, bmc.bios_setup: "no", state.elapsed: 899 }
    expect: { wait: confirm }
  - name: a BMC that cannot be asked is waited for
    facts: { bmc.bios_setup: null, state.path: HostInit/PollingBiosSetup, state.elapsed: 9000 }
    expect: { wait: "`bmc.bios_setup` from the BMC" }
  - name: settings that are right during the self-test
    facts: { state.path: HostInit/PollingBiosSetup, bmc.booting: true, state.elapsed: 899 }
    expect: { wait: self-test, does: [] }
  - name: a self-test whose end the BMC never shows
    facts: { state.path: HostInit/PollingBiosSetup, bmc.booting: true, state.elapsed: 900 }
    expect: { go: HostInit/SetBootOrder/SetBootOrder }
  - name: settings are confirmed
    facts: { state.path: HostInit/PollingBiosSetup, bmc.bios_setup: "yes" }
    expect: { go: HostInit/SetBootOrder/SetBootOrder }
  - name: settings that are not confirmed for a quarter of an hour
    facts: { state.path: HostInit/PollingBiosSetup, bmc.bios_setup: "no", state.elapsed: 900 }
    expect: { go: HostInit/WaitingForBiosJob/HandleBiosJobFailure }
  - name: settings that are not confirmed, the last time
    facts:
      state.path: HostInit/PollingBiosSetup
      bmc.bios_setup: "no"
      state.elapsed: 900
      state.counters: { bios_config_retries: 3 }
    expect: { go: Failed, failure: BiosSetupFailed }

  # Boot order
  - name: the boot order is set
    facts: { bmc.boot_order_set: "no", state.path: HostInit/SetBootOrder/SetBootOrder, bmc.bios_setup: "yes" }
    expect: { go: HostInit/SetBootOrder/WaitForSetBootOrderJobScheduled, does: [redfish.set_boot_order] }
  - name: a boot order that is right already
    facts: { state.path: HostInit/SetBootOrder/SetBootOrder, bmc.boot_order_set: "yes" }
    expect: { go: HostInit/SetBootOrder/WaitForSetBootOrderJobCompletion, does: [] }
  - name: a host without DPUs is restarted for it as well
    dpus: 0
    facts: { bmc.boot_order_set: "no", state.path: HostInit/SetBootOrder/SetBootOrder }
    expect: { go: HostInit/SetBootOrder/WaitForSetBootOrderJobScheduled, does: [redfish.set_boot_order] }
  - name: BIOS settings that are lost here are set up again
    facts:
      state.path: HostInit/SetBootOrder/SetBootOrder
      bmc.bios_setup: "no"
      state.counters: { bios_config_retries: 1 }
    expect: { go: HostInit/WaitingForPlatformConfiguration, counters: { bios_config_retries: 2 } }
  - name: BIOS settings that are lost the last time
    facts:
      state.path: HostInit/SetBootOrder/SetBootOrder
      bmc.bios_setup: "no"
      state.counters: { bios_config_retries: 3 }
    expect: { go: Failed, failure: BiosSetupFailed }
  - name: the boot order job is not scheduled yet
    facts: { bmc.boot_order_job_state: none, state.path: HostInit/SetBootOrder/WaitForSetBootOrderJobScheduled, bmc.boot_order_job: JID_2 }
    expect: { wait: scheduled }
  - name: the boot order job is lost
    facts:
      state.path: HostInit/SetBootOrder/WaitForSetBootOrderJobScheduled
      bmc.boot_order_job: JID_2
      bmc.boot_order_job_state: query_error
      state.elapsed: 300
    expect: { error: does not answer }
  - name: the boot order job is scheduled
    facts:
      state.path: HostInit/SetBootOrder/WaitForSetBootOrderJobScheduled
      bmc.boot_order_job: JID_2
      bmc.boot_order_job_state: scheduled
    expect: { go: HostInit/SetBootOrder/RebootHost }
  - name: a vendor without boot order jobs
    facts: { bmc.boot_order_job: "", state.path: HostInit/SetBootOrder/WaitForSetBootOrderJobScheduled }
    expect: { go: HostInit/SetBootOrder/RebootHost }
  - name: the restart that the boot order needs
    facts: { state.path: HostInit/SetBootOrder/RebootHost }
    expect: { go: HostInit/SetBootOrder/WaitForSetBootOrderJobCompletion, does: [redfish.force_restart] }
  - name: the boot order job runs
    facts:
      state.path: HostInit/SetBootOrder/WaitForSetBootOrderJobCompletion
      bmc.boot_order_job: JID_2
      bmc.boot_order_job_state: running
    expect: { wait: complete }
  - name: the boot order job is lost while it runs
    facts:
      state.path: HostInit/SetBootOrder/WaitForSetBootOrderJobCompletion
      bmc.boot_order_job: JID_2
      bmc.boot_order_job_state: query_error
      state.elapsed: 300
    expect: { go: HostInit/SetBootOrder/HandleJobFailure }
  - name: the boot order job failed
    facts:
      state.path: HostInit/SetBootOrder/WaitForSetBootOrderJobCompletion
      bmc.boot_order_job: JID_2
      bmc.boot_order_job_state: failed
    expect: { go: HostInit/SetBootOrder/HandleJobFailure }
  - name: the boot order job is done
    facts:
      state.path: HostInit/SetBootOrder/WaitForSetBootOrderJobCompletion
      bmc.boot_order_job: JID_2
      bmc.boot_order_job_state: completed
    expect: { go: HostInit/SetBootOrder/CheckBootOrder }
  - name: recovery from a failed boot order job
    facts: { state.path: HostInit/SetBootOrder/HandleJobFailure }
    expect: { wait: one after the other, does: [redfish.power_off_bmc_reset_power_on] }
  - name: recovered from a failed boot order job
    facts:
      state.path: HostInit/SetBootOrder/HandleJobFailure
      bmc.last_power_request: "on"
      bmc.power: "on"
      state.actions: { redfish.power_off_bmc_reset_power_on: { status: done, tries: 3 } }
    expect: { go: HostInit/SetBootOrder/CheckBootOrder }
  - name: the boot order does not show yet
    facts: { state.path: HostInit/SetBootOrder/CheckBootOrder, bmc.boot_order_set: "no", state.elapsed: 1799 }
    expect: { wait: boot order }
  - name: the boot order does not show for half an hour
    facts:
      state.path: HostInit/SetBootOrder/CheckBootOrder
      bmc.boot_order_set: "no"
      state.elapsed: 1800
      state.counters: { boot_order_retries: 2 }
    expect: { go: HostInit/SetBootOrder/SetBootOrder, counters: { boot_order_retries: 3 } }
  - name: the boot order never shows
    facts:
      state.path: HostInit/SetBootOrder/CheckBootOrder
      bmc.boot_order_set: "no"
      state.elapsed: 1800
      state.counters: { boot_order_retries: 3 }
    expect: { error: manual intervention }
  - name: without attestation discovery is next
    facts: { state.path: HostInit/SetBootOrder/CheckBootOrder, bmc.boot_order_set: "yes" }
    expect: { go: HostInit/WaitingForDiscovery, notes: {} }
  - name: with attestation the host is measured first
    facts: { state.path: HostInit/SetBootOrder/CheckBootOrder, bmc.boot_order_set: "yes", site.attestation: true }
    expect: { go: HostInit/Measuring/WaitingForMeasurements, notes: { measuring_for: host_init } }
  - name: devices are attested before anything else
    facts:
      state.path: HostInit/SetBootOrder/CheckBootOrder
      bmc.boot_order_set: "yes"
      site.attestation: true
      site.spdm: true
    expect: { go: HostInit/SpdmMeasuring, notes: { measuring_for: host_init } }

  # Discovery and UEFI password
  - name: discovery is waited for
    facts: { state.path: HostInit/WaitingForDiscovery, state.elapsed: 299 }
    expect: { wait: discovery image, does: [] }
  - name: discovered
    facts: { state.path: HostInit/WaitingForDiscovery, host.discovered_since_state_change: true }
    expect: { go: HostInit/UefiSetup/SetUefiPassword }
  - name: the host is unlocked for its password
    facts: { state.path: HostInit/UefiSetup/UnlockHost }
    expect: { go: HostInit/UefiSetup/SetUefiPassword, does: [redfish.disable_lockdown] }
  - name: a Dell host has to take the password
    facts: { state.path: HostInit/UefiSetup/SetUefiPassword, bmc.vendor: dell }
    expect:
      go: HostInit/UefiSetup/WaitForPasswordJobScheduled
      does: [{ name: redfish.set_uefi_password, on_failure: stay }]
  - name: other hosts do not go without it because a request failed
    facts: { state.path: HostInit/UefiSetup/SetUefiPassword, bmc.vendor: supermicro, state.elapsed: 299 }
    expect:
      go: HostInit/UefiSetup/WaitForPasswordJobScheduled
      does: [{ name: redfish.set_uefi_password, on_failure: stay }]
  - name: later they are offered it
    facts:
      state.path: HostInit/UefiSetup/SetUefiPassword
      bmc.vendor: supermicro
      state.elapsed: 300
    expect: { wait: Giving, does: [{ name: redfish.offer_uefi_password, on_failure: stay }] }
  - name: no failure lets a host of another vendor go without it
    facts:
      state.path: HostInit/UefiSetup/SetUefiPassword
      bmc.vendor: other
      state.actions: { redfish.offer_uefi_password: { status: failed } }
    expect: { wait: Giving, does: [{ name: redfish.offer_uefi_password, on_failure: stay }] }
  - name: a host that takes none goes without
    facts:
      state.path: HostInit/UefiSetup/SetUefiPassword
      bmc.vendor: other
      host.bios_password_set: false
      state.actions: { redfish.offer_uefi_password: { status: done } }
    expect: { go: HostInit/UefiSetup/LockdownHost }
  - name: one that has accepted it goes on with it
    facts:
      state.path: HostInit/UefiSetup/SetUefiPassword
      bmc.vendor: other
      state.actions: { redfish.offer_uefi_password: { status: done } }
    expect: { go: HostInit/UefiSetup/WaitForPasswordJobScheduled, does: [] }
  - name: the password job is not scheduled yet
    facts: { bmc.uefi_password_job_state: none, state.path: HostInit/UefiSetup/WaitForPasswordJobScheduled, bmc.uefi_password_job: JID_3 }
    expect: { wait: scheduled }
  - name: the password job is scheduled
    facts:
      state.path: HostInit/UefiSetup/WaitForPasswordJobScheduled
      bmc.uefi_password_job: JID_3
      bmc.uefi_password_job_state: scheduled
    expect: { go: HostInit/UefiSetup/PowercycleHost }
  - name: a vendor without password jobs
    facts: { bmc.uefi_password_job: "", state.path: HostInit/UefiSetup/WaitForPasswordJobScheduled }
    expect: { go: HostInit/UefiSetup/PowercycleHost }
  - name: the restart that the password needs
    facts: { state.path: HostInit/UefiSetup/PowercycleHost }
    expect: { go: HostInit/UefiSetup/WaitForPasswordJobCompletion, does: [redfish.force_restart] }
  - name: the password job runs
    facts:
      state.path: HostInit/UefiSetup/WaitForPasswordJobCompletion
      bmc.uefi_password_job: JID_3
      bmc.uefi_password_job_state: running
    expect: { wait: complete }
  - name: the password job was lost before the restart
    facts:
      state.path: HostInit/UefiSetup/WaitForPasswordJobScheduled
      bmc.uefi_password_job: JID_3
      bmc.uefi_password_job_state: none
      state.elapsed: 300
    expect: { go: HostInit/UefiSetup/SetUefiPassword, counters: { uefi_password_retries: 1 } }
  - name: the password job failed
    facts:
      state.path: HostInit/UefiSetup/WaitForPasswordJobCompletion
      bmc.uefi_password_job: JID_3
      bmc.uefi_password_job_state: failed
      state.counters: { uefi_password_retries: 2 }
    expect: { go: HostInit/UefiSetup/SetUefiPassword, counters: { uefi_password_retries: 3 } }
  - name: the password job failed the last time
    facts:
      state.path: HostInit/UefiSetup/WaitForPasswordJobCompletion
      bmc.uefi_password_job: JID_3
      bmc.uefi_password_job_state: failed
      state.counters: { uefi_password_retries: 3 }
    expect: { error: does not take its UEFI password }
  - name: the last password job failed before the restart
    facts:
      state.path: HostInit/UefiSetup/WaitForPasswordJobScheduled
      bmc.uefi_password_job: JID_3
      bmc.uefi_password_job_state: failed
      state.counters: { uefi_password_retries: 3 }
    expect: { error: does not take its UEFI password }
  - name: the password is set, and that is recorded
    facts:
      state.path: HostInit/UefiSetup/WaitForPasswordJobCompletion
      bmc.uefi_password_job: JID_3
      bmc.uefi_password_job_state: completed
    expect: { go: HostInit/UefiSetup/LockdownHost, does: [db.record_bios_password_set] }
  - name: without a job, a restart that was asked for proves nothing
    facts:
      state.path: HostInit/UefiSetup/WaitForPasswordJobCompletion
      bmc.uefi_password_job: ""
      host.reboot_requested_at: 100
      host.rebooted_at: 99
    expect: { wait: boot with its UEFI password, does: [] }
  - name: without a job, the password is tried after the boot
    facts:
      state.path: HostInit/UefiSetup/WaitForPasswordJobCompletion
      bmc.uefi_password_job: ""
      host.reboot_requested_at: 100
      host.rebooted_at: 101
    expect:
      go: HostInit/UefiSetup/LockdownHost
      does: [{ name: redfish.confirm_uefi_password, on_failure: stay }, db.record_bios_password_set]
  - name: a password that is never confirmed is set again
    facts:
      state.path: HostInit/UefiSetup/WaitForPasswordJobCompletion
      bmc.uefi_password_job: ""
      state.elapsed: 2700
      state.actions: { redfish.confirm_uefi_password: { status: failed, tries: 9 } }
    expect: { go: HostInit/UefiSetup/SetUefiPassword, counters: { uefi_password_retries: 1 } }
  - name: a password that nobody knows of is not recorded as none
    facts: { state.path: HostInit/UefiSetup/LockdownHost, host.bios_password_set: null }
    expect: { go: HostInit/WaitingForLockdown/SetLockdown, does: [], notes: { lockdown: enable } }
  - name: lockdown is next
    facts: { state.path: HostInit/UefiSetup/LockdownHost, host.bios_password_set: true }
    expect: { go: HostInit/WaitingForLockdown/SetLockdown, notes: { lockdown: enable } }

  # Lockdown
  - name: locking restarts the host
    facts: { state.path: HostInit/WaitingForLockdown/SetLockdown, state.notes: { lockdown: enable } }
    expect:
      go: HostInit/WaitingForLockdown/TimeWaitForDPUDown
      does: [redfish.enable_lockdown, redfish.force_restart]
      notes: { lockdown: enable }
  - name: unlocking does as well
    facts:
      state.path: HostInit/WaitingForLockdown/SetLockdown
      state.notes: { lockdown: disable }
      state.counters: { bios_config_retries: 2 }
    expect:
      go: HostInit/WaitingForLockdown/TimeWaitForDPUDown
      does: [redfish.disable_lockdown, redfish.force_restart]
      notes: { lockdown: disable }
      counters: { bios_config_retries: 2 }
  - name: a host that is never locked
    facts:
      state.path: HostInit/WaitingForLockdown/SetLockdown
      state.notes: { lockdown: enable }
      host.never_locked: true
    expect: { go: BomValidating/MatchingSku, does: [], notes: { validation_context: ingestion } }
  - name: DPUs go down with their host
    facts: { state.path: HostInit/WaitingForLockdown/TimeWaitForDPUDown, state.elapsed: 299 }
    expect: { wait: go down }
  - name: they had their time
    facts: { state.path: HostInit/WaitingForLockdown/TimeWaitForDPUDown, state.elapsed: 300 }
    expect: { go: HostInit/WaitingForLockdown/WaitForDPUUp }
  - name: without DPUs there is nothing to wait for
    dpus: 0
    facts: { state.path: HostInit/WaitingForLockdown/TimeWaitForDPUDown }
    expect: { go: HostInit/WaitingForLockdown/WaitForDPUUp }
  - name: a DPU is not back
    dpus: 2
    facts: { state.path: HostInit/WaitingForLockdown/WaitForDPUUp, bmc.power: "on" }
    dpu1: { observation_age: 100 }
    expect: { wait: come back, does: [] }
  - name: a DPU that does not come back is restarted
    dpus: 2
    facts: { state.path: HostInit/WaitingForLockdown/WaitForDPUUp, bmc.power: "on", state.elapsed: 300 }
    health: { dpu1_agent: { alerts: [{ id: HeartbeatTimeout, message: x }] } }
    dpu1: { observation_age: 400 }
    expect: { wait: Restarting DPUs, does: [{ name: redfish.restart_dpu, dpus: [dpu1] }] }
  - name: DPUs of a host that is off cannot come back
    facts: { state.path: HostInit/WaitingForLockdown/WaitForDPUUp, bmc.power: "off" }
    dpu0: { observation_age: 100 }
    expect: { error: The host is off }
  - name: all DPUs are back, and the host is restarted
    facts: { state.path: HostInit/WaitingForLockdown/WaitForDPUUp }
    expect: { go: HostInit/WaitingForLockdown/PollingLockdownStatus, does: [redfish.force_restart] }
  - name: after unlocking no second restart is needed
    facts: { state.path: HostInit/WaitingForLockdown/WaitForDPUUp, state.notes: { lockdown: disable } }
    expect: { go: HostInit/WaitingForLockdown/PollingLockdownStatus, does: [] }
  - name: the lockdown does not show yet
    facts: { state.path: HostInit/WaitingForLockdown/PollingLockdownStatus, bmc.lockdown: disabled, bmc.vendor: hpe }
    expect: { wait: confirm the lockdown }
  - name: a lockdown that does not hold is set again
    facts: { state.path: HostInit/WaitingForLockdown/PollingLockdownStatus, bmc.lockdown: partial, state.elapsed: 900 }
    expect: { go: HostInit/WaitingForLockdown/SetLockdown, counters: { lockdown_retries: 1 } }
  - name: one that does not open is opened again
    facts:
      state.path: HostInit/WaitingForLockdown/PollingLockdownStatus
      state.notes: { lockdown: disable }
      bmc.lockdown: partial
      state.elapsed: 900
    expect: { go: HostInit/WaitingForLockdown/SetLockdown, notes: { lockdown: disable } }
  - name: a lockdown that does not hold, the last time
    facts:
      state.path: HostInit/WaitingForLockdown/PollingLockdownStatus
      bmc.lockdown: partial
      state.elapsed: 900
      state.counters: { lockdown_retries: 3 }
    expect: { error: does not keep its lockdown }
  - name: a BMC without a lockdown
    facts: { state.path: HostInit/WaitingForLockdown/PollingLockdownStatus, bmc.lockdown: unsupported }
    expect: { go: BomValidating/MatchingSku, notes: { validation_context: ingestion } }
  - name: locked
    facts:
      state.path: HostInit/WaitingForLockdown/PollingLockdownStatus
      state.notes: { lockdown: enable }
      bmc.lockdown: enabled
    expect: { go: BomValidating/MatchingSku, notes: { validation_context: ingestion } }
  - name: a host that came here from a failure is locked
    facts: { state.path: HostInit/WaitingForLockdown/PollingLockdownStatus, bmc.lockdown: enabled }
    expect: { go: BomValidating/MatchingSku }
  - name: unlocked
    facts: { state.path: HostInit/WaitingForLockdown/PollingLockdownStatus, state.notes: { lockdown: disable } }
    expect: { go: HostInit/WaitingForPlatformConfiguration, notes: {} }

  - name: the boot is waited for
    facts: { state.path: HostInit/Discovered }
    expect: { wait: report its boot, does: [] }
  - name: booted
    facts:
      state.path: HostInit/Discovered
      host.reboot_requested_at: 100
      host.rebooted_at: 101
      bmc.boot_order_set: "yes"
      bmc.lockdown: enabled
    expect: { go: Ready }
  - name: a host that is never locked is ready without
    facts:
      state.path: HostInit/Discovered
      host.reboot_requested_at: 100
      host.rebooted_at: 101
      bmc.boot_order_set: "yes"
      host.never_locked: true
    expect: { go: Ready }
  - name: a lock that did not survive the boot is set again
    facts:
      state.path: HostInit/Discovered
      host.reboot_requested_at: 100
      host.rebooted_at: 101
      bmc.boot_order_set: "yes"
      bmc.lockdown: partial
    expect: { go: HostInit/WaitingForLockdown/SetLockdown, notes: { lockdown: enable }, counters: { boot_repairs: 1 } }
  - name: a lock that every boot undoes needs an operator
    facts:
      state.path: HostInit/Discovered
      host.reboot_requested_at: 100
      host.rebooted_at: 101
      bmc.boot_order_set: "yes"
      bmc.lockdown: partial
      state.counters: { boot_repairs: 3 }
    expect: { error: does not keep its lock }
  - name: BIOS settings that did not survive the boot are set again
    facts:
      state.path: HostInit/Discovered
      host.reboot_requested_at: 100
      host.rebooted_at: 101
      bmc.bios_setup: "no"
      state.counters: { boot_repairs: 2 }
    expect: { go: Validation/BootRepair, counters: { boot_repairs: 3 } }
  - name: BIOS settings that survive no boot
    facts:
      state.path: HostInit/Discovered
      host.reboot_requested_at: 100
      host.rebooted_at: 101
      bmc.bios_setup: "no"
      state.counters: { boot_repairs: 3 }
    expect: { go: Failed, failure: BiosSetupFailed }
  - name: a boot from before the last restart does not count
    facts: { state.path: HostInit/Discovered, host.reboot_requested_at: 100, host.rebooted_at: 99 }
    expect: { wait: report its boot }
  - name: the parts are read before the host is offered
    facts:
      state.path: HostInit/Discovered
      state.notes: { skip_reboot_wait: "yes" }
      bmc.boot_order_set: "yes"
      bmc.lockdown: enabled
      sensors.unread_boot_age: 10
    expect: { wait: to be read after its boot }
  - name: the wait for the parts ends with SensorsUnread
    facts:
      state.path: HostInit/Discovered
      state.notes: { skip_reboot_wait: "yes" }
      bmc.boot_order_set: "yes"
      bmc.lockdown: enabled
      sensors.unread_boot_age: 10
      sensors.unread_age: 1800
    expect: { go: Ready }
  - name: the wait for the parts has a limit
    facts:
      state.path: HostInit/Discovered
      state.notes: { skip_reboot_wait: "yes" }
      bmc.boot_order_set: "yes"
      bmc.lockdown: enabled
      sensors.unread_boot_age: 1800
    expect: { go: Ready }
  - name: a site whose sensors withhold no host does not wait for them
    facts:
      state.path: HostInit/Discovered
      state.notes: { skip_reboot_wait: "yes" }
      bmc.boot_order_set: "yes"
      bmc.lockdown: enabled
      sensors.unread_boot_age: 10
      site.hardware_health: monitor_only
    expect: { go: Ready }
  - name: no boot has to be waited for
    facts:
      state.path: HostInit/Discovered
      state.notes: { skip_reboot_wait: "yes" }
      bmc.boot_order_set: "yes"
      bmc.lockdown: enabled
    expect: { go: Ready, notes: {} }
  - name: a site with consoles turns on only the protocol that the host's console needs
    facts: { state.path: HostInit/EnableIpmiOverLan, site.consoles: true }
    expect: { go: HostInit/WaitingForPlatformConfiguration, does: [redfish.enable_console] }
