title: A host whose leak detector flaps is on offer between two readings of the leak
shows:
  - check: offer
    says: ["it leaks, and the alert has ended when its detector was dry between two drips"]
events:
  - hardware: {do: leak, host: 1, drip_secs: 60}
  - wait: 240
