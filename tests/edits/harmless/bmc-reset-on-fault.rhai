// A BMC that calls a fan critical is reset once, which its tenant does not notice.
any_state("reset_bmc")
    .within(["Ready", "Assigned/Ready"])
    .wait("Resetting the BMC").when(|h| h.sensors.critical.any(|part| part.contains("Fan")) && !h.done("redfish.bmc_reset"))
        .does("redfish.bmc_reset");
