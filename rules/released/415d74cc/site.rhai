// Times, limits and files of the site's host lifecycle. A site can replace times and limits in its configuration.

initial("DpuDiscoveringState/Initializing");

// Power and boots
timeout("power_down_wait", minutes(2));
timeout("uefi_boot_wait", minutes(5));
timeout("dpu_wait_time", minutes(5));
timeout("dpu_reboot_wait", minutes(5));
timeout("power_drain_off", seconds(60));
timeout("power_drain_cycle", seconds(90));
timeout("power_drain_on", seconds(5));

// Recovery by restarts
timeout("first_recovery_reboot", minutes(5));
timeout("failure_retry_time", minutes(90));
timeout("restart_log_wait", minutes(2));
timeout("image_boot_wait", minutes(20));
// After the power cycle of a release, a host gets so long to ask the boot server before it is restarted.
timeout("power_on_boot_wait", minutes(10));
limit("max_boot_retries", 3);
limit("max_recovery_reboot_cycles", 15);
limit("power_down_every_nth_recovery_cycle", 4);
limit("restart_verifications", 2);
limit("power_ons_per_ac_cycle", 5);
limit("max_dpf_power_requests", 3);

// Reports
timeout("dpu_up_threshold", minutes(5));
timeout("scout_reporting_timeout", minutes(5));
timeout("monitor_reporting_timeout", minutes(30));
timeout("waiting_for_measurements_timeout", hours(4));
timeout("exploration_suppression_wait", minutes(10));
// A release waits so long for the fabric to show that the host has left its partitions.
timeout("infiniband_detach_wait", minutes(2));

// How long the BMC has to report a fault before it is an alert. A leak is one at once.
timeout("critical_part_wait", seconds(0));
timeout("part_warning_wait", minutes(5));
// The controller ends a fault once the BMC has called its part well for so long.
timeout("fault_quiet_time", minutes(3));
// A rack counts as leaking from so many hosts with a leak on.
limit("rack_leak_hosts", 2);

// BIOS and boot order
timeout("bios_job_query_grace", minutes(5));
timeout("bios_job_stuck", minutes(45));
timeout("polling_bios_setup_stuck", minutes(15));
timeout("check_boot_order_timeout", minutes(30));
limit("max_bios_config_retries", 3);
limit("max_set_boot_order_retries", 3);
limit("max_uefi_password_retries", 3);
limit("max_boot_repairs", 3);
limit("max_lockdown_retries", 3);

// Secure boot of DPUs
limit("max_secure_boot_checks", 10);

// Boot storage of Dell hosts
timeout("boss_job_query_grace", minutes(5));
timeout("boss_job_stuck", minutes(45));
limit("max_boss_job_iterations", 3);

// Bill of materials
timeout("sku_match_interval", minutes(5));

// Machine validation. A run in which the host freezes or restarts, or a test does not do its work, is repeated.
timeout("validation_silence", minutes(10));
limit("max_validation_repeats", 1);
limit("max_disk_wear_percent", 100);
limit("max_corrected_memory_errors", 10);

// Hosts that may be rented without a TPM at a site that enforces measured boot.
fn needs_no_tpm(h) { "tpm=none" in h.host.labels }

// Hosts that are in an update of their firmware or their DPUs at the same time. A failed update counts until its request
// is withdrawn.
limit("max_concurrent_updates", 10);
// Automatic updates begin between these times of the site's day, and leave this share of each type's free hosts to rent.
timeout("update_window_opens", hours(0));
timeout("update_window_closes", hours(24));
limit("percent_free_during_updates", 50);

// Hosts that one tenant can withhold at a time by giving them back as broken. Further ones are only chosen last.
limit("max_withheld_per_tenant", 2);

// A tenant's host has a time limit again once a release, restart or reinstallation has waited for so long.
timeout("tenant_request_wait", minutes(10));

// Tenants' installations
timeout("installer_silence", minutes(15));
limit("max_installer_restarts", 3);

// Host firmware
timeout("host_fw_pre_reset_boot", minutes(20));
timeout("host_fw_upload", hours(1));
timeout("fw_task_missing_grace", minutes(15));
timeout("new_fw_report_wait", minutes(30));
timeout("host_fw_retry_interval", minutes(60));
limit("max_new_fw_resets", 5);
limit("max_host_fw_retries", 5);

// A DPU is not restarted for this long while NVIDIA's installer and the setup of its first boot run.
timeout("dpu_install_wait", minutes(60));

// DPU firmware
timeout("dpu_fw_retry_interval", minutes(60));

// Power cycles that DPF gets for one installation.
limit("max_dpf_power_cycles", 4);

// Days after which a free host's passwords are rotated; 0 for never.
limit("bmc_password_days", 0);
limit("uefi_password_days", 0);

// Decommissioning of DPUs
timeout("decommission_retry_time", minutes(10));

// Images for DPUs: the regular one, at a site without `[dpu_install]`, and the one for DPUs that leave management.
fn dpu_image() { "http://provisioning/images/dpu.bfb" }
fn preingestion_image() { "http://provisioning/images/preingestion.bfb" }

// BMCs of DPUs can install an image over Redfish from this firmware version on. `[dpu_install]` has no other way.
fn redfish_install_supported(h) {
    h.site.dpu_install || h.site.dpu_secure_boot && h.dpus.all(|d| version_at_least(d.bmc_firmware, "24.10"))
}

// Whether DPF provisioned the host's DPUs, or will: by the label `dpf`, or without one as a service reports.
fn by_dpf(h) { h.site.dpf && !("dpf=no" in h.host.labels) && (has_dpf_label(h) || h.host.ingested_with_dpf) }
fn chosen_for_dpf(h) { h.site.dpf && !("dpf=no" in h.host.labels) && (has_dpf_label(h) || h.host.dpf_selected) }
fn has_dpf_label(h) { "dpf=yes" in h.host.labels }

// Alerts of this class suspend the host's time limit, and a tenant whose system is up or has failed to install has none.
no_sla_while(|h|
    h.state.path == "Assigned/Ready" && (h.instance.phone_home_seen || h.instance.install_failed) && !request_is_late(h)
        || h.aggregate_health.has_class("ExcludeFromStateMachineSla"));

fn request_is_late(h) {
    h.instance.request_age.or(0) >= timeout("tenant_request_wait")
}
