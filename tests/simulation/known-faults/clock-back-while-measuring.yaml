title: A released host waits for its measurements for hours if the clock is set back during that wait
shows:
  - check: runbook
    says: ["in PostAssignedMeasuring/WaitingForMeasurements", "has asked the boot server, and its image has not reported yet"]
events:
  - tenants: {do: create_server, tenant: amber, name: web, host: 1}
  - rest
  - recovery: {do: step_clock, seconds: 86400}
  - wait: 120
  - tenants: {do: give_back, tenant: amber, name: web, broken: false}
  - wait: 265
  - recovery: {do: step_clock, seconds: -86400}
  - rest
