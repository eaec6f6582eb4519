// Assigned, after platform configuration: boots the discovery image, then releases the instance or starts an update.

state("Assigned/WaitingForDpusToUp")
    .sla(minutes(30))
    .steps("missing_dpu_restarts")
    .pass("dpus_seen")
    .steps("release_without_network").when(|h| h.dpus.any(|d| d.primary && network_starting(d)))
    .pass("primary_network_started").when(|h| h.instance.deletion_requested)
    // A lock that needs a restart gets one into the discovery image, not into the tenant's script.
    .go("Assigned/WaitingForRebootToReady")
        .when(|h| h.instance.custom_ipxe_requested && !h.instance.deletion_requested && !lock_is_missing(h))
    .go("Assigned/BootingWithDiscoveryImage").when(|h| image_followed_power_cycle(h))
    .wait("Waiting for the discovery image to start after the power cycle").when(|h| image_may_follow_power_cycle(h))
    // Restart for trust: the tenant's system may run, as after a boot that did not wait for the DPU.
    .go("Assigned/BootingWithDiscoveryImage").does("redfish.force_restart");

state("Assigned/BootingWithDiscoveryImage")
    .sla(|h| if h.counter("recovery_reboots") > 1 { 0 } else { timeout("failure_retry_time") * 11 / 10 })
    .go("Assigned/SwitchToAdminNetwork").when(|h| image_followed_power_cycle(h))
    // The DPUs change to the admin network while the host restarts. It cannot be off meanwhile: it powers them.
    .go("Assigned/SwitchToAdminNetwork")
        .when(|h| release_without_image(h) && h.host.reboot_age.or(minutes(1)) < minutes(1))
    .go("Assigned/SwitchToAdminNetwork").when(|h| release_without_image(h))
        .does("redfish.force_restart")
    // Without an update, the restart was only for the lock.
    .go("Assigned/WaitingForRebootToReady")
        .when(|h| no_image_can_report(h) && !reprovisioning_approved(h) && h.state.elapsed >= timeout("uefi_boot_wait"))
    .wait("The update needs the discovery image, whose reports the primary DPU's metadata service does not relay")
        .when(|h| no_image_can_report(h) && reprovisioning_approved(h) && !h.host.rebooted_since_state_change)
    .steps("release_without_network").unless(|h| h.host.rebooted_since_state_change)
    .steps("recovery_reboots").unless(|h| h.host.rebooted_since_state_change)
    .wait("Waiting for the discovery image to report the boot").unless(|h| h.host.rebooted_since_state_change)
    .go("Assigned/SwitchToAdminNetwork").when(|h| h.instance.deletion_requested)
    .go("DPUReprovision/DpfStates/Reprovisioning").when(|h| by_dpf(h))
        .each_dpu(|h, d| d.reprovision_approved)
        .for_dpus(|h, d| d.reprovision_approved).others("DPUReprovision/NotUnderReprovision")
        .does("db.start_dpu_reprovision")
        .note("entered_from", "assigned")
    .go("DPUReprovision/InstallDpuOs/InstallingBFB").when(|h| redfish_install_supported(h))
        .each_dpu(|h, d| d.reprovision_approved)
        .for_dpus(|h, d| d.reprovision_approved).others("DPUReprovision/NotUnderReprovision")
        .does("redfish.restart_dpu")
        .does("db.start_dpu_reprovision")
        .note("entered_from", "assigned")
    .go("DPUReprovision/WaitingForNetworkInstall")
        .each_dpu(|h, d| d.reprovision_approved)
        .for_dpus(|h, d| d.reprovision_approved).others("DPUReprovision/NotUnderReprovision")
        .does("redfish.boot_once_uefi_http")
        .does("redfish.restart_dpu")
        .does("db.start_dpu_reprovision")
        .note("entered_from", "assigned")
    .go("HostReprovision/CheckingFirmware").when(|h| h.requests.host_reprovision_approved)
        .note("entered_from", "assigned")
    .go("Assigned/WaitingForRebootToReady");

state("Assigned/SwitchToAdminNetwork")
    .sla(minutes(30))
    .go("Assigned/WaitingForNetworkReconfig").does("network.use_admin");

// Addresses are released only here, after every DPU has confirmed that it left the tenant's network.
state("Assigned/WaitingForNetworkReconfig")
    .sla(minutes(30))
    .pass("managed_host_config_synced")
    .pass("extension_services_gone")
    .pass("other_nics_synced")
    .pass("no_blocking_health").or_fail()
    .steps("remove_segments")
    .wait("Detaching the host from NVLink").when(|h| h.site.nvlink && !h.done("nvlink.detach"))
        .does("nvlink.detach")
    .wait("Detaching the host from InfiniBand")
        .when(|h| orders_infiniband(h) && !h.done("infiniband.detach") && !h.failed("infiniband.detach"))
        .does("infiniband.detach")
    .pass("infiniband_detached")
    .wait("InfiniBand cannot be observed: an alert is recorded, and the host goes on")
        .when(|h| orders_infiniband(h) && !h.instance.infiniband_detached.known && h.infiniband_report.missing)
        .does("health.put_report", #{
            source: "infiniband-cleanup",
            probe: "IbCleanupPending",
            target: "",
            message: "The instance was released while nobody could say whether InfiniBand was detached",
            classifications: ["PreventAllocations"]
        })
    // Restart for trust: only an image that is loaded on the admin network gets the host's identity.
    .go("PostAssignedMeasuring/WaitingForMeasurements").when(|h| h.site.attestation)
        .does("instance.release_and_force_restart")
        .note("measuring_for", "release")
        .note("validation_context", "cleanup")
    .go("WaitingForCleanup/Init")
        .does("instance.release_and_force_restart")
        .note("validation_context", "cleanup");

// Over a DPU that runs nothing for certain, the host may boot its tenant's disk instead of the image. So only an operator
// sends it on to the admin network.
steps("release_without_network")
    .go("Assigned/SwitchToAdminNetwork").when(|h| primary_has_no_network(h) && h.requests.retry)
        .does("redfish.force_restart")
        .does("db.clear_request", #{ kind: "retry" })
    .wait("The primary DPU refuses the instance's network: delete the instance again to reduce it, or request `retry`")
        .when(|h| primary_has_no_network(h));

fn image_followed_power_cycle(h) {
    h.note("boot_goes_on") == "yes" && h.host.rebooted_since_power_request
}

fn image_may_follow_power_cycle(h) {
    h.note("boot_goes_on") == "yes"
        && !release_without_image(h)
        && (h.bmc.power_request_age.or(0) < timeout("power_on_boot_wait")
                || boot_is_unfinished(h) && !boot_has_stalled(h) && h.state.elapsed < timeout("image_boot_wait"))
}

fn primary_has_no_network(h) {
    h.instance.deletion_requested && h.dpus.any(|d| d.primary && d.config_refused && !d.observed_network_version.known)
}

// A DPU that refuses the tenant's network and has stayed on the admin network relays nothing.
fn primary_is_on_admin_network(h) {
    h.dpus.any(|d| d.primary && d.config_refused && d.observed_network_version.known && !d.instance_observed)
}

fn release_without_image(h) {
    h.instance.deletion_requested
        && (no_image_can_report(h) || uses_boot_service(h) && primary_is_on_admin_network(h))
        && !h.host.rebooted_since_state_change
}
