// A free host with the label is wiped again when it has been idle for a while.
any_state("second_wipe")
    .within("Ready")
    .go("WaitingForCleanup/Init")
        .when(|h| "trial=yes" in h.host.labels && !h.instance.present && h.state.elapsed >= minutes(10));
