title: A cabled InfiniBand port that an inventory lacks is forgotten, and the host is rented without it
shows:
  - check: offer
    says: ["it lacks a cabled InfiniBand port, as its adapter has vanished from the inventory"]
  - check: ready
    says: ["has no link, as its adapter has vanished from the inventory"]
events:
  - fabric: {do: adapter_vanishes, host: 1, slot: 2}
  - fabric: {do: restart_host, host: 1}
  - wait: 330
  - tenants: {do: create_server, tenant: amber, name: a, partition: train, host: 1}
  - rest
