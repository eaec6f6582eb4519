title: A tenant's start, restart or release turns on a host that an operator has turned off
events:
  - tenants: {do: create_server, tenant: amber, name: a, host: 3}
  - rest
  - hardware: {do: power, host: 3, operation: power_off, force: true}
  - wait: 60
  - tenants: {do: start, tenant: amber, name: a}
  - tenants: {do: restart, tenant: amber, name: a}
  - wait: 120
  - tenants: {do: give_back, tenant: amber, name: a}
  - wait: 240
  - hardware: {do: power, host: 3, operation: power_on, force: true}
