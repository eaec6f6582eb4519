title: A version that is newer only by its letter counts as outdated, and hosts are downgraded unasked
shows:
  - {check: downgrade, says: [supermicro uefi, older by its letter]}
events:
  - firmware: {do: publish, maker: supermicro, component: uefi, version: 2.2a}
  - wait: 60
