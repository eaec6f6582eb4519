// A free host with the label is restarted when it has been idle for a while.
any_state("idle_restart")
    .within("Ready")
    .go("Ready").when(|h| "trial=yes" in h.host.labels && !h.instance.present && h.state.elapsed >= minutes(10))
        .does("redfish.force_restart");
