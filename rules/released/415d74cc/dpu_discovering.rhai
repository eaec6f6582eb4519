// DPU discovery: secure boot of each DPU is set as the site wants it, then all DPUs are restarted together.

// A DPU that was recorded before its host.
dpu_state("Created")
    .entry()
    .sla(minutes(30))
    .host_go("ConfigureAstra").when(|h| h.host.paired && h.site.astra)
    .host_go("DpuDiscoveringState/Initializing").when(|h| h.host.paired)
    .wait("Waiting for the host's record");

state("ConfigureAstra")
    .sla(minutes(30))
    .wait("Enabling the host's ASTRA NICs")
        .when(|h| !h.host.astra_nics_enabled.or(false) && !h.done("nics.enable_astra"))
        .does("nics.enable_astra")
    .go("DpuDiscoveringState/Initializing").when(|h| h.host.astra_nics_enabled)
    .wait("Waiting for the ASTRA NICs to be enabled by a power cycle");

dpu_state("DpuDiscoveringState/Initializing")
    .sla(minutes(30))
    .host_go("HostInit/EnableIpmiOverLan").when(|h| h.host.associated_dpus == 0 && h.site.consoles)
    .host_go("HostInit/WaitingForPlatformConfiguration").when(|h| h.host.associated_dpus == 0)
    .wait("Waiting for the DPU's BMC to answer").when(|h, d| !d.reachable)
    .go("DpuDiscoveringState/Configuring");

dpu_state("DpuDiscoveringState/Configuring")
    .sla(minutes(30))
    .go("DpuDiscoveringState/EnableRshim");

dpu_state("DpuDiscoveringState/EnableRshim")
    .sla(minutes(30))
    .go("DpuDiscoveringState/RebootAllDPUS").when(|h| chosen_for_dpf(h))
        .does("redfish.enable_rshim").ignoring_failure()
    .go("DPUInit/InstallDpuOs/InstallingBFB").when(|h| installed_without_secure_boot(h))
        .does("redfish.enable_rshim").ignoring_failure()
    .go("DpuDiscoveringState/EnableSecureBoot/CheckSecureBootStatus").when(|h| redfish_install_supported(h))
        .does("redfish.enable_rshim").ignoring_failure()
    .go("DpuDiscoveringState/DisableSecureBoot/CheckSecureBootStatus")
        .does("redfish.enable_rshim").ignoring_failure();

// Enables secure boot, then installs the image over Redfish. A change takes effect after two restarts.
dpu_state("DpuDiscoveringState/EnableSecureBoot/CheckSecureBootStatus")
    .sla(minutes(30))
    // The rules of release 561a43b1 send such a DPU here.
    .go("DPUInit/InstallDpuOs/InstallingBFB").when(|h| installed_without_secure_boot(h))
    .go("DpuDiscoveringState/EnableSecureBoot/CheckSecureBootStatusWait")
        .when(|h, d| d.counter("secure_boot_checks") > 0 && dpu_is_rebooting(d))
    .go("DpuDiscoveringState/EnableSecureBoot/RebootDPU").when(|h, d| d.secure_boot == "error")
    .host_go("Failed").when(|h, d| d.secure_boot == "missing_data" && secure_boot_exhausted(d))
        .cause("Discovery")
    .wait("Restarting the DPU: its secure boot status is incomplete").when(|h, d| d.secure_boot == "missing_data")
        .does("redfish.restart_dpu").count("secure_boot_checks")
    .go("DPUInit/InstallDpuOs/InstallingBFB").when(|h, d| d.secure_boot == "enabled")
    .go("DpuDiscoveringState/EnableSecureBoot/SetSecureBoot");

dpu_state("DpuDiscoveringState/EnableSecureBoot/CheckSecureBootStatusWait")
    .sla(minutes(30))
    .wait("Waiting for the DPU to come up after its restart").when(|h, d| dpu_is_rebooting(d))
    .go("DpuDiscoveringState/EnableSecureBoot/CheckSecureBootStatus");

dpu_state("DpuDiscoveringState/EnableSecureBoot/SetSecureBoot")
    .sla(minutes(30))
    .steps("platform_key").when(|h, d| h.site.dpu_platform_key && !d.platform_cert_present)
    .go("DpuDiscoveringState/EnableSecureBoot/WaitCertificateUpload")
        .when(|h, d| !d.platform_cert_present && d.cert_upload_task.or("none") != "completed")
        .does("redfish.upload_platform_certificate")
    .go("DpuDiscoveringState/EnableSecureBoot/RebootDPU").does("redfish.enable_secure_boot");

// The DPU's UEFI takes the key at its next start.
steps("platform_key")
    .wait("Uploading the platform certificate").when(|h, d| !d.done("redfish.add_platform_key"))
        .does("redfish.add_platform_key")
    .wait("Restarting the DPU so that it takes its platform key").when(|h, d| !d.done("redfish.restart_dpu"))
        .does("redfish.restart_dpu")
    .wait("Waiting for the DPU to show its platform key");

dpu_state("DpuDiscoveringState/EnableSecureBoot/WaitCertificateUpload")
    .sla(minutes(30))
    .go("DpuDiscoveringState/EnableSecureBoot/SetSecureBoot").when(|h, d| d.cert_upload_task == "completed")
    .wait("Waiting for the upload of the platform certificate");

dpu_state("DpuDiscoveringState/EnableSecureBoot/RebootDPU")
    .sla(minutes(30))
    .wait("Restarting the DPU, the first time of two").when(|h, d| d.counter("dpu_reboots") == 0)
        .does("redfish.restart_dpu").count("dpu_reboots")
    .go("DpuDiscoveringState/EnableSecureBoot/RebootDPUWait").when(|h, d| dpu_is_rebooting(d))
    .go("DpuDiscoveringState/EnableSecureBoot/CheckSecureBootStatus")
        .does("redfish.restart_dpu").count("secure_boot_checks");

dpu_state("DpuDiscoveringState/EnableSecureBoot/RebootDPUWait")
    .sla(minutes(30))
    .wait("Waiting for the DPU to come up after its restart").when(|h, d| dpu_is_rebooting(d))
    .go("DpuDiscoveringState/EnableSecureBoot/RebootDPU");

// Disables secure boot, then installs the image by network boot.
dpu_state("DpuDiscoveringState/DisableSecureBoot/CheckSecureBootStatus")
    .sla(minutes(30))
    .go("DpuDiscoveringState/DisableSecureBoot/CheckSecureBootStatusWait")
        .when(|h, d| d.counter("secure_boot_checks") > 0 && dpu_is_rebooting(d))
    .go("DpuDiscoveringState/DisableSecureBoot/RebootDPU").when(|h, d| d.secure_boot == "error")
    .host_go("Failed").when(|h, d| d.secure_boot == "missing_data" && secure_boot_exhausted(d))
        .cause("Discovery")
    .wait("Restarting the DPU: its secure boot status is incomplete").when(|h, d| d.secure_boot == "missing_data")
        .does("redfish.restart_dpu").count("secure_boot_checks")
    .go("DpuDiscoveringState/SetUefiHttpBoot").when(|h, d| d.secure_boot == "disabled")
    .go("DpuDiscoveringState/DisableSecureBoot/DisableSecureBoot");

dpu_state("DpuDiscoveringState/DisableSecureBoot/CheckSecureBootStatusWait")
    .sla(minutes(30))
    .wait("Waiting for the DPU to come up after its restart").when(|h, d| dpu_is_rebooting(d))
    .go("DpuDiscoveringState/DisableSecureBoot/CheckSecureBootStatus");

dpu_state("DpuDiscoveringState/DisableSecureBoot/DisableSecureBoot")
    .sla(minutes(30))
    .go("DpuDiscoveringState/DisableSecureBoot/RebootDPU").does("redfish.disable_secure_boot");

dpu_state("DpuDiscoveringState/DisableSecureBoot/RebootDPU")
    .sla(minutes(30))
    .wait("Restarting the DPU, the first time of two").when(|h, d| d.counter("dpu_reboots") == 0)
        .does("redfish.restart_dpu").count("dpu_reboots")
    .go("DpuDiscoveringState/DisableSecureBoot/RebootDPUWait").when(|h, d| dpu_is_rebooting(d))
    .go("DpuDiscoveringState/DisableSecureBoot/CheckSecureBootStatus")
        .does("redfish.restart_dpu").count("secure_boot_checks");

dpu_state("DpuDiscoveringState/DisableSecureBoot/RebootDPUWait")
    .sla(minutes(30))
    .wait("Waiting for the DPU to come up after its restart").when(|h, d| dpu_is_rebooting(d))
    .go("DpuDiscoveringState/DisableSecureBoot/RebootDPU");

dpu_state("DpuDiscoveringState/SetUefiHttpBoot")
    .sla(minutes(30))
    .go("DpuDiscoveringState/RebootAllDPUS").does("redfish.boot_once_uefi_http");

dpu_state("DpuDiscoveringState/RebootAllDPUS")
    .barrier()
    .sla(minutes(30))
    .go("DPUInit/DpfStates/Provisioning").when(|h| chosen_for_dpf(h))
    .go("DPUInit/Init").does("redfish.restart_all_dpus");

fn secure_boot_exhausted(d) {
    d.counter("secure_boot_checks") >= limit("max_secure_boot_checks")
}

// The DPU was restarted recently, and its operating system has not come up since.
fn dpu_is_rebooting(d) {
    !d.booted_since_restart && d.reboot_age.or(timeout("dpu_reboot_wait")) < timeout("dpu_reboot_wait")
}

// The controller's own installation leaves secure boot as it is, unless the site wants it on.
fn installed_without_secure_boot(h) {
    h.site.dpu_install && !h.site.dpu_secure_boot
}
