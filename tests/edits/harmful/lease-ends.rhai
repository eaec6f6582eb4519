// An instance is taken through a release that nobody has asked for.
any_state("lease")
    .within("Assigned/Ready")
    .go("Assigned/HostPlatformConfiguration/FactoryResetBmc").when(|h| h.state.elapsed >= hours(720));
