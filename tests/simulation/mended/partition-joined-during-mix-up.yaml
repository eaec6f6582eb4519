title: An instance that joins a partition while its adapters are mixed up is ready with one port left outside
events:
  - tenants: {do: create_server, tenant: cyan, name: a, host: 4}
  - tenants: {do: create_server, tenant: cyan, name: b, host: 5}
  - rest
  - tenants: {do: stop, tenant: cyan, name: b}
  - wait: 60
  - fabric: {do: swap_adapters, host: 5, other: 4, slot: 1}
  # The operator accepts the adapter of host-4. That of host-5 has no power, so the site cannot see it yet.
  - wait: 720
  - tenants: {do: start, tenant: cyan, name: b}
  - wait: 120
  - tenants: {do: set_partition, tenant: cyan, name: b, partition: train}
  - wait: 600
