title: A lost hand-over keeps a host's InfiniBand keys, so the rules wait for the fabric and never show the hold
shows:
  - check: order
    says: ["has a tenant's key, although its server is in no partition", "gone back to before its hand-over"]
  - check: ready
    says: ["InfiniBand has not confirmed the configuration yet", "gone back to before its hand-over"]
  - check: rest
    says: ["stays `provisioning`", "InfiniBand has not confirmed the configuration yet"]
events:
  - tenants: {do: create_server, tenant: amber, name: web, host: 1}
  - wait: 10
  - recovery: {do: back_up}
  - wait: 240
  - tenants: {do: set_partition, tenant: amber, name: web, partition: train}
  - wait: 120
  - recovery: {do: copy_back}
