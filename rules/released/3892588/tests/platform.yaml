# The platform of an assigned host: settings that differ from the wanted ones.
dpus: 1
base: { state.path: Assigned/HostPlatformConfiguration/CheckHostConfig, instance.present: true }
dpu: { observation_age: 10 }
cases:
  - name: BIOS settings differ
    facts: { bmc.bios_setup: "no" }
    expect: { go: Assigned/HostPlatformConfiguration/ConfigureBios }
  - name: the boot order differs
    facts: { bmc.boot_order_set: "no" }
    expect: { go: Assigned/HostPlatformConfiguration/ConfigureBios }
  - name: what cannot be read is let pass
    facts: { bmc.bios_setup: unreadable }
    expect: { go: Assigned/HostPlatformConfiguration/LockHost }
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
    expect: { error: does not answer }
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
  - name: the boot order is set
    facts: { state.path: Assigned/HostPlatformConfiguration/SetBootOrder/SetBootOrder }
    expect:
      go: Assigned/HostPlatformConfiguration/SetBootOrder/WaitForSetBootOrderJobScheduled
      does: [redfish.set_boot_order]
  - name: the boot order job is not scheduled
    facts:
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
    facts: { state.path: Assigned/HostPlatformConfiguration/SetBootOrder/WaitForSetBootOrderJobScheduled }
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
