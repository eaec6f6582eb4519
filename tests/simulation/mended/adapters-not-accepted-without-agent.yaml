title: The runbook for mixed-up adapters is refused while the master subnet manager has no agent
events:
  - rest
  - fabric: {do: add_standby, agent: false}
  - wait: 720
  - fabric: {do: swap_adapters, host: 5, other: 1, slot: 1}
  - wait: 339
  - fabric: {do: stop_agent}
  - wait: 840
  - fabric: {do: remove_standby}
  - fabric: {do: start_agent}
