// What this pack offers to a site's own files: places for steps, and functions. docs/site-rules.md describes them.
// Later releases keep every name in this file, and its meaning.

// A new host, or one that a tenant has given back, is not offered until it has passed these steps.
place("before_offer")
    .remembers_until(["Assigned/WaitingForNetworkConfig", "Reset"])
    .lacks("instance.*", "no tenant has asked for the host yet: use `withhold`, or the place `before_hand_over`")
    .example(free_host());

// A free host stays on offer during these steps, and a tenant who gets it ends them.
place("while_idle")
    .repeats()
    .shared_with_tenants()
    .periodic()
    .remembers_until(["Assigned", "Reset"])
    .lacks("instance.*", "an idle host has no instance: read `h.tenancy.last_tenant`, or remove the condition")
    .example(free_host());

// A tenant has got the host, which is still on the admin network.
place("before_hand_over")
    .example(#{ "state.path": "Assigned/WaitingForNetworkSegmentToBeReady", "instance.present": true });

// A tenant uses the host. Its requests come before these steps.
place("while_rented")
    .repeats()
    .shared_with_tenants()
    .periodic()
    .remembers_until(["Ready", "WaitingForCleanup", "Reset"])
    .example(rented_host());

// An update of a tenant's host is approved. The tenant's other requests come before these steps.
place("before_tenant_update")
    .when(|h| reprovisioning_approved(h))
    .repeats()
    .shared_with_tenants()
    .example(rented_host() + #{ "requests.host_reprovision": true, "requests.host_reprovision_approved": true });

// The disks of a released or new host are about to be erased.
place("before_wipe")
    .remembers_until(["Ready", "Assigned"])
    .lacks("instance.*", "a released host has no instance: read `h.tenancy.former_tenant`")
    .example(#{ "state.path": "WaitingForCleanup/Init", "site.without_boss": true });

// The host has failed. An operator's requests come before these steps.
place("on_failure")
    .remembers_until(["Ready", "Assigned/Ready"])
    // A retry leads to these states, so a host that fails after one has failed anew.
    .counts_again_after(["Validation", "WaitingForCleanup", "HostInit", "Measuring", "PostAssignedMeasuring"])
    .example(#{ "state.path": "Failed", "failure.cause": "MachineValidation", "failure.on_host": true });

// The host is over its time limit, or has had an error for `stuck_error_wait`. Its own decision goes on meanwhile.
place("when_stuck")
    .aside()
    .shared_with_tenants()
    .example(#{ "state.path": "Assigned/WaitingForNetworkConfig", "instance.present": true, "host.stuck_reason": "Waiting" });

// The hosts at these places are wiped, and at rest.
let wiped = ["withhold", "before_offer", "while_idle", "before_hand_over", "while_rented", "before_tenant_update"];

lacks(wiped, ["host.is_new"],
    "a host is no longer new after its first wipe: read `h.host.was_offered`, or give the step `.once()`");
lacks(wiped, ["tenancy.former_tenant", "tenancy.unwiped", "host.cleaning_due"],
    "the host is wiped by now: read `h.tenancy.last_tenant`, or use the place `before_wipe`");
lacks(wiped + ["before_wipe", "when_stuck"], ["failure.*"],
    "only a host at `on_failure` has a failure: count it there, and read the counter");
lacks(wiped + ["before_wipe", "on_failure"], ["validation.completed", "validation.running", "validation.planned_time"],
    "no validation runs: `h.validation.failed` and the other results are those of the last run");
lacks(wiped + ["before_wipe", "on_failure"], ["host.stuck_reason"], "use the place `when_stuck`");
lacks(wiped + ["before_wipe", "on_failure", "when_stuck"], ["host.kept_off", "host.came_on"],
    "no rule runs for a host that an operator has turned off: raise an `alert` instead");
lacks(["before_hand_over", "while_rented", "before_tenant_update"], ["host.was_offered"],
    "every host with a tenant has been offered: read `h.tenancy.last_tenant`, or give the step `.once()`");

callable(["has_leak", "has_critical_part", "firmware_is_outdated"]);
replaceable(["is_false_alarm", "in_update_window", "firmware_is_pinned", "dpu_image", "preingestion_image"]);

// These blocks carry out what a step can ask for.
steps("validate_free_host")
    .go("Validation/RebootHost");

steps("power_cycle_free_host")
    .go("Maintenance").note("asked_by_step", "power_cycle");

steps("reset_bmc_of_free_host")
    .go("Maintenance").note("asked_by_step", "bmc_reset");

steps("power_off_free_host")
    .wait("Turning the host off").unless(|h| h.instance.present)
        .does("db.request_power_off", #{ reason: "" });

steps("power_off_rented_host")
    .wait("Turning the host off").unless(|h| h.instance.deletion_requested)
        .does("db.request_power_off", #{ reason: "" });

// A BMC that does not answer must not keep the later steps from running.
steps("reset_bmc_of_stuck_host")
    .wait("Restarting the BMC of the stuck host")
        .does("redfish.bmc_reset").ignoring_failure();

// These blocks follow a refused order. A host that none of their arms moves stays at its step, with an alert.
steps("fail_refused_host")
    .go("Failed").unless(|h| h.instance.present)
        .cause("StepRefused");

steps("fail_refused_new_host")
    .go("Failed").unless(|h| h.instance.present || h.host.cleaning_due)
        .cause("StepRefused")
        .note("refused_before", "wipe");

// The host got its instance before the site added the step, and the step's work needs a host without one.
steps("refuse_instance")
    .fail("The host has yet to pass a step of the site");

steps("validate_failed_host")
    .go("Validation/RebootHost").when(|h| !h.instance.present && h.failure.cause == "MachineValidation")
        .clears_failure();

steps("retry_failed_host")
    .steps("validate_failed_host")
    .go("WaitingForCleanup/Init")
        .when(|h| !h.instance.present && h.failure.cause in ["NVMECleanFailed", "BootStorageFailed"])
        .clears_failure()
        .note("validation_context", "cleanup")
    .go("HostInit/SetBootOrder/SetBootOrder").when(|h| !h.instance.present && failed_host(h, "BiosSetupFailed"))
        .clears_failure();

steps("power_cycle_failed_host")
    .wait("Power-cycling the failed host").unless(|h| h.instance.present)
        .does("redfish.ac_power_cycle");

steps("reset_bmc_of_failed_host")
    .wait("Restarting the BMC of the failed host").unless(|h| h.instance.present)
        .does("redfish.bmc_reset");

fn free_host() {
    #{ "state.path": "Ready", "host.bios_password_set": true }
}

fn rented_host() {
    #{ "state.path": "Assigned/Ready", "instance.present": true, "instance.phone_home_seen": true, "tenancy.in_use": true }
}
