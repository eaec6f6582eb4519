title: Network adapters are not read
events:
  - hardware: {do: fail, host: 2, part: adapter, how: critical}
  - jump: 3600
  - wait: 180
