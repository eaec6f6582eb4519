title: A quarantined server is shown to its tenant as ready
shows:
  - check: ready
    says: ["is ready, but an operator has quarantined its host"]
events:
  - tenants: {do: create_server, tenant: amber, name: db, host: 1}
  - rest
  - tenants: {do: quarantine, host: 1}
  - wait: 240
