// A tenant is restarted for a sensor, and the rule does not say that it means to.
any_state("hot")
    .within("Assigned/Ready")
    .go("Assigned/Ready").when(|h| h.sensors.critical.any(|part| part.contains("Fan")) && h.state.elapsed >= minutes(5))
        .does("redfish.force_restart");
