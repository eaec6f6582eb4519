// A free trial host is validated once more after two idle minutes, and again only after its label was taken off.
counter("burn_ins").kept_for_good();

any_state("burn_in")
    .within("Ready")
    .wait("The trial is over: its burn-in is forgotten")
        .when(|h| !("trial=yes" in h.host.labels) && h.counter("burn_ins") > 0)
        .reset("burn_ins")
    .go("Validation/RebootHost")
        .when(|h| "trial=yes" in h.host.labels && h.counter("burn_ins") == 0 && h.state.elapsed >= minutes(2))
        .unless(|h| h.instance.present || h.tenancy.unwiped || h.requests.maintenance || is_turned_off(h))
        .count("burn_ins");
