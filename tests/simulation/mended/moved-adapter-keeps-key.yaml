title: An InfiniBand adapter takes its tenant's key along into another tenant's host
events:
  - tenants: {do: create_server, tenant: amber, name: a, partition: train, host: 1}
  - tenants: {do: create_server, tenant: blue, name: b, partition: train, host: 2}
  - tenants: {do: create_server, tenant: cyan, name: c, partition: train, host: 3}
  - rest
  - fabric: {do: swap_adapters, host: 1, other: 2, slot: 1}
  - fabric: {do: swap_adapters, host: 3, other: 4, slot: 1}
  - fabric: {do: swap_adapters, host: 5, other: 6, slot: 1}
  # These hosts are slow to boot, so only the fabric shows what has happened.
  - wait: 50
  - fabric: {do: restart_host, host: 4}
  - fabric: {do: restart_host, host: 5}
  - fabric: {do: restart_host, host: 6}
  - wait: 50
  - fabric: {do: restart_host, host: 4}
  - fabric: {do: restart_host, host: 5}
  - fabric: {do: restart_host, host: 6}
  - wait: 120
  - rest
