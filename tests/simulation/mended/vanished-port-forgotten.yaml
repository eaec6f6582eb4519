title: A cabled InfiniBand port that an inventory lacks is forgotten, and the host is rented without it
events:
  - fabric: {do: adapter_vanishes, host: 1, slot: 2}
  - fabric: {do: restart_host, host: 1}
  - wait: 330
  - tenants: {do: create_server, tenant: amber, name: a, partition: train, host: 1}
  - rest
