// Ready: the host has no tenant. The first pending request in this order decides what happens next.

state("Ready")
    .no_sla()
    .steps("scout_heartbeat")
    .go("Maintenance").when(|h| h.requests.maintenance)
    .steps("off_with_leak").unless(|h| h.instance.deletion_requested)
    // A host that did not come here through cleanup, e.g. after a reset, still has its last tenant's data.
    .go("WaitingForCleanup/Init").when(|h| h.host.cleaning_due)
    // The site turned the boot service on after this host's discovery, or a failure took the host past its wipe.
    .go("WaitingForCleanup/Init").when(|h| first_wipe_due(h))
    .go("Decommissioning/SuppressingSiteExplorer").when(|h| h.requests.decommission && !h.instance.present)
        .does("db.clear_decommission_request")
    // A host can come here on another way than through `HostInit/Discovered`, and an operator can accept new accounts.
    .steps("compare_accounts").unless(|h| h.instance.deletion_requested)
    .wait("Waiting for `site.hardware_health` from the site's configuration")
        .when(|h| h.instance.present && !h.site.hardware_health.known)
    .wait("The host is reserved for another tenant").when(|h| is_reserved_for_another(h))
    .wait("The host is off")
        .when(|h| h.instance.present && !h.instance.deletion_requested && is_turned_off(h)).when(|h| is_still_off(h))
    // A host is on offer if it would move for an instance. So what keeps it from tenants stands before these moves.
    .withholdings().when(|h| h.instance.present && !h.instance.deletion_requested)
    .site_steps("before_offer").when(|h| h.instance.present && !h.instance.deletion_requested)
        .offers("validation", "refuse_instance")
        .offers("power_cycle", "refuse_instance")
        .offers("bmc_reset", "refuse_instance")
    .go("Measuring/WaitingForMeasurements")
        .when(|h| h.instance.present && !h.instance.deletion_requested && must_be_measured(h) && h.site.attestation)
        .does("attestation.forget")
        .note("measuring_for", "ready")
    .go("LockingSuperNics").when(|h| supernics_are_open(h) && !h.instance.deletion_requested)
    .go("PreAssignedMeasuring").when(|h| h.instance.present && (h.site.spdm || h.host.supernics_managed))
    .go("Assigned/WaitingForNetworkSegmentToBeReady").when(|h| h.instance.present)
    .go("BootConfiguring").when(|h| h.requests.boot_configuration)

    .wait("The site does not validate bills of materials: the request is dropped")
        .when(|h| h.requests.bom_validation && !h.site.bom_validation)
        .does("db.clear_request", #{ kind: "bom_validation" })
    .go("BomValidating/SkuMissing")
        .when(|h| h.requests.bom_validation && h.validation.sku_assigned && !h.validation.sku_exists)
        .does("db.clear_request", #{ kind: "bom_validation" })
    .go("BomValidating/WaitingForSkuAssignment")
        .when(|h| h.requests.bom_validation && sku_unknown(h) && !h.site.bom_ignore_unassigned)
        .does("db.clear_request", #{ kind: "bom_validation" })
    .go("BomValidating/UpdatingInventory").when(|h| h.requests.bom_validation)
        .does("db.clear_request", #{ kind: "bom_validation" })

    .steps("automatic_updates")
    .wait("The update has ended: its alert is removed").when(|h| !update_requested(h) && !h.update_report.missing)
        .does("health.remove_report", #{ source: "host-update" })
    // A rack's update does not wait for the slots of its hosts, so they get their alert first.
    .steps("update_slot").unless(|h| h.requests.host_reprovision_by_rack && h.update_report.missing)
    .wait("Keeping tenants off the host while it is updated").when(|h| update_requested(h) && h.update_report.missing)
        .does("health.host_update_in_progress", #{
            source: "host-update",
            probe: "HostUpdateInProgress",
            target: "",
            message: "The host is being updated",
            classifications: ["PreventAllocations"]
        })
    .go("HostReprovision/WaitingForRackFirmwareUpgrade")
        .when(|h| h.requests.host_reprovision && h.requests.host_reprovision_by_rack)
        .note("entered_from", "ready")
    .go("HostReprovision/CheckingFirmware").when(|h| h.requests.host_reprovision)
        .note("entered_from", "ready")
    .go("Validation/RebootHost").when(|h| h.requests.machine_validation)
        .does("db.clear_request", #{ kind: "machine_validation" })

    // A host that DPF provisioned waits here until DPF confirms that the new deployment fits, and until every DPU has
    // restarted.
    .wait("Waiting for DPF to say whether the wanted deployment fits")
        .when(|h| dpf_reprovision_requested(h) && !has_dpf_label(h) && h.host.dpf_reprovision_check_pending)
    .wait("Repeating the restart of DPUs")
        .each_dpu(|h, d| by_dpf(h) && d.reprovision_requested && d.restart_retry_pending)
        .does("redfish.restart_dpu")
    .go("DPUReprovision/DpfStates/Reprovisioning").when(|h| by_dpf(h))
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
        .does("redfish.boot_once_uefi_http")
        .does("redfish.restart_dpu")
        .does("db.start_dpu_reprovision")
        .note("entered_from", "ready")

    .go("Measuring/WaitingForMeasurements").when(|h| h.site.attestation && (h.attestation.redo || must_be_measured(h)))
        .does("attestation.forget")
        .note("measuring_for", "ready")
    .site_steps("before_offer")
        .offers("validation", "validate_free_host")
        .offers("power_cycle", "power_cycle_free_host")
        .offers("bmc_reset", "reset_bmc_of_free_host")
    // Only if the host is known to have no password: that of a host that was taken over may be unknown.
    .go("HostInit/UefiSetup/UnlockHost")
        .when(|h| h.bmc.vendor in ["dell", "lenovo"] && !h.host.bios_password_set.or(true))
    .go("RotatingBmc").when(|h| bmc_password_is_due(h))
    .go("RotatingHostUefi").when(|h| host_uefi_is_due(h))
    .go("RotatingDpuUefi").when(|h| dpu_uefi_is_due(h))
    .go("RotatingNicLockdown").when(|h| h.credentials.nic_lockdown.or("none") == "due")
    .site_steps("while_idle")
        .offers("validation", "validate_free_host")
        .offers("power_cycle", "power_cycle_free_host")
        .offers("bmc_reset", "reset_bmc_of_free_host")
    .wait("The host is off").when(|h| is_turned_off(h)).when(|h| is_still_off(h))
    .wait("Nothing is requested");

// Nearly all work on a host turns it on.
steps("off_with_leak")
    .wait("The host is off and has a coolant leak: it stays off until the leak has ended, or an operator turns it on")
        .when(|h| is_turned_off(h) && has_leak(h) && !only_monitors(h));

// A host without a tenant can still be allocated while it waits here.
steps("update_slot")
    .wait("Waiting for an update slot: the limit `max_concurrent_updates` is reached").when(|h| h.requests.update_queued);

// While the discovery image of a host is silent, the host has an alert.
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

// Lists ask without a tenant, and show a reserved host as free.
fn is_reserved_for_another(h) {
    h.instance.present
        && h.host.reserved_for != ""
        && h.instance.tenant != ""
        && h.instance.tenant != h.host.reserved_for
        && !h.instance.deletion_requested
}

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

// With the site file's SKUs, a new inventory may still match one.
fn sku_unknown(h) {
    !h.hardware.skus_in_site_file && !h.validation.sku_assigned && !h.validation.sku_match_found
}

fn update_requested(h) {
    h.requests.host_reprovision || h.dpus.any(|d| d.reprovision_requested)
}

fn dpf_reprovision_requested(h) {
    by_dpf(h) && h.dpus.any(|d| d.reprovision_requested)
}
