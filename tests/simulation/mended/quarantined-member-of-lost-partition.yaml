title: A quarantined instance cannot be adopted, because no port shows the key of its partition
events:
  - recovery: {do: back_up}
  - fabric: {do: create_partition, tenant: amber, name: late}
  - tenants: {do: create_server, tenant: amber, name: web, partition: late, host: 1}
  - rest
  - tenants: {do: quarantine, host: 1}
  - wait: 120
  - recovery: {do: restore}
  - wait: 60
  - recovery: {do: adopt, expected: 1}
  - rest
