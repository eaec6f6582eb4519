// What is done to hosts at rest, between tenants: boot interface, maintenance, credentials, starting over.

// A newly chosen boot interface. The host is locked again whether or not it takes it.
state("BootConfiguring")
    .sla(minutes(90))
    .go("Ready").when(|h| h.bmc.boot_order_set == "yes" && h.done("redfish.set_boot_order") && h.host.never_locked)
        .does("db.clear_request", #{ kind: "boot_configuration" })
    .go("Ready").when(|h| h.bmc.boot_order_set == "yes" && h.done("redfish.set_boot_order"))
        .does("redfish.enable_lockdown")
        .does("db.clear_request", #{ kind: "boot_configuration" })
    .go("BootConfiguring/Failed").when(|h| h.state.elapsed >= minutes(90))
        .does("redfish.enable_lockdown")
        .does("db.clear_request", #{ kind: "boot_configuration" })
    .wait("Unlocking the host to set its boot interface").when(|h| !h.done("redfish.disable_lockdown"))
        .does("redfish.disable_lockdown")
    .wait("Setting the boot interface").when(|h| !h.done("redfish.set_boot_order"))
        .does("redfish.set_boot_order")
    .wait("Restarting the host so that its boot interface takes effect")
        .when(|h| h.bmc.boot_order_set != "yes" && !h.done("redfish.force_restart"))
        .does("redfish.force_restart")
    .wait("Waiting for the BMC to show the boot interface");

state("BootConfiguring/Failed")
    .waits_for_operator()
    .sla(0)
    .go("Maintenance").when(|h| h.requests.maintenance_since_state_change)
    .go("BootConfiguring").when(|h| h.requests.boot_configuration)
    .wait("The host does not take its boot interface, an operator is needed");

state("Maintenance")
    .sla(minutes(5))
    .go("Ready").when(|h| h.requests.maintenance_operation == "power_on")
        .does("redfish.power_on").or_go("Failed")
        .does("db.clear_request", #{ kind: "maintenance" })
    .go("Ready").when(|h| h.requests.maintenance_operation == "power_off")
        .does("redfish.power_off").or_go("Failed")
        .does("db.clear_request", #{ kind: "maintenance" })
    .go("Ready").when(|h| h.requests.maintenance_operation == "power_cycle")
        .does("redfish.ac_power_cycle").or_go("Failed")
        .does("db.clear_request", #{ kind: "maintenance" })
    .go("Ready").when(|h| h.requests.maintenance_operation == "bmc_reset")
        .does("redfish.bmc_reset").or_go("Failed")
        .does("db.clear_request", #{ kind: "maintenance" })
    .go("Ready").does("db.clear_request", #{ kind: "maintenance" });

// Rotation of credentials ends when it worked, and as well when it is put off or given up for this host.
state("RotatingBmc")
    .sla(minutes(15))
    .go("Ready").when(|h| h.credentials.bmc != "due")
    .wait("Rotating the credentials of the BMCs").when(|h| !h.done("credentials.rotate_bmc"))
        .does("credentials.rotate_bmc")
    .wait("Waiting for the BMCs to take their new credentials");

state("RotatingHostUefi")
    .sla(minutes(40))
    .go("Ready").when(|h| h.credentials.host_uefi != "due")
    .wait("Staging the new UEFI password").when(|h| !h.done("credentials.rotate_host_uefi"))
        .does("credentials.rotate_host_uefi")
    .wait("Waiting for the UEFI password job to be scheduled").when(|h| !password_job_scheduled(h))
    .wait("Restarting the host so that it takes its new UEFI password").when(|h| !h.done("redfish.force_restart"))
        .does("redfish.force_restart")
    .wait("Waiting for the host to take its new UEFI password");

state("RotatingDpuUefi")
    .sla(minutes(40))
    .go("Ready").when(|h| h.credentials.dpu_uefi != "due")
    .wait("Staging the DPUs' new UEFI passwords").when(|h| !h.done("credentials.rotate_dpu_uefi"))
        .does("credentials.rotate_dpu_uefi")
    .wait("Waiting for the DPUs to take their new UEFI passwords");

state("RotatingNicLockdown")
    .sla(minutes(40))
    .go("Ready").when(|h| h.credentials.nic_lockdown != "due")
    .wait("Rotating the keys of the NICs' lockdown").when(|h| !h.done("credentials.rotate_nic_lockdown"))
        .does("credentials.rotate_nic_lockdown")
    .wait("Waiting for the NICs to take their new keys");

// Over from the start.
state("Reset")
    .sla(minutes(30))
    .go("DpuDiscoveringState/Initializing")
        .does("db.clear_request", #{ kind: "reset" })
        .clears_failure();
