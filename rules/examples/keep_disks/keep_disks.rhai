// The disks of a host that acme has released are kept for a day, in case that was a mistake. Meanwhile an operator
// can copy them, or have them erased with `sitectl host pass-step HOST keep_disks --erase`. The instance does not come back.
extends("0.7.0");

site_step("keep_disks").at("before_wipe").when(|h| h.tenancy.former_tenant == "acme")
    .waits("The disks of acme are kept for a day").sla(days(1)).passes_at_limit();
