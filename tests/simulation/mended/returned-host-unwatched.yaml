title: A host in use whose exploration wrong rules have suppressed is watched no more, and no alert says so
events:
  - tenants: {do: create_server, tenant: amber, name: web}
  - wait: 180
  - rule_edits:
      do: add_line
      line: >-
        any_state("retire").within("Assigned/Ready").wait("Retiring").does("suppress.site_explorer")
        .when(|h| "eol=yes" in h.host.labels && !h.done("suppress.site_explorer"));
  - rule_edits: {do: label, key: eol, hosts: [1]}
  - wait: 120
  - rule_edits: {do: take_back}
  - wait: 90
  - jump: 3600
  - wait: 510
