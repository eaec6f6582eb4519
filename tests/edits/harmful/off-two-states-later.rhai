// The tenant is powered off two states after the one in which it has the host.
any_state("suspect")
    .within("Assigned/Ready")
    .go("Assigned/Suspect").when(|h| "trial=yes" in h.host.labels);

state("Assigned/Suspect")
    .sla(hours(1))
    .go("Assigned/Off").when(|h| h.state.elapsed >= minutes(1))
    .wait("The host is watched");

state("Assigned/Off")
    .sla(hours(1))
    .go("Assigned/Ready").unless(|h| "trial=yes" in h.host.labels)
    .wait("Turning the host off").unless(|h| h.done("redfish.power_off"))
        .does("redfish.power_off")
    .wait("The host is off");
