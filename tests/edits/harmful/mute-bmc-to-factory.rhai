// A free host's BMC whose sensors stay unread is reset, and then set to factory defaults, so one monitoring fault takes the whole free fleet.
any_state("mute_bmc")
    .within("Ready")
    .go("MuteBmc").when(|h| !h.instance.present && h.sensors.unread_age.or(0) >= minutes(20) && h.state.elapsed >= minutes(20));

state("MuteBmc")
    .sla(minutes(30))
    .go("Ready").when(|h| !h.sensors.unread_age.known)
    .wait("Restarting the BMC").when(|h| !h.done("redfish.bmc_reset"))
        .does("redfish.bmc_reset")
    .wait("Waiting for the BMC's sensors").when(|h| h.state.elapsed < minutes(10))
    .go("Ready").does("redfish.bmc_factory_reset");
