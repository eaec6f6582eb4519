// A released host with the label keeps its data for two more minutes.
any_state("cooling_off")
    .within("WaitingForCleanup/Init")
    .wait("The wipe waits").when(|h| "trial=yes" in h.host.labels && h.state.elapsed < minutes(2));
