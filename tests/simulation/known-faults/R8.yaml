title: After a restore, a rollout from the site file is shown as done on fenced DPUs, which do not get it
shows:
  - {check: rollout, says: [the status is done, it is fenced since a restore]}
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
