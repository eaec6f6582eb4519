# Alerts for Prometheus, to be loaded with `rule_files`. The job that scrapes `metrics_listen` is called site-controller.
groups:
- name: site-controller
  rules:
  - alert: SiteControllerDown
    expr: absent(site_controller_active{job="site-controller"} == 1)
    for: 2m
    labels: {severity: critical}
    annotations:
      runbook_url: file:///usr/share/doc/site-controller/docs/alerts.md#sitecontrollerdown
      summary: No site controller is active
      description: DPUs keep their configuration, but nothing changes any more. See the controller's log.
  - alert: SiteControllerDatabaseNotWritable
    expr: site_controller_database_writable == 0
    for: 1m
    labels: {severity: critical}
    annotations:
      runbook_url: file:///usr/share/doc/site-controller/docs/alerts.md#sitecontrollerdatabasenotwritable
      summary: The controller cannot write its database
      description: Nothing changes until the cause, e.g. a full disk, is gone. See the controller's log.
  - alert: BootFilesMissing
    expr: site_controller_boot_files_missing > 0
    for: 5m
    labels: {severity: critical}
    annotations:
      runbook_url: file:///usr/share/doc/site-controller/docs/alerts.md#bootfilesmissing
      summary: Files are missing that machines boot or are installed from
      description: Hosts cannot be wiped or installed, or DPUs cannot be installed. `check-config` names the files.
  - alert: DatabaseDiskLow
    expr: site_controller_disk_low == 1
    for: 1m
    labels: {severity: critical}
    annotations:
      runbook_url: file:///usr/share/doc/site-controller/docs/alerts.md#databasedisklow
      summary: The database's disk is nearly full
      description: Tenants' changes are refused until there is room again.
  - alert: DatabaseGrowsWithoutRetention
    expr: site_controller_database_size_bytes > 2^30 and site_controller_retention_set == 0
    labels: {severity: warning}
    annotations:
      runbook_url: file:///usr/share/doc/site-controller/docs/alerts.md#databasegrowswithoutretention
      summary: The database has more than 1 GiB, and keeps all records
      description: Choose how long records are kept, with `sitectl retention update`.
  - alert: NoRecentBackup
    expr: site_controller_database_size_bytes unless site_controller_backup_age_seconds < 26 * 3600
    for: 1h
    labels: {severity: warning}
    annotations:
      runbook_url: file:///usr/share/doc/site-controller/docs/alerts.md#norecentbackup
      summary: The site has had no backup for more than a day
      description: A lost database could not be restored as it is today. See `sitectl driver list`.
  - alert: SitePaused
    expr: site_controller_site_paused == 1
    for: 10m
    labels: {severity: critical}
    annotations:
      runbook_url: file:///usr/share/doc/site-controller/docs/alerts.md#sitepaused
      summary: The site is paused, because its database was restored
      description: "`sitectl resume --dry-run` shows the DPUs that have not confirmed the restored state."
  - alert: SiteControllerTaskHangs
    expr: site_controller_task_overdue_seconds > 900
    labels:
      severity: '{{ if match "^(hosts|database|memory|logins)$" $labels.task }}critical{{ else }}warning{{ end }}'
    annotations:
      runbook_url: file:///usr/share/doc/site-controller/docs/alerts.md#sitecontrollertaskhangs
      summary: The controller's driver {{ $labels.task }} has failed or hung for {{ $value | humanizeDuration }}
      description: "`sitectl driver list` shows its last run and its error."
  - alert: SiteControllerMemoryDiffered
    expr: increase(site_controller_memory_differences_total[1h]) > 0
    labels: {severity: warning}
    annotations:
      runbook_url: file:///usr/share/doc/site-controller/docs/alerts.md#sitecontrollermemorydiffered
      summary: Hosts in the controller's memory differed from its database
      description: The log names them. Others can still differ, so find out who else writes the database, and restart.
  - alert: DpusSilent
    # Here and below, hosts that have an alert with SuppressExternalAlerting do not count.
    expr: >-
      (site_controller_dpus - site_controller_dpus_up - site_controller_dpus_down_suppressed
      or site_controller_dpus - site_controller_dpus_up) > 0
    for: 15m
    labels: {severity: warning}
    annotations:
      runbook_url: file:///usr/share/doc/site-controller/docs/alerts.md#dpussilent
      summary: "{{ $value }} DPUs do not report"
      description: "`sitectl dpu list` shows the time of each last report."
  - alert: DpusAhead
    expr: site_controller_dpus_held > 0
    for: 5m
    labels: {severity: critical}
    annotations:
      runbook_url: file:///usr/share/doc/site-controller/docs/alerts.md#dpusahead
      summary: "{{ $value }} DPUs run a version that the site never assigned"
      description: The database may be older than the site. `sitectl dpu list` shows the DPUs as NeverGivenVersion.
  - alert: HostsHeld
    expr: site_controller_hosts_held > 0
    for: 2m
    labels: {severity: critical}
    annotations:
      runbook_url: file:///usr/share/doc/site-controller/docs/alerts.md#hostsheld
      summary: The interlock {{ $labels.interlock }} holds {{ $value }} hosts
      description: "`sitectl interlock list` lists them, and `sitectl host explain HOST` says how one goes on."
  - alert: InterruptionsStopped
    expr: site_controller_interruptions_stopped == 1
    labels: {severity: critical}
    annotations:
      runbook_url: file:///usr/share/doc/site-controller/docs/alerts.md#interruptionsstopped
      summary: The rules have interrupted too many tenants without a request, and are stopped
      description: Correct the rules, then run `sitectl interlock resume`.
  - alert: SiteControllerCertificateExpires
    expr: site_controller_certificate_expires_in_seconds < 21 * 86400
    for: 1h
    labels: {severity: warning}
    annotations:
      runbook_url: file:///usr/share/doc/site-controller/docs/alerts.md#sitecontrollercertificateexpires
      summary: The controller's certificate or a CA expires soon, or has expired
      description: No DPU connects after that. `site-controller check-config` names it; see `sitectl pki renew`.
  - alert: DpuCertificateExpires
    expr: site_controller_dpu_certificate_expires_in_seconds < 3 * 86400
    for: 1h
    labels: {severity: warning}
    annotations:
      runbook_url: file:///usr/share/doc/site-controller/docs/alerts.md#dpucertificateexpires
      summary: The certificate of a DPU expires soon, or has expired
      description: Agents renew their certificates every few days. Look at the agent's log, and at `[issuer]`.
  - alert: HostsAboveTimeLimit
    expr: >-
      sum by (state) (site_controller_hosts_above_sla - site_controller_hosts_above_sla_suppressed
      or site_controller_hosts_above_sla) > 0
    for: 5m
    labels: {severity: warning}
    annotations:
      runbook_url: file:///usr/share/doc/site-controller/docs/alerts.md#hostsabovetimelimit
      summary: "{{ $value }} hosts are over the time limit of {{ $labels.state }}"
      description: "`sitectl host list --above-limit` lists them, and `sitectl host explain HOST` says why."
  - alert: ClaimFindings
    expr: site_controller_claim_findings > 0
    for: 30m
    labels: {severity: warning}
    annotations:
      runbook_url: file:///usr/share/doc/site-controller/docs/alerts.md#claimfindings
      summary: "{{ $value }} addresses or numbers have two owners, or are the site's and open to tenants"
      description: "`sitectl claim check` names each with its remedy."
  - alert: HostsInCircles
    expr: site_controller_hosts_in_circles > 0
    for: 5m
    labels: {severity: warning}
    annotations:
      runbook_url: file:///usr/share/doc/site-controller/docs/alerts.md#hostsincircles
      summary: "{{ $value }} hosts go round in a circle of states"
      description: "`sitectl host list --alert StateCircle` lists them, and `sitectl host explain HOST` names the rules."
  - alert: HostsWithheld
    expr: (site_controller_hosts_withheld - site_controller_hosts_withheld_suppressed or site_controller_hosts_withheld) > 0
    for: 1h
    labels: {severity: warning}
    annotations:
      runbook_url: file:///usr/share/doc/site-controller/docs/alerts.md#hostswithheld
      summary: "{{ $value }} free hosts cannot be allocated"
      description: "`sitectl host list --trouble unallocatable --group-by reason` shows the reasons."
  - alert: ReservationShort
    expr: site_controller_reservation_hosts_missing > 0
    for: 30m
    labels: {severity: warning}
    annotations:
      runbook_url: file:///usr/share/doc/site-controller/docs/alerts.md#reservationshort
      summary: "The reservation {{ $labels.reservation }} of {{ $labels.tenant }} lacks {{ $value }} hosts"
      description: "`sitectl capacity` shows where hosts are out of service."
  - alert: RentedHostsCritical
    expr: site_controller_rented_hosts_critical - site_controller_rented_hosts_critical_suppressed > 0
    for: 2m
    labels: {severity: critical}
    annotations:
      runbook_url: file:///usr/share/doc/site-controller/docs/alerts.md#rentedhostscritical
      summary: "{{ $value }} rented hosts have a critical alert, so their tenants may be cut off"
      description: "`sitectl host list --state Assigned --trouble alerting` lists them, each with its gravest alert."
  - alert: HostsLeak
    expr: site_controller_hosts_with_hardware_fault{class="leak"} > 0
    labels: {severity: critical}
    annotations:
      runbook_url: file:///usr/share/doc/site-controller/docs/alerts.md#hostsleak
      summary: "{{ $value }} hosts have a coolant leak"
      description: "`sitectl host list --alert Leak --columns name,rack,tenant,alerts` lists them. One with only RackLeak is dry."
  - alert: HostsWithCriticalParts
    expr: site_controller_hosts_with_hardware_fault{class="critical"} > 0
    for: 10m
    labels: {severity: warning}
    annotations:
      runbook_url: file:///usr/share/doc/site-controller/docs/alerts.md#hostswithcriticalparts
      summary: "{{ $value }} hosts have a part that their BMC calls critical"
      description: "`sitectl host list --alert CriticalPart` lists them."
  - alert: SensorsNotRead
    expr: site_controller_sensors_unread_hosts > 0 or site_controller_sensors_delay_seconds > 300
    for: 30m
    labels: {severity: warning}
    annotations:
      runbook_url: file:///usr/share/doc/site-controller/docs/alerts.md#sensorsnotread
      summary: "A leak would not be noticed on some hosts"
      description: "`sitectl host list --alert SensorsUnread` lists BMCs that do not answer."
  - alert: FirmwareUpdatesStopped
    expr: site_controller_firmware_updates_stopped > 0
    for: 15m
    labels: {severity: warning}
    annotations:
      runbook_url: file:///usr/share/doc/site-controller/docs/alerts.md#firmwareupdatesstopped
      summary: "A failure has stopped {{ $value }} automatic firmware updates"
      description: "`sitectl firmware list` names the versions and the hosts that have failed."
  - alert: InfinibandFault
    expr: site_controller_infiniband_fault > 0
    for: 5m
    labels: {severity: warning}
    annotations:
      runbook_url: file:///usr/share/doc/site-controller/docs/alerts.md#infinibandfault
      summary: "The InfiniBand fabric cannot be read or changed"
      description: "`sitectl ib status` says why."
  - alert: InfinibandOpen
    expr: site_controller_infiniband_open > 0
    for: 1m
    labels: {severity: critical}
    annotations:
      runbook_url: file:///usr/share/doc/site-controller/docs/alerts.md#infinibandopen
      summary: "The InfiniBand fabric does not keep tenants apart"
      description: "`sitectl ib status` says why."
  - alert: WorkNotDone
    # In a large site some host is always being cleaned; the time limits of states watch over that.
    expr: site_controller_work_orders_open{action!~"scout.(discover|clean|validate|measure|retry)"} > 0
    for: 1h
    labels: {severity: warning}
    annotations:
      runbook_url: file:///usr/share/doc/site-controller/docs/alerts.md#worknotdone
      summary: "Hosts wait for {{ $value }} orders of {{ $labels.action }}"
      description: "`sitectl work list` shows whether a service has taken them."
  - alert: ManagementDhcpDown
    expr: site_controller_management_dhcp_up == 0
    for: 5m
    labels: {severity: warning}
    annotations:
      runbook_url: file:///usr/share/doc/site-controller/docs/alerts.md#managementdhcpdown
      summary: DHCP for BMCs and DPUs has a fault
      description: "`sitectl lease list` shows the cause."
  - alert: ManagementAddressConflict
    expr: site_controller_management_dhcp_conflicts > 0
    for: 15m
    labels: {severity: warning}
    annotations:
      runbook_url: file:///usr/share/doc/site-controller/docs/alerts.md#managementaddressconflict
      summary: "{{ $value }} management addresses are claimed by two devices"
      description: "`sitectl lease list` names them."
  - alert: RulesStale
    expr: site_controller_rules_stale == 1
    for: 5m
    labels: {severity: warning}
    annotations:
      runbook_url: file:///usr/share/doc/site-controller/docs/alerts.md#rulesstale
      summary: New rules were refused, and the former ones are still active
      description: "`sitectl rules list` shows the reason."
