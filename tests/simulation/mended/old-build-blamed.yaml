title: A DPU that cannot run the active build does not send a later rollout of settings back
events:
  - rollouts: {do: cut_off, host: 1, secs: 570}
  - wait: 360
  - rollouts: {do: apply, change: {kind: agent, version: 1, flaw: crashes, only_on: 1}}
  - wait: 330
  - rollouts: {do: apply, change: {kind: route_server, address: 10.180.61.6}}
  - wait: 120
