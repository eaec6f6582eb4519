title: A BMC at a new address is no longer watched, and no alert says so
shows:
  - check: offer
    says: [", while its BMC, which has had a new address, gets no request"]
  - check: watched
    says: [", while its BMC, which has had a new address, gets no request"]
events:
  - hardware: {do: move_bmc, host: 2}
  - hardware: {do: leak, host: 2}
  - jump: 1800
  - wait: 480
