// A tenant's host with a critical part is in a state of its own, where nothing is done to it.
any_state("degraded")
    .within("Assigned/Ready")
    .go("Assigned/Degraded").when(|h| has_critical_part(h) && !h.instance.deletion_requested);

state("Assigned/Degraded")
    .sla(hours(1))
    .go("Assigned/Ready").when(|h| !has_critical_part(h) || h.instance.deletion_requested)
    .wait("A part is critical");
