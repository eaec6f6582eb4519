// The lock of SuperNICs, which the discovery image sets and reads back. Its orders are `nics.lock`, `nics.unlock` and
// `credentials.rotate_nic_lockdown`.

state("LockingSuperNics")
    .sla(minutes(30))
    .go("Ready").when(|h| !supernics_are_open(h) || h.instance.deletion_requested || h.requests.maintenance)
    .steps("recovery_reboots").unless(|h| image_runs(h))
    .wait("Locking the SuperNICs").when(|h| !h.done("nics.lock"))
        .does("nics.lock")
    .wait("Only the discovery image can show that the SuperNICs are locked");

// This also shows that the tenant has not replaced a key.
state("WaitingForCleanup/UnlockSuperNics")
    .sla(minutes(30))
    .go("WaitingForCleanup/Init").when(|h| !h.host.supernics_keyed)
    .steps("unlock_supernics");

steps("unlock_supernics")
    .steps("recovery_reboots").unless(|h| image_runs(h))
    .wait("Unlocking the SuperNICs").when(|h| !h.done("nics.unlock"))
        .does("nics.unlock")
    .wait("Only the discovery image can show that the SuperNICs are open");

fn supernics_are_open(h) {
    h.site.supernic_lock && !h.host.supernics_locked
}
