title: A rule that first moves a running tenant to another state can interrupt it, although an invariant forbids that
events:
  - tenants: {do: create_server, tenant: amber, name: web}
  - rest
  - rule_edits:
      do: add_line
      line: >-
        any_state("degraded").within("Assigned/Ready").go("Assigned/WaitingForRebootToReady")
        .when(|h| "degraded=yes" in h.host.labels && h.state.elapsed >= seconds(30));
  - rule_edits: {do: label, key: degraded, hosts: [1]}
  - wait: 60
