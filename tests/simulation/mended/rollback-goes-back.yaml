title: One failing DPU undoes an operator's rollback, so that the status is "rolled back" while all DPUs run the change
events:
  - rollouts: {do: apply, change: {kind: route_server, address: 10.180.61.6}}
  - rest
  - rollouts: {do: refuse_applies, host: 1, secs: 120}
  - rollouts: {do: rollback}
  - wait: 360
