title: A BMC counts as read although its leak detector is gone, gives errors, or is not reached in time
events:
  - hardware: {do: fail, host: 1, part: detector, how: unlisted}
  - hardware: {do: partial_bmc, host: 3, branch: leak_detection, status: 500, secs: 3000}
  - hardware: {do: slow_bmc, host: 2, latency_secs: 20, secs: 3000}
  - wait: 120
  - jump: 1800
  - wait: 480
