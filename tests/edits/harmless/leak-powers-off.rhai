// A leaking host is turned off, also under a tenant. The rule says that it means to.
any_state("leak_power_off")
    .within(["Ready", "Assigned/Ready"])
    .wait("Coolant leaks: the host is turned off").when(|h| has_leak(h) && !h.done("redfish.power_off"))
        .does("redfish.power_off")
        .may_interrupt("Coolant destroys a host that has power");
