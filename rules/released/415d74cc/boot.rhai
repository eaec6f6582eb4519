// What a host boots when it asks the boot service; the first line that holds counts. A host for which none holds asks
// again. Booting erases nothing: the discovery image wipes disks only on the order in `scout.rhai`.

boots("installer", |h| runs_for_tenant(h) && h.instance.install_pending && h.state.path != "Assigned/Failed");
boots("disk", |h| runs_for_tenant(h));
boots("disk", |h| h.state.path == "Decommissioning/Decommissioned");

// In all other states the disks can hold the system of a previous owner, or of a tenant. Neither may run on the admin
// network, nor while the host or its DPUs are unlocked.
boots("discovery", |h| !is_handed_over(h) && h.state.path != "ForceDeletion");

fn runs_for_tenant(h) {
    h.instance.present
        && !h.instance.deletion_requested
        && !h.host.use_admin_network
        && (is_in_tenants_state(h) || is_undisturbed_tenancy(h))
}

fn is_in_tenants_state(h) {
    h.state.path in ["Assigned/Ready", "Assigned/Failed"] || h.state.path.within("Assigned/NetworkConfigUpdate")
}

// A site's own states need no line here: a tenant keeps its system until a request takes the host away.
fn is_undisturbed_tenancy(h) {
    h.tenancy.in_use && h.tenancy.consent == "nothing"
}

// These states end with the restart into the tenant's system. A host can ask before that move is stored, and would then
// stay in the discovery image.
fn is_handed_over(h) {
    h.instance.present
        && !h.instance.deletion_requested
        && h.state.path in [
            "Assigned/WaitingForRebootToReady",
            "DPUReprovision/RebootHost",
            "HostReprovision/CheckingFirmware",
            "HostReprovision/CheckingFirmwareRepeat"
        ]
}

// For states that wait for the discovery image. A boot that ends nowhere, as after an interrupted download, is repeated
// sooner than other recovery restarts, but only a few times: the network may be slow, not broken.
steps("boot_waits")
    .wait("Restarting the host: its image has not started").when(|h| boot_retry_due(h))
        .does("redfish.force_restart").count("recovery_reboots")
    .wait("The host has not asked the boot server since its restart")
        .when(|h| image_is_missing(h) && h.host.reboot_age.known && !h.host.boot_requested_since_restart)
    .wait("The host has asked the boot server, and its image has not reported yet")
        .when(|h| uses_boot_service(h) && boot_is_unfinished(h));

// The boot service knows a host by the addresses that its DPU gives it, or by its lease if the site accepts that.
fn uses_boot_service(h) {
    h.site.boot_service && (!h.dpus.is_empty() || h.site.boot_without_dpus)
}

// The image of the last boot still asks for tasks. It takes one after the other, so none of them needs a restart.
fn image_runs(h) {
    uses_boot_service(h) && !image_is_missing(h) && !scout_is_silent(h)
}

fn image_is_missing(h) {
    uses_boot_service(h) && (!h.host.rebooted_since_restart || boot_is_unfinished(h))
}

fn boot_is_unfinished(h) {
    h.host.boot_request_age.known && !h.host.rebooted_since_boot_request
}

// The host has started a boot, with or without the controller, that has taken too long.
fn boot_has_stalled(h) {
    uses_boot_service(h) && boot_is_unfinished(h) && h.host.boot_request_age.or(0) >= timeout("image_boot_wait")
}

fn boot_retry_due(h) {
    uses_boot_service(h)
        && h.counter("recovery_reboots") < limit("max_boot_retries")
        && !h.aggregate_health.has_class("StopRebootForAutomaticRecoveryFromStateMachine")
        && if h.host.rebooted_since_restart {
            boot_has_stalled(h)
        } else {
            h.host.reboot_age.or(0) >= timeout("image_boot_wait")
        }
}

// An image that has the order to clean keeps it until the next one reports its boot, even if it lost power.
fn image_is_cleaning(h) {
    h.host.cleaning_runs && !boot_has_stalled(h)
}

// A new host can hold a previous owner's data.
fn first_wipe_due(h) {
    h.site.boot_service && h.host.is_new && !h.instance.present
}

// The primary DPU does not relay the reports of an image on the tenant's network.
fn no_image_can_report(h) {
    uses_boot_service(h) && !h.instance.boot_relay
}
