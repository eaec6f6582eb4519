// A host that leaks coolant is turned off, rented or not. It stays off until an operator turns it on.
extends("0.7.0");

site_step("leak_new").at("before_offer").when(|h| has_leak(h)).asks_for("power_off");
site_step("leak_free").at("while_idle").when(|h| has_leak(h)).asks_for("power_off");
site_step("leak_released").at("before_wipe").when(|h| has_leak(h)).asks_for("power_off");
site_step("leak_failed").at("on_failure").when(|h| has_leak(h)).asks_for("power_off");
site_step("leak_rented").at("while_rented").when(|h| has_leak(h))
    .asks_for("power_off").may_interrupt("Coolant can destroy the host, and those below it");
