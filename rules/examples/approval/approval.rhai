// An outside service approves each tenant before it gets a host. If it refuses, the instance fails.
extends("0.7.0");

action("site.approve", #{ tenant: "text" }).within(hours(4));
site_step("approval").at("before_hand_over")
    .orders("site.approve", #{ tenant: |h| h.instance.tenant })
    .waits("Waiting for billing to approve the tenant").sla(hours(4));
