// Serial consoles: when they are recorded, and when a tenant may attach.

console("recorded", |h| h.state.path.within("HostInit") || h.state.path.within("WaitingForCleanup"));
console("recorded", |h| h.state.path.within("BomValidating") || h.state.path.within("Validation"));
console("recorded", |h| h.state.path.within("HostReprovision"));
// A tenant's system is recorded until it has called home, and for ten minutes after a restart.
console("recorded", |h| h.state.path.within("Assigned") && !tenant_system_is_up(h));

console("tenant", |h| h.state.path == "Assigned/Ready" || h.state.path.within("Assigned/NetworkConfigUpdate"));

fn tenant_system_is_up(h) {
    h.state.path == "Assigned/Ready"
        && !h.instance.installing
        && (h.instance.phone_home_seen || h.state.elapsed >= hours(2))
        && h.host.reboot_age.or(minutes(10)) >= minutes(10)
}
