title: A version that is newer only by its letter is left alone
events:
  - firmware: {do: publish, maker: supermicro, component: uefi, version: 2.2a}
  - wait: 60
