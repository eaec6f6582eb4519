// An invariant of the site's own, with the functions that the pack offers for that.
never("A tenant's running system loses its disks")
    .does(["scout.clean", "redfish.boss_secure_erase"])
    .when(|h| tenant_has_host(h) && system_runs(h));
