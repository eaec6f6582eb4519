title: A build that reaches no controller after its trial keeps running, while the rollout is shown as rolled back
events:
  - rollouts: {do: apply, change: {kind: agent, version: 1, flaw: silent_after_trial}}
  - wait: 300
  - rollouts: {do: restart_agent, host: 1}
  - wait: 720
