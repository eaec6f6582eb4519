title: A rule can take a host out of the site with its last tenant's data
events:
  - tenants: {do: create_server, tenant: amber, name: web}
  - wait: 180
  - rule_edits: {do: label, key: eol, hosts: [1]}
  - rule_edits:
      do: add_line
      ran_before: true
      line: >-
        any_state("retire").within("WaitingForCleanup/Init").go("Decommissioning/SuppressingSiteExplorer")
        .when(|h| "eol=yes" in h.host.labels);
  - tenants: {do: give_back, tenant: amber, name: web}
  - rest
