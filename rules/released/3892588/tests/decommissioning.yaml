# A host leaves management.
dpus: 2
base: { state.path: Decommissioning/SuppressingSiteExplorer, host.supernics_unlocked: false }
dpu: { observation_age: 10 }
cases:
  - name: site exploration is asked to stop
    facts: { decommission.exploration_suppressed: true }
    expect: { wait: Asking, does: [suppress.site_explorer] }
  - name: site exploration has not acknowledged
    facts: { state.actions: { suppress.site_explorer: { status: done } } }
    expect: { wait: to leave the BMCs alone, does: [] }
  - name: site exploration has stopped
    facts: { state.actions: { suppress.site_explorer: { status: done } }, decommission.exploration_suppressed: true }
    expect: { go: Decommissioning/DeconfiguringHost }

  - name: the host is deconfigured
    facts: { state.path: Decommissioning/DeconfiguringHost }
    expect: { go: Decommissioning/DeconfiguringHost/DisableLockdown }
  - name: unlocked
    facts: { state.path: Decommissioning/DeconfiguringHost/DisableLockdown }
    expect: { go: Decommissioning/DeconfiguringHost/ClearSuperNicLockdown, does: [redfish.disable_lockdown] }
  - name: a Supermicro host is restarted for that
    facts: { state.path: Decommissioning/DeconfiguringHost/DisableLockdown, bmc.vendor: supermicro }
    expect: { go: Decommissioning/DeconfiguringHost/RebootAfterLockdown, does: [redfish.disable_lockdown] }
  - name: the restart
    facts: { state.path: Decommissioning/DeconfiguringHost/RebootAfterLockdown }
    expect: { go: Decommissioning/DeconfiguringHost/ClearSuperNicLockdown, does: [redfish.force_restart] }
  - name: no SuperNICs
    facts: { state.path: Decommissioning/DeconfiguringHost/ClearSuperNicLockdown }
    expect: { go: Decommissioning/DeconfiguringHost/ResetUefiSettings, does: [] }
  - name: SuperNICs are told to unlock
    facts: { state.path: Decommissioning/DeconfiguringHost/ClearSuperNicLockdown, host.supernics_managed: true }
    expect: { go: Decommissioning/DeconfiguringHost/WaitForSuperNicLockdown, does: [nics.unlock] }
  - name: SuperNICs are still locked
    facts: { state.path: Decommissioning/DeconfiguringHost/WaitForSuperNicLockdown }
    expect: { wait: SuperNICs }
  - name: SuperNICs are unlocked
    facts: { state.path: Decommissioning/DeconfiguringHost/WaitForSuperNicLockdown, host.supernics_unlocked: true }
    expect: { go: Decommissioning/DeconfiguringHost/ResetUefiSettings }
  - name: UEFI settings are reset
    facts: { state.path: Decommissioning/DeconfiguringHost/ResetUefiSettings }
    expect: { go: Decommissioning/DeconfiguringHost/ClearUefiPassword, does: [redfish.reset_uefi_settings] }
  - name: no UEFI password was ever set
    facts: { state.path: Decommissioning/DeconfiguringHost/ClearUefiPassword }
    expect:
      go: Decommissioning/DeconfiguringDpus
      does: []
      dpus: { dpu0: { go: Decommissioning/DeconfiguringDpus } }
  - name: the UEFI password is cleared
    facts: { state.path: Decommissioning/DeconfiguringHost/ClearUefiPassword, host.bios_password_set: true }
    expect: { wait: Clearing, does: [redfish.clear_uefi_password] }
  - name: clearing it needs a job
    facts:
      state.path: Decommissioning/DeconfiguringHost/ClearUefiPassword
      host.bios_password_set: true
      bmc.uefi_password_job: JID_5
      state.actions: { redfish.clear_uefi_password: { status: done } }
    expect: { go: Decommissioning/DeconfiguringHost/WaitForUefiPasswordJobScheduled, does: [] }
  - name: clearing it needs no job
    facts:
      state.path: Decommissioning/DeconfiguringHost/ClearUefiPassword
      host.bios_password_set: true
      state.actions: { redfish.clear_uefi_password: { status: done } }
    expect: { go: Decommissioning/DeconfiguringDpus, does: [db.forget_bios_password] }
  - name: the job is not scheduled
    facts:
      state.path: Decommissioning/DeconfiguringHost/WaitForUefiPasswordJobScheduled
      bmc.uefi_password_job: JID_5
    expect: { wait: scheduled }
  - name: the job is scheduled
    facts:
      state.path: Decommissioning/DeconfiguringHost/WaitForUefiPasswordJobScheduled
      bmc.uefi_password_job: JID_5
      bmc.uefi_password_job_state: scheduled
    expect: { go: Decommissioning/DeconfiguringHost/RebootAfterUefiPassword }
  - name: the restart that clears the password
    facts: { state.path: Decommissioning/DeconfiguringHost/RebootAfterUefiPassword }
    expect: { go: Decommissioning/DeconfiguringHost/WaitForUefiPasswordJobCompletion, does: [redfish.force_restart] }
  - name: the job runs
    facts:
      state.path: Decommissioning/DeconfiguringHost/WaitForUefiPasswordJobCompletion
      bmc.uefi_password_job: JID_5
    expect: { wait: complete }
  - name: the password is cleared
    facts:
      state.path: Decommissioning/DeconfiguringHost/WaitForUefiPasswordJobCompletion
      bmc.uefi_password_job: JID_5
      bmc.uefi_password_job_state: completed
    expect: { go: Decommissioning/DeconfiguringDpus, does: [db.forget_bios_password] }

  - name: a host without DPUs has none to deconfigure
    dpus: 0
    facts: { state.path: Decommissioning/DeconfiguringDpus }
    expect: { go: Decommissioning/SuppressingOobDhcp }
  - name: DPUs get a plain image
    facts: { state.path: Decommissioning/DeconfiguringDpus }
    expect: { go: Decommissioning/DeconfiguringDpus/InstallingBfb }
  - name: DPUs leave DPF first
    facts: { state.path: Decommissioning/DeconfiguringDpus, host.ingested_with_dpf: true }
    expect: { go: Decommissioning/DeconfiguringDpus/DeletingFromDpf }
  - name: leaving DPF
    facts: { state.path: Decommissioning/DeconfiguringDpus/DeletingFromDpf }
    dpu0: { dpf_phase: ready }
    dpu1: { dpf_phase: deleting, actions: { dpf.delete: { status: done } } }
    expect:
      wait: ""
      dpus: { dpu0: { wait: Deleting, does: [dpf.delete] }, dpu1: { wait: to forget, does: [] } }
  - name: gone from DPF
    facts: { state.path: Decommissioning/DeconfiguringDpus/DeletingFromDpf }
    expect: { go: Decommissioning/DeconfiguringDpus/InstallingBfb }
  - name: the plain image is installed
    facts: { state.path: Decommissioning/DeconfiguringDpus/InstallingBfb }
    expect:
      go: Decommissioning/DeconfiguringDpus/WaitForInstallComplete
      dpus: { dpu0: { does: [{ name: redfish.install_preingestion_dpu_os, dpus: [dpu0] }] } }
  - name: the plain image is being installed
    facts: { state.path: Decommissioning/DeconfiguringDpus/WaitForInstallComplete }
    dpu0: { install_task: running }
    dpu1: { install_task: new }
    expect: { wait: plain image }
  - name: the plain image could not be installed
    facts: { state.path: Decommissioning/DeconfiguringDpus/WaitForInstallComplete }
    dpu0: { install_task: running }
    dpu1: { install_task: exception }
    expect: { error: operator }
  - name: the plain image is there
    facts: { state.path: Decommissioning/DeconfiguringDpus/WaitForInstallComplete }
    dpu0: { install_task: completed }
    dpu1: { install_task: completed }
    expect: { go: Decommissioning/DeconfiguringDpus/WaitingForBootAfterBfbInstall }
  - name: the plain image boots
    facts: { state.path: Decommissioning/DeconfiguringDpus/WaitingForBootAfterBfbInstall }
    expect: { wait: to boot }
  - name: the plain image is up
    facts: { state.path: Decommissioning/DeconfiguringDpus/WaitingForBootAfterBfbInstall }
    dpu0: { booted_since_state_change: true }
    dpu1: { booted_since_state_change: true }
    expect: { go: Decommissioning/DeconfiguringDpus/Complete }
  - name: all DPUs are plain
    facts: { state.path: Decommissioning/DeconfiguringDpus/Complete }
    expect: { go: Decommissioning/SuppressingOobDhcp, dpus: {} }

  - name: out-of-band addresses stop before the AC cycle
    facts: { state.path: Decommissioning/SuppressingOobDhcp }
    expect: { go: Decommissioning/PowerCyclingHost, does: [suppress.oob_dhcp] }
  - name: the AC cycle
    facts: { state.path: Decommissioning/PowerCyclingHost }
    expect: { go: Decommissioning/PoweringOnHost, does: [redfish.ac_power_cycle] }
  - name: the host gets two minutes
    facts: { state.path: Decommissioning/PoweringOnHost, bmc.power: "on", bmc.power_request_age: 119 }
    expect: { wait: time to follow }
  - name: the host is turning on
    facts: { state.path: Decommissioning/PoweringOnHost, bmc.power: powering_on, bmc.power_request_age: 120 }
    expect: { wait: turn on or off, does: [] }
  - name: the host is off
    facts: { state.path: Decommissioning/PoweringOnHost, bmc.power: "off", bmc.power_request_age: 120 }
    expect: { wait: Powering the host on, does: [redfish.power_on] }
  - name: the host is on
    facts:
      state.path: Decommissioning/PoweringOnHost
      bmc.power: "on"
      bmc.power_is_fresh: true
      bmc.power_request_age: 120
    expect: { go: Decommissioning/WaitingForOobDhcpAcknowledgement }
  - name: that the host is on was read before it was asked to turn on
    facts:
      state.path: Decommissioning/PoweringOnHost
      bmc.power: "on"
      bmc.power_is_fresh: false
      bmc.power_request_age: 200
    expect: { wait: Powering the host on, does: [redfish.power_on] }
  - name: an out-of-band MAC was not seen
    facts:
      state.path: Decommissioning/WaitingForOobDhcpAcknowledgement
      decommission.oob_macs_pending: ["02:00:00:00:00:01"]
    expect: { wait: out-of-band MACs }
  - name: all out-of-band MACs were seen
    facts: { state.path: Decommissioning/WaitingForOobDhcpAcknowledgement }
    expect: { go: Decommissioning/SuppressingBmcDhcp }
  - name: a BMC's MAC is not known
    facts:
      state.path: Decommissioning/SuppressingBmcDhcp
      decommission.bmc_macs: ["02:00:00:00:00:01", "02:00:00:00:00:02"]
    expect: { error: not known }
  - name: addresses of BMCs stop
    facts:
      state.path: Decommissioning/SuppressingBmcDhcp
      decommission.bmc_macs: ["02:00:00:00:00:01", "02:00:00:00:00:02", "02:00:00:00:00:03"]
    expect: { go: Decommissioning/FactoryResettingBmcs, does: [suppress.bmc_dhcp] }
  - name: BMCs are reset one by one
    facts: { state.path: Decommissioning/FactoryResettingBmcs, decommission.bmcs_to_reset: [host0, dpu0] }
    expect: { wait: one BMC after the other, does: [redfish.bmc_factory_reset] }
  - name: all BMCs are reset
    facts: { state.path: Decommissioning/FactoryResettingBmcs }
    expect: { go: Decommissioning/WaitingForBmcDhcpAcknowledgement }
  - name: a BMC's MAC was not seen
    facts:
      state.path: Decommissioning/WaitingForBmcDhcpAcknowledgement
      decommission.bmc_macs_pending: ["02:00:00:00:00:01"]
    expect: { wait: BMC MACs }
  - name: all BMC MACs were seen
    facts: { state.path: Decommissioning/WaitingForBmcDhcpAcknowledgement }
    expect: { go: Decommissioning/DeletingManagedCredentials }
  - name: credentials are forgotten
    facts: { state.path: Decommissioning/DeletingManagedCredentials }
    expect: { go: Decommissioning/Decommissioned, does: [secrets.delete_device_credentials] }
  - name: out of management
    facts: { state.path: Decommissioning/Decommissioned }
    expect: { wait: out of management }
