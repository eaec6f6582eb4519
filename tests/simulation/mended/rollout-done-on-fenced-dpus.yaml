title: After a restore, a rollout is shown as done or rolled back on fenced DPUs, which get nothing of it
events:
  - recovery: {do: back_up}
  # The DPUs of the first stage get a version that the backup lacks.
  - rollouts: {do: apply, change: {kind: agent, version: 1}}
  - wait: 20
  - rollouts: {do: rollback}
  - rollouts: {do: apply, change: {kind: route_server, address: 10.180.61.6}}
  - recovery: {do: restore}
  - wait: 30
  - recovery: {do: resume, force: true}
  - wait: 570
