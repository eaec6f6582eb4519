// Actions of the controller. Actions on DPUs apply to those that the arm selects.

// Power
action("redfish.force_restart");
action("redfish.power_off");
action("redfish.power_on");
action("redfish.ac_power_cycle");
action("redfish.power_drain_step");
action("redfish.power_off_bmc_reset_power_on");
action("redfish.restart_dpu");
action("redfish.restart_all_dpus");

// BMC
action("redfish.bmc_reset");
action("redfish.bmc_factory_reset");
action("redfish.host_bmc_factory_reset");
action("redfish.restore_bmc_credentials");
action("redfish.enable_ipmi_over_lan");
action("redfish.enable_console");
action("redfish.compare_accounts");
action("redfish.enable_lockdown");
action("redfish.disable_lockdown");

// BIOS and boot
action("redfish.machine_setup");
action("redfish.set_boot_order");
action("redfish.set_uefi_password");
// The same, but a host that takes none, or whose site has none, is recorded as without one.
action("redfish.offer_uefi_password");
action("redfish.confirm_uefi_password");
action("redfish.clear_uefi_password");
action("redfish.confirm_no_uefi_password");
action("redfish.reset_uefi_settings");
action("redfish.boss_secure_erase");
action("redfish.boss_create_volume");

// DPUs
action("redfish.enable_rshim");
action("redfish.upload_platform_certificate");
action("redfish.add_platform_key");
action("redfish.enable_secure_boot");
action("redfish.disable_secure_boot");
action("redfish.boot_once_uefi_http");
action("redfish.machine_setup_dpu");
action("redfish.install_dpu_os", #{ image: "text" });
action("redfish.install_dpu_bundle");
action("redfish.install_preingestion_dpu_os", #{ image: "text" });
action("redfish.update_dpu_firmware");
action("redfish.activate_dpu_firmware");
action("dpf.register");
action("dpf.reprovision");
action("dpf.delete");
action("dpf.acknowledge_reboot");
action("dpf.release_hold");

// Other NICs and fabrics
action("nics.enable_astra");
action("nics.use_tenant");
action("nics.lock");
action("nics.unlock");
action("segments.prepare");
action("segments.remove");
action("infiniband.attach");
action("infiniband.detach");
action("nvlink.attach");
action("nvlink.detach");

// Host firmware
action("redfish.reset_for_component", #{ component: ["bmc", "host"] });
action("redfish.start_firmware_upload");
action("script.start");
action("scout.start_upgrade");

// Networks and instances
action("network.use_tenant");
action("network.use_admin");
action("network.promote_update");
action("network.release_old_resources");
action("instance.release_and_force_restart");
action("instance.clear_custom_ipxe");
action("instance.clear_reboot_request");

// Health reports
action("health.write_heartbeat_timeout", alert_types());
action("health.scout_heartbeat_report", alert_types());
action("health.host_update_in_progress", alert_types());
action("health.sku_report", alert_types());
action("health.put_report", alert_types());
action("health.remove_report", #{ source: "source" });
action("health.clear_sku_report", #{ source: "source" });

// Attestation, inventory, credentials
action("attestation.start_spdm");
action("attestation.measure");
action("attestation.forget");
action("sku.find_match");
action("sku.generate");
action("credentials.rotate_bmc");
action("credentials.rotate_host_uefi");
action("credentials.confirm_host_uefi");
action("credentials.rotate_dpu_uefi");
action("credentials.confirm_dpu_uefi");
// For the discovery image, or a service.
action("credentials.rotate_nic_lockdown");
action("secrets.delete_device_credentials");

// Taking hosts out of management
action("suppress.site_explorer");
action("suppress.lift_site_explorer");
action("suppress.oob_dhcp");
action("suppress.bmc_dhcp");

// Records
action("db.assign_sku");
action("db.record_bios_password_set");
action("db.forget_bios_password");
action("db.start_dpu_reprovision");
action("db.clear_dpu_reprovision_request");
action("db.request_update", #{ kind: ["host_reprovision", "dpu_reprovision"] });
action("db.clear_host_reprovision_request");
action("db.clear_decommission_request");
action("db.clear_request", #{
    kind: [
        "bom_validation", "boot_configuration", "machine_validation", "maintenance", "manual_upgrade_done", "reset", "retry"
    ]
});
action("db.delete_host");

fn alert_types() {
    #{ source: "source", probe: "probe", target: "text", message: "text", classifications: "classifications" }
}
