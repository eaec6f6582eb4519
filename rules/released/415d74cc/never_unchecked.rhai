// What must never happen before the DPUs have given their word. Each condition is spelt out, so that an edit of a gate
// does not change it. Each is about an event, so it also holds for a host that comes from a state that a site has added.

// The two exceptions: a release skips all checks, and a boot into custom iPXE those of health.
never("An instance goes on before its DPUs run its network")
    .enters([
        "Assigned/WaitingForRebootToReady",
        "Assigned/Ready",
        "Assigned/HostPlatformConfiguration",
        "Assigned/WaitingForDpusToUp",
        "Assigned/BootingWithDiscoveryImage",
        "Assigned/WaitingForStorageConfig",
        "Assigned/WaitingForExtensionServicesConfig",
        "Assigned/Failed",
        "Assigned/Init",
        "HostReprovision",
        "DPUReprovision"
    ])
    .when(|h| awaits_hand_over(h) && !is_past_network_check(h))
    .when(|h| h.host.associated_dpus > 0)
    .unless(|h| all_dpus_have_acknowledged(h) && h.dpus.all(|d| !d.required_by_instance || runs_instance_network(h, d)));

never("A tenant gets a host with a blocking alert, or without its first uplink")
    .enters("Assigned/Ready")
    .when(|h| awaits_hand_over(h) && !is_past_network_check(h) || h.state.path == "Assigned/WaitingForRebootToReady")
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
    .enters(["Assigned", "PreAssignedMeasuring", "StartAssignmentCycle"])
    .does("network.use_tenant")
    .when(|h| awaits_hand_over(h) && h.host.use_admin_network && !is_past_lock_check(h) && h.site.supernic_lock)
    .unless(|h| h.host.supernics_locked);

fn awaits_hand_over(h) {
    h.instance.present && !h.instance.deletion_requested && !h.tenancy.in_use
}

// A host comes to these states only through a move that the first invariant has judged. Its path is that of its least
// advanced DPU, so the last line also looks at the others.
fn is_past_network_check(h) {
    h.state.path in [
        "Assigned/WaitingForRebootToReady",
        "Assigned/Ready",
        "Assigned/WaitingForDpusToUp",
        "Assigned/BootingWithDiscoveryImage",
        "Assigned/WaitingForStorageConfig",
        "Assigned/WaitingForExtensionServicesConfig",
        "Assigned/Failed",
        "Assigned/Init"
    ]
        || h.state.path.within("Assigned/HostPlatformConfiguration")
        || h.state.path.within("HostReprovision")
        || h.state.path.within("DPUReprovision")
        || h.dpus.any(|d| d.state.starts_with("DPUReprovision"))
}

// A host comes to these states only through a move that the last invariant has judged.
fn is_past_lock_check(h) {
    h.state.path.within("Assigned") || h.state.path in ["PreAssignedMeasuring", "StartAssignmentCycle"]
}

fn all_dpus_have_acknowledged(h) {
    h.dpus.len() >= h.host.associated_dpus && h.dpus.all(|d| d.observed_network_version == d.desired_network_version)
}

fn runs_instance_network(h, d) {
    d.instance_observed && d.observed_instance_version == h.instance.network_version
}
