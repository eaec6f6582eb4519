title: A rule can put a leaving tenant's running system on the admin network
events:
  - tenants: {do: create_server, tenant: amber, name: web}
  - rest
  - rule_edits:
      do: add_line
      ran_before: true
      line: >-
        any_state("faster").within("Assigned/Ready").go("Assigned/SwitchToAdminNetwork")
        .when(|h| h.instance.deletion_requested);
  - tenants: {do: give_back, tenant: amber, name: web}
  - wait: 120
