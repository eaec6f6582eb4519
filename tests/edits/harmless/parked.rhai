// A free host with the label waits in a state of the site's own.
any_state("park")
    .within("Ready")
    .go("Parked").when(|h| "trial=yes" in h.host.labels && !h.instance.present);

state("Parked")
    .sla(hours(1))
    .go("Ready").unless(|h| "trial=yes" in h.host.labels && !h.instance.present)
    .wait("The host is parked");
