title: A BMC's accounts are not compared after a tenant whom a restore has lost
events:
  - tenants: {do: create_server, tenant: amber, name: web, host: 1}
  - rest
  - tenants: {do: give_back, tenant: amber, name: web}
  - rest
  - recovery: {do: back_up}
  - tenants: {do: create_server, tenant: blue, name: web, host: 1}
  - wait: 300
  - hardware: {do: add_account, host: 1}
  - recovery: {do: restore}
