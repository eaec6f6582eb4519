// Maintenance of hosts: boot interface, power, credentials, reset.

// Sets a newly chosen boot interface. The host is locked again even if that fails.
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
    .site_steps("on_failure")
    .wait("The host does not take its boot interface, an operator is needed");

state("Maintenance")
    .sla(minutes(5))
    .go("Ready").when(|h| h.note("asked_by_step") == "power_cycle")
        .does("redfish.ac_power_cycle").or_go("Failed")
    .go("Ready").when(|h| h.note("asked_by_step") == "bmc_reset")
        .does("redfish.bmc_reset").or_go("Failed")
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

// The same operations on a tenant's host, if the request is approved. It enters its state again, so that each runs once.
steps("tenant_power")
    .go("Assigned/Ready").when(|h| approved_operation(h, "power_on"))
        .does("redfish.power_on")
        .does("db.clear_request", #{ kind: "maintenance" })
    .go("Assigned/Ready").when(|h| approved_operation(h, "power_off"))
        .does("redfish.power_off")
        .does("db.clear_request", #{ kind: "maintenance" })
    .go("Assigned/Ready").when(|h| approved_operation(h, "power_cycle"))
        .does("redfish.ac_power_cycle")
        .does("db.clear_request", #{ kind: "maintenance" })
    .go("Assigned/Ready").when(|h| approved_operation(h, "bmc_reset"))
        .does("redfish.bmc_reset")
        .does("db.clear_request", #{ kind: "maintenance" });

fn approved_operation(h, operation) {
    h.requests.maintenance_approved && h.requests.maintenance_operation == operation
}

// A rotation of credentials ends when it has succeeded, was postponed, or was given up for this host.
state("RotatingBmc")
    .sla(minutes(15))
    .go("Ready").when(|h| !bmc_password_is_due(h))
    .wait("Rotating the credentials of the BMCs").when(|h| !h.done("credentials.rotate_bmc"))
        .does("credentials.rotate_bmc")
    .wait("Waiting for the BMCs to take their new credentials");

// The new password is in effect after a restart, and is checked then. Some jobs restart the host by themselves.
state("RotatingHostUefi")
    .sla(minutes(40))
    .steps("lock_again").when(|h| !host_uefi_is_due(h) && lockdown_blocks_all(h) && lock_is_missing(h))
    .go("Ready").when(|h| !host_uefi_is_due(h))
    .wait("Unlocking the host to change its UEFI password")
        .when(|h| !h.done("credentials.rotate_host_uefi") && lockdown_blocks_all(h) && !is_unlocked(h))
        .does("redfish.disable_lockdown")
    .wait("Staging the new UEFI password").when(|h| !h.done("credentials.rotate_host_uefi"))
        .does("credentials.rotate_host_uefi")
    .wait("Waiting for the UEFI password job to be scheduled").when(|h| !password_job_scheduled(h))
    .wait("Restarting the host so that it takes its new UEFI password")
        .when(|h| !restarted_with_password(h) && h.bmc.uefi_password_job_state.or("scheduled") == "scheduled")
        .does("redfish.force_restart")
    .wait("Waiting for the host to take its new UEFI password").when(|h| !password_job_over(h))
    .wait("Checking that the host has its new UEFI password")
        .does("credentials.confirm_host_uefi");

state("RotatingDpuUefi")
    .sla(minutes(40))
    .go("Ready").when(|h| !dpu_uefi_is_due(h))
    .wait("Staging the DPUs' new UEFI passwords").when(|h| !h.done("credentials.rotate_dpu_uefi"))
        .does("credentials.rotate_dpu_uefi")
    .wait("Restarting the DPUs so that they take their new UEFI passwords")
        .when(|h| !h.done("redfish.restart_all_dpus"))
        .does("redfish.restart_all_dpus")
    .wait("Waiting for the DPUs to boot with their new UEFI passwords")
        .when(|h| !h.dpus.all(|d| d.booted_since_restart))
    .wait("Checking that the DPUs have their new UEFI passwords")
        .does("credentials.confirm_dpu_uefi");

// By the discovery image if it has locked them, otherwise by a service of the site.
state("RotatingNicLockdown")
    .sla(minutes(40))
    // The order makes the fact unknown; one that has failed is offered again.
    .go("Ready").when(|h| h.credentials.nic_lockdown.or("due") != "due")
    .wait("Rotating the keys of the NICs' lockdown").when(|h| !h.done("credentials.rotate_nic_lockdown"))
        .does("credentials.rotate_nic_lockdown")
    .wait("Waiting for the NICs to take their new keys");

fn bmc_password_is_due(h) {
    h.credentials.bmc.or("none") == "due"
        || is_too_old(h.credentials.bmc.or("none"), h.credentials.bmc_age, limit("bmc_password_days"))
}

fn host_uefi_is_due(h) {
    h.credentials.host_uefi.or("none") == "due"
        || h.host.bios_password_set.or(false)
        && is_too_old(h.credentials.host_uefi.or("none"), h.credentials.host_uefi_age, limit("uefi_password_days"))
}

fn dpu_uefi_is_due(h) {
    h.credentials.dpu_uefi.or("none") == "due"
        || !h.dpus.is_empty()
        && is_too_old(h.credentials.dpu_uefi.or("none"), h.credentials.dpu_uefi_age, limit("uefi_password_days"))
}

// Nobody knows the age of a password that was never rotated.
fn is_too_old(rotation, age, most_days) {
    most_days > 0 && rotation in ["none", "converged"] && age.or(most_days * hours(24)) >= most_days * hours(24)
}

// A job that failed is repeated, and needs another restart.
fn restarted_with_password(h) {
    h.done("redfish.force_restart")
        && h.action_age("redfish.force_restart").or(0) <= h.action_age("credentials.rotate_host_uefi").or(0)
}

// Starts the host's lifecycle again.
state("Reset")
    .sla(minutes(30))
    .go("DpuDiscoveringState/Initializing")
        .does("db.clear_request", #{ kind: "reset" })
        .does("attestation.forget")
        .clears_failure();
