title: Restoring a backup from before a rollout fences every DPU, and so takes the whole free fleet
events:
  - recovery: {do: back_up}
  - rollouts: {do: apply, change: {kind: route_server, address: 10.180.61.6}}
  - rest
  - recovery: {do: restore}
  - wait: 270
  - recovery: {do: resume}
  - rest
