title: A build that reaches no controller after its trial keeps running, while the rollout is shown as rolled back
shows:
  - {check: rollout, says: [its build has reached no controller since its trial]}
events:
  - rollouts: {do: apply, change: {kind: agent, version: 1, flaw: silent_after_trial}}
  - wait: 300
  - rollouts: {do: restart_agent, host: 1}
  - wait: 300
