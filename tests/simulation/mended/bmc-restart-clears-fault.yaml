title: A critical part counts as well while its restarted BMC has yet to find it
events:
  - hardware: {do: fail, host: 1, part: drive, how: critical}
  - wait: 90
  - hardware: {do: restart_bmc, host: 1, startup: {system_secs: 0, parts_secs: 180}}
  - wait: 240
