// The simulated site's own steps. They apply to the second rack, and the year plays their service.

action("site.approve", #{ tenant: "text" });
action("site.archive", #{ tenant: "text" });
action("site.inspect");
action("site.open_ticket", #{ reason: "text" });

site_step("approval").at("before_hand_over").when(|h| h.host.rack == "r2")
    .orders("site.approve", #{ tenant: |h| h.instance.tenant })
    .waits("Waiting for billing to approve the tenant").sla(hours(1));

site_step("archive").at("before_wipe").when(|h| h.host.rack == "r2")
    .orders("site.archive", #{ tenant: |h| h.tenancy.former_tenant })
    .waits("The disks are being archived").sla(hours(1));

site_step("inspection").at("while_idle").when(|h| h.host.rack == "r2").every(days(3))
    .orders("site.inspect")
    .waits("The host is being inspected").sla(hours(1));

site_step("ticket").at("when_stuck").when(|h| h.host.rack == "r2")
    .orders("site.open_ticket", #{ reason: |h| h.host.stuck_reason })
    .waits("Opening a ticket").sla(hours(1));

site_step("leak").at("while_idle").when(|h| h.host.rack == "r2" && has_leak(h))
    .asks_for("power_off");
