# A tenant's instance: allocation, updates, deletion, cleanup, and the host at rest again.

- name: the life of an instance
  dpus: 2
  start: Ready
  facts: { instance.network_version: V1-T10, bmc.lockdown: enabled }
  steps:
    - { agents: {}, then: Ready, wait: Nothing is requested }
    - facts:
        instance.present: true
        instance.generated_segments: 1
        site.infiniband: true
        instance.infiniband_synced: true
        site.nvlink: true
        instance.nvlink_synced: true
        dpu.required_by_instance: true
      then: Assigned/WaitingForNetworkSegmentToBeReady
    - facts: { instance.segments_ready: true }
      then: Assigned/WaitingForNetworkConfig
      does: [network.use_tenant]
    - agents: { alerts: [{ id: PostConfigCheckWait, message: x, classifications: [PreventHostStateChanges] }] }
      then: Assigned/WaitingForNetworkConfig
    - agents: { alerts: [{ id: BgpPeeringTor, target: p0_if, message: x, classifications: [PreventAllocations] }] }
      then: Assigned/WaitingForNetworkConfig
      wait: p0
    - agents: {}
      then: Assigned/Ready
      by: [Assigned/WaitingForRebootToReady]
      does: [redfish.force_restart]
    # A live update
    - facts: { instance.network_update_pending: true, instance.segments_ready: false }
      then: Assigned/NetworkConfigUpdate/WaitingForNetworkSegmentToBeReady
    - facts: { instance.segments_ready: true, instance.network_version: V2-T20, instance.deletion_requested: true }
      then: Assigned/NetworkConfigUpdate/WaitingForConfigSynced
      does: [network.promote_update]
    - agents: { alerts: [{ id: PostConfigCheckWait, message: x, classifications: [PreventHostStateChanges] }] }
      then: Assigned/NetworkConfigUpdate/WaitingForConfigSynced
      error: prevent host state changes
    # Deletion, which had to wait for the update
    - agents: {}
      then: Assigned/HostPlatformConfiguration/PowerCycle
      by:
        - Assigned/NetworkConfigUpdate/ReleaseOldResources
        - Assigned/Ready
        - Assigned/HostPlatformConfiguration/FactoryResetBmc
        - Assigned/HostPlatformConfiguration/FactoryResetBmc/CheckPreconditions
      does: [network.release_old_resources, redfish.power_off]
    - after: 120
      then: Assigned/HostPlatformConfiguration/CheckHostConfig
      by: [Assigned/HostPlatformConfiguration/UnlockHost/DisableLockdown]
      does: [redfish.power_on, redfish.disable_lockdown]
    - agents: {}
      then: Assigned/WaitingForDpusToUp
      by: [Assigned/HostPlatformConfiguration/LockHost]
      does: [redfish.enable_lockdown]
    - agents: {}
      then: Assigned/BootingWithDiscoveryImage
      does: [redfish.force_restart]
    - now: [host.rebooted_at]
      then: Assigned/WaitingForNetworkReconfig
      by: [Assigned/SwitchToAdminNetwork]
      does: [network.use_admin]
    - facts:
        instance.extension_services_terminated: true
        instance.infiniband_detached: "yes"
        dpu.required_by_instance: false
      agents: {}
      then: WaitingForCleanup/HostCleanup
      by: [WaitingForCleanup/Init]
      does: [instance.release_and_force_restart]
    - now: [host.cleaned_at]
      then: BomValidating/UpdatingInventory
    - now: [host.discovered_at]
      then: Ready
      by: [BomValidating/MatchingSku, HostInit/Discovered]

- name: an instance that is deleted before it ever ran
  dpus: 1
  start: Ready
  facts: { instance.present: true, dpu.required_by_instance: true }
  steps:
    - { then: Assigned/WaitingForNetworkConfig }
    - facts: { instance.deletion_requested: true }
      then: Assigned/HostPlatformConfiguration/PowerCycle
      by: [Assigned/WaitingForRebootToReady, Assigned/Ready]
      does: [redfish.force_restart, redfish.power_off]

- name: an attested instance on a host with SuperNICs, and attestation after it
  start: Ready
  facts:
    instance.present: true
    bmc.lockdown: enabled
    site.spdm: true
    site.attestation: true
    host.supernics_managed: true
    site.supernics: true
    host.other_nics_synced: false
  steps:
    - { then: PreAssignedMeasuring, does: [attestation.start_spdm] }
    - facts: { attestation.spdm: "yes" }
      then: Assigned/WaitingForDpaToBeReady
      by: [StartAssignmentCycle, Assigned/DpaProvisioning]
      does: [nics.use_tenant]
    - facts: { site.supernics: true, host.other_nics_synced: true, site.infiniband: true, instance.infiniband_synced: true, site.nvlink: true, instance.nvlink_synced: true }
      then: Assigned/Ready
      by:
        - Assigned/WaitingForNetworkSegmentToBeReady
        - Assigned/WaitingForNetworkConfig
        - Assigned/WaitingForRebootToReady
    - facts: { instance.deletion_requested: true, bmc.vendor: supermicro }
      then: Assigned/HostPlatformConfiguration/PowerCycle
    - after: 120
      then: Assigned/HostPlatformConfiguration/UnlockHost/WaitForUefiBoot
      by: [Assigned/HostPlatformConfiguration/UnlockHost/RebootHost]
    - after: 300
      then: Assigned/BootingWithDiscoveryImage
      by: [Assigned/WaitingForDpusToUp]
    - facts: { instance.extension_services_terminated: true, attestation.ek_cert_verified: true, attestation.signature_bad: false }
      now: [host.rebooted_at]
      then: PostAssignedMeasuring/WaitingForMeasurements
      by: [Assigned/WaitingForNetworkReconfig]
      does: [health.put_report, instance.release_and_force_restart]
    - facts: { attestation.measurement: revoked }
      then: Failed
    - facts: { attestation.measurement: pending_bundle }
      then: PostAssignedMeasuring/PendingBundle
    - facts: { attestation.measurement: measured }
      then: WaitingForCleanup/HostCleanup

- name: a host that was unlocked while it was free, with a DPU that is open to it, is set up before its tenant has it
  dpus: 1
  start: Assigned/WaitingForNetworkConfig
  facts:
    instance.present: true
    instance.network_version: V1-T10
    dpu.required_by_instance: true
    bmc.lockdown: disabled
    dpu0.reachable: true
    dpu0.bios_setup: "no"
  steps:
    - agents: {}
      then: Assigned/HostPlatformConfiguration/CheckHostConfig
      by: [Assigned/WaitingForRebootToReady, Assigned/HostPlatformConfiguration/UnlockHost/DisableLockdown]
      does: [redfish.machine_setup_dpu]
    - facts: { dpu0.bios_setup: "yes" }
      now: [dpu0.booted_at]
      agents: {}
      then: Assigned/WaitingForDpusToUp
      by: [Assigned/HostPlatformConfiguration/LockHost]
      does: [redfish.enable_lockdown]
    - { agents: {}, then: Assigned/BootingWithDiscoveryImage, does: [redfish.force_restart] }
    - now: [host.rebooted_at]
      then: Assigned/Ready
      by: [Assigned/WaitingForRebootToReady]
      does: [redfish.force_restart]

- name: a host that does not stay locked is given to nobody
  start: Assigned/WaitingForRebootToReady
  facts: { instance.present: true, bmc.lockdown: disabled }
  steps:
    - then: Assigned/BootingWithDiscoveryImage
    - { facts: { bmc.lockdown: disabled }, now: [host.rebooted_at], times: 2, then: Assigned/BootingWithDiscoveryImage }
    - { facts: { bmc.lockdown: disabled }, now: [host.rebooted_at], then: Assigned/WaitingForRebootToReady, error: keep }
    - { facts: { bmc.lockdown: enabled }, then: Assigned/Ready }

- name: custom iPXE of a running instance
  dpus: 1
  start: Assigned/Ready
  facts: { instance.present: true }
  steps:
    - facts: { instance.custom_ipxe_requested: true }
      then: Assigned/HostPlatformConfiguration/CheckHostConfig
    - { agents: {}, then: Assigned/WaitingForDpusToUp }
    - agents:
        alerts: [{ id: BgpPeeringTor, message: x, classifications: [PreventAllocations, PreventHostStateChanges] }]
      then: Assigned/Ready
      by: [Assigned/WaitingForRebootToReady]
      does: [instance.clear_custom_ipxe, redfish.force_restart]

- name: a BMC that is reset to factory settings on deletion
  dpus: 0
  start: Assigned/Ready
  facts:
    instance.present: true
    instance.deletion_requested: true
    site.deletion_bmc_reset: true
    host.factory_credentials_known: true
    bmc.reachable: false
  steps:
    - { then: Assigned/HostPlatformConfiguration/FactoryResetBmc/SuppressExploration, does: [suppress.site_explorer] }
    - after: 600
      then: Assigned/HostPlatformConfiguration/FactoryResetBmc/WaitForBmc
      by: [Assigned/HostPlatformConfiguration/FactoryResetBmc/ResetToDefaults]
      does: [redfish.host_bmc_factory_reset]
    - facts: { bmc.reachable: true }
      then: Assigned/HostPlatformConfiguration/PowerCycle
      by:
        - Assigned/HostPlatformConfiguration/FactoryResetBmc/RestoreCredentials
        - Assigned/HostPlatformConfiguration/FactoryResetBmc/RemoveSuppression
      does: [redfish.restore_bmc_credentials, suppress.lift_site_explorer]

- name: a platform that has to be configured, with a job that fails once
  dpus: 0
  start: Assigned/HostPlatformConfiguration/CheckHostConfig
  facts:
    instance.present: true
    instance.deletion_requested: true
    bmc.bios_setup: "no"
    bmc.bios_job: JID_1
    bmc.bios_job_state: scheduled
    bmc.boot_order_job: JID_2
  steps:
    - then: Assigned/HostPlatformConfiguration/WaitingForBiosJob
      by: [Assigned/HostPlatformConfiguration/ConfigureBios]
      does: [redfish.machine_setup, redfish.force_restart]
    - facts: { bmc.bios_job_state: failed }
      then: Assigned/HostPlatformConfiguration/WaitingForBiosJob/HandleBiosJobFailure
    - { after: 120 }
    - facts: { bmc.bios_job_state: scheduled }
      after: 120
      then: Assigned/HostPlatformConfiguration/WaitingForBiosJob
    - facts: { bmc.bios_job_state: completed }
      then: Assigned/HostPlatformConfiguration/PollingBiosSetup
    - facts: { bmc.bios_setup: "yes" }
      then: Assigned/HostPlatformConfiguration/SetBootOrder/WaitForSetBootOrderJobScheduled
      by: [Assigned/HostPlatformConfiguration/SetBootOrder/SetBootOrder]
      does: [redfish.set_boot_order]
    - facts: { bmc.boot_order_job_state: scheduled }
      then: Assigned/HostPlatformConfiguration/SetBootOrder/WaitForSetBootOrderJobCompletion
      by: [Assigned/HostPlatformConfiguration/SetBootOrder/RebootHost]
    - facts: { bmc.boot_order_job_state: completed }
      then: Assigned/BootingWithDiscoveryImage
      by: [Assigned/HostPlatformConfiguration/LockHost]

- name: a platform that does not take its settings fails, and recovers when it has
  dpus: 0
  start: Assigned/HostPlatformConfiguration/PollingBiosSetup
  facts: { instance.present: true, bmc.bios_setup: "no" }
  steps:
    - { after: 900, then: Assigned/HostPlatformConfiguration/WaitingForBiosJob/HandleBiosJobFailure }
    - { after: 120, times: 2, then: Assigned/HostPlatformConfiguration/PollingBiosSetup }
    - { after: 900 }
    - { after: 120, times: 2, then: Assigned/HostPlatformConfiguration/PollingBiosSetup }
    - { after: 900 }
    - { after: 120, times: 2, then: Assigned/HostPlatformConfiguration/PollingBiosSetup }
    - { after: 900, then: Assigned/Failed, wait: operator }
    - facts: { bmc.bios_setup: "yes" }
      then: Assigned/BootingWithDiscoveryImage
      by: [Assigned/HostPlatformConfiguration/SetBootOrder/SetBootOrder]
    - { now: [host.rebooted_at], then: Assigned/Ready, by: [Assigned/WaitingForRebootToReady] }

- name: hosts that an older release left behind go on
  dpus: 1
  start: Assigned/WaitingForStorageConfig
  facts:
    instance.present: true
    instance.extension_services: 1
    instance.extension_services_ready: false
    bmc.lockdown: enabled
  steps:
    - { then: Assigned/WaitingForExtensionServicesConfig, wait: extension services }
    - facts: { instance.extension_services_ready: true }
      agents: {}
      then: Assigned/Ready

- name: boot storage of a Dell host is erased and made again, each at the second try
  dpus: 0
  start: WaitingForCleanup/Init
  facts: { bmc.vendor: dell, bmc.boss_controller: BOSS.1, bmc.lockdown: enabled, host.bios_password_set: true }
  steps:
    - then: WaitingForCleanup/SecureEraseBoss/WaitForJobCompletion
      by: [WaitingForCleanup/SecureEraseBoss/UnlockHost, WaitingForCleanup/SecureEraseBoss/SecureEraseBoss]
      does: [redfish.disable_lockdown, redfish.force_restart, redfish.boss_secure_erase]
    - { facts: { bmc.boss_job_state: failed }, then: WaitingForCleanup/SecureEraseBoss/HandleJobFailure }
    - { after: 120 }
    - facts: { bmc.boss_job_state: running }
      after: 120
      then: WaitingForCleanup/SecureEraseBoss/WaitForJobCompletion
    - { facts: { bmc.boss_job_state: completed }, then: WaitingForCleanup/HostCleanup }
    - facts: { bmc.boss_job_state: none }
      now: [host.cleaned_at]
      then: WaitingForCleanup/CreateBossVolume/WaitForJobScheduled
      by: [WaitingForCleanup/CreateBossVolume/CreateBossVolume]
    - facts: { bmc.boss_job_state: scheduled }
      then: WaitingForCleanup/CreateBossVolume/WaitForJobCompletion
      by: [WaitingForCleanup/CreateBossVolume/RebootHost]
    - { facts: { bmc.boss_job_state: failed }, then: WaitingForCleanup/CreateBossVolume/HandleJobFailure }
    - { after: 120 }
    - { facts: { bmc.boss_job_state: none }, after: 120, then: WaitingForCleanup/CreateBossVolume/WaitForJobScheduled }
    - facts: { bmc.boss_job_state: completed }
      then: BomValidating/UpdatingInventory
      by: [WaitingForCleanup/CreateBossVolume/LockHost]
    - { now: [host.discovered_at], then: Ready }

- name: boot storage that cannot be erased needs an operator
  start: WaitingForCleanup/SecureEraseBoss/SecureEraseBoss
  facts: { bmc.boss_job_state: failed }
  steps:
    - { after: 120, times: 5, then: WaitingForCleanup/SecureEraseBoss/HandleJobFailure }
    - { after: 120, times: 2, then: Failed, wait: operator }

- name: disks that were not cleaned fail, and recover when they are
  start: WaitingForCleanup/HostCleanup
  facts: { host.cleanup_failed: true, bmc.lockdown: enabled }
  steps:
    - { now: [host.cleaned_at], then: Failed, does: [redfish.force_restart] }
    - facts: { host.cleanup_failed: false }
      now: [host.cleaned_at]
      then: WaitingForCleanup/HostCleanup
    - { now: [host.cleaned_at], then: BomValidating/UpdatingInventory }
    - { now: [host.discovered_at], then: Ready }
