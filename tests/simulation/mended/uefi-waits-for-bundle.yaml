title: A UEFI waits at its first host until a bundle approves it
events:
  - firmware: {do: publish, maker: dell, component: uefi, version: 2.8.0}
  - firmware: {do: publish, maker: supermicro, component: uefi, version: "2.3"}
  - wait: 720
