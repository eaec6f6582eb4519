// The approved updates of acme's hosts begin only on Sundays, from 02:00 to 05:00.
extends("0.7.0");

site_step("update_window").at("before_tenant_update").when(|h| h.instance.tenant == "acme")
    .passes_when(|h| h.site.weekday == "sunday" && h.site.local_time >= hours(2) && h.site.local_time < hours(5))
    .waits("Waiting for acme's update window").sla(days(7));
