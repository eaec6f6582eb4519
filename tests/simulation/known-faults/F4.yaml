title: After a restore, ports get a key that the fabric shows on another tenant's ports
shows:
  - check: isolation
    says: ["an InfiniBand path through a tenant's key, while its DPU runs what a lost database gave it"]
events:
  - fabric: {do: create_partition, tenant: amber, name: trial}
  - tenants: {do: create_server, tenant: amber, name: a, host: 1}
  - rest
  - recovery: {do: back_up}
  - fabric: {do: delete_partition, tenant: amber, name: trial}
  - wait: 30
  - fabric: {do: create_partition, tenant: blue, name: trial}
  - tenants: {do: create_server, tenant: blue, name: b, partition: trial, host: 2}
  - rest
  - recovery: {do: restore}
  - wait: 90
  - recovery: {do: resume, force: true}
  - tenants: {do: set_partition, tenant: amber, name: a, partition: trial}
  - wait: 90
