title: A sound version is proven as soon as a BMC shows it, before its first host has booted
shows:
  - {check: proven, says: [is called proven, no host has booted with it yet]}
events:
  - firmware: {do: approve, maker: dell, version: 2.8.0}
  - firmware: {do: publish, maker: dell, component: uefi, version: 2.8.0}
  - wait: 210
