// What tenants see of an instance, by where its host is: the first line that holds. `Ready` shows as `Configuring` for as
// long as the DPUs have not reported the instance's network as applied.

tenant_sees("Terminating", |h| h.instance.deletion_requested);

tenant_sees("Provisioning", |h| h.state.path == "Assigned/Ready" && !h.instance.phone_home_seen)
    .detail("waiting for the operating system to call home");
tenant_sees("Ready", |h| h.state.path == "Assigned/Ready");

tenant_sees("Configuring", |h|
    h.state.path == "Assigned/WaitingForDpusToUp"
        || h.state.path.within("Assigned/NetworkConfigUpdate")
        || h.state.path.within("Assigned/HostPlatformConfiguration"));

// The host is allocated, but has not left its pool yet; then it is prepared.
tenant_sees("Provisioning", |h|
    h.state.path in [
        "Ready",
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

tenant_sees("Failed", |h| h.state.path == "Assigned/Failed");
