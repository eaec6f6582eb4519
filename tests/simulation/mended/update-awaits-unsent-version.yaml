title: A host waits only for the version that it was sent, whatever the catalogue names meanwhile
events:
  - firmware: {do: publish, maker: dell, component: bmc, version: 7.20.10.05}
  - wait: 50
  - firmware: {do: publish, maker: dell, component: bmc, version: 7.20.11.00}
  - wait: 300
