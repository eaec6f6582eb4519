title: Accepting a fenced DPU puts the running system of its lost tenant on the admin network
shows:
  - {check: admin_network, says: ["after an operator has accepted its fenced DPU"]}
events:
  - recovery: {do: back_up}
  - tenants: {do: create_server, tenant: amber, name: web}
  - rest
  - recovery: {do: restore}
  - wait: 60
  - recovery: {do: recover}
  - wait: 60
