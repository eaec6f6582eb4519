title: Leak detectors that a starting BMC has not shown yet are never watched again
events:
  - hardware: {do: restart_bmc, host: 1, startup: {system_secs: 60, detection_secs: 120}}
  - wait: 270
  - hardware: {do: leak, host: 1}
  - jump: 900
  - wait: 30
  - jump: 1800
  - wait: 480
