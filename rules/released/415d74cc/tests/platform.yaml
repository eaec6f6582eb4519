# The platform of an assigned host: settings that differ from the wanted ones.
dpus: 1
base:
  state.path: Assigned/HostPlatformConfiguration/CheckHostConfig
  instance.present: true
  host.bios_password_set: true
  site.attestation: false
  site.bom_validation: false
  site.dpf: false
  site.infiniband: false
  site.nvlink: false
  site.spdm: false
  site.supernics: false
dpu: { observation_age: 10 }
cases:
  - name: a DPU is open to its host
    dpu0: { bios_setup: "no" }
    expect: { wait: Closing the DPUs, does: [{ name: redfish.machine_setup_dpu, dpus: [dpu0] }] }
  - name: it is set up, and boots
    dpu0: { bios_setup: "yes", actions: { redfish.machine_setup_dpu: { status: done } } }
    expect: { wait: to boot, does: [] }
  - name: BIOS settings differ
    facts: { bmc.bios_setup: "no" }
    expect: { go: Assigned/HostPlatformConfiguration/ConfigureBios }
  - name: the boot order differs
    facts: { bmc.boot_order_set: "no" }
    expect: { go: Assigned/HostPlatformConfiguration/ConfigureBios }
  - name: what cannot be read is waited for
    facts: { bmc.bios_setup: null }
    expect: { wait: "`bmc.bios_setup` from the BMC" }
  - name: the BIOS is set up
    facts: { state.path: Assigned/HostPlatformConfiguration/ConfigureBios }
    expect: { wait: Setting up, does: [redfish.machine_setup] }
  - name: the setup made a job
    facts:
      state.path: Assigned/HostPlatformConfiguration/ConfigureBios
      bmc.bios_job: JID_1
      state.actions: { redfish.machine_setup: { status: done } }
    expect: { go: Assigned/HostPlatformConfiguration/WaitingForBiosJob }
  - name: the setup needs no job
    facts:
      bmc.bios_job: ""
      state.path: Assigned/HostPlatformConfiguration/ConfigureBios
      state.actions: { redfish.machine_setup: { status: done } }
    expect: { go: Assigned/HostPlatformConfiguration/PollingBiosSetup, does: [redfish.force_restart] }
  - name: the job is scheduled
    facts: { state.path: Assigned/HostPlatformConfiguration/WaitingForBiosJob, bmc.bios_job_state: scheduled }
    expect: { wait: job runs, does: [redfish.force_restart] }
  - name: one restart is enough
    facts:
      state.path: Assigned/HostPlatformConfiguration/WaitingForBiosJob
      bmc.bios_job_state: scheduled
      state.actions: { redfish.force_restart: { status: done } }
    expect: { wait: complete, does: [] }
  - name: the job is lost
    facts:
      state.path: Assigned/HostPlatformConfiguration/WaitingForBiosJob
      bmc.bios_job_state: query_error
      state.elapsed: 300
    expect: { go: Assigned/HostPlatformConfiguration/WaitingForBiosJob/HandleBiosJobFailure }
  - name: the job is done
    facts: { state.path: Assigned/HostPlatformConfiguration/WaitingForBiosJob, bmc.bios_job_state: completed }
    expect: { go: Assigned/HostPlatformConfiguration/PollingBiosSetup }
  - name: the job failed
    facts: { state.path: Assigned/HostPlatformConfiguration/WaitingForBiosJob, bmc.bios_job_state: failed }
    expect: { go: Assigned/HostPlatformConfiguration/WaitingForBiosJob/HandleBiosJobFailure }
  - name: the job failed the last time
    facts:
      state.path: Assigned/HostPlatformConfiguration/WaitingForBiosJob
      bmc.bios_job_state: failed
      state.counters: { bios_config_retries: 3 }
    expect: { go: Assigned/Failed, failure: BiosSetupFailed }
  - name: recovered, and one retry less
    facts:
      state.path: Assigned/HostPlatformConfiguration/WaitingForBiosJob/HandleBiosJobFailure
      bmc.last_power_request: "on"
      bmc.power: "on"
      state.actions: { redfish.power_off_bmc_reset_power_on: { status: done, tries: 3 } }
    expect: { go: Assigned/HostPlatformConfiguration/ConfigureBios, counters: { bios_config_retries: 1 } }
  - name: settings are confirmed
    facts: { state.path: Assigned/HostPlatformConfiguration/PollingBiosSetup, bmc.bios_setup: "yes" }
    expect: { go: Assigned/HostPlatformConfiguration/SetBootOrder/SetBootOrder }
  - name: settings are not confirmed yet
    facts: { state.path: Assigned/HostPlatformConfiguration/PollingBiosSetup, bmc.bios_setup: "no" }
    expect: { wait: confirm }
  - name: settings are not confirmed for a quarter of an hour
    facts: { state.path: Assigned/HostPlatformConfiguration/PollingBiosSetup, bmc.bios_setup: "no", state.elapsed: 900 }
    expect: { go: Assigned/HostPlatformConfiguration/WaitingForBiosJob/HandleBiosJobFailure }
  - name: settings are not confirmed, the last time
    facts:
      state.path: Assigned/HostPlatformConfiguration/PollingBiosSetup
      bmc.bios_setup: "no"
      state.elapsed: 900
      state.counters: { bios_config_retries: 3 }
    expect: { go: Assigned/Failed, failure: BiosSetupFailed }
  - name: settings that are right during the self-test
    facts: { state.path: Assigned/HostPlatformConfiguration/PollingBiosSetup, bmc.bios_setup: "yes", bmc.booting: true }
    expect: { wait: self-test, does: [] }
  - name: a failure has left a tenant's host unlocked
    facts: { state.path: Assigned/Failed, failure.cause: BiosSetupFailed, bmc.bios_setup: "no", bmc.lockdown: disabled }
    expect: { wait: Locking the host, does: [redfish.enable_lockdown] }
  - name: so has a cleanup that failed
    facts: { state.path: Failed, failure.cause: BootStorageFailed, instance.present: false, bmc.lockdown: disabled }
    expect: { wait: Locking the host, does: [redfish.enable_lockdown] }
  - name: so has a boot order that does not hold
    facts:
      state.path: Assigned/HostPlatformConfiguration/SetBootOrder/WaitForSetBootOrderJobCompletion
      state.elapsed: 1800
      bmc.boot_order_set: "no"
      bmc.lockdown: disabled
    expect: { wait: Locking the host, does: [redfish.enable_lockdown] }
  - name: a host that was locked after a failure is unlocked for its boot order
    facts: { state.path: Assigned/HostPlatformConfiguration/SetBootOrder/SetBootOrder, bmc.lockdown: enabled }
    expect: { wait: Unlocking the host, does: [redfish.disable_lockdown] }
  - name: the boot order is set
    facts: { state.path: Assigned/HostPlatformConfiguration/SetBootOrder/SetBootOrder }
    expect:
      go: Assigned/HostPlatformConfiguration/SetBootOrder/WaitForSetBootOrderJobScheduled
      does: [redfish.set_boot_order]
  - name: the boot order job is not scheduled
    facts:
      bmc.boot_order_job_state: none
      state.path: Assigned/HostPlatformConfiguration/SetBootOrder/WaitForSetBootOrderJobScheduled
      bmc.boot_order_job: JID_2
    expect: { wait: scheduled }
  - name: the boot order job is lost
    facts:
      state.path: Assigned/HostPlatformConfiguration/SetBootOrder/WaitForSetBootOrderJobScheduled
      bmc.boot_order_job: JID_2
      bmc.boot_order_job_state: query_error
      state.elapsed: 300
    expect: { error: does not answer }
  - name: there is no boot order job
    facts: { bmc.boot_order_job: "", state.path: Assigned/HostPlatformConfiguration/SetBootOrder/WaitForSetBootOrderJobScheduled }
    expect: { go: Assigned/HostPlatformConfiguration/SetBootOrder/RebootHost }
  - name: the restart that the boot order needs
    facts: { state.path: Assigned/HostPlatformConfiguration/SetBootOrder/RebootHost }
    expect:
      go: Assigned/HostPlatformConfiguration/SetBootOrder/WaitForSetBootOrderJobCompletion
      does: [redfish.force_restart]
  - name: the boot order does not show yet
    facts:
      state.path: Assigned/HostPlatformConfiguration/SetBootOrder/WaitForSetBootOrderJobCompletion
      bmc.boot_order_set: "no"
    expect: { wait: to show }
  - name: the boot order job is lost while it runs
    facts:
      state.path: Assigned/HostPlatformConfiguration/SetBootOrder/WaitForSetBootOrderJobCompletion
      bmc.boot_order_job: JID_2
      bmc.boot_order_job_state: query_error
      state.elapsed: 300
    expect: { error: does not answer }
  - name: the boot order does not hold
    facts:
      state.path: Assigned/HostPlatformConfiguration/SetBootOrder/WaitForSetBootOrderJobCompletion
      bmc.boot_order_set: "no"
      state.elapsed: 1800
    expect: { error: manual intervention }
  - name: the boot order is right
    facts:
      state.path: Assigned/HostPlatformConfiguration/SetBootOrder/WaitForSetBootOrderJobCompletion
      bmc.boot_order_set: "yes"
    expect: { go: Assigned/HostPlatformConfiguration/LockHost }

  - name: a host that was taken over gets the UEFI password
    facts:
      host.bios_password_set: null
      bmc.vendor: dell
    expect: { wait: Giving, does: [redfish.offer_uefi_password], counters: { uefi_passwords_sent: 1 } }
  - name: its job needs a restart
    facts:
      host.bios_password_set: null
      bmc.vendor: dell
      bmc.uefi_password_job: JID_3
      bmc.uefi_password_job_state: scheduled
      state.actions: { redfish.offer_uefi_password: { status: done, at: 1749999990000000 } }
    expect: { wait: Restarting, does: [redfish.force_restart] }
  - name: its job runs
    facts:
      host.bios_password_set: null
      bmc.vendor: dell
      bmc.uefi_password_job: JID_3
      bmc.uefi_password_job_state: running
      state.actions:
        redfish.offer_uefi_password: { status: done, at: 1749999990000000 }
        redfish.force_restart: { status: done, at: 1749999995000000 }
    expect: { wait: to complete, does: [] }
  - name: its job has completed
    facts:
      host.bios_password_set: null
      bmc.vendor: dell
      bmc.uefi_password_job: JID_3
      bmc.uefi_password_job_state: completed
      state.actions:
        redfish.offer_uefi_password: { status: done, at: 1749999990000000 }
        redfish.force_restart: { status: done, at: 1749999995000000 }
    expect: { wait: Recording, does: [db.record_bios_password_set] }
  - name: without a job, its boot is waited for
    facts:
      host.bios_password_set: null
      bmc.vendor: dell
      bmc.uefi_password_job: ""
      state.actions:
        redfish.offer_uefi_password: { status: done, at: 1749999990000000 }
        redfish.force_restart: { status: done, at: 1749999995000000 }
    expect: { wait: to boot, does: [] }
  - name: then the password is tried
    facts:
      host.bios_password_set: null
      bmc.vendor: dell
      bmc.uefi_password_job: ""
      host.rebooted_at: 101
      state.actions:
        redfish.offer_uefi_password: { status: done, at: 1749999990000000 }
        redfish.force_restart: { status: done, at: 1749999995000000 }
    expect: { wait: Checking, does: [redfish.confirm_uefi_password, db.record_bios_password_set] }
  - name: a host that does not take it needs an operator
    facts:
      host.bios_password_set: null
      bmc.vendor: dell
      state.counters: { uefi_passwords_sent: 4 }
    expect: { error: set it by hand }
  - name: a release does not wait for a password
    facts:
      host.bios_password_set: null
      bmc.vendor: dell
      instance.deletion_requested: true
      bmc.bios_setup: "no"
    expect: { go: Assigned/HostPlatformConfiguration/ConfigureBios }
