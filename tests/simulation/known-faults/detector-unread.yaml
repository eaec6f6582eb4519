title: A BMC counts as read although its leak detector is gone, gives errors, or is not reached in time
shows:
  - check: watched
    says: ["the leak detector of", "has not been read for half an hour, while its BMC no longer shows the detector"]
  - check: watched
    says: ["the leak detector of", "has not been read for half an hour, while its BMC gives errors for leak detection"]
  - check: watched
    says: ["the leak detector of", "has not been read for half an hour, while its BMC answers slowly"]
events:
  - hardware: {do: fail, host: 1, part: detector, how: unlisted}
  - hardware: {do: partial_bmc, host: 3, branch: leak_detection, status: 500, secs: 3000}
  - hardware: {do: slow_bmc, host: 2, latency_secs: 20, secs: 3000}
  - wait: 120
  - jump: 1800
  - wait: 480
