// A free host is validated once a month. The hosts take turns, so that some stay on offer.
extends("0.7.0");

site_step("monthly_validation").at("while_idle").every(days(30))
    .asks_for("validation");
