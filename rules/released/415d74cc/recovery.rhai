// Steps that several states share: recovery by restarts, and power cycles.

// For states that wait for a report which needs a boot. The first restart comes five minutes after the host entered the
// state, each further one a retry time after the last. Every fourth time the host stays off for a while.
steps("recovery_reboots")
    .wait("Powering the host on: it was off for long enough").when(|h| off_for_recovery(h) && host_is_off(h))
        .does("redfish.power_on")
    .wait("Powering the host off again: it did not turn off").when(|h| off_for_recovery(h))
        .does("redfish.power_off")
    .wait("Waiting for the host's power to drain").when(|h| h.bmc.last_power_request == "off")
    .fail("Restarts have not helped, manual intervention is required").when(|h| recovery_exhausted(h))
    .wait("Taking AC power from the host to recover it").when(|h| power_down_due(h) && h.bmc.vendor == "lenovo")
        .does("redfish.ac_power_cycle").count("recovery_reboots")
    .wait("Powering the host off to recover it").when(|h| power_down_due(h))
        .does("redfish.power_off").count("recovery_reboots")
    .wait("Restarting the host to recover it").when(|h| recovery_reboot_due(h))
        .does("redfish.force_restart").count("recovery_reboots")
    .steps("boot_waits");

fn off_for_recovery(h) {
    h.bmc.last_power_request == "off" && h.bmc.power_request_age.or(0) >= timeout("power_down_wait")
}

fn recovery_exhausted(h) {
    h.counter("recovery_reboots") >= limit("max_recovery_reboot_cycles")
}

fn power_down_due(h) {
    h.counter("recovery_reboots") > 0
        && h.counter("recovery_reboots") % limit("power_down_every_nth_recovery_cycle") == 0
        && recovery_reboot_due(h)
}

fn recovery_reboot_due(h) {
    !h.aggregate_health.has_class("StopRebootForAutomaticRecoveryFromStateMachine")
        && reboot_due(h.state.elapsed, h.bmc.power_request_age.known, h.bmc.power_request_age.or(0))
}

// The same for a DPU, which is only restarted, never powered off.
steps("dpu_recovery_reboots")
    .wait("Restarts of the DPU have not helped, manual intervention is required")
        .when(|h, d| d.counter("recovery_reboots") >= limit("max_recovery_reboot_cycles"))
    .wait("Restarting the DPU to recover it").when(|h, d| dpu_reboot_due(h, d))
        .does("redfish.restart_dpu").count("recovery_reboots");

fn dpu_reboot_due(h, d) {
    !h.aggregate_health.has_class("StopRebootForAutomaticRecoveryFromStateMachine")
        && reboot_due(d.elapsed, d.reboot_age.known, d.reboot_age.or(0))
}

// Due one retry time after the last power request, if that time ends in this state; else soon after the state was
// entered.
fn reboot_due(elapsed, requested, age) {
    if requested && age - timeout("failure_retry_time") < elapsed {
        age >= timeout("failure_retry_time")
    } else {
        elapsed >= timeout("first_recovery_reboot")
    }
}

// Powers the host off, waits until its power has drained, and powers it on. The state is left when `power_cycled(h)`.
steps("power_cycle")
    .wait("Powering the host off").when(|h| !h.done("redfish.power_off"))
        .does("redfish.power_off")
    .wait("Waiting for the host's power to drain")
        .when(|h| !power_on_asked(h) && h.action_age("redfish.power_off").or(0) < timeout("power_down_wait"))
    .wait("Powering the host off again: it did not turn off").when(|h| !power_on_asked(h) && !host_is_off(h))
        .does("redfish.power_off")
    .wait("Powering the host on").when(|h| power_on_due(h))
        .does("redfish.power_on").count("power_ons")
    .wait("Waiting for the host to be on");

fn power_cycled(h) {
    power_on_asked(h) && host_is_on(h)
}

fn power_on_asked(h) {
    h.counter("power_ons") > 0
}

fn power_on_due(h) {
    !power_on_asked(h) || h.bmc.power_request_age.or(0) >= timeout("power_down_wait")
}

fn host_is_off(h) {
    h.bmc.power == "off" && h.bmc.power_is_fresh
}

fn host_is_on(h) {
    h.bmc.power == "on" && h.bmc.power_is_fresh
}

// Recovers a BMC whose jobs fail: host off, BMC reset, host on, with pauses. The state is left when `bmc_recovered(h)`.
steps("bmc_recovery")
    .wait("Powering the host off, resetting its BMC and powering it on, one after the other")
        .when(|h| bmc_recovery_due(h))
        .does("redfish.power_off_bmc_reset_power_on")
    .wait("Waiting for the host and its BMC to recover");

fn bmc_recovery_due(h) {
    h.action_age("redfish.power_off_bmc_reset_power_on").or(timeout("power_down_wait")) >= timeout("power_down_wait")
}

fn bmc_recovered(h) {
    h.done("redfish.power_off_bmc_reset_power_on") && h.bmc.last_power_request == "on" && host_is_on(h)
}

// Restarts each DPU that the host's state waits for, when its own restart is due.
steps("missing_dpu_restarts")
    .wait("Restarting DPUs that have not come back")
        .each_dpu(|h, d| !d.seen_since_state_change && dpu_reboot_due(h, d))
        .does("redfish.restart_dpu");

// The BMC has refused a needed setting. Its message is shown with the settings that are wrong, so those are read.
fn bios_refused(h) {
    h.done("redfish.machine_setup") && h.bmc.bios_refusal.or("") != "" && h.bmc.bios_setup.or("no") == "no"
}

// A setup after a recovery has changed nothing, so the next one would send the same again.
fn bios_recovery_is_futile(h) {
    bios_retries_exhausted(h) || h.counter("bios_config_retries") > 0 && h.bmc.bios_unchanged.or(false)
}
