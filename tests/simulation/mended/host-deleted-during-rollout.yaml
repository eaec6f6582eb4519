title: A host is deleted during a rollout, and the judge expects the status to name its DPU
events:
  - rollouts: {do: apply, change: {kind: agent, version: 678}}
  - recovery: {do: delete_host, host: 6}
  - wait: 900
  - recovery: {do: add_host_again, host: 6}
