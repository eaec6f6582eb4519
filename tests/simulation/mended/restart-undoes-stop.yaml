title: A restart that is still open powers a server on after its stop
events:
  - tenants: {do: create_server, tenant: amber, name: web}
  - tenants: {do: create_server, tenant: blue, name: db, host: 3}
  - wait: 180
  - tenants: {do: restart, tenant: amber, name: web}
  - tenants: {do: stop, tenant: amber, name: web}
  - tenants: {do: restart, tenant: blue, name: db}
  - hardware: {do: power, host: 3, operation: power_off, force: true}
