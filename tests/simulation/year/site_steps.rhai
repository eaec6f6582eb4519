// The simulated site's own steps. They apply to the second rack, and the year plays their service.

action("site.approve", #{ tenant: "text" });
action("site.archive", #{ tenant: "text" });

site_step("approval").at("before_hand_over").when(|h| h.host.rack == "r2")
    .orders("site.approve", #{ tenant: |h| h.instance.tenant })
    .waits("Waiting for billing to approve the tenant").sla(hours(1));

site_step("archive").at("before_wipe").when(|h| h.host.rack == "r2")
    .orders("site.archive", #{ tenant: |h| h.tenancy.former_tenant })
    .waits("The disks are being archived").sla(hours(1));
