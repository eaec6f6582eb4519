title: The judge counts an InfiniBand adapter as that of a host which the site has deleted
events:
  - rest
  - fabric: {do: swap_adapters, host: 7, other: 6, slot: 1}
  - wait: 900
  - recovery: {do: delete_host, host: 7}
  - wait: 3588
  - fabric: {do: swap_adapters, host: 7, other: 6, slot: 1}
  - wait: 500
  - recovery: {do: add_host_again, host: 7}
  - rest
