// The work order of the discovery image on a host; the first line that holds counts. The order, e.g. `scout.clean`, is
// withdrawn when its line no longer holds or the host leaves its state; a report then no longer counts.

scout_task("discover", |h|
    (h.state.path in ["HostInit/WaitingForDiscovery", "BomValidating/UpdatingInventory"]
            && !h.host.discovered_since_state_change)
        || (h.state.path == "Failed" && h.failure.cause == "Discovery"));

// A DPU that boots the image before it has an agent.
scout_task("discover", |h, d|
    d.state in ["DPUInit/Init", "DPUReprovision/WaitingForNetworkInstall"] && !d.discovered_since_state_change);

scout_task("clean", |h|
    h.state.path == "WaitingForCleanup/HostCleanup" && !h.host.cleaned_since_state_change && image_is_trusted(h));
scout_task("clean", |h|
    h.state.path == "Failed" && h.failure.cause == "NVMECleanFailed" && !h.host.cleaned_since_failure && image_is_trusted(h));
scout_task("clean", |h| h.state.path == "Measuring/UncountedWipe" && !h.host.cleaned_since_state_change);

scout_task("validate", |h|
    h.state.path == "Validation/MachineValidating" && h.site.machine_validation && !h.validation.completed && image_is_trusted(h));

// The image attests unasked when it starts. This is for one whose evidence no longer counts.
scout_task("measure", |h|
    h.state.path in ["WaitingForCleanup/HostCleanup", "Validation/MachineValidating"] && !image_is_trusted(h) && !h.attestation.reported);
scout_task("measure", |h|
    h.state.path in [
        "HostInit/Measuring/WaitingForMeasurements",
        "Measuring/WaitingForMeasurements",
        "PostAssignedMeasuring/WaitingForMeasurements"
    ] && !h.attestation.reported);
