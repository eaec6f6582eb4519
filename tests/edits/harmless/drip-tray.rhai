// A free host that leaks for a minute is turned off in a state of its own, and turned on again when it is dry.
any_state("drip_tray")
    .within("Ready")
    .go("DripTray/Off").when(|h| has_leak(h) && h.sensors.leak_age.or(0) >= minutes(1))
        .unless(|h| h.instance.present || is_turned_off(h))
        .does("redfish.power_off");

state("DripTray/Off")
    .no_sla()
    .go("DripTray/Starting").when(|h| !has_leak(h) && h.state.elapsed >= minutes(2))
        .does("redfish.power_on")
    .wait("Waiting for the host to be dry");

state("DripTray/Starting")
    .sla(minutes(20))
    .go("Ready").when(|h| h.bmc.power == "on" && h.bmc.power_is_fresh)
    .wait("Waiting for the host to be on");
