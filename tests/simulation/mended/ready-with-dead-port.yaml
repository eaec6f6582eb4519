title: A server stays ready with a dead InfiniBand port, and the adapter that replaces it gets no key
events:
  - tenants: {do: create_server, tenant: amber, name: a, partition: train, host: 1}
  - tenants: {do: create_server, tenant: blue, name: b, partition: train, host: 2}
  - rest
  - fabric: {do: link_down, host: 1, slot: 1}
  - fabric: {do: adapter_dies, host: 1, slot: 2}
  - fabric: {do: adapter_vanishes, host: 2, slot: 1}
  - fabric: {do: replace_adapter, host: 2, slot: 2}
  - wait: 240
