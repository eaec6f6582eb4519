title: A DPU with a flapping uplink holds its stage of a rollout for as long as it flaps
shows:
  - {check: rollout, says: [neither ends nor goes back, while the uplink of a DPU flaps]}
events:
  - rollouts: {do: apply, change: {kind: route_server, address: 10.180.61.6}}
  - rollouts: {do: flap, host: 1, secs: 1200}
  - wait: 990
