// A host that has been idle for a month is validated again. The hosts take turns, so that some stay on offer.
extends("0.7.0");

timeout("idle_validation", days(30));
site_step("monthly_validation").at("while_idle").when(|h| h.state.elapsed >= timeout("idle_validation"))
    .asks_for("validation");
