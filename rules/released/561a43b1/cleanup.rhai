// Cleanup after a tenant, and of a new host. Boot storage of Dell hosts is erased before the discovery image cleans the
// rest, and created again afterwards.

state("WaitingForCleanup/Init")
    .sla(minutes(30))
    .go("WaitingForCleanup/SecureEraseBoss/UnlockHost").when(|h| has_boss(h))
    .go("WaitingForCleanup/HostCleanup");

state("WaitingForCleanup/SecureEraseBoss/UnlockHost")
    .sla(minutes(30))
    .go("WaitingForCleanup/SecureEraseBoss/SecureEraseBoss").when(|h| is_unlocked(h))
    .go("WaitingForCleanup/SecureEraseBoss/SecureEraseBoss")
        .does("redfish.disable_lockdown")
        .does("redfish.force_restart");

state("WaitingForCleanup/SecureEraseBoss/SecureEraseBoss")
    .sla(minutes(30))
    .go("WaitingForCleanup/SecureEraseBoss/WaitForJobCompletion").does("redfish.boss_secure_erase");

state("WaitingForCleanup/SecureEraseBoss/WaitForJobCompletion")
    .sla(minutes(30))
    .go("WaitingForCleanup/SecureEraseBoss/HandleJobFailure").when(|h| boss_job_failed(h))
    .go("WaitingForCleanup/HostCleanup").when(|h| h.bmc.boss_job_state == "completed")
        .does("redfish.force_restart")
    .fail("The BMC does not answer about the boot storage job").when(|h| boss_job_unknown(h))
    .wait("Waiting for the boot storage to be erased");

state("WaitingForCleanup/SecureEraseBoss/HandleJobFailure")
    .sla(minutes(30))
    .go("WaitingForCleanup/SecureEraseBoss/SecureEraseBoss").when(|h| bmc_recovered(h))
        .count("boss_recoveries")
    .steps("bmc_recovery");

state("WaitingForCleanup/HostCleanup")
    .sla(minutes(30))
    .go("Failed").when(|h| h.host.cleaned_since_state_change && h.host.cleanup_failed)
        .cause("NVMECleanFailed")
    .go("WaitingForCleanup/CreateBossVolume/CreateBossVolume")
        .when(|h| h.host.cleaned_since_state_change && has_boss(h))
    .go("BomValidating/UpdatingInventory").when(|h| h.host.cleaned_since_state_change && is_first_wipe(h))
    .go("BomValidating/UpdatingInventory").when(|h| h.host.cleaned_since_state_change)
        .does("redfish.force_restart")
    // Large disks take many hours, for which the image has its order.
    .steps("recovery_reboots").unless(|h| image_is_cleaning(h))
    .wait("Waiting for the discovery image to clean the host");

state("WaitingForCleanup/CreateBossVolume/CreateBossVolume")
    .sla(minutes(30))
    .go("WaitingForCleanup/CreateBossVolume/WaitForJobScheduled").does("redfish.boss_create_volume");

state("WaitingForCleanup/CreateBossVolume/WaitForJobScheduled")
    .sla(minutes(30))
    .go("WaitingForCleanup/CreateBossVolume/RebootHost")
        .when(|h| h.bmc.boss_job_state in ["scheduled", "running", "completed"] || boss_job_failed(h))
    .wait("Waiting for the boot volume's job to be scheduled");

state("WaitingForCleanup/CreateBossVolume/RebootHost")
    .sla(minutes(30))
    .go("WaitingForCleanup/CreateBossVolume/WaitForJobCompletion").does("redfish.force_restart");

state("WaitingForCleanup/CreateBossVolume/WaitForJobCompletion")
    .sla(minutes(30))
    .go("WaitingForCleanup/CreateBossVolume/HandleJobFailure").when(|h| boss_job_failed(h))
    .go("WaitingForCleanup/CreateBossVolume/LockHost").when(|h| h.bmc.boss_job_state == "completed")
    .fail("The BMC does not answer about the boot storage job").when(|h| boss_job_unknown(h))
    .wait("Waiting for the boot volume to be made");

state("WaitingForCleanup/CreateBossVolume/HandleJobFailure")
    .sla(minutes(30))
    .go("WaitingForCleanup/CreateBossVolume/CreateBossVolume").when(|h| bmc_recovered(h))
        .count("boss_recoveries")
    .steps("bmc_recovery");

state("WaitingForCleanup/CreateBossVolume/LockHost")
    .sla(minutes(30))
    .go("BomValidating/UpdatingInventory").when(|h| is_first_wipe(h))
    .go("BomValidating/UpdatingInventory").when(|h| h.host.never_locked)
        .does("redfish.force_restart")
    .go("BomValidating/UpdatingInventory")
        .does("redfish.enable_lockdown")
        .does("redfish.force_restart");

state("WaitingForCleanup/DisableBIOSBMCLockdown")
    .deprecated()
    .sla(minutes(30))
    .fail("No host should be in this state, an operator is needed");

// The host is not locked yet, and its initialization continues without a restart.
fn is_first_wipe(h) {
    h.note("cleaning_for") == "ingestion"
}

fn boss_job_failed(h) {
    h.bmc.boss_job_state == "failed"
        || h.bmc.boss_job_state != "completed" && h.state.elapsed >= timeout("boss_job_stuck")
}

fn boss_job_unknown(h) {
    h.bmc.boss_job_state == "query_error" && h.state.elapsed >= timeout("boss_job_query_grace")
}

fn boss_exhausted(h) {
    h.counter("boss_recoveries") >= limit("max_boss_job_iterations")
}

fn has_boss(h) {
    !h.site.without_boss && h.bmc.vendor == "dell" && h.bmc.boss_controller != ""
}
