// Automatic updates: a free host whose firmware is behind the catalogue requests its own update.

pins_firmware(|h| firmware_is_pinned(h));

// A request that still waits for its slot is taken back when the window closes or a failure stops its version.
steps("automatic_updates")
    .wait("The automatic update of the host is put off")
        .when(|h| h.updates.host_requested && !(h.updates.host_may_begin && in_update_window(h)))
        .does("db.clear_host_reprovision_request")
    .wait("The automatic update of the DPUs is put off")
        .when(|h| h.updates.dpus_requested && !(h.updates.dpus_may_begin && in_update_window(h)))
        .does("db.clear_dpu_reprovision_request")
    .wait("The host's firmware is outdated: its update is requested")
        .when(|h| h.updates.host_may_begin && !update_requested(h) && in_update_window(h))
        .does("db.request_update", #{ kind: "host_reprovision" })
    .wait("The DPUs are outdated: their update is requested")
        .when(|h| h.updates.dpus_may_begin && !update_requested(h) && in_update_window(h))
        .does("db.request_update", #{ kind: "dpu_reprovision" })
    // Restart for trust: only a boot shows that the host still starts with its new firmware.
    .wait("Restarting the host to prove its new firmware").when(|h| proof_needs_restart(h) && may_restart_for_proof(h))
        .does("redfish.force_restart");

fn proof_needs_restart(h) {
    h.updates.restart_due || h.updates.awaits_boot && h.state.elapsed >= timeout("image_boot_wait")
}

fn may_restart_for_proof(h) {
    may_restart_for_boot(h) && !update_requested(h)
}

// The hosts that get no automatic update, and whose tenants are offered none. An operator can still request one.
fn firmware_is_pinned(h) {
    false
}

// A window may span midnight.
fn in_update_window(h) {
    if timeout("update_window_opens") <= timeout("update_window_closes") {
        h.site.local_time >= timeout("update_window_opens") && h.site.local_time < timeout("update_window_closes")
    } else {
        h.site.local_time >= timeout("update_window_opens") || h.site.local_time < timeout("update_window_closes")
    }
}

fn firmware_is_outdated(h) {
    !h.updates.host_outdated.is_empty() || !h.updates.dpus_outdated.is_empty()
}
