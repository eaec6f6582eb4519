// What must never happen before the DPUs have given their word. Each condition is spelt out, so that an edit of a gate
// does not change it.

// The two exceptions: a release skips all checks, and a boot into custom iPXE those of health.
never("An instance goes on before its DPUs run its network")
    .enters(["Assigned/WaitingForRebootToReady", "Assigned/Ready"])
    .when(|h| h.state.path == "Assigned/WaitingForNetworkConfig" && !h.instance.deletion_requested)
    .when(|h| h.host.associated_dpus > 0)
    .unless(|h| all_dpus_have_acknowledged(h) && h.dpus.all(|d| !d.required_by_instance || runs_instance_network(h, d)));

never("A tenant gets a host with a blocking alert, or without its first uplink")
    .enters("Assigned/Ready")
    .when(|h| h.state.path == "Assigned/WaitingForRebootToReady")
    .unless(|h| h.instance.deletion_requested || h.instance.custom_ipxe_requested)
    .when(|h| h.aggregate_health.has_class("PreventHostStateChanges")
            || !h.dpus.is_empty() && h.pxe_report.has_alert("BgpPeeringTor", "PreventAllocations"));

never("Addresses are released before every DPU has acknowledged")
    .does(["instance.release_and_force_restart", "network.release_old_resources"])
    .when(|h| h.host.associated_dpus != 0)
    .unless(|h| all_dpus_have_acknowledged(h));

never("An instance is released on its tenant's network")
    .does("instance.release_and_force_restart")
    .unless(|h| h.host.use_admin_network);

never("A tenant gets a host whose SuperNICs are not locked")
    .enters(["Assigned", "PreAssignedMeasuring"])
    .when(|h| h.state.path == "Ready" && !h.instance.deletion_requested && h.site.supernic_lock)
    .unless(|h| h.host.supernics_locked);

fn all_dpus_have_acknowledged(h) {
    h.dpus.len() >= h.host.associated_dpus && h.dpus.all(|d| d.observed_network_version == d.desired_network_version)
}

fn runs_instance_network(h, d) {
    d.instance_observed && d.observed_instance_version == h.instance.network_version
}
