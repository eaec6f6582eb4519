# From a DPU's first record to the restart of all DPUs.
dpus: 1
base:
  state.path: DpuDiscoveringState/Initializing
  host.paired: true
  site.attestation: false
  site.bom_validation: false
  site.dpf: false
  site.infiniband: false
  site.nvlink: false
  site.spdm: false
  site.supernics: false
dpu: { reachable: true }
cases:
  - name: a DPU without a host waits
    facts: { state.path: Created, host.paired: false }
    expect: { wait: host's record }
  - name: a paired DPU is discovered
    facts: { state.path: Created }
    expect: { go: DpuDiscoveringState/Initializing, dpus: { dpu0: { go: DpuDiscoveringState/Initializing } } }
  - name: ASTRA NICs come first where the site has them
    facts: { state.path: Created, site.astra: true }
    expect: { go: ConfigureAstra, dpus: {} }
  - name: ASTRA NICs are enabled
    facts: { state.path: ConfigureAstra }
    expect: { wait: Enabling, does: [nics.enable_astra] }
  - name: ASTRA NICs wait for their power cycle
    facts: { host.astra_nics_enabled: false, state.path: ConfigureAstra, state.actions: { nics.enable_astra: { status: done } } }
    expect: { wait: power cycle, does: [] }
  - name: ASTRA NICs are there
    facts: { state.path: ConfigureAstra, host.astra_nics_enabled: true }
    expect: { go: DpuDiscoveringState/Initializing }

  - name: a host without DPUs is initialized at once
    dpus: 0
    expect: { go: HostInit/WaitingForPlatformConfiguration }
  - name: it gets its console first
    dpus: 0
    facts: { site.consoles: true }
    expect: { go: HostInit/EnableIpmiOverLan }
  - name: a DPU whose BMC does not answer waits
    dpu0: { reachable: false }
    expect: { wait: BMC to answer }
  - name: a DPU whose BMC answers goes on, the other one waits
    dpus: 2
    dpu1: { reachable: false }
    expect:
      go: DpuDiscoveringState/Initializing
      dpus: { dpu0: { go: DpuDiscoveringState/Configuring }, dpu1: { wait: BMC to answer } }
  - name: the host shows its least advanced DPU
    dpus: 2
    dpu0: { state: DpuDiscoveringState/RebootAllDPUS }
    expect:
      go: DpuDiscoveringState/Configuring
      dpus:
        dpu0: { wait: "dpu1 in DpuDiscoveringState/Initializing" }
        dpu1: { go: DpuDiscoveringState/Configuring }
  - name: nothing to configure yet
    facts: { state.path: DpuDiscoveringState/Configuring }
    expect: { go: DpuDiscoveringState/EnableRshim }
  - name: rshim is opened, and a BMC that cannot is let pass
    facts: { state.path: DpuDiscoveringState/EnableRshim }
    expect:
      go: DpuDiscoveringState/DisableSecureBoot/CheckSecureBootStatus
      dpus: { dpu0: { does: [{ name: redfish.enable_rshim, dpus: [dpu0], on_failure: ignore }] } }
  - name: DPF looks after secure boot itself
    facts: { state.path: DpuDiscoveringState/EnableRshim, site.dpf: true, host.dpf_selected: true, site.dpu_secure_boot: true }
    dpu0: { bmc_firmware: "24.10" }
    expect: { go: DpuDiscoveringState/RebootAllDPUS, dpus: { dpu0: { does: [redfish.enable_rshim] } } }
  - name: secure boot where the site wants it and every BMC is new enough
    facts: { state.path: DpuDiscoveringState/EnableRshim, site.dpu_secure_boot: true }
    dpu0: { bmc_firmware: BF-24.10-17 }
    expect:
      go: DpuDiscoveringState/EnableSecureBoot/CheckSecureBootStatus
      dpus: { dpu0: { does: [redfish.enable_rshim] } }
  - name: one old BMC keeps secure boot off for all DPUs
    dpus: 2
    facts: { state.path: DpuDiscoveringState/EnableRshim, site.dpu_secure_boot: true }
    dpu0: { bmc_firmware: BF-24.10-17 }
    dpu1: { bmc_firmware: BF-24.04-5 }
    expect: { go: DpuDiscoveringState/DisableSecureBoot/CheckSecureBootStatus }
  - name: an unknown firmware is waited for
    facts: { state.path: DpuDiscoveringState/EnableRshim, site.dpu_secure_boot: true }
    expect: { wait: "`dpu.bmc_firmware` of dpu0 from the BMC" }

  # Secure boot on
  - name: secure boot that is on lets the image be installed
    facts: { state.path: DpuDiscoveringState/EnableSecureBoot/CheckSecureBootStatus }
    dpu0: { secure_boot: enabled }
    expect: { go: DPUInit/InstallDpuOs/InstallingBFB }
  - name: secure boot that is off is set
    facts: { state.path: DpuDiscoveringState/EnableSecureBoot/CheckSecureBootStatus }
    dpu0: { secure_boot: disabled }
    expect: { go: DpuDiscoveringState/EnableSecureBoot/SetSecureBoot }
  - name: a status that the BMC refuses to tell needs a restart
    dpu0: { secure_boot: error }
    facts: { state.path: DpuDiscoveringState/EnableSecureBoot/CheckSecureBootStatus }
    expect: { go: DpuDiscoveringState/EnableSecureBoot/RebootDPU }
  - name: an incomplete status is looked at again after a restart
    facts: { state.path: DpuDiscoveringState/EnableSecureBoot/CheckSecureBootStatus }
    dpu0: { secure_boot: missing_data, counters: { secure_boot_checks: 9 } }
    expect:
      wait: incomplete
      dpus: { dpu0: { does: [redfish.restart_dpu], counters: { secure_boot_checks: 10 } } }
  - name: an incomplete status after ten looks is a failure
    facts: { state.path: DpuDiscoveringState/EnableSecureBoot/CheckSecureBootStatus }
    dpu0: { secure_boot: missing_data, counters: { secure_boot_checks: 10 } }
    expect: { go: Failed, failure: Discovery, does: [] }
  - name: after a restart the status waits for the operating system
    facts: { state.path: DpuDiscoveringState/EnableSecureBoot/CheckSecureBootStatus }
    dpu0: { secure_boot: disabled, counters: { secure_boot_checks: 1 }, reboot_age: 299 }
    expect:
      go: DpuDiscoveringState/EnableSecureBoot/CheckSecureBootStatusWait
      dpus: { dpu0: { counters: { secure_boot_checks: 1 } } }
  - name: not for longer than five minutes
    facts: { state.path: DpuDiscoveringState/EnableSecureBoot/CheckSecureBootStatus }
    dpu0: { secure_boot: disabled, counters: { secure_boot_checks: 1 }, reboot_age: 300 }
    expect: { go: DpuDiscoveringState/EnableSecureBoot/SetSecureBoot }
  - name: a status that was read before any restart waits for nothing
    facts: { state.path: DpuDiscoveringState/EnableSecureBoot/CheckSecureBootStatus }
    dpu0: { secure_boot: enabled, reboot_age: 10 }
    expect: { go: DPUInit/InstallDpuOs/InstallingBFB }
  - name: the operating system is still booting
    facts: { state.path: DpuDiscoveringState/EnableSecureBoot/CheckSecureBootStatusWait }
    dpu0: { reboot_age: 20 }
    expect: { wait: come up }
  - name: the operating system is up
    facts: { state.path: DpuDiscoveringState/EnableSecureBoot/CheckSecureBootStatusWait }
    dpu0: { reboot_age: 70, booted_since_state_change: true }
    expect: { go: DpuDiscoveringState/EnableSecureBoot/CheckSecureBootStatus }
  - name: without the platform key's certificate it is uploaded first
    dpu0: { platform_cert_present: false }
    facts: { state.path: DpuDiscoveringState/EnableSecureBoot/SetSecureBoot }
    expect:
      go: DpuDiscoveringState/EnableSecureBoot/WaitCertificateUpload
      dpus: { dpu0: { does: [redfish.upload_platform_certificate] } }
  - name: the certificate is being uploaded
    facts: { state.path: DpuDiscoveringState/EnableSecureBoot/WaitCertificateUpload }
    dpu0: { cert_upload_task: running }
    expect: { wait: certificate }
  - name: the certificate is there
    facts: { state.path: DpuDiscoveringState/EnableSecureBoot/WaitCertificateUpload }
    dpu0: { cert_upload_task: completed }
    expect: { go: DpuDiscoveringState/EnableSecureBoot/SetSecureBoot }
  - name: an uploaded certificate is not uploaded again
    facts: { state.path: DpuDiscoveringState/EnableSecureBoot/SetSecureBoot }
    dpu0: { cert_upload_task: completed }
    expect:
      go: DpuDiscoveringState/EnableSecureBoot/RebootDPU
      dpus: { dpu0: { does: [redfish.enable_secure_boot] } }
  - name: the first of two restarts
    facts: { state.path: DpuDiscoveringState/EnableSecureBoot/RebootDPU }
    expect: { wait: first time, dpus: { dpu0: { does: [redfish.restart_dpu], counters: { dpu_reboots: 1 } } } }
  - name: between the restarts the DPU comes up
    facts: { state.path: DpuDiscoveringState/EnableSecureBoot/RebootDPU }
    dpu0: { reboot_age: 5, counters: { dpu_reboots: 1, secure_boot_checks: 2 } }
    expect:
      go: DpuDiscoveringState/EnableSecureBoot/RebootDPUWait
      dpus: { dpu0: { does: [], counters: { dpu_reboots: 1, secure_boot_checks: 2 } } }
  - name: it is still coming up
    facts: { state.path: DpuDiscoveringState/EnableSecureBoot/RebootDPUWait }
    dpu0: { reboot_age: 299, counters: { dpu_reboots: 1 } }
    expect: { wait: come up }
  - name: it had five minutes
    facts: { state.path: DpuDiscoveringState/EnableSecureBoot/RebootDPUWait }
    dpu0: { reboot_age: 300, counters: { dpu_reboots: 1 } }
    expect: { go: DpuDiscoveringState/EnableSecureBoot/RebootDPU, dpus: { dpu0: { counters: { dpu_reboots: 1 } } } }
  - name: the second restart, and another look
    facts: { state.path: DpuDiscoveringState/EnableSecureBoot/RebootDPU }
    dpu0: { reboot_age: 300, counters: { dpu_reboots: 1, secure_boot_checks: 2 } }
    expect:
      go: DpuDiscoveringState/EnableSecureBoot/CheckSecureBootStatus
      dpus: { dpu0: { does: [redfish.restart_dpu], counters: { secure_boot_checks: 3 } } }

  # Secure boot off
  - name: secure boot that is off lets the DPU boot over the network
    facts: { state.path: DpuDiscoveringState/DisableSecureBoot/CheckSecureBootStatus }
    dpu0: { secure_boot: disabled }
    expect: { go: DpuDiscoveringState/SetUefiHttpBoot }
  - name: secure boot that is on is switched off
    facts: { state.path: DpuDiscoveringState/DisableSecureBoot/CheckSecureBootStatus }
    dpu0: { secure_boot: enabled }
    expect: { go: DpuDiscoveringState/DisableSecureBoot/DisableSecureBoot }
  - name: switching off
    facts: { state.path: DpuDiscoveringState/DisableSecureBoot/DisableSecureBoot }
    expect:
      go: DpuDiscoveringState/DisableSecureBoot/RebootDPU
      dpus: { dpu0: { does: [redfish.disable_secure_boot] } }
  - name: a status that the BMC refuses to tell needs a restart here, too
    dpu0: { secure_boot: error }
    facts: { state.path: DpuDiscoveringState/DisableSecureBoot/CheckSecureBootStatus }
    expect: { go: DpuDiscoveringState/DisableSecureBoot/RebootDPU }
  - name: an incomplete status is looked at again here, too
    facts: { state.path: DpuDiscoveringState/DisableSecureBoot/CheckSecureBootStatus }
    dpu0: { secure_boot: missing_data }
    expect:
      wait: incomplete
      dpus: { dpu0: { does: [redfish.restart_dpu], counters: { secure_boot_checks: 1 } } }
  - name: an incomplete status after ten looks is a failure here, too
    facts: { state.path: DpuDiscoveringState/DisableSecureBoot/CheckSecureBootStatus }
    dpu0: { secure_boot: missing_data, counters: { secure_boot_checks: 10 } }
    expect: { go: Failed, failure: Discovery }
  - name: after a restart the status waits here, too
    facts: { state.path: DpuDiscoveringState/DisableSecureBoot/CheckSecureBootStatus }
    dpu0: { secure_boot: enabled, counters: { secure_boot_checks: 1 }, reboot_age: 10 }
    expect: { go: DpuDiscoveringState/DisableSecureBoot/CheckSecureBootStatusWait }
  - name: the operating system is still booting here
    facts: { state.path: DpuDiscoveringState/DisableSecureBoot/CheckSecureBootStatusWait }
    dpu0: { reboot_age: 20 }
    expect: { wait: come up }
  - name: it had five minutes here
    facts: { state.path: DpuDiscoveringState/DisableSecureBoot/CheckSecureBootStatusWait }
    dpu0: { reboot_age: 300 }
    expect: { go: DpuDiscoveringState/DisableSecureBoot/CheckSecureBootStatus }
  - name: the first of two restarts here
    facts: { state.path: DpuDiscoveringState/DisableSecureBoot/RebootDPU }
    expect: { wait: first time, dpus: { dpu0: { does: [redfish.restart_dpu] } } }
  - name: between the restarts here
    facts: { state.path: DpuDiscoveringState/DisableSecureBoot/RebootDPU }
    dpu0: { reboot_age: 5, counters: { dpu_reboots: 1 } }
    expect: { go: DpuDiscoveringState/DisableSecureBoot/RebootDPUWait }
  - name: it is still coming up here
    facts: { state.path: DpuDiscoveringState/DisableSecureBoot/RebootDPUWait }
    dpu0: { reboot_age: 5, counters: { dpu_reboots: 1 } }
    expect: { wait: come up }
  - name: it is up here
    facts: { state.path: DpuDiscoveringState/DisableSecureBoot/RebootDPUWait }
    dpu0: { reboot_age: 70, booted_since_state_change: true, counters: { dpu_reboots: 1 } }
    expect: { go: DpuDiscoveringState/DisableSecureBoot/RebootDPU }
  - name: the second restart here
    facts: { state.path: DpuDiscoveringState/DisableSecureBoot/RebootDPU }
    dpu0: { reboot_age: 70, booted_since_state_change: true, counters: { dpu_reboots: 1 } }
    expect:
      go: DpuDiscoveringState/DisableSecureBoot/CheckSecureBootStatus
      dpus: { dpu0: { does: [redfish.restart_dpu], counters: { secure_boot_checks: 1 } } }
  - name: secure boot that the next boot changes is not on
    facts: { state.path: DpuDiscoveringState/EnableSecureBoot/CheckSecureBootStatus }
    dpu0: { secure_boot: pending }
    expect: { go: DpuDiscoveringState/EnableSecureBoot/SetSecureBoot }
  - name: secure boot that the next boot changes is not off
    facts: { state.path: DpuDiscoveringState/DisableSecureBoot/CheckSecureBootStatus }
    dpu0: { secure_boot: pending }
    expect: { go: DpuDiscoveringState/DisableSecureBoot/DisableSecureBoot }
  - name: the next boot is over HTTP
    facts: { state.path: DpuDiscoveringState/SetUefiHttpBoot }
    expect: { go: DpuDiscoveringState/RebootAllDPUS, dpus: { dpu0: { does: [redfish.boot_once_uefi_http] } } }

  - name: all DPUs are restarted together
    dpus: 2
    facts: { state.path: DpuDiscoveringState/RebootAllDPUS }
    expect:
      go: DPUInit/Init
      does: [{ name: redfish.restart_all_dpus, dpus: [] }]
      dpus: { dpu0: { go: DPUInit/Init }, dpu1: { go: DPUInit/Init } }
  - name: DPF restarts them itself
    facts: { state.path: DpuDiscoveringState/RebootAllDPUS, site.dpf: true, host.dpf_selected: true }
    expect: { go: DPUInit/DpfStates/Provisioning, does: [] }
