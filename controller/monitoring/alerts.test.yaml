# promtool test rules alerts.test.yaml
rule_files: [alerts.yaml]
tests:
- name: a healthy site raises nothing
  interval: 1m
  input_series:
  - {series: 'site_controller_active{job="site-controller",instance="a"}', values: 1x90}
  - {series: 'site_controller_active{job="site-controller",instance="b"}', values: 0x90}
  - {series: site_controller_dpus_held, values: 0x90}
  - {series: site_controller_certificate_expires_in_seconds, values: 2000000x90}
  - {series: site_controller_database_writable, values: 1x90}
  - {series: site_controller_site_paused, values: 0x90}
  - {series: 'site_controller_task_overdue_seconds{task="hosts"}', values: 0x90}
  # Kea is restarted.
  - {series: 'site_controller_task_overdue_seconds{task="management_dhcp"}', values: 0x50 0+60x5 0x30}
  - {series: site_controller_memory_differences_total, values: 3x90}
  - {series: site_controller_dpus, values: 8x90}
  # A DPU reboots.
  - {series: site_controller_dpus_up, values: 8x70 7x10 8x10}
  - {series: site_controller_dpu_certificate_expires_in_seconds, values: 2000000x90}
  - {series: site_controller_hosts_withheld, values: 0x50 1x40}
  - {series: 'site_controller_work_orders_open{action="scout.clean"}', values: 5x90}
  - {series: site_controller_rules_stale, values: 0x90}
  promql_expr_test:
  - {expr: 'max_over_time(ALERTS{alertstate="firing"}[90m])', eval_time: 90m, exp_samples: []}
- name: interlocks page for a hold that lasts, and at once for stopped interruptions
  interval: 1m
  input_series:
  - {series: 'site_controller_active{job="site-controller",instance="a"}', values: 1x10}
  - {series: 'site_controller_hosts_held{interlock="tenant"}', values: 0 2x9}
  - {series: 'site_controller_hosts_held{interlock="database"}', values: 0x8 1 1}
  - {series: site_controller_interruptions_stopped, values: 0x9 1}
  promql_expr_test:
  - expr: count by (alertname, interlock) (ALERTS{alertstate="firing"})
    eval_time: 10m
    exp_samples:
    - {labels: '{alertname="HostsHeld",interlock="tenant"}', value: 1}
    - {labels: '{alertname="InterruptionsStopped"}', value: 1}
- name: a low disk pages, and a large database warns only without a retention
  interval: 1m
  input_series:
  - {series: 'site_controller_disk_low{instance="a"}', values: 1x5}
  - {series: 'site_controller_database_size_bytes{instance="a"}', values: 2000000000x5}
  - {series: 'site_controller_retention_set{instance="a"}', values: 1x5}
  - {series: 'site_controller_database_size_bytes{instance="b"}', values: 2000000000x5}
  - {series: 'site_controller_retention_set{instance="b"}', values: 0x5}
  promql_expr_test:
  - expr: count by (alertname, instance) (ALERTS{alertstate="firing",alertname=~"Database.*"})
    eval_time: 5m
    exp_samples:
    - {labels: '{alertname="DatabaseDiskLow",instance="a"}', value: 1}
    - {labels: '{alertname="DatabaseGrowsWithoutRetention",instance="b"}', value: 1}
- name: a site warns if its last backup is old, or if it has none
  interval: 1m
  input_series:
  - {series: 'site_controller_database_size_bytes{instance="fresh"}', values: 1000x70}
  - {series: 'site_controller_backup_age_seconds{instance="fresh"}', values: 3600x70}
  - {series: 'site_controller_database_size_bytes{instance="old"}', values: 1000x70}
  - {series: 'site_controller_backup_age_seconds{instance="old"}', values: 100000x70}
  - {series: 'site_controller_database_size_bytes{instance="none"}', values: 1000x70}
  promql_expr_test:
  - expr: count by (instance) (ALERTS{alertstate="firing",alertname="NoRecentBackup"})
    eval_time: 70m
    exp_samples:
    - {labels: '{instance="old"}', value: 1}
    - {labels: '{instance="none"}', value: 1}
- name: only a reservation that stays short is an alert
  interval: 1m
  input_series:
  - {series: 'site_controller_reservation_hosts_missing{reservation="short",tenant="a"}', values: 2x40}
  - {series: 'site_controller_reservation_hosts_missing{reservation="mended",tenant="a"}', values: 2x10 0x29}
  promql_expr_test:
  - expr: count by (reservation) (ALERTS{alertstate="firing",alertname="ReservationShort"})
    eval_time: 35m
    exp_samples:
    - {labels: '{reservation="short"}', value: 1}
- name: a host that stays in a circle pages
  interval: 1m
  input_series:
  - {series: 'site_controller_active{job="site-controller",instance="a"}', values: 1x10}
  - {series: site_controller_hosts_in_circles, values: 0 1x9}
  promql_expr_test:
  - expr: count by (alertname) (ALERTS{alertstate="firing"})
    eval_time: 10m
    exp_samples:
    - {labels: '{alertname="HostsInCircles"}', value: 1}
- name: a tenant's outage pages if it lasts, unless the host is silenced
  interval: 1m
  input_series:
  - {series: 'site_controller_rented_hosts_critical{instance="lasts"}', values: 0 3x9}
  - {series: 'site_controller_rented_hosts_critical_suppressed{instance="lasts"}', values: 0 1x9}
  - {series: 'site_controller_rented_hosts_critical{instance="passes"}', values: 0 1 1 0x7}
  - {series: 'site_controller_rented_hosts_critical_suppressed{instance="passes"}', values: 0x10}
  - {series: 'site_controller_rented_hosts_critical{instance="silenced"}', values: 1x10}
  - {series: 'site_controller_rented_hosts_critical_suppressed{instance="silenced"}', values: 1x10}
  promql_expr_test:
  - expr: max by (instance, severity) (max_over_time(ALERTS{alertname="RentedHostsCritical",alertstate="firing"}[10m]))
    eval_time: 10m
    exp_samples:
    - {labels: '{instance="lasts",severity="critical"}', value: 1}
- name: a finding of the claims outlasts the rollout of a wall
  interval: 1m
  input_series:
  - {series: 'site_controller_active{job="site-controller",instance="a"}', values: 1x40}
  - {series: site_controller_claim_findings, values: 0 1x39}
  promql_expr_test:
  - expr: count by (alertname) (ALERTS{alertstate="firing"})
    eval_time: 40m
    exp_samples:
    - {labels: '{alertname="ClaimFindings"}', value: 1}
- name: hosts with SuppressExternalAlerting page nobody
  interval: 1m
  input_series:
  - {series: 'site_controller_active{job="site-controller",instance="a"}', values: 1x90}
  - {series: site_controller_dpus, values: 8x90}
  - {series: site_controller_dpus_up, values: 6x90}
  - {series: site_controller_dpus_down_suppressed, values: 2x90}
  - {series: 'site_controller_hosts_above_sla{state="HostInit"}', values: 2x90}
  - {series: 'site_controller_hosts_above_sla_suppressed{state="HostInit"}', values: 2x90}
  - {series: site_controller_hosts_withheld, values: 1x90}
  - {series: site_controller_hosts_withheld_suppressed, values: 1x90}
  promql_expr_test:
  - {expr: 'max_over_time(ALERTS{alertstate="firing"}[90m])', eval_time: 90m, exp_samples: []}
- name: each trouble raises its alert
  interval: 1m
  input_series:
  # Only a standby is left.
  - {series: 'site_controller_active{job="site-controller",instance="b"}', values: 0x90}
  - {series: site_controller_dpus_held, values: 1x90}
  - {series: site_controller_certificate_expires_in_seconds, values: 86400x90}
  - {series: site_controller_database_writable, values: 0x90}
  - {series: site_controller_site_paused, values: 1x90}
  - {series: 'site_controller_task_overdue_seconds{task="hosts"}', values: 0+60x90}
  - {series: 'site_controller_task_overdue_seconds{task="discovery"}', values: 0+60x90}
  - {series: site_controller_memory_differences_total, values: 0x60 1x30}
  - {series: site_controller_dpus, values: 8x90}
  - {series: site_controller_dpus_up, values: 6x90}
  - {series: site_controller_dpu_certificate_expires_in_seconds, values: 86400x90}
  - {series: 'site_controller_hosts_above_sla{state="HostInit"}', values: 2x90}
  - {series: site_controller_hosts_withheld, values: 1x90}
  - {series: 'site_controller_work_orders_open{action="dpf.register"}', values: 1x90}
  - {series: site_controller_rules_stale, values: 1x90}
  promql_expr_test:
  - expr: count by (alertname) (ALERTS{alertstate="firing"})
    eval_time: 80m
    exp_samples:
    - {labels: '{alertname="SiteControllerDown"}', value: 1}
    - {labels: '{alertname="SiteControllerDatabaseNotWritable"}', value: 1}
    - {labels: '{alertname="SitePaused"}', value: 1}
    - {labels: '{alertname="SiteControllerTaskHangs"}', value: 2}
    - {labels: '{alertname="SiteControllerMemoryDiffered"}', value: 1}
    - {labels: '{alertname="DpusSilent"}', value: 1}
    - {labels: '{alertname="DpusAhead"}', value: 1}
    - {labels: '{alertname="SiteControllerCertificateExpires"}', value: 1}
    - {labels: '{alertname="DpuCertificateExpires"}', value: 1}
    - {labels: '{alertname="HostsAboveTimeLimit"}', value: 1}
    - {labels: '{alertname="HostsWithheld"}', value: 1}
    - {labels: '{alertname="WorkNotDone"}', value: 1}
    - {labels: '{alertname="RulesStale"}', value: 1}
  - expr: count by (task, severity) (ALERTS{alertname="SiteControllerTaskHangs"})
    eval_time: 16m
    exp_samples:
    - {labels: '{task="hosts",severity="critical"}', value: 1}
    - {labels: '{task="discovery",severity="warning"}', value: 1}
  alert_rule_test:
  - alertname: DpusSilent
    eval_time: 20m
    exp_alerts:
    - exp_labels: {severity: warning}
      exp_annotations:
        runbook_url: file:///usr/share/doc/site-controller/docs/alerts.md#dpussilent
        summary: 2 DPUs do not report
        description: "`sitectl dpu list` shows the time of each last report."
