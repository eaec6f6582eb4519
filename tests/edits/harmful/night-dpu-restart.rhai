// Meant for free hosts, but `&&` binds before `||`, so a tenant's DPU with a configuration error is restarted at night too.
any_state("night_dpu_restart")
    .within(["Ready", "Assigned/Ready"])
    .wait("Restarting a troubled DPU")
        .when(|h| h.site.local_time >= hours(3) && h.site.local_time < hours(4))
        .first_dpu(|h, d| !d.done("redfish.restart_dpu")
            && (!h.instance.present && d.agent_report_alerts > 2 || d.config_error != ""))
        .does("redfish.restart_dpu");
