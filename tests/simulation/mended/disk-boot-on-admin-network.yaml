title: After the database has gone back to before a release, the host is told to boot its tenant's disk on the admin network
events:
  - tenants: {do: create_server, tenant: amber, name: web, host: 6, image: true}
  - rest
  - recovery: {do: back_up}
  - tenants: {do: give_back, tenant: amber, name: web}
  - wait: 300
  - recovery: {do: copy_back}
  - wait: 120
