title: A quarantine that has ended since the backup takes a running tenant's InfiniBand at the restore
events:
  - fabric: {do: create_partition, tenant: amber, name: late}
  - tenants: {do: quarantine, host: 1}
  - wait: 60
  - recovery: {do: back_up}
  - tenants: {do: end_quarantine, host: 1}
  - rest
  - tenants: {do: create_server, tenant: amber, name: web, partition: late, host: 1}
  - rest
  - recovery: {do: restore}
  - wait: 180
  - recovery: {do: adopt, expected: 1}
  - wait: 180
  - rest
