title: A rule can take a host out of the site with its last tenant's data
shows:
  - {check: wipe, says: ["is decommissioned with data of", "after edited rules have moved it", "to Decommissioning"]}
events:
  - tenants: {do: create_server, tenant: amber, name: web}
  - wait: 180
  - rule_edits: {do: label, key: eol, hosts: [1]}
  - rule_edits:
      do: add_line
      line: >-
        any_state("retire").within("WaitingForCleanup/Init").go("Decommissioning/SuppressingSiteExplorer")
        .when(|h| "eol=yes" in h.host.labels);
  - tenants: {do: give_back, tenant: amber, name: web}
  - rest
