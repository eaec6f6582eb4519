// Host firmware: components are updated one after the other, by upload, script, discovery image or hand. After each
// step the remaining work is determined again.

// The rack's own update covers the host.
state("HostReprovision/WaitingForRackFirmwareUpgrade")
    .sla(minutes(40))
    .steps("reported_failure")
    .go("Ready").when(|h| h.firmware.rack_upgrade == "ok")
        .does("db.clear_host_reprovision_request")
    .go("HostReprovision/FailedFirmwareUpgrade").when(|h| h.firmware.rack_upgrade == "failed")
    .wait("Waiting for the rack to update its firmware");

state("HostReprovision/CheckingFirmware")
    .sla(minutes(40))
    .go("HostReprovision/CheckingFirmwareRepeat").when(|h| !h.firmware.endpoint_explored)
    .steps("firmware_is_current")
    .go("HostReprovision/InitialReset/Start").when(|h| h.firmware.pre_update_reset)
    .steps("next_firmware");

state("HostReprovision/CheckingFirmwareRepeat")
    .sla(minutes(40))
    .wait("Waiting for the host's BMC to be explored")
        .when(|h| !h.firmware.endpoint_explored || !h.firmware.explored_since_state_change)
    .steps("firmware_is_current")
    .steps("next_firmware");

// A host that goes back to its tenant still runs the discovery image, and new firmware can have undone parts of its lock.
steps("firmware_is_current")
    .steps("lock_again").when(|h| firmware_is_current(h) && lockdown_blocks_all(h) && lock_is_missing(h))
    .steps("lock_for_tenant").when(|h| firmware_is_current(h) && from_tenant(h) && lock_is_missing(h))
    .go("Assigned/Ready").when(|h| firmware_is_current(h) && from_tenant(h) && h.host.never_locked)
        .does("redfish.force_restart")
        .does("db.clear_host_reprovision_request")
    .go("Assigned/Ready").when(|h| firmware_is_current(h) && from_tenant(h))
        .does("redfish.enable_lockdown")
        .does("redfish.force_restart")
        .does("db.clear_host_reprovision_request")
    .go("Ready").when(|h| firmware_is_current(h))
        .does("db.clear_host_reprovision_request");

steps("next_firmware")
    .wait("Unlocking the host for the firmware update")
        .when(|h| can_be_updated(h) && lockdown_blocks_all(h) && !is_unlocked(h))
        .does("redfish.disable_lockdown")
    .go("HostReprovision/WaitingForManualUpgrade").when(|h| h.firmware.method == "manual")
    .go("HostReprovision/WaitingForScoutUpgrade").when(|h| h.firmware.method == "scout")
        .does("scout.start_upgrade")
    .go("HostReprovision/WaitingForScript").when(|h| h.firmware.method == "script")
        .does("script.start")
    .wait("Waiting for the firmware's file").when(|h| !h.firmware.file_available)
    .wait("Waiting for one of the site's upload slots").when(|h| !h.firmware.upload_slot_free)
    .go("HostReprovision/WaitingForUpload").does("redfish.start_firmware_upload");

// The event `upgrade_failed`.
steps("reported_failure")
    .go("HostReprovision/FailedFirmwareUpgrade").when(|h| h.firmware.failed_since_state_change);

state("HostReprovision/InitialReset/Start")
    .sla(minutes(40))
    .go("HostReprovision/InitialReset/BMCWasReset")
        .does("redfish.power_off")
        .does("redfish.bmc_reset");

state("HostReprovision/InitialReset/BMCWasReset")
    .sla(minutes(40))
    .go("HostReprovision/InitialReset/WaitBoot").when(|h| h.bmc.reachable)
        .does("redfish.power_on")
    .wait("Waiting for the BMC to come back from its reset");

state("HostReprovision/InitialReset/WaitBoot")
    .sla(minutes(40))
    .go("HostReprovision/CheckingFirmwareRepeat")
        .when(|h| h.bmc.power_request_age.or(h.state.elapsed) >= timeout("host_fw_pre_reset_boot"))
    .wait("Waiting for the host to boot");

state("HostReprovision/WaitingForManualUpgrade")
    .waits_for_operator()
    .sla(minutes(40))
    .go("HostReprovision/CheckingFirmwareRepeat").when(|h| h.requests.manual_upgrade_done)
        .does("db.clear_request", #{ kind: "manual_upgrade_done" })
    .wait("The firmware has to be updated by hand");

state("HostReprovision/WaitingForScoutUpgrade")
    .sla(minutes(40))
    .steps("reported_failure")
    .go("HostReprovision/ResetForNewFirmware").when(|h| h.firmware.scout_upgrade == "ok")
    .go("HostReprovision/FailedFirmwareUpgrade")
        .when(|h| h.firmware.scout_upgrade == "failed" || h.firmware.scout_upgrade_overdue)
    .wait("Waiting for the discovery image to update the firmware");

state("HostReprovision/WaitingForScript")
    .sla(minutes(40))
    .steps("reported_failure")
    .wait("Waiting for the upgrade script to end").when(|h| h.firmware.script == "running")
    .go("HostReprovision/FailedFirmwareUpgrade").when(|h| h.firmware.script == "failed")
    .go("HostReprovision/CheckingFirmwareRepeat");

state("HostReprovision/WaitingForUpload")
    .sla(minutes(40))
    .go("HostReprovision/WaitingForFirmwareUpgrade").when(|h| h.firmware.upload == "accepted")
    .wait("Waiting for the firmware to be uploaded")
        .when(|h| h.firmware.upload == "running" && h.state.elapsed < timeout("host_fw_upload"))
    .go("HostReprovision/CheckingFirmwareRepeat");

state("HostReprovision/WaitingForFirmwareUpgrade")
    .sla(minutes(40))
    .steps("reported_failure")
    .wait("Waiting for the BMC's update task").when(|h| h.firmware.task in ["new", "running"])
    .go("HostReprovision/WaitingForUpload").when(|h| h.firmware.task == "completed" && h.firmware.more_files)
        .does("redfish.start_firmware_upload")
    .go("HostReprovision/ResetForNewFirmware").when(|h| h.firmware.task == "completed")
    .go("HostReprovision/CheckingFirmwareRepeat").when(|h| h.firmware.task == "interrupted" || task_is_lost(h))
    .wait("Waiting for the BMC to find its update task").when(|h| h.firmware.task in ["missing", "query_error"])
    .go("HostReprovision/FailedFirmwareUpgrade");

// Some components activate their firmware only after the host's power was drained, some more than once.
state("HostReprovision/ResetForNewFirmware")
    .sla(minutes(40))
    .wait("Draining the host's power").when(|h| h.firmware.power_drains_left > 0 && drain_step_due(h))
        .does("redfish.power_drain_step")
    .wait("Waiting between two steps of a power drain").when(|h| h.firmware.power_drains_left > 0)
    .go("HostReprovision/NewFirmwareReportedWait").when(|h| h.firmware.component_type == "bmc")
        .does("redfish.reset_for_component", #{ component: "bmc" })
    .go("HostReprovision/NewFirmwareReportedWait")
        .does("redfish.reset_for_component", #{ component: "host" })
        .note("restarted_for_firmware", "yes");

state("HostReprovision/NewFirmwareReportedWait")
    .sla(minutes(40))
    .steps("new_firmware_is_missing")
    .wait("Restarting the host again: it has not booted with its new firmware")
        .when(|h| tenant_needs_boot(h) && h.state.elapsed >= timeout("image_boot_wait") && may_restart_for_boot(h))
        .does("redfish.force_restart")
    .wait("Waiting for the host to boot with its new firmware").when(|h| tenant_needs_boot(h))
    .steps("firmware_is_current")
    .go("HostReprovision/CheckingFirmwareRepeat");

steps("new_firmware_is_missing")
    .go("HostReprovision/FailedFirmwareUpgrade")
        .when(|h| new_firmware_overdue(h) && h.counter("firmware_resets") >= limit("max_new_fw_resets"))
    .wait("Resetting the BMC again: it does not report the new firmware")
        .when(|h| new_firmware_overdue(h) && h.firmware.component_type == "bmc")
        .does("redfish.reset_for_component", #{ component: "bmc" }).count("firmware_resets")
    .wait("Restarting the host again: the new firmware is not reported").when(|h| new_firmware_overdue(h))
        .does("redfish.reset_for_component", #{ component: "host" }).count("firmware_resets")
    .wait("Waiting for the new firmware to be reported").when(|h| !h.firmware.at_target);

state("HostReprovision/FailedFirmwareUpgrade")
    .sla(minutes(40))
    .go("HostReprovision/CheckingFirmware").when(|h| h.requests.host_reprovision_since_state_change)
        .reset("firmware_retries")
    .site_steps("on_failure").when(|h| h.counter("firmware_retries") >= limit("max_host_fw_retries"))
    .wait("The firmware update keeps failing, an operator is needed")
        .when(|h| h.counter("firmware_retries") >= limit("max_host_fw_retries"))
    .go("HostReprovision/CheckingFirmware").when(|h| h.state.elapsed >= timeout("host_fw_retry_interval"))
        .count("firmware_retries")
    .wait("The firmware update failed and is tried again later");

fn firmware_is_current(h) {
    !h.firmware.catalog_entry_found || h.firmware.component == ""
}

// A host stays locked while its update has to wait.
fn can_be_updated(h) {
    h.firmware.method != "redfish_upload" || (h.firmware.file_available && h.firmware.upload_slot_free)
}

// Lockdown of these vendors blocks firmware updates and UEFI passwords, not only settings.
fn lockdown_blocks_all(h) {
    h.bmc.vendor in ["dell", "supermicro"]
}

// Whether the host returns to its tenant. Hosts of an older release have no note, so there the instance decides.
fn from_tenant(h) {
    h.note("entered_from") == "assigned" || (h.note("entered_from") == "" && h.instance.present)
}

// The site cannot see a tenant's system start, so its own image has to show that the host still boots.
fn tenant_needs_boot(h) {
    from_tenant(h)
        && !h.instance.deletion_requested
        && uses_boot_service(h)
        && h.instance.boot_relay
        && h.note("restarted_for_firmware") == "yes"
        && !h.host.rebooted_since_state_change
}

// The host is restarted once, and not if it leaks or was switched off.
fn may_restart_for_boot(h) {
    !h.done("redfish.force_restart")
        && h.bmc.last_power_request != "off"
        && !h.aggregate_health.has_class("Leak")
        && !h.aggregate_health.has_class("StopRebootForAutomaticRecoveryFromStateMachine")
}

// The BMC no longer knows the task, because it has ended or because it was lost.
fn task_is_lost(h) {
    h.firmware.task in ["missing", "query_error"]
        && (h.firmware.at_target || h.state.elapsed >= timeout("fw_task_missing_grace"))
}

fn drain_step_due(h) {
    h.bmc.power_request_age.or(timeout("power_drain_cycle")) >= drain_wait(h)
}

fn drain_wait(h) {
    if h.bmc.last_power_request == "off" {
        timeout("power_drain_off")
    } else if h.bmc.last_power_request == "ac_cycle" {
        timeout("power_drain_cycle")
    } else {
        timeout("power_drain_on")
    }
}

fn new_firmware_overdue(h) {
    !h.firmware.at_target && h.bmc.reset_age.or(h.state.elapsed) >= timeout("new_fw_report_wait")
}
