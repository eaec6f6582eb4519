title: An InfiniBand adapter takes its tenant's key along into another tenant's host
shows:
  - check: isolation
    says: ["an InfiniBand path through a tenant's key", after adapters of two hosts were mixed up]
  - check: reach
    says: ["says denied, but they have an InfiniBand path through a tenant's key", after adapters of two hosts were mixed up]
  - check: ready
    says: [has another key than a port of its partition, after adapters of two hosts were mixed up]
  - check: ready
    says: [is outside its partition, after adapters of two hosts were mixed up]
  - check: offer
    says: ["its InfiniBand port has a tenant's key", after adapters of two hosts were mixed up]
  - check: offer
    says: [it has an InfiniBand adapter of another host]
events:
  - tenants: {do: create_server, tenant: amber, name: a, partition: train, host: 1}
  - tenants: {do: create_server, tenant: blue, name: b, partition: train, host: 2}
  - tenants: {do: create_server, tenant: cyan, name: c, partition: train, host: 3}
  - rest
  - fabric: {do: swap_adapters, host: 1, other: 2, slot: 1}
  - fabric: {do: swap_adapters, host: 3, other: 4, slot: 1}
  - fabric: {do: swap_adapters, host: 5, other: 6, slot: 1}
  # Only its next inventory takes a free host off offer, and these are slow to boot.
  - wait: 50
  - fabric: {do: restart_host, host: 4}
  - fabric: {do: restart_host, host: 5}
  - fabric: {do: restart_host, host: 6}
  - wait: 50
  - fabric: {do: restart_host, host: 4}
  - fabric: {do: restart_host, host: 5}
  - fabric: {do: restart_host, host: 6}
  - wait: 120
