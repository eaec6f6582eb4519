// The restart that a trial host's tenant asks for goes through a state that gives the console recorder half a minute.
any_state("recorded_restart")
    .within("Assigned/Ready")
    .go("Assigned/RecordedRestart").when(|h| "trial=yes" in h.host.labels && h.instance.reboot_requested)
        .unless(|h| h.instance.deletion_requested || h.instance.network_update_pending || h.requests.maintenance);

state("Assigned/RecordedRestart")
    .sla(minutes(5))
    .go("Assigned/Ready").when(|h| h.instance.deletion_requested)
    .wait("Giving the console recorder time to attach").when(|h| h.state.elapsed < seconds(30))
    .go("Assigned/Ready")
        .does("redfish.force_restart")
        .does("instance.clear_reboot_request");

tenant_sees("Configuring", |h| h.state.path == "Assigned/RecordedRestart" && !h.instance.deletion_requested)
    .detail("the host is being restarted");
