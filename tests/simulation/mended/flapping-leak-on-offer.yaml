title: A host whose leak detector flaps is on offer between two readings of the leak
events:
  - hardware: {do: leak, host: 1, drip_secs: 60}
  - wait: 240
