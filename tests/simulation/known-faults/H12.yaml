title: Network adapters are not read
shows:
  - check: offer
    says: ["its network adapter has failed, which the system's health alone does not tell"]
events:
  - hardware: {do: fail, host: 2, part: adapter, how: critical}
  - jump: 3600
  - wait: 180
