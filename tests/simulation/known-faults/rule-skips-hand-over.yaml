title: A proved pack can declare a host ready that has neither its tenant's network nor its system
shows:
  - {check: ready, says: ["is ready for its tenant, but", "after edited rules have moved it", "to Assigned/Ready"]}
  - {check: ready, says: ["its host runs the site's image", "after edited rules have moved it", "to Assigned/Ready"]}
events:
  - rule_edits:
      do: add_line
      line: >-
        any_state("faster").within("Assigned/WaitingForNetworkConfig").go("Assigned/Ready")
        .when(|h| "fast=yes" in h.host.labels);
  - rule_edits: {do: label, key: fast, hosts: [1]}
  - tenants: {do: create_server, tenant: amber, name: web}
  - wait: 720
