title: Another tenant takes the last free host while a tenant replaces a server
events:
  - tenants: {do: create_server, tenant: amber, name: train, count: 3}
  - tenants: {do: reserve, tenant: amber, count: 3}
  - tenants: {do: create_server, tenant: blue, name: web, count: 4}
  - rest
  - tenants: {do: give_back, tenant: amber, name: train-1, broken: true}
  - tenants: {do: create_server, tenant: blue, name: db}
  - tenants: {do: create_server, tenant: amber, name: spare}
  - rest
  - tenants: {do: reserve, tenant: amber, count: 4}
  - tenants: {do: create_server, tenant: cyan, name: late}
  - tenants: {do: end_reservation, tenant: amber}
