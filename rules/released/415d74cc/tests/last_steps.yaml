# The lock of SuperNICs, DPF's hold and power cycles, the platform key, and passwords that fall due by age.
dpus: 1
base:
  site.hardware_health: disabled
  site.attestation: false
  site.spdm: false
  site.bom_validation: false
  site.dpf: false
  site.infiniband: false
  site.nvlink: false
  site.supernics: false
cases:
  - name: open SuperNICs are locked before a tenant gets the host
    facts: &open { state.path: Ready, site.supernic_lock: true, instance.present: true }
    expect: { go: LockingSuperNics }
  - name: the image is told to lock them
    facts: { <<: *open, state.path: LockingSuperNics }
    expect: { wait: Locking, does: [nics.lock] }
  - name: nobody else's word counts
    facts: { <<: *open, state.path: LockingSuperNics, state.actions: { nics.lock: { status: done } } }
    expect: { wait: Only the discovery image }
  - name: until all read as locked
    facts: { <<: *open, state.path: LockingSuperNics, host.supernics_locked: true }
    expect: { go: Ready }
  - name: they are unlocked for a cleaning, also after the site has turned the lock off
    facts: { state.path: WaitingForCleanup/Init, host.supernics_keyed: true }
    expect: { go: WaitingForCleanup/UnlockSuperNics }
  - name: by the image
    facts: { state.path: WaitingForCleanup/UnlockSuperNics, host.supernics_keyed: true }
    expect: { wait: Unlocking, does: [nics.unlock] }
  - name: and by nobody else
    facts: { state.path: WaitingForCleanup/UnlockSuperNics, host.supernics_keyed: true, state.actions: { nics.unlock: { status: done } } }
    expect: { wait: Only the discovery image }
  - name: then the cleaning begins
    facts: { state.path: WaitingForCleanup/UnlockSuperNics }
    expect: { go: WaitingForCleanup/Init }
  - name: no host leaves with a locked card
    facts: { state.path: Decommissioning/DeconfiguringHost/ClearSuperNicLockdown, host.supernics_keyed: true }
    expect: { wait: Unlocking, does: [nics.unlock] }

  - name: the hold of a tenant's host stays
    facts: { state.path: Assigned/Ready, instance.present: true, host.use_admin_network: false, site.dpf: true, host.labels: [dpf=yes] }
    dpu0: &held { dpf_held: true, dpf_phase: provisioning, dpf_reboot_wanted: false }
    expect: { wait: "", does: [] }
  - name: that of a new DPU is released
    facts: { state.path: DPUInit/DpfStates/WaitingForReady }
    dpu0: *held
    expect: { wait: Letting DPF install }
  - name: and that of one that is reprovisioned
    facts: { state.path: DPUReprovision/DpfStates/WaitingForReady }
    dpu0: *held
    expect: { wait: Letting DPF install }
  - name: DPF's power cycles of a new host end
    facts: { state.path: DPUInit/DpfStates/HandleReboot, state.counters: { dpf_power_cycles: 4 } }
    expect: { error: too many power cycles }
  - name: and those of a reprovisioning
    facts: { state.path: DPUReprovision/DpfStates/HandleReboot, state.counters: { dpf_power_cycles: 4 } }
    expect: { error: too many power cycles }

  - name: the controller uploads a platform certificate
    facts: &keyless { state.path: DpuDiscoveringState/EnableSecureBoot/SetSecureBoot, site.dpu_platform_key: true }
    dpu0: { platform_cert_present: false }
    expect: { wait: Uploading }
  - name: the DPU restarts for it
    facts: *keyless
    dpu0: { platform_cert_present: false, actions: { redfish.add_platform_key: &done { status: done } } }
    expect: { wait: Restarting }
  - name: and has to show it
    facts: *keyless
    dpu0: { platform_cert_present: false, actions: { redfish.add_platform_key: *done, redfish.restart_dpu: *done } }
    expect: { wait: to show its platform key }
