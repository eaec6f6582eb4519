title: The operator tries to clear the controller's own quarantine, which ends only with the host's restart
events:
  - tenants: {do: create_server, tenant: amber, name: a, host: 1}
  - rest
  - disks: {do: fail, host: 1, how: hidden}
  - tenants: {do: give_back, tenant: amber, name: a}
  - wait: 274
  - rollouts: {do: refuse_applies, host: 1, secs: 855, last_dpu: false}
  - wait: 38
  - hardware: {do: power, host: 1, operation: power_cycle, force: false}
  - wait: 1200
