title: A stop just before a deletion turns the host off once it is free again
events:
  - tenants: {do: create_server, tenant: amber, name: web}
  - wait: 180
  - tenants: {do: stop, tenant: amber, name: web}
  - tenants: {do: give_back, tenant: amber, name: web}
