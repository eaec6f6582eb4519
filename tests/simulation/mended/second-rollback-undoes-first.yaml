title: A second rollback takes the first back, so that DPUs run the change again
events:
  - tenants: {do: create_server, tenant: amber, name: web}
  - rest
  - rollouts: {do: apply, change: {kind: override, first: 2000, last: 3999}}
  - rest
  - rollouts: {do: rollback}
  - rollouts: {do: rollback}
  - rest
