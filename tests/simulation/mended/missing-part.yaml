title: A host stays on offer when its BMC shows that a fan, a power supply or a GPU is gone
events:
  - hardware: {do: fail, host: 1, part: fan, how: absent}
  - jump: 3600
  - wait: 240
