title: A rule can delete a host that has its last tenant's data, although nobody has forced that
events:
  - tenants: {do: create_server, tenant: amber, name: web}
  - wait: 180
  - rule_edits: {do: label, key: eol, hosts: [1]}
  - rule_edits:
      do: add_line
      ran_before: true
      line: any_state("retire").within("WaitingForCleanup/Init").go("ForceDeletion").when(|h| "eol=yes" in h.host.labels);
  - tenants: {do: give_back, tenant: amber, name: web}
  - wait: 600
