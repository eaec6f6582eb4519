title: An update that has begun installs whatever the catalogue names later, so an untried file goes to several hosts
shows:
  - {check: proven, says: [which no host has had yet, in updates that had begun before the catalogue named it]}
events:
  - firmware: {do: publish, maker: dell, component: bmc, version: 7.20.10.05}
  - wait: 130
  - firmware: {do: publish, maker: dell, component: uefi, version: 2.8.0, flaw: fails_to_install}
  - wait: 120
