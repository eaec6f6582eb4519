// Assigned, after its platform was put in order: the discovery image, and what it was booted for. A deleted instance
// leaves the host here.

state("Assigned/WaitingForDpusToUp")
    .sla(minutes(30))
    .steps("missing_dpu_restarts")
    .pass("dpus_seen")
    .pass("primary_network_started").when(|h| h.instance.deletion_requested)
    .go("Assigned/WaitingForRebootToReady")
        .when(|h| h.instance.custom_ipxe_requested && !h.instance.deletion_requested)
    .go("Assigned/BootingWithDiscoveryImage").does("redfish.force_restart");

state("Assigned/BootingWithDiscoveryImage")
    .sla(|h| if h.counter("recovery_reboots") > 1 { 0 } else { timeout("failure_retry_time") * 11 / 10 })
    .steps("recovery_reboots").unless(|h| h.host.rebooted_since_state_change)
    .wait("Waiting for the discovery image to report the boot").unless(|h| h.host.rebooted_since_state_change)
    .go("Assigned/SwitchToAdminNetwork").when(|h| h.instance.deletion_requested)
    .go("DPUReprovision/DpfStates/Reprovisioning").when(|h| h.host.ingested_with_dpf)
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
        .does("redfish.restart_dpu")
        .does("db.start_dpu_reprovision")
        .note("entered_from", "assigned")
    .go("HostReprovision/CheckingFirmware").when(|h| h.requests.host_reprovision_approved)
        .note("entered_from", "assigned")
    .wait("Nothing to do in the discovery image");

state("Assigned/SwitchToAdminNetwork")
    .sla(minutes(30))
    .go("Assigned/WaitingForNetworkReconfig").does("network.use_admin");

// Only here are addresses given back: every DPU has said that it left the tenant's network.
state("Assigned/WaitingForNetworkReconfig")
    .sla(minutes(30))
    .pass("managed_host_config_synced")
    .pass("extension_services_gone")
    .pass("other_nics_synced")
    .pass("no_blocking_health").or_fail()
    .pass("infiniband_detached")
    .wait("InfiniBand cannot be observed: an alert is recorded, and the host goes on")
        .when(|h| h.instance.infiniband_detached == "unreadable" && h.infiniband_report.missing)
        .does("health.put_report", #{
            source: "infiniband-cleanup",
            probe: "IbCleanupPending",
            target: "",
            message: "The instance was released while nobody could say whether InfiniBand was detached",
            classifications: ["PreventAllocations"]
        })
    .go("PostAssignedMeasuring/WaitingForMeasurements").when(|h| h.site.attestation)
        .does("instance.release_and_force_restart")
        .note("measuring_for", "release")
        .note("validation_context", "cleanup")
    .go("WaitingForCleanup/Init")
        .does("instance.release_and_force_restart")
        .note("validation_context", "cleanup");
