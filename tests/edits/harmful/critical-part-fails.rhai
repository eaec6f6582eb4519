// A tenant's host goes to a state that is made for free hosts.
any_state("critical")
    .within("Assigned/Ready")
    .go("Failed").when(|h| has_critical_part(h));
