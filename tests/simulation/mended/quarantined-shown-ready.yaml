title: A quarantined server is shown to its tenant as ready
events:
  - tenants: {do: create_server, tenant: amber, name: db, host: 1}
  - rest
  - tenants: {do: quarantine, host: 1}
  - wait: 240
