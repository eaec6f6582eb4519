title: A host is on offer with the InfiniBand adapter of a host that was deleted and added again
shows:
  - check: offer
    says: ["is on offer, but it has an InfiniBand adapter of another host"]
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
