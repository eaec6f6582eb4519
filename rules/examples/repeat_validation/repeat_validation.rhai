// A host that fails its validation is validated up to two more times, before it waits for an operator.
extends("0.7.0");

site_step("repeat_validation").at("on_failure").when(|h| h.failure.cause == "MachineValidation")
    .asks_for("validation").times(2);
