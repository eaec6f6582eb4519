title: A proved pack can declare a host ready that has neither its tenant's network nor its system
events:
  - rule_edits:
      do: add_line
      ran_before: true
      line: >-
        any_state("faster").within("Assigned/WaitingForNetworkConfig").go("Assigned/Ready")
        .when(|h| "fast=yes" in h.host.labels);
  - rule_edits: {do: label, key: fast, hosts: [1]}
  - tenants: {do: create_server, tenant: amber, name: web}
  - wait: 720
