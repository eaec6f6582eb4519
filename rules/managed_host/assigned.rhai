// Assigned: an instance owns the host, from its allocation until its deletion is requested.

state("Assigned/Init")
    .deprecated()
    .sla(minutes(30))
    .fail("No host should be in this state, an operator is needed");

// A disk can appear after the allocation. The cleanup ends in `Ready`, from where the same instance goes on.
state("Assigned/WaitingForNetworkSegmentToBeReady")
    .sla(minutes(30))
    .go("WaitingForCleanup/Init")
        .when(|h| h.host.cleaning_due && h.host.use_admin_network && !h.instance.deletion_requested)
    // A tenant whom a step has refused never gets the host onto its network.
    .go("Assigned/SwitchToAdminNetwork")
        .when(|h| h.instance.refused && h.instance.deletion_requested && h.host.use_admin_network)
    .site_steps("before_hand_over").only_requests()
        .offers("power_off", "power_off_rented_host")
    .site_steps("before_hand_over").unless(|h| h.instance.deletion_requested)
    .steps("prepare_segments").unless(|h| h.instance.deletion_requested)
    .pass("segments_ready").unless(|h| h.instance.deletion_requested)
    .wait("Attaching the host to its tenant's InfiniBand")
        .when(|h| orders_infiniband(h) && !h.instance.deletion_requested && !h.done("infiniband.attach"))
        .does("infiniband.attach")
    .wait("Attaching the host to its tenant's NVLink")
        .when(|h| h.site.nvlink && !h.instance.deletion_requested && !h.done("nvlink.attach"))
        .does("nvlink.attach")
    .go("Assigned/WaitingForNetworkConfig").does("network.use_tenant");

// Deletion skips all checks. Custom iPXE skips only those of health: its script must not run on the admin network.
state("Assigned/WaitingForNetworkConfig")
    .sla(minutes(30))
    .go("Assigned/WaitingForRebootToReady").when(|h| h.instance.deletion_requested)
    // A tenant can change a network that a DPU refuses. The former addresses are released later, as after a live update.
    .steps("prepare_segments").when(|h| update_is_waiting(h))
    .pass("segments_ready").when(|h| update_is_waiting(h))
    .wait("Sending the changed network to the DPUs").when(|h| update_is_waiting(h))
        .does("network.promote_update").count("updates_promoted")
    .pass("managed_host_config_synced").when(|h| h.host.associated_dpus > 0)
    .pass("other_nics_synced")
    .pass("instance_config_synced")
    .pass("no_blocking_health").when(|h| h.host.associated_dpus > 0).unless(|h| h.instance.custom_ipxe_requested)
    .pass("primary_p0_ready").unless(|h| h.instance.custom_ipxe_requested)
    .pass("fabrics_synced")
    .go("Assigned/WaitingForRebootToReady");

// Managed SuperNICs change to the tenant's network before the host waits for segments.
state("Assigned/DpaProvisioning")
    .sla(minutes(30))
    .go("Assigned/WaitingForDpaToBeReady").does("nics.use_tenant");

state("Assigned/WaitingForDpaToBeReady")
    .sla(minutes(30))
    .pass("other_nics_synced")
    .go("Assigned/WaitingForNetworkSegmentToBeReady");

// Two states that an older release left hosts in.
state("Assigned/WaitingForStorageConfig")
    .legacy()
    .sla(minutes(30))
    .go("Assigned/WaitingForExtensionServicesConfig");

state("Assigned/WaitingForExtensionServicesConfig")
    .legacy()
    .sla(minutes(30))
    .pass("extension_services_ready")
    .go("Assigned/WaitingForRebootToReady");

// Health can have changed since the configuration was checked, so it is checked again right before the restart.
// Deletion and an explicit boot into custom iPXE skip these checks, never the restart.
//
// Somebody can also have unlocked the host or changed its settings since they were set up. So its BMCs are read now, and
// its tenant gets it only as it should be. A host whose instance is to be deleted is powered off right after the restart.
state("Assigned/WaitingForRebootToReady")
    .sla(minutes(30))
    .go("Assigned/Ready").when(|h| h.instance.deletion_requested)
        .does("redfish.force_restart")
    .pass("no_blocking_health").unless(|h| h.instance.custom_ipxe_requested)
    .pass("primary_p0_ready").unless(|h| h.dpus.is_empty() || h.instance.custom_ipxe_requested)
    .fail("The host does not keep its lock or its settings, manual intervention is required")
        .when(|h| setup_is_lost(h) && h.counter("boot_repairs") >= limit("max_boot_repairs"))
    .go("Assigned/HostPlatformConfiguration/UnlockHost/DisableLockdown").when(|h| setup_is_lost(h))
        .count("boot_repairs")
    .go("Assigned/HostPlatformConfiguration/UnlockHost/DisableLockdown").when(|h| uefi_password_is_unknown(h))
    .go("Assigned/Ready").when(|h| h.instance.custom_ipxe_requested)
        .does("instance.clear_custom_ipxe")
        .does("redfish.force_restart")
    // The first reading is what the BMC's accounts are compared with after each tenant.
    .go("Assigned/Ready").when(|h| h.hardware.bmc_accounts_unread)
        .does("redfish.compare_accounts").ignoring_failure()
        .does("redfish.force_restart")
    .go("Assigned/Ready").does("redfish.force_restart");

// A pending network update comes before deletion: its old resources have to be released first.
//
// The time limit is for the operating system's call home. `no_sla_while` suspends it once nobody waits for that,
// unless a request of the tenant is held up.
state("Assigned/Ready")
    .sla(|h| if request_is_late(h) { timeout("tenant_request_wait") } else { timeout("failure_retry_time") })
    // The DPUs of a host that is off cannot acknowledge an update, so it waits for the host's start.
    .go("Assigned/Ready")
        .when(|h| h.instance.network_update_pending && h.instance.deletion_requested && lacks_power(h))
        .does("redfish.power_on")
    .go("Assigned/NetworkConfigUpdate/WaitingForNetworkSegmentToBeReady")
        .when(|h| h.instance.network_update_pending && !lacks_power(h))
    .go("Assigned/HostPlatformConfiguration/FactoryResetBmc").when(|h| h.instance.deletion_requested)
    .go("Assigned/Ready").when(|h| h.instance.reboot_requested)
        .does("redfish.force_restart")
        .does("instance.clear_reboot_request")
    // The tenant's system still runs, so the host stays locked. The next state checks its settings.
    .go("Assigned/WaitingForRebootToReady")
        .when(|h| h.site.boot_service && h.instance.custom_ipxe_requested && !reprovisioning_approved(h))
    // An update waits for the host's start, while a reinstallation starts it.
    .wait("The host is off").when(|h| lacks_power(h) && !h.instance.custom_ipxe_requested && host_is_off(h))
    .site_steps("before_tenant_update").unless(|h| h.instance.custom_ipxe_requested)
    .steps("update_slot").unless(|h| h.instance.custom_ipxe_requested)
    .go("Assigned/HostPlatformConfiguration/UnlockHost/DisableLockdown")
        .when(|h| h.instance.custom_ipxe_requested || reprovisioning_approved(h))
    // Somebody has turned it on by hand.
    .go("Assigned/NetworkConfigUpdate/WaitingForNetworkSegmentToBeReady")
        .when(|h| h.instance.network_update_pending && h.bmc.power == "on" && h.state.elapsed >= minutes(2))
    .wait("The installation has failed: the tenant can reinstall or release the instance")
        .when(|h| h.instance.install_failed)
    .steps("installation").when(|h| h.instance.installing)
    .wait("Waiting for the tenant's operating system to call home").unless(|h| h.instance.phone_home_seen)
    .site_steps("while_rented")
    .wait("The tenant owns the host");

// A live update keeps the old resources until every DPU has acknowledged the new ones. It restarts nothing, and
// deletion does not bypass its checks: it takes the update back, and they apply to that version.
state("Assigned/NetworkConfigUpdate/WaitingForNetworkSegmentToBeReady")
    .sla(minutes(30))
    // The update of a released instance is taken back, so nothing needs the segments that do not get ready.
    .go("Assigned/NetworkConfigUpdate/WaitingForConfigSynced")
        .when(|h| h.instance.deletion_requested && h.state.elapsed >= minutes(30))
        .does("network.promote_update")
    .steps("prepare_segments")
    .pass("segments_ready")
    .go("Assigned/NetworkConfigUpdate/WaitingForConfigSynced").does("network.promote_update");

state("Assigned/NetworkConfigUpdate/WaitingForConfigSynced")
    .sla(minutes(30))
    .go("Assigned/NetworkConfigUpdate/ReleaseOldResources").when(|h| h.host.associated_dpus == 0)
    .steps("held_up_release")
    .pass("managed_host_config_synced")
    .pass("instance_config_synced")
    .pass("no_blocking_health").or_fail()
    .go("Assigned/NetworkConfigUpdate/ReleaseOldResources");

// The same checks again: new reports can have arrived since the last state was saved.
state("Assigned/NetworkConfigUpdate/ReleaseOldResources")
    .sla(minutes(30))
    .go("Assigned/Ready").when(|h| h.host.associated_dpus == 0)
        .does("network.release_old_resources")
    .steps("held_up_release")
    .pass("managed_host_config_synced")
    .pass("instance_config_synced")
    .pass("no_blocking_health").or_fail()
    .steps("remove_segments")
    .go("Assigned/Ready").does("network.release_old_resources");

state("Assigned/Failed")
    .waits_for_operator()
    .sla(minutes(30))
    .go("Assigned/HostPlatformConfiguration/SetBootOrder/SetBootOrder")
        .when(|h| h.failure.cause == "BiosSetupFailed" && (h.bmc.bios_setup == "yes" || h.requests.retry))
        .does("db.clear_request", #{ kind: "retry" })
        .clears_failure()
    // Whatever failed, a release can go on. The host is cleaned and checked before its next tenant.
    .go("Assigned/HostPlatformConfiguration/FactoryResetBmc")
        .when(|h| h.instance.deletion_requested && h.requests.retry)
        .does("db.clear_request", #{ kind: "retry" })
        .clears_failure()
    .wait("What failed cannot be tried again alone").when(|h| h.requests.retry)
        .does("db.clear_request", #{ kind: "retry" })
    .steps("lock_after_failure")
    .site_steps("on_failure")
    .wait("An operator is needed: a retry lets the release go on").when(|h| h.instance.deletion_requested)
    .wait("An operator is needed: a restart of the DPU reprovisioning, or a release of the instance and a retry");

// A DPU refuses the network that a release has gone back to. If an operator lets the release go on, all resources are kept
// until the DPUs have confirmed the admin network.
steps("held_up_release")
    .go("Assigned/HostPlatformConfiguration/FactoryResetBmc").when(|h| release_is_held_up(h) && h.requests.retry)
        .does("db.clear_request", #{ kind: "retry" })
        .does("health.remove_report", #{ source: "release" })
    .wait("A DPU holds up the release: its alert is recorded").when(|h| release_is_held_up(h) && h.release_report.missing)
        .does("health.put_report", #{
            source: "release",
            probe: "ReleaseHeldUp",
            target: "",
            message: "A DPU refuses the network of the released instance: repair it, or request `retry`",
            classifications: []
        })
    .fail("A DPU refuses the released instance's network: repair it, or go on with `sitectl host retry HOST`")
        .when(|h| release_is_held_up(h))
    .wait("No DPU holds up the release any more: its alert is removed").unless(|h| h.release_report.missing)
        .does("health.remove_report", #{ source: "release" });

// An installer that has lost power or hangs starts anew after a restart, which also turns the host on.
steps("installation")
    .wait("Waiting for the primary DPU's agent to relay boot requests: it needs `metadata.listen` and this release")
        .unless(|h| h.instance.boot_relay)
    .wait("Restarting the host: its installer is silent")
        .when(|h| installer_is_silent(h) && h.counter("installer_restarts") < limit("max_installer_restarts"))
        .does("redfish.force_restart").count("installer_restarts")
    .wait("Waiting for the host, which has not asked the boot server since its restart")
        .unless(|h| h.host.boot_requested_since_restart)
    .wait("Installing the tenant's operating system");

steps("prepare_segments")
    .wait("Preparing the instance's network segments")
        .when(|h| h.site.segment_service && h.instance.generated_segments > 0 && !h.done("segments.prepare"))
        .does("segments.prepare");

// After the DPUs have left them, and before another instance can get their addresses.
steps("remove_segments")
    .wait("Removing the instance's former network segments")
        .when(|h| h.site.segment_service && h.instance.generated_segments > 0 && !h.done("segments.remove"))
        .does("segments.remove");

// For a host that goes back to its tenant after an update. Parts of a lock are in effect only after a restart.
steps("lock_for_tenant")
    .fail("The host does not keep its lock, manual intervention is required")
        .when(|h| lock_is_overdue(h) && h.counter("locks") >= limit("max_boot_repairs"))
    .wait("Locking and restarting the host before it goes back to its tenant")
        .when(|h| h.counter("locks") == 0 || lock_is_overdue(h))
        .does("redfish.enable_lockdown")
        .does("redfish.force_restart").count("locks")
    .wait("Waiting for the BMC to confirm the lockdown");

fn is_turned_off(h) {
    h.bmc.last_power_request == "off"
}

fn lacks_power(h) {
    is_turned_off(h) || h.host.went_off
}

// The tenant's system has shut the host down, or its power has failed.
fn is_off_unasked(h) {
    h.host.went_off && (h.state.path == "Assigned/Ready" || h.state.path.within("Assigned/NetworkConfigUpdate"))
}

// Nobody has turned it on by hand since.
fn is_still_off(h) {
    lacks_power(h) && h.bmc.power.or("off") != "on"
}

// A host that somebody has turned off stays off.
fn installer_is_silent(h) {
    !lacks_power(h)
        && h.instance.installer_age.or(0) >= timeout("installer_silence")
        && h.bmc.power_request_age.or(0) >= timeout("installer_silence")
}

fn update_is_waiting(h) {
    h.instance.network_update_pending && h.counter("updates_promoted") == 0
}

fn release_is_held_up(h) {
    h.instance.deletion_requested && h.dpus.any(|d| d.config_refused)
}

fn lock_is_overdue(h) {
    h.action_age("redfish.force_restart").or(0) >= timeout("check_boot_order_timeout")
}

// DPUs whose BMCs the site does not know cannot be read.
fn setup_is_lost(h) {
    boot_configuration_lost(h)
        || lock_is_missing(h)
        || h.dpus.any(|d| d.reachable.known && d.bios_setup == "no")
}

fn lock_is_missing(h) {
    !h.host.never_locked && !is_locked(h)
}

// Of a host that was taken over. For other vendors it is not known whether they take one.
fn uefi_password_is_unknown(h) {
    !h.host.bios_password_set.known && h.bmc.vendor != "other"
}

fn reprovisioning_approved(h) {
    h.requests.host_reprovision_approved || h.dpus.any(|d| d.reprovision_approved)
}
