title: Leak detectors that a starting BMC has not shown yet are never watched again
shows:
  - check: offer
    says: ["it leaks, after a time in which its BMC had no leak detection"]
  - check: watched
    says: ["has not been read for half an hour, after a time in which its BMC had no leak detection"]
events:
  - hardware: {do: restart_bmc, host: 1, startup: {system_secs: 60, detection_secs: 120}}
  - wait: 270
  - hardware: {do: leak, host: 1}
  - jump: 900
  - wait: 30
  - jump: 1800
  - wait: 480
