title: A host that a tenant has given back as broken is on offer before anybody has looked at it
events:
  - tenants: {do: create_server, tenant: amber, name: db}
  - rest
  - tenants: {do: give_back, tenant: amber, name: db, broken: true}
  - wait: 600
