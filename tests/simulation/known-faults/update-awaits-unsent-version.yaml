title: A host whose catalogue gets a newer version during an installation waits for that version, which it is not sent
shows:
  - {check: idle, says: [which was never sent to it, the catalogue has changed during its update]}
events:
  - firmware: {do: publish, maker: dell, component: bmc, version: 7.20.10.05}
  - wait: 50
  - firmware: {do: publish, maker: dell, component: bmc, version: 7.20.11.00}
  - wait: 300
