title: Restoring a backup from before a rollout fences every DPU, and so takes the whole free fleet
shows:
  - {check: free_fleet, says: ["after a restore has fenced the DPU of each"]}
events:
  - recovery: {do: back_up}
  - rollouts: {do: apply, change: {kind: route_server, address: 10.180.61.6}}
  - rest
  - recovery: {do: restore}
  - wait: 270
