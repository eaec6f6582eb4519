// What must never happen to a tenant. `sitectl rules check` proves each for every host, and a pack that allows one is
// refused. The controller's interlocks hold the same back at run time; a pack without any `never` is warned by these.

never("An instance ends whose release nobody has requested")
    .does(["network.use_admin", "instance.release_and_force_restart"])
    .when(|h| h.instance.present && !h.instance.deletion_requested);

never("A tenant's disks are erased")
    .does(["scout.clean", "scout.validate", "redfish.boss_secure_erase", "redfish.boss_create_volume"])
    .when(|h| tenant_has_host(h));

never("A tenant's running system is interrupted unasked")
    .interrupts()
    .when(|h| tenant_has_host(h) && system_runs(h))
    .unless(|h| h.instance.reboot_requested || h.requests.maintenance_approved || h.instance.installing)
    // A requested restart that the BMC's log does not show is repeated.
    .unless(|h| h.bmc.restart_unverified.or(false) || h.dpus.any(|d| d.restart_unverified.or(false)));

never("A tenant's host boots the discovery image in place of its system")
    .boots("discovery")
    .when(|h| tenant_has_host(h) && system_runs(h));

never("A tenant's disk is installed unasked")
    .boots("installer")
    .unless(|h| h.instance.install_pending || h.instance.custom_ipxe_requested);

never("A tenant gets a host that is not wiped")
    .does("network.use_tenant")
    .when(|h| h.host.cleaning_due && h.host.use_admin_network && !h.instance.deletion_requested);

fn tenant_has_host(h) {
    h.instance.present && !h.instance.deletion_requested && !h.host.use_admin_network
}

fn system_runs(h) {
    h.state.path == "Assigned/Ready" || h.state.path.starts_with("Assigned/NetworkConfigUpdate")
}
