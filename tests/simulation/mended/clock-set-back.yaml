title: Hosts that a wrong clock has taken for silent are on offer again soon after it is set back
events:
  - jump: 3600
  - recovery: {do: step_clock, seconds: 7200}
  # A label has each host decided at once.
  - rule_edits: {do: label, key: any, hosts: []}
  # The DPUs report meanwhile, but the discovery images do not.
  - wait: 40
  - recovery: {do: step_clock, seconds: -7200}
  - wait: 270
