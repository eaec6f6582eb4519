title: A BMC at a new address is no longer watched, and no alert says so
events:
  - hardware: {do: move_bmc, host: 2}
  - hardware: {do: leak, host: 2}
  - jump: 1800
  - wait: 480
