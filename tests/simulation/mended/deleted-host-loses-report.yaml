title: The judge expects a host that was deleted and added again to keep its cordon and a tenant's report
events:
  - tenants: {do: create_server, tenant: amber, name: web, host: 1}
  - wait: 180
  - rule_edits: {do: label, key: eol, hosts: [1]}
  - rule_edits:
      do: add_line
      ran_before: true
      line: any_state("drop").within("Ready").go("ForceDeletion").when(|h| "eol=yes" in h.host.labels);
  - tenants: {do: give_back, tenant: amber, name: web, broken: true}
  - wait: 300
  - hardware: {do: cordon, host: 1}
  - wait: 270
  - rule_edits: {do: take_back}
