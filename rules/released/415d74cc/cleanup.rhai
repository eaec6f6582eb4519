// Cleanup after a tenant, and of a new host. Boot storage of Dell hosts is erased before the discovery image cleans the
// rest, and created again afterwards.

state("WaitingForCleanup/Init")
    .sla(minutes(30))
    // A host can come here on its way to a tenant, whose release must not wait for a step of the site.
    .go("Assigned/SwitchToAdminNetwork").when(|h| h.instance.deletion_requested && h.host.use_admin_network)
    .go("WaitingForCleanup/UnlockSuperNics").when(|h| h.host.supernics_keyed)
    .site_steps("before_wipe")
    .go("WaitingForCleanup/SecureEraseBoss/UnlockHost").when(|h| has_boss(h))
    .go("WaitingForCleanup/HostCleanup");

state("WaitingForCleanup/SecureEraseBoss/UnlockHost")
    .sla(minutes(30))
    .go("WaitingForCleanup/SecureEraseBoss/SecureEraseBoss").when(|h| is_unlocked(h))
    // All of a Dell's lock is in its BMC, where it opens and closes without a restart.
    .go("WaitingForCleanup/SecureEraseBoss/SecureEraseBoss").when(|h| uses_boot_service(h))
        .does("redfish.disable_lockdown")
    .go("WaitingForCleanup/SecureEraseBoss/SecureEraseBoss")
        .does("redfish.disable_lockdown")
        .does("redfish.force_restart");

state("WaitingForCleanup/SecureEraseBoss/SecureEraseBoss")
    .sla(minutes(30))
    .go("WaitingForCleanup/SecureEraseBoss/WaitForJobCompletion").does("redfish.boss_secure_erase");

state("WaitingForCleanup/SecureEraseBoss/WaitForJobCompletion")
    .sla(minutes(30))
    .go("WaitingForCleanup/SecureEraseBoss/HandleJobFailure").when(|h| boss_job_failed(h))
    // Restart for a setting: the running kernel still has the volume that is gone.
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
    .go("WaitingForCleanup/ClearTpm")
        .when(|h| h.host.cleaned_since_state_change && h.attestation.clear_refused && h.counter("tpm_clears") == 0)
        .count("tpm_clears")
    .go("Failed").when(|h| h.host.cleaned_since_state_change && h.host.cleanup_failed)
        .cause("NVMECleanFailed")
    .go("WaitingForCleanup/CreateBossVolume/CreateBossVolume")
        .when(|h| h.host.cleaned_since_state_change && has_boss(h))
    .go("HostInit/WaitingForDiscovery").when(|h| h.host.cleaned_since_state_change && is_first_wipe(h))
    .go("BomValidating/UpdatingInventory").when(|h| h.host.cleaned_since_state_change && image_runs(h))
    .go("BomValidating/UpdatingInventory").when(|h| h.host.cleaned_since_state_change)
        .does("redfish.force_restart")
    .go("WaitingForCleanup/HostCleanup").when(|h| boot_is_distrusted(h) && h.requests.retry)
        .does("redfish.force_restart")
        .does("db.clear_request", #{ kind: "retry" })
    .steps("distrusted_boot")
    // Large disks take many hours, for which the image has its order.
    .steps("recovery_reboots").unless(|h| image_is_cleaning(h))
    .wait("Waiting for the discovery image to clean the host");

state("WaitingForCleanup/ClearTpm")
    .sla(minutes(30))
    .steps("clear_tpm")
    // Restart for a setting: parts of the lock take effect only then.
    .go("WaitingForCleanup/HostCleanup").does("redfish.force_restart");

state("WaitingForCleanup/CreateBossVolume/CreateBossVolume")
    .sla(minutes(30))
    .go("WaitingForCleanup/CreateBossVolume/WaitForJobScheduled").does("redfish.boss_create_volume");

state("WaitingForCleanup/CreateBossVolume/WaitForJobScheduled")
    .sla(minutes(30))
    .go("WaitingForCleanup/CreateBossVolume/RebootHost")
        .when(|h| h.bmc.boss_job_state in ["scheduled", "running", "completed"] || boss_job_failed(h))
    .wait("Waiting for the boot volume's job to be scheduled");

// Restart for a setting: the job runs in the host's firmware.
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
    .go("HostInit/WaitingForDiscovery").when(|h| is_first_wipe(h))
    // The boot that has made the volume goes on into the discovery image.
    .go("BomValidating/UpdatingInventory").when(|h| uses_boot_service(h) && h.host.never_locked)
    .go("BomValidating/UpdatingInventory").when(|h| uses_boot_service(h))
        .does("redfish.enable_lockdown")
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
