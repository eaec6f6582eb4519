title: A lost hand-over keeps a host's InfiniBand keys, so the rules wait for the fabric and never show the hold
events:
  - tenants: {do: create_server, tenant: amber, name: web, host: 1}
  - wait: 10
  - recovery: {do: back_up}
  - wait: 240
  - tenants: {do: set_partition, tenant: amber, name: web, partition: train}
  - wait: 120
  - recovery: {do: copy_back}
