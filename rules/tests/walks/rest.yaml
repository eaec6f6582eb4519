# Hosts at rest: upkeep, measurements, validation, leaving management.

- name: measurements that are no longer good
  start: Ready
  facts: { site.attestation: true, attestation.redo: true, attestation.ek_cert_verified: true, attestation.signature_bad: false }
  steps:
    - { then: Measuring/WaitingForMeasurements }
    - { facts: { attestation.measurement: pending_bundle, attestation.redo: false }, then: Measuring/PendingBundle }
    - { facts: { attestation.measurement: discovered }, then: Measuring/WaitingForMeasurements }
    - { facts: { attestation.measurement: measured }, then: Ready }

- name: a driver on the disk is wiped off, and a locked TPM is cleared
  start: Measuring/WaitingForMeasurements
  facts: { site.attestation: true, site.measured_boot: true, attestation.redo: false, attestation.ek_cert_verified: true, attestation.signature_bad: false }
  steps:
    - { facts: { attestation.reported: true, attestation.tpm: ok, attestation.foreign_program: true }, then: Measuring/UncountedWipe }
    - { after: 1, facts: { attestation.foreign_program: false, attestation.tpm: locked }, now: [host.cleaned_at], then: Measuring/ClearTpm }
    - { after: 1, facts: { attestation.tpm: ok, attestation.measurement: measured }, now: [host.rebooted_at], then: Ready }

- name: a TPM that the image cannot clear
  start: WaitingForCleanup/HostCleanup
  steps:
    - { after: 1, facts: { attestation.clear_refused: true }, now: [host.cleaned_at], then: WaitingForCleanup/ClearTpm }
    - { after: 1, facts: { attestation.clear_refused: false }, now: [host.rebooted_at], then: WaitingForCleanup/HostCleanup }

- name: another TPM needs an operator
  start: Measuring/WaitingForMeasurements
  facts: { site.attestation: true, site.measured_boot: true, attestation.reported: true, attestation.ek_cert_verified: true, attestation.signature_bad: false }
  steps:
    - { facts: { attestation.ek_changed: true }, then: Failed, wait: operator }

- name: a missing TPM needs an operator
  start: Measuring/WaitingForMeasurements
  facts: { site.attestation: true, site.measured_boot: true, attestation.reported: true, attestation.ek_cert_verified: true, attestation.signature_bad: false }
  steps:
    - { facts: { attestation.tpm: absent }, then: Failed, wait: operator }

- name: another initrd needs an operator
  start: Measuring/WaitingForMeasurements
  facts: { site.attestation: true, site.measured_boot: true, attestation.reported: true, attestation.ek_cert_verified: true, attestation.signature_bad: false }
  steps:
    - { facts: { attestation.image_matches: false }, then: Failed, wait: operator }

- name: a log that is cut needs an operator
  start: Measuring/WaitingForMeasurements
  facts: { site.attestation: true, site.measured_boot: true, attestation.reported: true, attestation.ek_cert_verified: true, attestation.signature_bad: false }
  steps:
    - { facts: { attestation.log_replays: false }, then: Failed, wait: operator }

- name: SuperNICs are locked at rest, and unlocked for a cleaning
  start: Ready
  facts: { site.supernic_lock: true }
  steps:
    - { then: LockingSuperNics }
    - { facts: { host.supernics_locked: true, host.supernics_keyed: true }, then: Ready }
    - { facts: { host.cleaning_due: true }, then: WaitingForCleanup/UnlockSuperNics }
    - { facts: { host.supernics_keyed: false }, then: WaitingForCleanup/HostCleanup }

- name: a retired bundle, until it is replaced
  start: Measuring/WaitingForMeasurements
  facts: { site.attestation: true, attestation.ek_cert_verified: true, attestation.signature_bad: false, attestation.measurement: retired }
  steps:
    - { then: Failed, wait: operator }
    - { facts: { attestation.measurement: measured }, then: Ready, by: [Measuring/WaitingForMeasurements] }

- name: a certificate of nobody known, until it is
  start: HostInit/SetBootOrder/CheckBootOrder
  facts: { site.attestation: true, attestation.measurement: measured, attestation.ek_cert_verified: false }
  steps:
    - { then: Failed, by: [HostInit/Measuring/WaitingForMeasurements], wait: operator }
    - { facts: { attestation.ek_cert_verified: true, attestation.signature_bad: false }, then: HostInit/WaitingForDiscovery }

- name: measurements that never come need an operator
  start: Measuring/WaitingForMeasurements
  facts: { site.attestation: true, attestation.ek_cert_verified: true, attestation.signature_bad: false }
  steps:
    - { after: 14400, then: Failed }
    - { facts: { attestation.measurement: measured }, then: Failed, wait: operator }

- name: a bad signature needs an operator
  start: Measuring/WaitingForMeasurements
  facts: { site.attestation: true, attestation.ek_cert_verified: true, attestation.signature_bad: true }
  steps:
    - { then: Failed }
    - { facts: { attestation.signature_bad: false, attestation.measurement: measured }, then: Failed, wait: operator }

- name: devices that do not attest for a while
  start: HostInit/SetBootOrder/CheckBootOrder
  facts: { site.spdm: true, attestation.spdm: "no" }
  steps:
    - { then: Failed, by: [HostInit/SpdmMeasuring] }
    - { facts: { attestation.spdm: "yes" }, then: HostInit/WaitingForDiscovery }

- name: devices that do not attest for a tenant, until nobody asks
  start: PreAssignedMeasuring
  facts: { instance.present: true, site.spdm: true, attestation.spdm: "no", bmc.lockdown: enabled }
  steps:
    - { then: Failed, wait: operator }
    - { facts: { site.spdm: false }, then: Assigned/Ready, by: [Ready, Assigned/WaitingForNetworkConfig] }

- name: machine validation finds a fault, and nothing when it is asked again
  start: Ready
  facts: { requests.machine_validation: true, site.machine_validation: true, bmc.lockdown: enabled }
  steps:
    - { then: Validation/MachineValidating, by: [Validation/RebootHost], does: [redfish.force_restart] }
    - { facts: { validation.completed: true, validation.failed: true }, now: [host.rebooted_at], then: Failed }
    - facts: { requests.machine_validation: true, validation.completed: false, validation.failed: false }
      then: Validation/MachineValidating
    - { facts: { validation.completed: true }, now: [host.rebooted_at], then: HostInit/Discovered }
    - { now: [host.rebooted_at], then: Ready }

- name: a boot configuration that was undone is repaired, or it is a failure
  start: Validation/RebootHost
  facts: { site.machine_validation: true, bmc.boot_order_set: "no" }
  steps:
    - { then: Validation/BootRepair, does: [redfish.disable_lockdown, redfish.set_boot_order, redfish.force_restart] }
    - { facts: { bmc.boot_order_set: "yes" }, then: Validation/MachineValidating, does: [redfish.enable_lockdown] }
    - facts: { bmc.boot_order_set: "no", validation.completed: true }
      now: [host.rebooted_at]
      then: HostInit/Discovered

- name: a boot configuration that cannot be repaired
  start: Validation/RebootHost
  facts: { site.machine_validation: true, bmc.bios_setup: "no" }
  steps:
    - { after: 1800, times: 4, then: Validation/BootRepair }
    - { after: 1800, then: Failed }

- name: a bill of materials that was asked for
  start: Ready
  facts:
    bmc.lockdown: enabled
    requests.bom_validation: true
    site.bom_validation: true
    validation.sku_assigned: true
    validation.sku_exists: true
    validation.sku_differences: 0
    site.machine_validation: true
  steps:
    - { then: BomValidating/UpdatingInventory }
    - { now: [host.discovered_at], then: Ready, by: [BomValidating/VerifyingSku, HostInit/Discovered] }

- name: a bill of materials without a SKU
  start: Ready
  facts:
    bmc.lockdown: enabled
    requests.bom_validation: true
    site.bom_validation: true
    validation.sku_assigned: false
    validation.sku_match_found: false
  steps:
    - { then: BomValidating/WaitingForSkuAssignment, wait: No SKU }
    - { facts: { site.bom_validation: false }, then: Ready }

- name: a Lenovo host gets its UEFI password late
  start: Ready
  facts: { bmc.vendor: lenovo, host.bios_password_set: false }
  steps:
    - { then: HostInit/UefiSetup/WaitForPasswordJobCompletion, by: [HostInit/UefiSetup/UnlockHost] }
    - { now: [host.rebooted_at], then: HostInit/Discovered, by: [HostInit/UefiSetup/LockdownHost] }
    - { now: [host.rebooted_at], then: Ready }

- name: a new boot interface, which the host takes at the second choice
  start: Ready
  facts: { requests.boot_configuration: true, bmc.boot_order_set: "no" }
  steps:
    - { then: BootConfiguring, does: [redfish.disable_lockdown, redfish.set_boot_order, redfish.force_restart] }
    - { after: 5400, then: BootConfiguring/Failed, wait: operator, does: [redfish.enable_lockdown] }
    - { facts: { requests.boot_configuration: true }, then: BootConfiguring }
    - { facts: { bmc.boot_order_set: "yes" }, then: Ready, does: [redfish.enable_lockdown] }

- name: maintenance, of a host at rest and of one that does not take its boot interface
  start: Ready
  facts: { requests.maintenance: true, requests.maintenance_operation: power_cycle }
  steps:
    - { then: Ready, by: [Maintenance], does: [redfish.ac_power_cycle] }
    - { facts: { requests.boot_configuration: true, bmc.boot_order_set: "no" }, then: BootConfiguring }
    - { after: 5400, then: BootConfiguring/Failed }
    - facts: { requests.maintenance: true, requests.maintenance_operation: bmc_reset }
      now: [requests.maintenance_requested_at]
      then: Ready
      does: [redfish.bmc_reset]

- name: credentials are rotated one after the other
  dpus: 1
  start: Ready
  facts: { credentials.bmc: due, credentials.host_uefi: due, credentials.dpu_uefi: due, credentials.nic_lockdown: due }
  steps:
    - { then: RotatingBmc, does: [credentials.rotate_bmc] }
    - facts: { credentials.bmc: converged, bmc.vendor: dell, bmc.lockdown: enabled }
      then: RotatingDpuUefi
      by: [RotatingHostUefi]
      does:
        - redfish.disable_lockdown
        - credentials.rotate_host_uefi
        - redfish.force_restart
        - credentials.confirm_host_uefi
        - redfish.enable_lockdown
        - credentials.rotate_dpu_uefi
        - redfish.restart_all_dpus
    - facts: { credentials.dpu_uefi: quarantined }
      then: RotatingNicLockdown
      does: [credentials.rotate_nic_lockdown]
    - { facts: { credentials.nic_lockdown: converged }, then: Ready, wait: Nothing is requested }

- name: the discovery image falls silent and is heard of again
  start: Ready
  steps:
    - { now: [host.scout_seen_at], then: Ready }
    - { after: 301, then: Ready, wait: Nothing is requested, does: [health.scout_heartbeat_report] }
    - { now: [host.scout_seen_at], then: Ready, does: [health.scout_heartbeat_report] }

- name: agents fall silent
  dpus: 2
  start: Ready
  steps:
    - { agents: {}, then: Ready }
    - { after: 301, then: Ready, does: [health.write_heartbeat_timeout, health.write_heartbeat_timeout] }

- name: a host with DPUs in DPF, SuperNICs and a UEFI password leaves management
  dpus: 2
  start: Ready
  facts:
    requests.decommission: true
    bmc.vendor: supermicro
    host.supernics_managed: true
    host.bios_password_set: true
    site.dpf: true
    host.ingested_with_dpf: true
    bmc.uefi_password_job: JID_5
    dpu.dpf_phase: ready
    dpu.install_task: running
    decommission.oob_macs: ["02:00:00:00:00:01", "02:00:00:00:00:02"]
    decommission.oob_macs_pending: ["02:00:00:00:00:01"]
    decommission.bmc_macs: ["02:00:00:00:01:01", "02:00:00:00:01:02", "02:00:00:00:01:03"]
    decommission.bmc_macs_pending: ["02:00:00:00:01:03"]
    decommission.bmcs_to_reset: [host0, dpu0, dpu1]
  steps:
    - { then: Decommissioning/SuppressingSiteExplorer, does: [suppress.site_explorer] }
    - facts: { decommission.exploration_suppressed: true }
      then: Decommissioning/DeconfiguringHost/WaitForSuperNicLockdown
      by:
        - Decommissioning/DeconfiguringHost
        - Decommissioning/DeconfiguringHost/DisableLockdown
        - Decommissioning/DeconfiguringHost/RebootAfterLockdown
        - Decommissioning/DeconfiguringHost/ClearSuperNicLockdown
      does: [redfish.disable_lockdown, redfish.force_restart, nics.unlock]
    - facts: { host.supernics_unlocked: true }
      then: Decommissioning/DeconfiguringHost/WaitForUefiPasswordJobScheduled
      by: [Decommissioning/DeconfiguringHost/ResetUefiSettings, Decommissioning/DeconfiguringHost/ClearUefiPassword]
      does: [redfish.reset_uefi_settings, redfish.clear_uefi_password]
    - facts: { bmc.uefi_password_job_state: scheduled }
      then: Decommissioning/DeconfiguringHost/WaitForUefiPasswordJobCompletion
      by: [Decommissioning/DeconfiguringHost/RebootAfterUefiPassword]
    - facts: { bmc.uefi_password_job_state: completed }
      then: Decommissioning/DeconfiguringDpus/DeletingFromDpf
      by: [Decommissioning/DeconfiguringDpus]
      does: [db.forget_bios_password, dpf.delete]
    - facts: { dpu.dpf_phase: missing }
      then: Decommissioning/DeconfiguringDpus/WaitForInstallComplete
      by: [Decommissioning/DeconfiguringDpus/InstallingBfb]
      does: [redfish.clear_uefi_password, redfish.install_preingestion_dpu_os]
    - facts: { dpu.install_task: completed }
      then: Decommissioning/DeconfiguringDpus/WaitingForBootAfterBfbInstall
    - now: [dpu.booted_at]
      then: Decommissioning/PoweringOnHost
      by:
        - Decommissioning/DeconfiguringDpus/Complete
        - Decommissioning/SuppressingOobDhcp
        - Decommissioning/PowerCyclingHost
      does: [suppress.oob_dhcp, redfish.ac_power_cycle]
    - { after: 120, then: Decommissioning/WaitingForOobDhcpAcknowledgement }
    - facts: { decommission.oob_macs_pending: [] }
      then: Decommissioning/WaitingForBmcDhcpAcknowledgement
      by: [Decommissioning/SuppressingBmcDhcp, Decommissioning/FactoryResettingBmcs]
      does: [suppress.bmc_dhcp, redfish.bmc_factory_reset, redfish.bmc_factory_reset, redfish.bmc_factory_reset]
    - facts: { decommission.bmc_macs_pending: [] }
      then: Decommissioning/Decommissioned
      by: [Decommissioning/DeletingManagedCredentials]
      does: [secrets.delete_device_credentials]
      wait: out of management

- name: the records of a host that is out of management
  start: Decommissioning/Decommissioned
  steps:
    - { then: Decommissioning/Decommissioned }
    - { facts: { requests.force_delete: true }, then: ForceDeletion, deleted: true, does: [db.delete_host] }

- name: a host without DPUs leaves management and is never deleted
  start: Ready
  facts:
    requests.decommission: true
    decommission.exploration_suppressed: true
    decommission.bmc_macs: ["02:00:00:00:01:01"]
    decommission.bmcs_to_reset: [host0]
    host.bios_password_set: false
  steps:
    - { then: Decommissioning/PoweringOnHost, by: [Decommissioning/DeconfiguringDpus] }
    - { after: 120, then: Decommissioning/Decommissioned }

- name: a host that its discovery image could not make out, until it can
  start: Ready
  steps:
    - facts: { failure.cause: Discovery, failure.on_host: true, bmc.lockdown: enabled }
      now: [failure.at]
      then: Failed
      does: [redfish.force_restart]
    - { after: 5400, then: Failed, does: [redfish.force_restart] }
    - now: [host.discovered_at]
      then: HostInit/Discovered
      by: [HostInit/WaitingForLockdown/TimeWaitForDPUDown, BomValidating/MatchingSku]
    - { now: [host.rebooted_at], then: Ready }

- name: a host that its discovery image never makes out
  start: Failed
  facts: { failure.cause: Discovery, failure.on_host: true }
  steps:
    - { then: Failed, does: [redfish.force_restart] }
    - { after: 5400, times: 20, then: Failed, error: manual intervention }

- name: failed reprovisioning of a tenant's host ends only by its deletion
  start: Assigned/Ready
  facts: { instance.present: true, failure.cause: Reprovisioning, failure.on_host: true }
  steps:
    - { then: Assigned/Failed, wait: operator }
    - { facts: { instance.deletion_requested: true }, then: Assigned/Failed }
    - { facts: { requests.force_delete: true }, then: ForceDeletion, deleted: true }

- name: a state that nobody handles ends a host's life at rest, too
  start: Ready
  facts: { failure.cause: UnhandledState }
  steps:
    - { then: Failed, wait: operator }
    - { facts: { requests.maintenance: true, requests.maintenance_operation: power_on }, now: [requests.maintenance_requested_at], then: Failed, by: [Maintenance, Ready, Failed] }
    - { facts: { requests.reset: true }, then: HostInit/WaitingForDiscovery, by: [Reset] }
