// A service stresses each host with the label `burn_in=yes` once, before any tenant can get it.
// If the service refuses the order, the host fails.
extends("0.7.0");

action("site.burn_in", #{ hours: "int" }).within(hours(30)).destroys();
site_step("burn_in").at("before_offer").when(|h| "burn_in=yes" in h.host.labels).once()
    .orders("site.burn_in", #{ hours: 24 })
    .waits("The host is being burnt in").sla(days(2));
