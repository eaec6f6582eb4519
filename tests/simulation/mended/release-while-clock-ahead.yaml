title: A release that was asked for while the clock was ahead goes on once the clock is right
events:
  - tenants: {do: create_server, tenant: amber, name: web}
  - wait: 60
  - recovery: {do: step_clock, seconds: 86400}
  - tenants: {do: give_back, tenant: amber, name: web}
  - wait: 60
  - recovery: {do: step_clock, seconds: -86400}
  - rest
