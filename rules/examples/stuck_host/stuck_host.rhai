// The BMC of a stuck host is restarted. If the host is still stuck a quarter of an hour later, a service opens a ticket.
extends("0.7.0");

action("site.report_stuck_host", #{ reason: "text" });
site_step("restart_bmc").at("when_stuck").asks_for("bmc_reset");
site_step("patience").at("when_stuck")
    .waits("The BMC was restarted").sla(minutes(15)).passes_at_limit();
site_step("stuck_ticket").at("when_stuck")
    .orders("site.report_stuck_host", #{ reason: |h| h.host.stuck_reason })
    .waits("Opening a ticket").sla(minutes(15));
