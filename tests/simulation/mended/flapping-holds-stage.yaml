title: A DPU with a flapping uplink does not hold its stage of a rollout
events:
  - rollouts: {do: apply, change: {kind: route_server, address: 10.180.61.6}}
  - rollouts: {do: flap, host: 1, secs: 1200}
  - wait: 990
