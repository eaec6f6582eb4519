// Assigned: an instance owns the host, from its allocation until its deletion is requested.

state("Assigned/Init")
    .deprecated()
    .sla(minutes(30))
    .fail("No host is meant to be in this state, an operator is needed");

state("Assigned/WaitingForNetworkSegmentToBeReady")
    .sla(minutes(30))
    .pass("segments_ready")
    .go("Assigned/WaitingForNetworkConfig").does("network.use_tenant");

// No check holds back an instance that is to be deleted: it only has to get to where deletion starts.
state("Assigned/WaitingForNetworkConfig")
    .sla(minutes(30))
    .go("Assigned/WaitingForRebootToReady").when(|h| h.instance.deletion_requested)
    .pass("managed_host_config_synced").when(|h| h.host.associated_dpus > 0)
    .pass("other_nics_synced")
    .pass("instance_config_synced")
    .pass("no_blocking_health").when(|h| h.host.associated_dpus > 0)
    .pass("primary_p0_ready")
    .pass("fabrics_synced")
    .go("Assigned/WaitingForRebootToReady");

// Managed SuperNICs change networks before segments are waited for.
state("Assigned/DpaProvisioning")
    .sla(minutes(30))
    .go("Assigned/WaitingForDpaToBeReady").does("nics.use_tenant");

state("Assigned/WaitingForDpaToBeReady")
    .sla(minutes(30))
    .pass("other_nics_synced")
    .go("Assigned/WaitingForNetworkSegmentToBeReady");

// Two states that an older release left hosts in.
state("Assigned/WaitingForStorageConfig")
    .legacy()
    .sla(minutes(30))
    .go("Assigned/WaitingForExtensionServicesConfig");

state("Assigned/WaitingForExtensionServicesConfig")
    .legacy()
    .sla(minutes(30))
    .pass("extension_services_ready")
    .go("Assigned/WaitingForRebootToReady");

// Health can have changed since the configuration was checked, so it is checked again right before the restart.
// Deletion and an explicit boot into custom iPXE skip the checks, never the restart.
state("Assigned/WaitingForRebootToReady")
    .sla(minutes(30))
    .go("Assigned/Ready").when(|h| h.instance.custom_ipxe_requested)
        .does("instance.clear_custom_ipxe")
        .does("redfish.force_restart")
    .go("Assigned/Ready").when(|h| h.instance.deletion_requested)
        .does("redfish.force_restart")
    .pass("no_blocking_health")
    .pass("primary_p0_ready").unless(|h| h.dpus.is_empty())
    .go("Assigned/Ready").does("redfish.force_restart");

// A pending network update comes before deletion: its old resources have to be released first.
state("Assigned/Ready")
    .no_sla()
    .go("Assigned/NetworkConfigUpdate/WaitingForNetworkSegmentToBeReady")
        .when(|h| h.instance.network_update_pending)
    .go("Assigned/HostPlatformConfiguration/FactoryResetBmc").when(|h| h.instance.deletion_requested)
    .go("Assigned/HostPlatformConfiguration/UnlockHost/DisableLockdown")
        .when(|h| h.instance.custom_ipxe_requested || reprovisioning_approved(h))
    .wait("The tenant owns the host");

// A live update keeps old resources until every DPU has acknowledged. It restarts nothing, and deletion does not
// shorten it.
state("Assigned/NetworkConfigUpdate/WaitingForNetworkSegmentToBeReady")
    .sla(minutes(30))
    .pass("segments_ready")
    .go("Assigned/NetworkConfigUpdate/WaitingForConfigSynced").does("network.promote_update");

state("Assigned/NetworkConfigUpdate/WaitingForConfigSynced")
    .sla(minutes(30))
    .go("Assigned/NetworkConfigUpdate/ReleaseOldResources").when(|h| h.host.associated_dpus == 0)
    .pass("managed_host_config_synced")
    .pass("instance_config_synced")
    .pass("no_blocking_health").or_fail()
    .go("Assigned/NetworkConfigUpdate/ReleaseOldResources");

// The same checks again: another report can have come since the last state was saved.
state("Assigned/NetworkConfigUpdate/ReleaseOldResources")
    .sla(minutes(30))
    .go("Assigned/Ready").when(|h| h.host.associated_dpus == 0)
        .does("network.release_old_resources")
    .pass("managed_host_config_synced")
    .pass("instance_config_synced")
    .pass("no_blocking_health").or_fail()
    .go("Assigned/Ready").does("network.release_old_resources");

state("Assigned/Failed")
    .waits_for_operator()
    .sla(minutes(30))
    .go("Assigned/HostPlatformConfiguration/SetBootOrder/SetBootOrder")
        .when(|h| h.failure.cause == "BiosSetupFailed" && (h.bmc.bios_setup == "yes" || h.requests.retry))
        .does("db.clear_request", #{ kind: "retry" })
        .clears_failure()
    .wait("What failed cannot be tried again alone").when(|h| h.requests.retry)
        .does("db.clear_request", #{ kind: "retry" })
    .wait("An operator is needed: force deletion, or a restart of the DPU reprovisioning");

fn reprovisioning_approved(h) {
    h.requests.host_reprovision_approved || h.dpus.any(|d| d.reprovision_approved)
}
