title: The judge expects a restored site to know of a firmware file's trial that began after the backup
events:
  - recovery: {do: back_up}
  - firmware: {do: publish, maker: supermicro, component: uefi, version: 2.9.0}
  - wait: 450
  - recovery: {do: restore}
