title: A rollout is shown as done or rolled back on DPUs that have not confirmed that
events:
  - rollouts: {do: cut_off, host: 8, secs: 1800}
  - wait: 180
  - rollouts: {do: apply, change: {kind: route_server, address: 10.180.61.6}}
  - wait: 720
