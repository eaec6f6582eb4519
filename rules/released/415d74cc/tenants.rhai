// The status that tenants see of an instance, by the state of its host; the first line that holds counts. `Ready` and
// `Repairing` show as `Configuring` until the DPUs have reported the instance's network as applied.

tenant_sees("Terminating", |h| h.instance.deletion_requested);

tenant_sees("Failed", |h| h.state.path == "Assigned/Ready" && h.instance.install_failed);
tenant_sees("Provisioning", |h| h.state.path == "Assigned/Ready" && h.instance.installing)
    .detail("waiting for the host to boot the installer");
tenant_sees("Provisioning", |h| h.state.path == "Assigned/Ready" && !h.instance.phone_home_seen)
    .detail("waiting for the operating system to call home");
tenant_sees("Configuring", |h| h.state.path == "Assigned/Ready" && h.instance.reboot_requested)
    .detail("the host is being restarted");
tenant_sees("Repairing", |h| h.state.path == "Assigned/Ready" && !h.repair_report.missing);
tenant_sees("Ready", |h| h.state.path == "Assigned/Ready" && has_leak(h) && !only_monitors(h))
    .detail("the host has a coolant leak: save your data, and move to another host");
tenant_sees("Ready", |h| h.state.path == "Assigned/Ready" && has_critical_part(h) && !only_monitors(h))
    .detail("a part of the host is failing: save your data, and ask the site's operators");
tenant_sees("Ready", |h| h.state.path == "Assigned/Ready" && rack_leaks(h) && !only_monitors(h))
    .detail("the host's rack has a coolant leak: save your data, and move to another rack");
tenant_sees("Ready", |h| h.state.path == "Assigned/Ready" && !h.hardware.missing_parts.is_empty())
    .detail("the host has lost a part: give it back as broken, or ask the site's operators");
tenant_sees("Ready", |h| h.state.path == "Assigned/Ready" && h.aggregate_health.has_probe("PoweredOff"))
    .detail("the host is off");
tenant_sees("Ready", |h| h.state.path == "Assigned/Ready" && is_still_off(h))
    .detail("the host is off");
tenant_sees("Ready", |h| h.state.path == "Assigned/Ready" && h.aggregate_health.has_probe("Maintenance"))
    .detail("the site's operators plan maintenance of the host");
tenant_sees("Ready", |h| h.state.path == "Assigned/Ready");

tenant_sees("Configuring", |h|
    h.state.path == "Assigned/WaitingForDpusToUp"
        || h.state.path.within("Assigned/NetworkConfigUpdate")
        || h.state.path.within("Assigned/HostPlatformConfiguration"));

// The host is allocated and still `Ready`, or being prepared.
tenant_sees("Provisioning", |h|
    h.state.path in [
        "Ready",
        "PreAssignedMeasuring",
        "StartAssignmentCycle",
        "Assigned/DpaProvisioning",
        "Assigned/WaitingForDpaToBeReady",
        "Assigned/WaitingForNetworkSegmentToBeReady",
        "Assigned/WaitingForNetworkConfig",
        "Assigned/WaitingForStorageConfig",
        "Assigned/WaitingForExtensionServicesConfig",
        "Assigned/WaitingForRebootToReady"
    ]);

tenant_sees("Updating", |h|
    h.state.path == "Assigned/BootingWithDiscoveryImage"
        || h.state.path.within("HostReprovision")
        || h.state.path.within("DPUReprovision"));

tenant_sees("Terminating", |h|
    h.state.path in ["Assigned/SwitchToAdminNetwork", "Assigned/WaitingForNetworkReconfig", "ForceDeletion"]);

tenant_sees("Failed", |h| h.state.path in ["Assigned/Failed", "Failed", "BootConfiguring/Failed"]);

// Work that began as the host was allocated, or a cleaning that became due since. It returns to `Ready` afterwards.
tenant_sees("Provisioning", |h|
    h.state.path in [
        "Maintenance", "BootConfiguring", "RotatingBmc", "RotatingHostUefi", "RotatingDpuUefi", "RotatingNicLockdown"
    ]
        || h.state.path == "HostInit/Discovered"
        || h.state.path.within("HostInit/WaitingForLockdown")
        || h.state.path.within("BomValidating")
        || h.state.path.within("Validation")
        || h.state.path.within("Measuring")
        || h.state.path.within("WaitingForCleanup"));
