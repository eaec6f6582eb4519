title: A DPU that cannot run the active build sends a later rollout of settings back
shows:
  - {check: rollout, says: [a rollout that changes no build is rolled back for an earlier one]}
events:
  - rollouts: {do: cut_off, host: 1, secs: 570}
  - wait: 360
  - rollouts: {do: apply, change: {kind: agent, version: 1, flaw: crashes, only_on: 1}}
  - wait: 330
  - rollouts: {do: apply, change: {kind: route_server, address: 10.180.61.6}}
  - wait: 120
