title: A host that is returned to its tenant from decommissioning is watched no more, and no alert says so
shows:
  - {check: watched, says: ["after edited rules have moved it", "from Assigned/Ready to Decommissioning"]}
events:
  - tenants: {do: create_server, tenant: amber, name: web}
  - wait: 180
  - rule_edits:
      do: add_line
      line: >-
        any_state("retire").within("Assigned/Ready").go("Decommissioning/SuppressingSiteExplorer")
        .when(|h| "eol=yes" in h.host.labels);
  - rule_edits: {do: label, key: eol, hosts: [1]}
  - wait: 120
  - rule_edits: {do: take_back}
  - wait: 90
  - jump: 3600
  - wait: 510
