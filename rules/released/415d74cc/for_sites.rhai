// What this pack offers to a site's own files: places for steps, and functions. docs/site-rules.md describes them.
// Later releases keep every name in this file, and its meaning.

// A new host, or one that a tenant has given back, is not offered until it has passed these steps.
place("before_offer")
    .remembers_until(["Assigned/WaitingForNetworkConfig", "Reset"])
    .lacks("instance.tenant", "no tenant has asked for the host yet: use `withhold`, or the place `before_hand_over`")
    .lacks("host.is_new", "a host is no longer new after its first wipe: give the step `.once()` instead")
    .lacks("host.cleaning_due", "the host is wiped by now: use the place `before_wipe`")
    .lacks("tenancy.former_tenant", "the host is wiped by now: use the place `before_wipe`")
    .example(free_host());

// A free host stays on offer during these steps, and a tenant who gets it ends them.
place("while_idle")
    .repeats()
    .shared_with_tenants()
    .remembers_until(["Assigned", "Reset"])
    .lacks("instance.tenant", "an idle host has no tenant")
    .lacks("instance.present", "an idle host has no instance: remove the condition")
    .lacks("tenancy.former_tenant", "the host is wiped by now: use the place `before_wipe`")
    .example(free_host());

// A tenant has got the host, which is still on the admin network.
place("before_hand_over")
    .example(#{ "state.path": "Assigned/WaitingForNetworkSegmentToBeReady", "instance.present": true });

// A tenant uses the host. Its requests come before these steps.
place("while_rented")
    .repeats()
    .shared_with_tenants()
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
    .lacks("instance.tenant", "a released host has no instance: read `h.tenancy.former_tenant`")
    .example(#{ "state.path": "WaitingForCleanup/Init", "site.without_boss": true });

// The host has failed. An operator's requests come before these steps.
place("on_failure")
    .remembers_until(["Ready", "Assigned/Ready"])
    .example(#{ "state.path": "Failed", "failure.cause": "MachineValidation", "failure.on_host": true });

callable(["has_leak", "has_critical_part", "firmware_is_outdated"]);
replaceable(["is_false_alarm", "in_update_window", "firmware_is_pinned", "dpu_image", "preingestion_image"]);

// These blocks carry out what a step can ask for.
steps("validate_free_host")
    .go("Validation/RebootHost");

steps("power_cycle_free_host")
    .go("Maintenance").note("asked_by_step", "power_cycle");

steps("reset_bmc_of_free_host")
    .go("Maintenance").note("asked_by_step", "bmc_reset");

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
