title: An instance cannot be adopted after a quarantine that was cleared while its DPU was fenced
events:
  - recovery: {do: back_up}
  - fabric: {do: create_partition, tenant: amber, name: late}
  - tenants: {do: create_server, tenant: amber, name: web, partition: late, host: 1}
  - rest
  - recovery: {do: restore}
  - wait: 60
  - tenants: {do: quarantine, host: 1}
  - wait: 60
  - recovery: {do: resume, force: true}
  - tenants: {do: end_quarantine, host: 1}
  - wait: 60
  - recovery: {do: adopt, expected: 1}
  - rest
