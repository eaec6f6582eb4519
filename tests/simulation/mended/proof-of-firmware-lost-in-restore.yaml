title: A host is started again for the proof of its firmware, if a restore has lost that boot
events:
  - rest
  - firmware: {do: publish, maker: dell, component: bmc, version: 7.10.34.00}
  - wait: 150
  - recovery: {do: back_up}
  - wait: 60
  - recovery: {do: copy_back}
  - wait: 90
  - recovery: {do: resume, force: false}
  - rest
