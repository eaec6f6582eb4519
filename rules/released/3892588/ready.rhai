// Ready: nobody owns the host. What is asked first decides.

state("Ready")
    .no_sla()
    .steps("scout_heartbeat")
    .go("Maintenance").when(|h| h.requests.maintenance)
    .go("Decommissioning/SuppressingSiteExplorer").when(|h| h.requests.decommission && !h.instance.present)
        .does("db.clear_decommission_request")
    .go("PreAssignedMeasuring").when(|h| h.instance.present && (h.site.spdm || h.host.supernics_managed))
    .go("Assigned/WaitingForNetworkSegmentToBeReady").when(|h| h.instance.present)
    .go("BootConfiguring").when(|h| h.requests.boot_configuration)

    .go("BomValidating/SkuMissing")
        .when(|h| h.requests.bom_validation && h.validation.sku_assigned && !h.validation.sku_exists)
        .does("db.clear_request", #{ kind: "bom_validation" })
    .go("BomValidating/WaitingForSkuAssignment")
        .when(|h| h.requests.bom_validation && sku_unknown(h) && !h.site.bom_ignore_unassigned)
        .does("db.clear_request", #{ kind: "bom_validation" })
    .go("BomValidating/UpdatingInventory").when(|h| h.requests.bom_validation)
        .does("db.clear_request", #{ kind: "bom_validation" })

    .wait("Keeping tenants off the host while it is updated").when(|h| update_requested(h) && h.update_report.missing)
        .does("health.host_update_in_progress", #{
            source: "host-update",
            probe: "HostUpdateInProgress",
            target: "",
            message: "The host is being updated. Remove this report when the update has been checked.",
            classifications: ["PreventAllocations"]
        })
    .go("HostReprovision/WaitingForRackFirmwareUpgrade")
        .when(|h| h.requests.host_reprovision && h.requests.host_reprovision_by_rack)
        .note("entered_from", "ready")
    .go("HostReprovision/CheckingFirmware").when(|h| h.requests.host_reprovision)
        .note("entered_from", "ready")
    .go("Validation/RebootHost").when(|h| h.requests.machine_validation)
        .does("db.clear_request", #{ kind: "machine_validation" })

    // A host that DPF provisioned: its request stays here until it is clear that the new deployment fits, and until
    // every DPU has taken its restart.
    .wait("Waiting for DPF to say whether the wanted deployment fits")
        .when(|h| dpf_reprovision_requested(h) && h.host.dpf_reprovision_check_pending)
    .wait("Repeating the restart of DPUs")
        .each_dpu(|h, d| h.host.ingested_with_dpf && d.reprovision_requested && d.restart_retry_pending)
        .does("redfish.restart_dpu")
    .go("DPUReprovision/DpfStates/Reprovisioning").when(|h| h.host.ingested_with_dpf)
        .each_dpu(|h, d| d.reprovision_requested)
        .for_dpus(|h, d| d.reprovision_requested).others("DPUReprovision/NotUnderReprovision")
        .does("db.start_dpu_reprovision")
        .note("entered_from", "ready")
    .go("DPUReprovision/InstallDpuOs/InstallingBFB").when(|h| redfish_install_supported(h))
        .each_dpu(|h, d| d.reprovision_requested)
        .for_dpus(|h, d| d.reprovision_requested).others("DPUReprovision/NotUnderReprovision")
        .does("redfish.restart_dpu")
        .does("db.start_dpu_reprovision")
        .note("entered_from", "ready")
    .go("DPUReprovision/WaitingForNetworkInstall")
        .each_dpu(|h, d| d.reprovision_requested)
        .for_dpus(|h, d| d.reprovision_requested).others("DPUReprovision/NotUnderReprovision")
        .does("redfish.restart_dpu")
        .does("db.start_dpu_reprovision")
        .note("entered_from", "ready")

    .go("Measuring/WaitingForMeasurements").when(|h| h.site.attestation && h.attestation.redo)
        .note("measuring_for", "ready")
    .go("HostInit/UefiSetup/UnlockHost")
        .when(|h| h.bmc.vendor in ["dell", "lenovo"] && !h.host.bios_password_set)
    .go("RotatingBmc").when(|h| h.credentials.bmc == "due")
    .go("RotatingHostUefi").when(|h| h.credentials.host_uefi == "due")
    .go("RotatingDpuUefi").when(|h| h.credentials.dpu_uefi == "due")
    .go("RotatingNicLockdown").when(|h| h.credentials.nic_lockdown == "due")
    .wait("Nothing is requested");

// A host whose discovery image is silent gets an alert of its own, until it is heard of again.
steps("scout_heartbeat")
    .wait("The discovery image has fallen silent: its heartbeat alert is recorded")
        .when(|h| scout_is_silent(h) && h.scout_report.missing && !h.site.scout_timeout_prevents_allocations)
        .does("health.scout_heartbeat_report", scout_alert(["PreventHostStateChanges", "SuppressExternalAlerting"]))
    .wait("The discovery image has fallen silent: its heartbeat alert is recorded and keeps tenants off")
        .when(|h| scout_is_silent(h) && h.scout_report.missing)
        .does("health.scout_heartbeat_report",
            scout_alert(["PreventAllocations", "PreventHostStateChanges", "SuppressExternalAlerting"]))
    .wait("The discovery image is heard of again: its heartbeat alert is removed")
        .when(|h| !scout_is_silent(h) && !h.scout_report.missing)
        .does("health.scout_heartbeat_report", scout_alert([]));

// On the way to a tenant: only where devices are attested or SuperNICs managed.
state("StartAssignmentCycle")
    .sla(minutes(1))
    .go("Ready").when(|h| !h.instance.present)
    .go("Assigned/DpaProvisioning").when(|h| h.host.supernics_managed)
    .go("Assigned/WaitingForNetworkSegmentToBeReady");

fn scout_is_silent(h) {
    h.host.scout_age.or(0) > timeout("scout_reporting_timeout")
}

fn scout_alert(classes) {
    #{
        source: "scout",
        probe: "HeartbeatTimeout",
        target: "scout",
        message: "The host's discovery image has not reported for longer than it may",
        classifications: classes
    }
}

fn sku_unknown(h) {
    !h.validation.sku_assigned && !h.validation.sku_match_found
}

fn update_requested(h) {
    h.requests.host_reprovision || h.dpus.any(|d| d.reprovision_requested)
}

fn dpf_reprovision_requested(h) {
    h.host.ingested_with_dpf && h.dpus.any(|d| d.reprovision_requested)
}
