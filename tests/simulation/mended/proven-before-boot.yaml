title: A sound version is proven only once its first host has booted
events:
  - firmware: {do: approve, maker: dell, version: 2.8.0}
  - firmware: {do: publish, maker: dell, component: uefi, version: 2.8.0}
  - wait: 210
