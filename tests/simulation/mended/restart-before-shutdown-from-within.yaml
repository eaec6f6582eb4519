title: A restart that is still open turns on a host that its tenant has shut down from within
events:
  - tenants: {do: create_server, tenant: blue, name: web, host: 8}
  - rest
  - tenants: {do: set_partition, tenant: blue, name: web, partition: train}
  - tenants: {do: restart, tenant: blue, name: web, as_in_nico: true}
  - tenants: {do: shut_down, tenant: blue, name: web}
  - wait: 1200
