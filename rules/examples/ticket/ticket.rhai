// A service opens a ticket for each host that has failed.
extends("0.7.0");

action("site.open_ticket", #{ cause: "text", rack: "text" });
site_step("ticket").at("on_failure")
    .orders("site.open_ticket", #{ cause: |h| h.failure.cause, rack: |h| h.host.rack })
    .waits("Opening a ticket").sla(minutes(15));
