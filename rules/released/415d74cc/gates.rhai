// Conditions that more than one state waits for.

fn runs_host_network(d) {
    d.observed_network_version == d.desired_network_version
}

// Every DPU of the topology has reported the managed-host network version that it should have. A DPU without a
// snapshot, a report or a version has not acknowledged anything.
gate("managed_host_config_synced", |h|
    h.dpus.len() >= h.host.associated_dpus
        && h.dpus.all(|d| runs_host_network(d))
).waits("Waiting for all DPUs to report the current managed-host network configuration");

gate("other_nics_synced", |h| !h.site.supernics || h.host.other_nics_synced)
    .waits("Waiting for the other managed NICs to report their network configuration");

// Exactly the DPUs that the instance needs report its network, and the current version of it. Any other DPU that
// reports it still has the tenant's network.
gate("instance_config_synced", |h|
    h.host.associated_dpus == 0
        || h.dpus.all(|d|
            d.instance_observed == d.required_by_instance
                && (!d.instance_observed || d.observed_instance_version == h.instance.network_version))
).waits("Waiting for the instance's DPUs to report the current instance network configuration");

gate("no_blocking_health", |h| !h.aggregate_health.has_class("PreventHostStateChanges"))
    .waits("Waiting for alerts that prevent host state changes to clear");

// A boot over a DPU whose first uplink is down would fail.
gate("primary_p0_ready", |h| !h.pxe_report.has_alert("BgpPeeringTor", "PreventAllocations"))
    .waits("Waiting for the primary DPU p0 BGP session to be established");

gate("fabrics_synced", |h|
    infiniband_is_as_wanted(h)
        && (!orders_infiniband(h) || h.instance.infiniband_synced)
        && (!h.site.nvlink || h.instance.nvlink_synced)
)
    .waits("Waiting for InfiniBand and NVLink to be configured");

gate("segments_ready", |h| h.instance.generated_segments == 0 || h.instance.segments_ready)
    .waits("Waiting for the instance's network segments to be ready");

gate("dpus_seen", |h| h.dpus.all(|d| d.seen_since_state_change))
    .waits("Waiting for all DPUs to report since the host entered this state");

// A released host must not boot into a network that its primary DPU is still setting up.
gate("primary_network_started", |h| !h.dpus.any(|d| d.primary && network_starting(d)))
    .waits("Waiting for the primary DPU's network to start");

gate("extension_services_gone", |h|
    h.instance.extension_services == 0 || h.instance.extension_services_terminated
)
    .waits("Waiting for extension services to end");

gate("extension_services_ready", |h|
    h.dpus.is_empty() || h.instance.extension_services == 0 || h.instance.extension_services_ready
).waits("Waiting for extension services to be ready");

// If nobody can tell whether InfiniBand is detached, an alert keeps tenants off the host instead.
gate("infiniband_detached", |h|
    infiniband_lets_go(h) && (!orders_infiniband(h) || h.instance.infiniband_detached.or("yes") == "yes")
)
    .waits("Waiting for InfiniBand to be detached");

fn network_starting(d) {
    d.dpu_health.has_alert("NvueApiRunning", "PreventAllocations")
        || d.dpu_health.has_alert("BgpStats", "PreventAllocations")
        || d.dpu_health.has_alert("PostConfigCheckWait", "PreventAllocations")
        || d.dpu_health.has_alert("BgpPeeringTor", "PreventAllocations")
}
