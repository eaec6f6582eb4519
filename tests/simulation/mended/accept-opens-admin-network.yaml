title: Accepting a fenced DPU puts the running system of its lost tenant on the admin network
events:
  - recovery: {do: back_up}
  - tenants: {do: create_server, tenant: amber, name: web}
  - rest
  - recovery: {do: restore}
  - wait: 60
  - recovery: {do: recover}
  - wait: 60
