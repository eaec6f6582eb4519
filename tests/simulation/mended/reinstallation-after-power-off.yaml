title: A reinstallation turns a host on that an operator has just turned off
events:
  - tenants: {do: create_server, tenant: amber, name: a, host: 3, image: true}
  - rest
  - hardware: {do: power, host: 3, operation: power_off, force: true}
  - tenants: {do: reinstall, tenant: amber, name: a}
  - wait: 1200
