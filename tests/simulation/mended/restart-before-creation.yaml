title: A server that was created while the clock was ahead accepts a restart that does not happen
events:
  - recovery: {do: step_clock, seconds: 7200}
  - wait: 120
  - tenants: {do: create_server, tenant: amber, name: web}
  - rest
  - recovery: {do: step_clock, seconds: -7200}
  - tenants: {do: restart, tenant: amber, name: web}
  - wait: 480
